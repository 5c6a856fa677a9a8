//! `honey backup list`.

use clap::Args;
use honey_ui::view::apply::ProgressMode;
use honey_workflows::action::backup;

use crate::{
    context::Context,
    failure::{Exit, Failure},
    wire::{Scope, with_session},
};

/// List the 70 newest snapshots of each volume.
#[derive(Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Name of the claim, optionally after a namespace and `/` [default: all]
    #[arg(value_name = "VOLUME")]
    volume: Option<String>,
    /// Instance whose cluster reads the bucket [default: the active instance]
    #[arg(long, value_name = "NAME")]
    provider: Option<String>,
    /// Instance that took the snapshots [default: the same]
    #[arg(long, value_name = "NAME")]
    from: Option<String>,
}

const EXAMPLES: &str = "\
Examples:
  honey backup list
  honey backup list --provider ovh --from hetzner";

pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<Exit, Failure> {
    with_session(context, Scope::One(arguments.provider.as_deref()), ProgressMode::Events, async |wired| {
        let instance = Context::selected_instance(&wired.loaded)?;
        let from = arguments.from.as_ref().unwrap_or(&instance);
        let found = backup::list(&wired.session, &instance, arguments.volume.as_deref(), from).await?;
        wired.view.clear();
        super::view::show(context, from, found)
    })
}
