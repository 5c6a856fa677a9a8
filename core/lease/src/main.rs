//! `honey-lease`, for containers that honey gives a lease: it runs their command.
#![expect(clippy::print_stderr, reason = "all that a container can tell is its log")]

mod ask;
mod copy;
mod hold;

use std::{env, io, process::ExitCode};

use honey_lease::{COPY, STARTED, Terms};

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().collect();
    let ended = match arguments.as_slice() {
        [_, verb, program, arguments @ ..] if verb == hold::BECOME => {
            hold::become_command(program, arguments)
        }
        [_, verb] if verb == STARTED => hold::has_started(),
        [_, verb, path] if verb == COPY => copy::to(path),
        all => match Terms::read(all) {
            Some((terms, command)) => hold::hold(&terms, command),
            None => Err(io::Error::other("honey writes its arguments: see `[stack.lease]`")),
        },
    };
    match ended {
        Ok(code) => ExitCode::from(code),
        Err(error) => {
            eprintln!("honey-lease: {error}");
            ExitCode::FAILURE
        }
    }
}
