//! `honey backup verify`.

use clap::Args;
use honey_ui::view::apply::ProgressMode;
use honey_workflows::action::backup;

use crate::{
    context::Context,
    failure::{Exit, Failure},
    wire::{Scope, with_session},
};

/// Read and check all data of the backups.
///
/// Downloads each repository in the active cluster. To test a restore, use `honey rehearse`.
#[derive(Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Name of the claim, optionally after a namespace and `/` [default: all]
    #[arg(value_name = "VOLUME")]
    volume: Option<String>,
}

const EXAMPLES: &str = "\
Examples:
  honey backup verify";

pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<Exit, Failure> {
    with_session(context, Scope::One(None), ProgressMode::Events, async |wired| {
        let instance = Context::selected_instance(&wired.loaded)?;
        let verified = backup::verify(&wired.session, &instance, arguments.volume.as_deref()).await?;
        let volumes: Vec<String> = verified.iter().map(|(volume, _)| volume.to_string()).collect();
        wired.view.clear();
        let text = format!("the backups are intact: {}", volumes.join(", "));
        context.output.show(|_| text.clone(), &serde_json::json!({ "verified": volumes }))?;
        Ok(Exit::Done)
    })
}
