//! `honey etcd list`.

use clap::Args;
use honey_maintenance::etcd::{
    bucket,
    snapshot::{SnapshotList, StoredSnapshot, list},
};
use honey_model::{Diagnostic, codes};
use honey_ui::view::{
    apply::ProgressMode,
    etcd::{Snapshot as Line, Snapshots},
};

use crate::{
    context::Context,
    failure::{Exit, Failure},
    wire::{Scope, with_session},
};

/// List the snapshots on the servers, even if the cluster is down.
#[derive(Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Instance to use [default: the active instance; project.default before the first apply]
    #[arg(long, value_name = "NAME")]
    pub(crate) provider: Option<String>,
    /// List those in the bucket of `[backup]` instead; needs a running cluster
    #[arg(long)]
    pub(crate) backups: bool,
}

const EXAMPLES: &str = "\
Examples:
  honey etcd list
  honey etcd list --provider ovh --json";

pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<Exit, Failure> {
    with_session(context, Scope::One(arguments.provider.as_deref()), ProgressMode::Nothing, async |wired| {
        let instance = Context::selected_instance(&wired.loaded)?;
        let (env, store) = (&wired.session.env, &wired.session.store);
        let listed = match arguments.backups {
            true => {
                SnapshotList { snapshots: bucket::list(env, store, &instance).await?, silent: Vec::new() }
            }
            false => list(env, store, &instance).await?,
        };
        let unreachable = listed.silent.iter().map(|(server, fault)| {
            Diagnostic::warning(codes::SERVER_NOT_QUERIED, format!("cannot query {server}: {fault}"))
        });
        context.output.warnings(&unreachable.collect::<Vec<_>>(), &Context::source_reader());
        if listed.snapshots.is_empty()
            && let Some((_, fault)) = listed.silent.into_iter().next()
        {
            return Err(fault.into());
        }
        let view = Snapshots { instance, snapshots: listed.snapshots.iter().map(snapshot_line).collect() };
        context.output.show(|theme| view.human(theme), &view)?;
        Ok(Exit::Done)
    })
}

pub(super) fn snapshot_line(stored: &StoredSnapshot) -> Line {
    Line {
        server: stored.server.clone(),
        name: stored.snapshot.name.clone(),
        bytes: stored.snapshot.bytes,
        made: stored.snapshot.made,
        age_seconds: stored.age_seconds,
    }
}
