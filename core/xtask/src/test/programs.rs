//! Test programs side by side. Some compute and others wait, for machines that
//! start or for a time limit to pass: one after another they would leave the
//! processors idle for half of the time.

use std::{
    collections::VecDeque,
    ffi::OsString,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::Mutex,
    time::{Duration, Instant},
};

use crate::workspace::{Failure, root};

/// Those that take longest start first, so that none of them runs on alone at
/// the end. A name that is missing here only costs time.
const LONGEST_FIRST: &[&str] = &[
    "scenario",
    "hosts",
    "commands",
    "fault_matrix",
    "docs",
    "scaffold",
    "contract",
    "cutovers",
    "cases",
    "advice",
    "crash",
    "faulty_stores",
    "build",
    "second_day",
    "everyday",
    "verbs",
    "earlier",
    "shipped",
    "adopt",
    "faults",
    "bad_input",
    "demo",
    "canary",
    "stand_in",
    "team",
    "agents",
    "scale",
    "hosts_commands",
    "ingress",
    "registry",
    "earlier_homes",
];

/// Programs whose time is a figure with a limit, in seconds. They run beside others, so it is judged by a reader.
const LIMITS: &[(&str, u64)] = &[("explorer/whole", 60)];

/// A built test program.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Program {
    /// Package and target, for the reader.
    pub(super) name: String,
    path: PathBuf,
    arguments: Vec<OsString>,
    /// The folder of its package, where cargo would start it.
    directory: PathBuf,
}

impl Program {
    /// The program of a test target, by its package's Cargo.toml.
    pub(crate) fn of(manifest: &Path, target: &str, path: PathBuf) -> Option<Self> {
        let directory = manifest.parent()?.to_path_buf();
        let name = format!("{}/{target}", directory.file_name()?.to_string_lossy());
        Some(Self { name, path, arguments: Vec::new(), directory })
    }
}

/// Development commands that are tests too, with the programs that are built in a folder.
pub(crate) fn commands(built: &Path) -> [Program; 2] {
    ["cases", "demo"].map(|verb| Program {
        name: format!("xtask/{verb}"),
        path: built.join("xtask"),
        arguments: vec![verb.into(), "--honey".into(), built.join("honey").into()],
        directory: root(),
    })
}

/// Runs the programs, one more at a time than there are processors. Each one's
/// output is printed when it has ended, and at the end what took longest.
///
/// # Errors
///
/// When a program fails; the others are run all the same.
pub(crate) fn run(mut programs: Vec<Program>, specifications: Option<&Path>) -> Result<(), Failure> {
    programs.sort_by_key(|program| {
        let target = program.name.rsplit('/').next().unwrap_or_default();
        LONGEST_FIRST.iter().position(|name| *name == target).unwrap_or(LONGEST_FIRST.len())
    });
    let lanes = std::thread::available_parallelism().map_or(2, usize::from) + 1;
    let waiting = Mutex::new(VecDeque::from(programs));
    let ended = Mutex::new(Vec::new());
    let next = || waiting.lock().ok().and_then(|mut waiting| waiting.pop_front());
    std::thread::scope(|scope| {
        for _ in 0..lanes {
            scope.spawn(|| {
                while let Some(program) = next() {
                    let started = Instant::now();
                    let passed = run_one(&program, specifications);
                    if let Ok(mut ended) = ended.lock() {
                        ended.push((started.elapsed(), program.name, passed));
                    }
                }
            });
        }
    });
    report(ended.into_inner().unwrap_or_else(std::sync::PoisonError::into_inner))
}

fn run_one(program: &Program, specifications: Option<&Path>) -> bool {
    let mut command = Command::new(&program.path);
    command.args(&program.arguments);
    command.current_dir(&program.directory).env("CARGO_MANIFEST_DIR", &program.directory);
    if let Some(folder) = specifications {
        command.env("HONEY_SPECS", folder);
    }
    eprintln!("started {}", program.name);
    let started = Instant::now();
    match command.stdin(Stdio::null()).output() {
        Ok(output) => {
            let seconds = started.elapsed().as_secs();
            // In one piece: others end at the same time.
            let printed = [output.stdout, output.stderr].concat();
            println!("==== {}: {seconds} s\n{}", program.name, String::from_utf8_lossy(&printed).trim());
            output.status.success()
        }
        Err(error) => {
            println!("==== {}: could not be started: {error}", program.name);
            false
        }
    }
}

/// What took longest, and what failed.
fn report(mut ended: Vec<(Duration, String, bool)>) -> Result<(), Failure> {
    ended.sort_by(|one, other| other.cmp(one));
    println!("==== what took longest");
    for (time, name, _) in ended.iter().take(12) {
        println!("{:>6} s  {name}", time.as_secs());
    }
    for (program, limit) in LIMITS {
        if let Some((time, name, _)) = ended.iter().find(|(_, name, _)| name == program) {
            let judged = if *time <= Duration::from_secs(*limit) { "within" } else { "OVER" };
            println!("{:>6} s  {name}, {judged} its limit of {limit} s", time.as_secs());
        }
    }
    let failed: Vec<&str> =
        ended.iter().filter(|(.., passed)| !passed).map(|(_, name, _)| name.as_str()).collect();
    if failed.is_empty() {
        Ok(())
    } else {
        Err(Failure::Holds(format!("tests failed in {}", failed.join(", "))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_failure_is_named_and_fails_the_run() {
        let ended = |passed| vec![(Duration::ZERO, "plan/selection".to_owned(), passed)];
        assert!(report(ended(true)).is_ok());
        assert!(report(ended(false)).is_err_and(|failure| failure.to_string().contains("plan/selection")));
    }
}
