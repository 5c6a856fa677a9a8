//! Plans a restore: which snapshot on which server, and which machines rejoin or are abandoned. Changes nothing.

use honey_model::{Diagnostic, codes};
use honey_ports::etcd::SNAPSHOT_TOKENS;
use honey_workflows::{
    Env, FlowError, Store,
    phase::servers::{Server, find_node, nodes},
};
use serde::{Deserialize, Serialize};

use super::super::{
    singletons::address,
    snapshot::{StoredSnapshot, collect_snapshots},
};

/// Selects the newest snapshot on any server.
const LATEST: &str = "latest";

/// The plan of a restore, as stored in its journal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestorePlan {
    /// The instance to restore.
    pub instance: String,
    /// The snapshot's file name.
    pub snapshot: String,
    /// The server that has the snapshot and becomes the only etcd member.
    pub server: String,
    /// Servers that join again, in order, then agents.
    pub rejoin: Vec<String>,
    /// Servers and agents that are abandoned until they are replaced.
    pub without: Vec<String>,
    /// Whether the snapshot has its own token, and so may be that of an earlier cluster with other certificates.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub replaces_identity: bool,
}

impl RestorePlan {
    /// Returns whether this unfinished restore can resume as `requested`: it restores the same snapshot and needs no
    /// server that `requested` abandons.
    pub(super) fn can_resume_as(&self, requested: &Self) -> bool {
        (&self.instance, &self.snapshot) == (&requested.instance, &requested.snapshot)
            && requested.without.iter().all(|name| self.without.contains(name))
    }
}

/// The summary that the user confirms before a restore.
#[derive(Clone, Debug, Serialize)]
pub struct Preview {
    /// The planned restore.
    #[serde(flatten)]
    pub plan: RestorePlan,
    /// Age of the snapshot in seconds. Later changes are lost.
    pub age_seconds: i64,
    /// Whether the snapshot's singletons are held back because this instance is not active.
    pub holds_singletons: bool,
}

/// Finds the snapshot and previews its restore. `snapshot` is a file name or `latest`; `without` names permanently dead
/// servers. Changes nothing.
///
/// # Errors
/// HNY0856 if a server that is not in `without` is unreachable; HNY0915 if no server has the snapshot.
pub async fn prepare(
    env: &Env,
    store: &Store,
    instance: &str,
    snapshot: &str,
    without: &[String],
) -> Result<Preview, FlowError> {
    let all = nodes(env, store, instance).await?;
    let mut abandoned = Vec::new();
    for given in without {
        abandoned.push(find_node(&all, given, |_| None)?.name.clone());
    }
    let remaining: Vec<Server> =
        all.iter().filter(|server| !abandoned.contains(&server.name)).cloned().collect();
    let listed = collect_snapshots(env, instance, &remaining).await;
    if let Some((name, fault)) = listed.silent.first() {
        let text = format!("{name} is unreachable: {fault}");
        let help = format!(
            "if it is still running, it would continue as a second cluster; bring it back or, if it is \
             permanently lost, abandon it with `--without {name}` (honey powers it off if the vendor can)"
        );
        return Err(FlowError::rejected(
            Diagnostic::error(codes::SERVER_UNREACHABLE_BEFORE_RESTORE, text).with_help(help),
        ));
    }
    // Snapshots are sorted newest first.
    let is_selected = |held: &&StoredSnapshot| snapshot == LATEST || held.snapshot.name == snapshot;
    let Some(found) = listed.snapshots.iter().find(is_selected) else {
        let text = format!("no server has a snapshot `{}`", honey_model::text::sanitise(snapshot, 120));
        let newest: Vec<String> =
            listed.snapshots.iter().take(3).map(|held| held.snapshot.name.clone()).collect();
        let help = match newest.is_empty() {
            true => "the servers have none; `honey etcd list --backups` shows those in the bucket".to_owned(),
            false => format!("the newest are {}; run `honey etcd list` to see all", newest.join(", ")),
        };
        return Err(FlowError::rejected(Diagnostic::error(codes::NO_SUCH_SNAPSHOT, text).with_help(help)));
    };
    let server = found.server.clone();
    let context = env.read_context(&address(instance, &server));
    let host = env.own.connections.host(&context, &find_node(&all, &server, |_| None)?.target).await?;
    let token = host.read(&context, &format!("{SNAPSHOT_TOKENS}/{}", found.snapshot.name), 4096).await?;
    let plan = RestorePlan {
        replaces_identity: token.is_some(),
        instance: instance.to_owned(),
        snapshot: found.snapshot.name.clone(),
        rejoin: remaining.iter().map(|one| one.name.clone()).filter(|name| *name != server).collect(),
        server,
        without: abandoned,
    };
    let active = store.state().await?.active;
    Ok(Preview {
        plan,
        age_seconds: found.age_seconds,
        holds_singletons: !active.may_run_singletons(instance),
    })
}
