//! A release keeps the lab in a second file, so that the binary that manages production is small and can be deployed
//! alone. That file is honey built with the `lab` feature.

use std::{ffi::OsString, os::unix::process::CommandExt as _, process};

use crate::{arguments::Arguments, command::Command};

/// The second file, relative to the directory of this binary.
const PATH: &str = "../lib/honey/honey-lab";

/// Replaces this process with the second file if the command line may concern the lab: if it is unknown to this binary,
/// or asks for the list of commands. Returns if it does not, or if that file cannot be started.
pub(crate) fn forward(parsed: &Result<Arguments, clap::Error>, argv: &[OsString]) {
    let is_own = |own: &Arguments| {
        !matches!(own.command, Command::Help(_) | Command::Completions(_) | Command::Man(_))
    };
    if !parsed.as_ref().is_ok_and(is_own)
        && let (Ok(own), [name, arguments @ ..]) = (std::env::current_exe(), argv)
    {
        let _ = process::Command::new(own.with_file_name(PATH)).arg0(name).args(arguments).exec();
    }
}
