//! Runs `shellcheck` on the shell code for hosts (each library file, and one script per library that makes every call)
//! and on all other scripts in the workspace.

use std::{path::Path, process::Command};

use honey_host_shell::{prelude, script::sample_script};

use super::{files, run_linter};
use crate::workspace::{TaskError, root};

pub(super) const PROGRAM: &str = "shellcheck";
/// Warnings about variables that another file sets or reads. They stay enabled for the complete scripts.
const CROSS_FILE_WARNINGS: &str = "SC2034,SC2154";
const DISABLE: &str = "# shellcheck disable=";
/// Standalone scripts and directories of them. Each one's shebang selects the shell.
const SCRIPTS: &[&str] = &[
    ".ci/run",
    "core/adapters/host-shell/src/may-start.sh",
    "core/planning/backup/src/mover.sh",
    "tests/support/hosts/assets",
    "tests/support/k3s/cmd/mirror/install.sh",
    "tests/src/hosts/silent-k3s",
];

/// Reports shellcheck's diagnostics, and each `disable` directive without a reason.
pub(super) fn check(problems: &mut Vec<String>) -> Result<(), TaskError> {
    let directory = root().join("core/adapters/host-shell/src/prelude");
    let library = files(&[&directory], &["sh"])?;
    let mut command = shellcheck();
    command.args(["--exclude", CROSS_FILE_WARNINGS]).args(&library);
    for line in run_linter(command, "")?.lines() {
        problems.push(display_path(Path::new(line)));
    }
    let mut programs = Vec::new();
    for path in SCRIPTS.iter().map(|program| root().join(program)) {
        match path.is_dir() {
            true => programs.extend(files(&[path], &["sh"])?),
            false => programs.push(path),
        }
    }
    let mut command = Command::new(PROGRAM);
    command.args(["--norc", "--format=gcc"]).args(&programs);
    for line in run_linter(command, "")?.lines() {
        problems.push(display_path(Path::new(line)));
    }
    for path in library.iter().chain(&programs) {
        let text =
            std::fs::read_to_string(path).map_err(|error| TaskError::File { path: path.clone(), error })?;
        let lacks_reason =
            |line: &&str| line.split_once(DISABLE).is_some_and(|(_, codes)| !codes.contains(" # "));
        for line in text.lines().filter(lacks_reason) {
            problems.push(format!("{}: `{}` has no reason comment", display_path(path), line.trim()));
        }
    }
    for (name, library) in [("LOOK", prelude::READ_ONLY), ("WORK", prelude::MUTATING)] {
        let script = sample_script(library);
        let mut command = shellcheck();
        command.arg("-");
        for line in run_linter(command, &script)?.lines() {
            problems.push(format!("a script with prelude::{name}, {}", with_source_line(line, &script)));
        }
    }
    Ok(())
}

/// Formats a path, or a line that starts with one, relative to the workspace root.
fn display_path(path: &Path) -> String {
    path.strip_prefix(root()).unwrap_or(path).display().to_string()
}

fn shellcheck() -> Command {
    let mut command = Command::new(PROGRAM);
    command.args(["--norc", "--shell=sh", "--format=gcc"]);
    command
}

/// Appends the affected script line to a `-:LINE:COLUMN: …` diagnostic.
fn with_source_line(diagnostic: &str, script: &str) -> String {
    let number = diagnostic.split(':').nth(1).and_then(|number| number.parse::<usize>().ok());
    let line = number.and_then(|number| script.lines().nth(number.checked_sub(1)?)).unwrap_or_default();
    format!("{diagnostic}: `{}`", line.trim())
}
