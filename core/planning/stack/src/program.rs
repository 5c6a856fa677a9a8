//! Runs an installed program that fetches or renders a stack.

use std::{
    io::{ErrorKind, Read, Write as _},
    process::{Child, Command, ExitStatus, Stdio},
    sync::mpsc::{self, Receiver},
    thread,
    time::{Duration, Instant},
};

use honey_files::SizeLimit;
use honey_model::{Diagnostic, codes, text::sanitise};

use crate::{Interrupt, interrupt::POLL_INTERVAL, process_tree};

/// The maximum run time of a program. It may have to fetch remote bases.
const TIME_LIMIT: Duration = Duration::from_mins(2);
/// The maximum size of a program's standard output, and of its standard error.
const OUTPUT_LIMIT: SizeLimit = SizeLimit::mib(64);

pub(crate) enum ProgramError {
    /// It exited with an error. Other arguments may succeed.
    Exited(Diagnostic),
    /// It could not be started, exceeded a limit or was interrupted.
    Aborted(Diagnostic),
}

impl From<ProgramError> for Diagnostic {
    fn from(failure: ProgramError) -> Self {
        let (ProgramError::Exited(diagnostic) | ProgramError::Aborted(diagnostic)) = failure;
        diagnostic
    }
}

impl From<ProgramError> for Vec<Diagnostic> {
    fn from(failure: ProgramError) -> Self {
        vec![failure.into()]
    }
}

/// Runs the first installed program in `programs` with `input` on stdin and returns its output. `help` is shown if none
/// is installed.
pub(crate) fn run(
    programs: &[(&str, &[&str])],
    input: &str,
    help: &str,
    interrupt: &Interrupt,
) -> Result<String, ProgramError> {
    for (program, arguments) in programs {
        let mut command = Command::new(program);
        command.args(*arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        match command.spawn() {
            Ok(child) => {
                return collect_output(child, &format!("{program} {}", arguments[0]), input, interrupt);
            }
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => {
                return Err(ProgramError::Aborted(render_error(&format!(
                    "cannot start `{program}`: {error}"
                ))));
            }
        }
    }
    let names: Vec<String> = programs.iter().map(|(program, _)| format!("`{program}`")).collect();
    Err(ProgramError::Aborted(
        render_error(&format!("cannot find {} on this machine", names.join(" or "))).with_help(help),
    ))
}

fn render_error(text: &str) -> Diagnostic {
    let error = Diagnostic::error(codes::STACK_NOT_RENDERED, text).at("stack.source");
    match text.contains("missing in charts/ directory") {
        true => error.with_help("run `helm dependency build` in the chart's directory"),
        false => error,
    }
}

fn collect_output(
    mut child: Child,
    command_line: &str,
    input: &str,
    interrupt: &Interrupt,
) -> Result<String, ProgramError> {
    // The threads are not joined: a process that the program leaves behind may keep the pipes open.
    if let Some(mut stdin) = child.stdin.take() {
        let input = input.to_owned();
        // A program that stops reading reports the reason through its exit status.
        thread::spawn(move || stdin.write_all(input.as_bytes()));
    }
    let (status, [stdout, errors]) = wait(&mut child, command_line, interrupt).map_err(|diagnostic| {
        process_tree::kill(&mut child);
        ProgramError::Aborted(diagnostic)
    })?;
    if !status.success() {
        let errors = String::from_utf8_lossy(&errors);
        // Helm logs every symbolic link that it follows.
        let errors: String =
            errors.split_inclusive('\n').filter(|line| !line.contains("found symbolic link")).collect();
        return Err(ProgramError::Exited(render_error(&format!(
            "`{command_line}` failed: {}",
            sanitise(errors.trim(), 1000)
        ))));
    }
    String::from_utf8(stdout).map_err(|_| {
        ProgramError::Exited(render_error(&format!("the output of `{command_line}` is not valid UTF-8")))
    })
}

/// Waits for the exit status, standard output and standard error. Fails on an interrupt or an exceeded limit.
fn wait(
    child: &mut Child,
    command_line: &str,
    interrupt: &Interrupt,
) -> Result<(ExitStatus, [Vec<u8>; 2]), Diagnostic> {
    let readers = [spawn_reader(child.stdout.take()), spawn_reader(child.stderr.take())];
    let (started, mut outputs) = (Instant::now(), [None, None]);
    loop {
        interrupt.check()?;
        for (output, reader) in outputs.iter_mut().zip(&readers) {
            if let Ok(bytes) = reader.try_recv() {
                if bytes.len() as u64 > OUTPUT_LIMIT.bytes() {
                    return Err(render_error(&format!(
                        "`{command_line}` printed more than the limit of {OUTPUT_LIMIT}"
                    )));
                }
                *output = Some(bytes);
            }
        }
        let status = child
            .try_wait()
            .map_err(|error| render_error(&format!("cannot wait for `{command_line}`: {error}")))?;
        // Standard error matters only after a failure. A shared SSH connection may keep it open after a success.
        let is_complete =
            |status: &ExitStatus| outputs[0].is_some() && (status.success() || outputs[1].is_some());
        if let Some(status) = status.filter(is_complete) {
            return Ok((status, outputs.map(Option::unwrap_or_default)));
        }
        if started.elapsed() > TIME_LIMIT {
            let seconds = TIME_LIMIT.as_secs();
            return Err(render_error(&format!(
                "`{command_line}` did not finish within the limit of {seconds} s"
            )));
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// Reads `pipe` on a new thread, up to one byte beyond the limit.
fn spawn_reader(pipe: Option<impl Read + Send + 'static>) -> Receiver<Vec<u8>> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let (mut bytes, mut pipe) = (Vec::new(), pipe);
        if let Some(pipe) = &mut pipe {
            let _ = pipe.take(OUTPUT_LIMIT.bytes() + 1).read_to_end(&mut bytes);
        }
        sender.send(bytes)
    });
    receiver
}

#[cfg(test)]
mod tests {
    use super::{ProgramError, run};
    use crate::Interrupt;

    #[test]
    fn program_with_endless_output_is_aborted() {
        for script in ["cat /dev/zero; sleep 600", "cat /dev/zero >&2; sleep 600"] {
            let result = run(&[("sh", &["-c", script])], "", "", &Interrupt::default());
            assert!(
                matches!(result, Err(ProgramError::Aborted(error)) if error.summary.contains("limit of 64 MiB")),
                "{script}"
            );
        }
    }
}
