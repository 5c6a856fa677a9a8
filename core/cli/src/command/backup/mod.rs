//! `honey backup`: takes, lists, restores and verifies the backups of volumes.

mod list;
mod now;
mod restore;
mod verify;
pub(super) mod view;

use clap::{Args, Subcommand};

use crate::{
    context::Context,
    failure::{Exit, Failure},
};

/// Back up and restore the stack's volumes.
#[derive(Args)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    Now(now::Arguments),
    List(list::Arguments),
    Restore(restore::Arguments),
    Verify(verify::Arguments),
}

pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<Exit, Failure> {
    match &arguments.command {
        Command::Now(arguments) => now::run(context, arguments),
        Command::List(arguments) => list::run(context, arguments),
        Command::Restore(arguments) => restore::run(context, arguments),
        Command::Verify(arguments) => verify::run(context, arguments),
    }
}
