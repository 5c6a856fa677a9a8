//! Runs the Jobs that copy etcd snapshots to and from the bucket.

pub use honey_backup::etcd::Task;
use honey_backup::{Snapshot, etcd};
use honey_model::{Diagnostic, State, codes};

use crate::{Env, FlowError, Store, objects::recorded, phase::backup::mover::Movers};

/// Returns whether the cluster of `instance` uploads its etcd snapshots.
pub fn is_set_up(env: &Env, state: &State, instance: &str) -> bool {
    env.config.backup.is_some() && recorded(state, instance).any(etcd::is_schedule)
}

/// Runs `task` in the cluster of `instance`, and returns the snapshots that it reports.
///
/// # Errors
/// HNY0886 if `[backup]` has not been applied there; HNY0885 if the Job fails.
pub async fn run(
    env: &Env,
    store: &Store,
    instance: &str,
    task: Task<'_>,
) -> Result<Vec<Snapshot>, FlowError> {
    let state = store.state().await?;
    let Some(backup) = env.config.backup.as_ref().filter(|_| is_set_up(env, &state, instance)) else {
        let text = format!("`{instance}` keeps no etcd snapshots in a bucket");
        let help = format!("add [backup] to the configuration, and run `honey apply --provider {instance}`");
        return Err(FlowError::rejected(Diagnostic::error(codes::NO_BACKUP, text).with_help(help)));
    };
    Ok(Movers::read_only(env, &state, instance).run_for_etcd(backup, task).await?)
}
