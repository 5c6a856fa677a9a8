//! `honey etcd snapshot`.

use clap::Args;
use honey_maintenance::etcd::{bucket::upload, snapshot::save};
use honey_ui::view::apply::ProgressMode;

use super::list::snapshot_line;
use crate::{
    context::Context,
    failure::{Exit, Failure},
    wire::{Scope, with_session},
};

/// Take a snapshot on one server.
///
/// k3s also takes a snapshot every 12 hours and keeps five. Snapshots from this command are in addition to
/// those. With `[backup]`, the snapshot is also uploaded to the bucket.
#[derive(Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Instance to use [default: the active instance; project.default before the first apply]
    #[arg(long, value_name = "NAME")]
    pub(crate) provider: Option<String>,
    /// Name prefix; the server name and a timestamp are appended
    #[arg(long, value_name = "NAME", default_value = "honey")]
    pub(crate) name: String,
    /// Use only this server: `node-2`, or its address
    #[arg(long, value_name = "NODE")]
    pub(crate) server: Option<String>,
}

const EXAMPLES: &str = "\
Examples:
  honey etcd snapshot
  honey etcd snapshot --name before-upgrade
  honey etcd snapshot --server node-2 --json";

pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<Exit, Failure> {
    with_session(context, Scope::One(arguments.provider.as_deref()), ProgressMode::Events, async |wired| {
        let instance = Context::selected_instance(&wired.loaded)?;
        let (env, store) = (&wired.session.env, &wired.session.store);
        let stored = save(env, store, &instance, &arguments.name, arguments.server.as_deref()).await?;
        let uploaded = upload(env, store, &instance, &stored.server).await?;
        wired.view.clear();
        let line = snapshot_line(&stored);
        let mut text = format!("{} on {}", line.name, line.server);
        let mut document = serde_json::to_value(&line).unwrap_or_default();
        if let Some(name) = uploaded {
            text = format!("{text}, and {name} in the bucket");
            document["backup"] = name.into();
        }
        context.output.show(|_| text, &document)?;
        Ok(Exit::Done)
    })
}
