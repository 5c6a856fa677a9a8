//! Who sits before it: readers that leave, questions, Ctrl-C and a terminal that closes.

use std::{
    io::{BufRead as _, BufReader, Read as _, Write as _},
    process::{Command, Output, Stdio},
};

use super::{TestProject, VALUES, transcript};

/// As `honey … | head` sees it, where `head` has ended already.
fn without_reader(place: &TestProject, arguments: &[&str]) -> Output {
    let mut child = place.command(arguments).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    drop(child.stdout.take());
    child.wait_with_output().unwrap()
}

#[test]
fn a_reader_that_has_seen_enough_is_no_failure() {
    let output = without_reader(&TestProject::new(), &["completions", "bash"]);
    assert!(output.status.success());
    assert_eq!(String::from_utf8_lossy(&output.stderr), "");
}

#[test]
fn a_reader_that_has_seen_enough_stops_no_work_and_changes_no_exit_code() {
    let place = TestProject::with(VALUES);
    let pending = ["plan", "--detailed-exitcode"];
    assert_eq!(without_reader(&place, &pending).status.code(), Some(3));
    let applied = without_reader(&place, &["apply", "--yes"]);
    assert_eq!(applied.status.code(), Some(0), "{}", transcript(&applied));
    assert_eq!(place.run(&pending).status.code(), Some(0), "it was applied: {}", place.transcript(&pending));
}

/// What somebody at a terminal sees who presses Ctrl-C when asked, and the exit code.
fn interrupted_at_a_question(place: &TestProject, arguments: &str) -> (Option<i32>, String) {
    let line = format!("exec '{}' {arguments}", env!("CARGO_BIN_EXE_honey"));
    // Where Ctrl-C does not end it, nothing else would.
    let mut command = Command::new("timeout");
    command.args(["60", "script", "--quiet", "--return", "--command", &line, "/dev/null"]);
    command.current_dir(place.path()).env_clear().stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut terminal = command.spawn().unwrap();
    let (mut keys, mut screen) = (terminal.stdin.take().unwrap(), terminal.stdout.take().unwrap());
    let (mut received, mut next) = (Vec::new(), [0]);
    while !received.ends_with(b"[y/N] ") && screen.read(&mut next).unwrap() == 1 {
        received.extend(next);
    }
    let _ = keys.write_all(b"\x03");
    screen.read_to_end(&mut received).unwrap();
    (terminal.wait().unwrap().code(), String::from_utf8(received).unwrap())
}

#[test]
fn ctrl_c_ends_a_question() {
    let place = TestProject::with(VALUES);
    let (code, screen) = interrupted_at_a_question(&place, "apply");
    assert!(code == Some(1) && screen.contains("HNY0903"), "{code:?}\n{screen}");
    let after = place.run(&["plan", "--detailed-exitcode"]);
    assert_eq!(after.status.code(), Some(3), "nothing was applied: {}", transcript(&after));
}

#[test]
fn a_question_is_seen_where_messages_go_into_a_file() {
    let place = TestProject::with(VALUES);
    let (code, screen) = interrupted_at_a_question(&place, "apply 2>log");
    assert!(code == Some(1) && screen.contains("Apply this plan? [y/N] "), "{code:?}\n{screen}");
    let log = std::fs::read_to_string(place.path().join("log")).unwrap();
    assert!(log.contains("HNY0903") && !log.contains("[y/N]"), "{log}");
}

#[test]
fn a_terminal_that_closes_stops_honey_as_ctrl_c_does() {
    let place = TestProject::with(VALUES);
    // Whoever runs the tests may have the signal ignored, which children inherit.
    let mut command = Command::new("env");
    command.args(["--default-signal=HUP", env!("CARGO_BIN_EXE_honey"), "status", "--watch", "--json"]);
    command.current_dir(place.path()).env_clear().stdin(Stdio::null());
    let mut honey = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut lines = BufReader::new(honey.stdout.take().unwrap()).lines();
    lines.next().unwrap().unwrap();
    assert!(Command::new("kill").args(["-HUP", &honey.id().to_string()]).status().unwrap().success());
    assert!(honey.wait().unwrap().code().is_some(), "it was not killed by it");
}

#[test]
fn a_watched_status_goes_on_after_a_state_that_could_not_be_read() {
    let place = TestProject::with(VALUES);
    let applied = place.run(&["apply", "--yes"]);
    assert!(applied.status.success(), "{}", transcript(&applied));
    let mut command = place.command(&["status", "--watch", "--json"]);
    let mut honey = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut lines = BufReader::new(honey.stdout.take().unwrap()).lines();
    let mut next = || serde_json::from_str::<serde_json::Value>(&lines.next().unwrap().unwrap()).unwrap();
    let first = next();
    let state = place.path().join(".honey/state.json");
    let good = std::fs::read(&state).unwrap();
    std::fs::write(&state, "torn").unwrap();
    assert_eq!(next()["fault"]["code"], "HNY0702");
    std::fs::write(&state, good).unwrap();
    assert_eq!(next()["serial"], first["serial"]);
    assert!(Command::new("kill").args(["-INT", &honey.id().to_string()]).status().unwrap().success());
    assert!(honey.wait().unwrap().code().is_some());
}

#[test]
fn nobody_is_asked_about_a_plan_that_was_not_shown() {
    let (code, screen) = interrupted_at_a_question(&TestProject::with(VALUES), "apply --json");
    assert!(code == Some(2) && screen.contains("HNY0902"), "{code:?}\n{screen}");
}
