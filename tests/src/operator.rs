//! An operator who knows nothing but what honey prints: types the command that
//! the last output advises, until the plan is empty.

use crate::scene::{Ran, Scene};

/// More commands than any way out may need.
const PATIENCE: usize = 10;

/// Which of several commands is typed where honey names more than one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Choice {
    /// The first one.
    First,
    /// The last one.
    Last,
}

/// Follows the advice of `ended` to its end; the commands that were typed.
///
/// # Panics
/// At a dead end: no command is named, one cannot be typed as it stands, or there is no end.
pub fn follow(scene: &Scene, choice: Choice, ended: Ran) -> Vec<String> {
    let mut transcript = ended.transcript();
    let mut last = ended;
    let mut typed: Vec<String> = Vec::new();
    while typed.len() < PATIENCE {
        let line = match next(&last, choice) {
            Ok(Some(line)) => line,
            Ok(None) => return typed,
            Err(why) => panic!("{why}:\n{transcript}"),
        };
        last = run(scene, &line);
        transcript = format!("{transcript}\n{}", last.transcript());
        typed.push(line);
    }
    panic!("there is no end to it:\n{transcript}");
}

/// The command that an operator types next; none where nothing is left to do.
fn next(last: &Ran, choice: Choice) -> Result<Option<String>, String> {
    let is = |command: &str| last.line.starts_with(command);
    match last.code {
        0 if is("honey plan --detailed-exitcode") && !last.stderr.contains("HNY0383") => return Ok(None),
        0 if last.line == "honey plan" => return Ok(Some("honey plan --detailed-exitcode".to_owned())),
        0 if is("honey status") => return Ok(Some("honey plan --detailed-exitcode".to_owned())),
        // Done. Is that all?
        0 if !is("honey plan") => return Ok(Some("honey status".to_owned())),
        3 => return Ok(Some("honey apply".to_owned())),
        _ => {}
    }
    let advised = advised(last);
    let advice = match choice {
        Choice::First => advised.first(),
        Choice::Last => advised.last(),
    };
    let Some(advice) = advice else { return Err("no command is named".to_owned()) };
    // An option alone belongs to the command that asked for it.
    let line = if advice.starts_with("--") { format!("{} {advice}", last.line) } else { advice.clone() };
    let placeholder = |word: &str| word.len() > 2 && word.chars().all(|c| c.is_ascii_uppercase() || c == '-');
    if line.contains('…') || line.split_whitespace().any(placeholder) {
        return Err(format!("`{line}` cannot be typed as it stands"));
    }
    if line == last.line {
        return Err(format!("`{line}` advises itself"));
    }
    Ok(Some(line))
}

/// Commands and options that an output names for the next step, in order.
fn advised(last: &Ran) -> Vec<String> {
    let outcome = last.outcome();
    let helps = outcome.lines().filter_map(|line| line.strip_prefix("  help: "));
    // What status marks, and what a summary ends with.
    let status = last.stdout.lines().filter(|line| line.starts_with("✗ "));
    let quoted = helps.chain(status).flat_map(|line| line.split('`').skip(1).step_by(2));
    let next = last.stdout.lines().filter_map(|line| line.strip_prefix("next: "));
    let can_be_typed =
        |text: &&str| ["honey ", "--", "cp ", "mv "].iter().any(|start| text.starts_with(start));
    next.chain(quoted).filter(can_be_typed).map(str::to_owned).collect()
}

fn run(scene: &Scene, line: &str) -> Ran {
    let mut arguments = line.split_whitespace();
    if line.starts_with("honey ") {
        return scene.honey(&arguments.skip(1).collect::<Vec<_>>());
    }
    let program = arguments.next().unwrap_or_default();
    let output = std::process::Command::new(program).args(arguments).current_dir(scene.folder()).output();
    Ran { line: line.to_owned(), ..Ran::of(output.unwrap_or_else(|error| panic!("{line}: {error}")), &[]) }
}
