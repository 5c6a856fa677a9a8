//! `honey etcd restore`.

use clap::Args;
use honey_maintenance::etcd::{
    bucket::download,
    restore::{prepare, run as execute},
};
use honey_ui::view::{apply::ProgressMode, etcd::Restore as RestoreView};
use serde_json::json;

use crate::{
    context::Context,
    failure::{Exit, Failure},
    wire::{Scope, with_session},
};

/// Restore a cluster from a snapshot after quorum loss or data corruption.
///
/// Shows the snapshot's age and prompts for the cluster's name. All cluster changes since the snapshot are
/// lost, and every pod stops during the restore.
///
/// Stops k3s on all servers and resets one of them. Singletons stay stopped unless this is the active
/// instance. The other servers then rejoin with empty data, one at a time. After a crash, run the same
/// command to resume.
#[derive(Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Snapshot name from `honey etcd list`, or `latest`; one in the bucket is first downloaded to a server
    #[arg(value_name = "SNAPSHOT")]
    pub(crate) snapshot: String,
    /// Instance to use [default: the active instance; project.default before the first apply]
    #[arg(long, value_name = "NAME")]
    pub(crate) provider: Option<String>,
    /// Exclude and abandon this permanently failed server; may be repeated
    #[arg(long, value_name = "NODE")]
    pub(crate) without: Vec<String>,
    /// Confirm with the cluster's name (PROJECT-INSTANCE) instead of at a prompt
    #[arg(long, value_name = "CLUSTER")]
    pub(crate) confirm: Option<String>,
    /// Show the steps without running them
    #[arg(long)]
    pub(crate) plan_only: bool,
}

const EXAMPLES: &str = "\
Examples:
  honey etcd restore latest --plan-only
  honey etcd restore etcd-snapshot-node-1-1757000000
  honey etcd restore honey-node-1-1757000000 --without node-2 --without node-3";

pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<Exit, Failure> {
    with_session(context, Scope::One(arguments.provider.as_deref()), ProgressMode::Events, async |wired| {
        let instance = Context::selected_instance(&wired.loaded)?;
        let (env, store) = (&wired.session.env, &wired.session.store);
        download(env, store, &instance, &arguments.snapshot).await?;
        let preview = prepare(env, store, &instance, &arguments.snapshot, &arguments.without).await?;
        let cluster = format!("{}-{instance}", wired.session.env.config.project.name);
        let plan = &preview.plan;
        let view = RestoreView {
            cluster: cluster.clone(),
            snapshot: plan.snapshot.clone(),
            age_seconds: preview.age_seconds,
            server: plan.server.clone(),
            rejoin: plan.rejoin.clone(),
            without: plan.without.clone(),
            holds_singletons: preview.holds_singletons,
        };
        wired.view.clear();
        if arguments.plan_only {
            context.output.show(|theme| view.human(theme), &view)?;
            return Ok(Exit::Done);
        }
        if !context.output.json {
            context.output.message(&view.human(&context.output.stderr));
        }
        let question =
            format!("This resets the cluster `{cluster}` to the snapshot. Enter its name to continue:");
        context.confirm_name(&question, &cluster, arguments.confirm.as_deref()).await?;
        let restored = execute(&wired.session, plan).await?;
        wired.view.clear();
        let next = format!("honey apply --provider {instance}");
        let mut document = serde_json::to_value(&restored).unwrap_or_default();
        document["next"] = json!(next);
        let text = || {
            let held = match restored.held.is_empty() {
                true => String::new(),
                false => format!("\nkept stopped: {}", restored.held.join(", ")),
            };
            let returned = match restored.returned.is_empty() {
                true => String::new(),
                false => format!(
                    "\nrestored, although deleted after the snapshot: {}",
                    restored.returned.join(", ")
                ),
            };
            format!(
                "{cluster} is restored to {}: {} etcd voters{held}{returned}\nrun `{next}` to reapply the changes made since",
                restored.plan.snapshot, restored.voters
            )
        };
        context.output.show(|_| text(), &document)?;
        Ok(Exit::Done)
    })
}
