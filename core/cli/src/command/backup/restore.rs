//! `honey backup restore`.

use clap::Args;
use honey_ui::view::apply::ProgressMode;
use honey_workflows::action::backup;

use crate::{
    context::Context,
    failure::{Exit, Failure},
    wire::{Scope, with_session},
};

/// Replace the data of a volume on the active instance with a snapshot.
///
/// Stops the workloads that mount the volume, saves its current data as a snapshot, restores, and starts them again.
/// After a failure they stay stopped until you repeat the command, with the same or another snapshot.
#[derive(Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Name of the claim, optionally after a namespace and `/`
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// Snapshot from `honey backup list` [default: the newest complete one]
    #[arg(long, value_name = "ID")]
    snapshot: Option<String>,
    /// Instance that took the snapshot [default: the active instance]
    #[arg(long, value_name = "NAME")]
    from: Option<String>,
    /// Show the snapshot and the workloads without changing anything
    #[arg(long)]
    plan_only: bool,
    /// Confirm with the claim's name instead of at a prompt
    #[arg(long, value_name = "CLAIM")]
    confirm: Option<String>,
}

const EXAMPLES: &str = "\
Examples:
  honey backup restore data-db-0 --plan-only
  honey backup restore data-db-0 --snapshot 9f3a1b2c";

pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<Exit, Failure> {
    with_session(context, Scope::One(None), ProgressMode::Events, async |wired| {
        let instance = Context::selected_instance(&wired.loaded)?;
        let (from, id) = (arguments.from.as_ref().unwrap_or(&instance), arguments.snapshot.as_deref());
        let plan = backup::plan_restore(&wired.session, &instance, &arguments.volume, from, id).await?;
        wired.view.clear();
        let writers: Vec<String> =
            plan.writers.iter().map(|one| format!("{}/{}", one.kind, one.name)).collect();
        let text = format!(
            "restore {} on {instance} from snapshot {}\nstopped meanwhile: {}",
            plan.volume,
            super::view::snapshot(plan.snapshot.clone()).describe(),
            writers.join(", ")
        );
        if arguments.plan_only {
            context.output.show(|_| text.clone(), &plan)?;
            return Ok(Exit::Done);
        }
        context.output.message(&text);
        let question = "This replaces the volume's data. Enter the claim's name to continue:";
        context.confirm_name(question, &plan.volume.claim, arguments.confirm.as_deref()).await?;
        backup::restore(&wired.session, &plan).await?;
        wired.view.clear();
        context
            .output
            .show(|_| format!("{} is restored to snapshot {}", plan.volume, plan.snapshot.id), &plan)?;
        Ok(Exit::Done)
    })
}
