//! `honey help`: the subcommand form of `--help`.

use clap::Args;

use crate::{
    context::Context,
    failure::{Exit, Failure},
    help_groups,
};

/// Print help for honey or for a command.
#[derive(Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Command and optional subcommand
    #[arg(value_name = "COMMAND")]
    command: Vec<String>,
}

const EXAMPLES: &str = "\
Examples:
  honey help
  honey help plan
  honey help node drain";

pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<Exit, Failure> {
    let names = arguments.command.iter().map(String::as_str);
    let line = std::iter::once("honey").chain(names).chain(["--help"]);
    // With `--help`, clap always returns an error: the help text or an unknown-command message.
    let Err(help) = help_groups::apply(context.definition()).try_get_matches_from(line) else {
        return Ok(Exit::Done);
    };
    help.print()?;
    Ok(if help.exit_code() == 0 { Exit::Done } else { Exit::Usage })
}
