//! `honey backup now`.

use clap::Args;
use honey_ui::view::apply::ProgressMode;
use honey_workflows::action::backup;

use crate::{
    context::Context,
    failure::{Exit, Failure},
    wire::{Scope, with_session},
};

/// Back up the active instance's volumes without waiting for the schedule.
#[derive(Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Name of the claim, optionally after a namespace and `/` [default: all]
    #[arg(value_name = "VOLUME")]
    volume: Option<String>,
}

const EXAMPLES: &str = "\
Examples:
  honey backup now
  honey backup now data-db-0";

pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<Exit, Failure> {
    with_session(context, Scope::One(None), ProgressMode::Events, async |wired| {
        let instance = Context::selected_instance(&wired.loaded)?;
        let taken = backup::now(&wired.session, &instance, arguments.volume.as_deref()).await?;
        wired.view.clear();
        super::view::show(context, &instance, taken)
    })
}
