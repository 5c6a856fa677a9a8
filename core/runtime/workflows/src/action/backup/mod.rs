//! `honey backup`: takes, lists, verifies and restores the backups of volumes.

pub mod etcd;
mod lost;
mod restore;

use honey_backup::Task;
pub use honey_backup::{Snapshot, Volume};
use honey_model::{Diagnostic, State, codes, text::sanitise};
pub use lost::{LostVolumes, plan_lost, refill, scale_writers};
pub use restore::{RestorePlan, plan_restore, restore};

use super::apply;
use crate::{
    FlowError, Session,
    phase::backup::{
        moved_volumes,
        mover::{Movers, for_each},
    },
};

/// Snapshots by volume.
pub type Snapshots = Vec<(Volume, Vec<Snapshot>)>;

/// Returns the volume called `name`, or all volumes of `instance`.
fn select(state: &State, instance: &str, name: Option<&str>) -> Result<Vec<Volume>, FlowError> {
    let mut volumes = moved_volumes(state, instance);
    let known = volumes.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    volumes.retain(|volume| name.is_none_or(|name| volume.has_name(name)));
    let (text, help) = match (name, volumes.len()) {
        _ if known.is_empty() => (
            format!("no volume of `{instance}` is backed up"),
            "add [backup] to the configuration, and run `honey apply`".to_owned(),
        ),
        (Some(name), 0 | 2..) => (
            format!("`{}` does not name one volume", sanitise(name, 300)),
            format!("the volumes are: {known}"),
        ),
        _ => return Ok(volumes),
    };
    Err(FlowError::rejected(Diagnostic::error(codes::NO_BACKUP, text).with_help(help)))
}

fn require_active(state: &State, instance: &str) -> Result<(), FlowError> {
    if state.active.may_run_singletons(instance) {
        return Ok(());
    }
    let text = format!("`{instance}` is not the active instance, so its volumes are not in use");
    let help = "a cutover or failover fills them; `honey status` shows the active instance";
    Err(FlowError::rejected(Diagnostic::error(codes::NO_BACKUP, text).with_help(help)))
}

/// Lists the snapshots that the instance `history` has taken, using the cluster of `instance`.
///
/// # Errors
/// HNY0885 if a repository cannot be read; HNY0886 if there is no such volume.
pub async fn list(
    session: &Session,
    instance: &str,
    volume: Option<&str>,
    history: &str,
) -> Result<Snapshots, FlowError> {
    let state = session.store.state().await?;
    let (volumes, movers) =
        (select(&state, instance, volume)?, Movers::read_only(&session.env, &state, instance));
    let found = for_each(&volumes, |volume| movers.list(volume, history)).await?;
    Ok(volumes.into_iter().zip(found).collect())
}

/// Backs up volumes of the active `instance`. Takes the state lock.
///
/// # Errors
/// As for [`list`]; HNY0383 if a run is unfinished.
pub async fn now(session: &Session, instance: &str, volume: Option<&str>) -> Result<Snapshots, FlowError> {
    run(session, instance, volume, Task::Backup).await
}

/// Reads and checks all data in the repositories, from the active `instance`. Takes the state lock.
///
/// # Errors
/// As for [`now`].
pub async fn verify(session: &Session, instance: &str, volume: Option<&str>) -> Result<Snapshots, FlowError> {
    run(session, instance, volume, Task::Verify).await
}

async fn run(
    session: &Session,
    instance: &str,
    volume: Option<&str>,
    task: Task<'_>,
) -> Result<Snapshots, FlowError> {
    let lock = apply::lock(&session.store, "backup").await?;
    let result = async {
        let state = session.store.state().await?;
        let volumes = select(&state, instance, volume)?;
        require_active(&state, instance)?;
        let movers = Movers::new(&session.env, &state, instance, lock.as_ref());
        let one = |volume| async move {
            match task {
                Task::Verify => movers.run(volume, task).await,
                _ => movers.save(volume, task).await.map(|snapshot| vec![snapshot]),
            }
        };
        let found = for_each(&volumes, one).await?;
        Ok(volumes.into_iter().zip(found).collect())
    }
    .await;
    lock.release().await?;
    result
}
