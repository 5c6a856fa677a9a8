//! The etcd snapshots in the bucket of `[backup]`. Jobs in the cluster copy them, so the cluster must be running.

use honey_connections::clock::now_seconds;
use honey_ports::etcd::Snapshot;
use honey_workflows::{
    Env, FlowError, Store,
    action::backup::etcd::{Task, is_set_up, run},
    phase::servers::{find_node, servers},
};

use super::{
    singletons::address,
    snapshot::{StoredSnapshot, collect_snapshots},
};

/// The prefix of their names, which is followed by restic's ID.
const PREFIX: &str = "backup-";

/// Lists the snapshots in the bucket, newest first.
///
/// # Errors
/// Those of [`run`].
pub async fn list(env: &Env, store: &Store, instance: &str) -> Result<Vec<StoredSnapshot>, FlowError> {
    let all = run(env, store, instance, Task::List).await?.into_iter().rev();
    Ok(all
        .map(|one| StoredSnapshot {
            server: "bucket".to_owned(),
            age_seconds: (now_seconds() - one.taken).max(0),
            snapshot: Snapshot { name: format!("{PREFIX}{}", one.id), bytes: one.bytes, made: one.taken },
        })
        .collect())
}

/// Uploads the newest snapshot of `server` if backups are set up, and returns its name in the bucket.
///
/// # Errors
/// HNY0885 if the upload fails.
pub async fn upload(
    env: &Env,
    store: &Store,
    instance: &str,
    server: &str,
) -> Result<Option<String>, FlowError> {
    if !is_set_up(env, &store.state().await?, instance) {
        return Ok(None);
    }
    let all = servers(env, store, instance).await?;
    let context = env.read_context(&address(instance, server));
    let node = find_node(&all, server, |_| None)?.read_facts(env, &context).await?.k3s.node_name;
    Ok(run(env, store, instance, Task::Upload(&node)).await?.pop().map(|one| format!("{PREFIX}{}", one.id)))
}

/// Downloads the snapshot `name` to the first server, unless a server has it or it is not a name from [`list`].
///
/// # Errors
/// Those of [`run`].
pub async fn download(env: &Env, store: &Store, instance: &str, name: &str) -> Result<(), FlowError> {
    let is_id = |id: &&str| id.len() == 8 && id.chars().all(|letter| letter.is_ascii_hexdigit());
    let Some(id) = name.strip_prefix(PREFIX).filter(is_id) else { return Ok(()) };
    let all = servers(env, store, instance).await?;
    if collect_snapshots(env, instance, &all).await.snapshots.iter().any(|one| one.snapshot.name == name) {
        return Ok(());
    }
    let context = env.read_context(&address(instance, &all[0].name));
    let node = all[0].read_facts(env, &context).await?.k3s.node_name;
    run(env, store, instance, Task::Download(id, &node)).await.map(drop)
}
