//! What a move will copy, for the operator to see before confirming it.

use honey_backup::{Snapshot, Volume};

use super::CutoverPlan;
use crate::{
    FlowError, Session,
    phase::backup::mover::{Movers, for_each, no_backup},
};

/// The fixed part of the final copy: starting its pods and opening the repository.
const START_SECONDS: u64 = 20;
/// The bytes per second at which the final copy reads all data on both sides.
const READ_RATE: u64 = 50_000_000;

/// A volume of a move, with its newest complete backup.
pub type VolumeCopy = (Volume, Option<Snapshot>);

/// Lists the source's backups from the target, which also proves that the target can open the repositories. Runs one
/// short Job for each volume.
///
/// # Errors
/// HNY0885 if the target cannot read a repository; HNY0886 if the source is dead and a volume has no backup.
pub async fn preview_volumes(session: &Session, plan: &CutoverPlan) -> Result<Vec<VolumeCopy>, FlowError> {
    if plan.volumes.is_empty() {
        return Ok(Vec::new());
    }
    let state = session.store.state().await?;
    let target = Movers::read_only(&session.env, &state, &plan.to);
    let preview = |volume| async move {
        let newest = Snapshot::newest_complete(&target.list(volume, &plan.from).await?).cloned();
        if newest.is_none() && plan.is_source_dead(session.fencing.confirmed_off()) {
            return Err(no_backup(volume, &plan.from));
        }
        Ok((Volume::clone(volume), newest))
    };
    Ok(for_each(&plan.volumes, preview).await?)
}

/// Estimates for how many seconds a cutover stops the writers. Returns `None` if a size is unknown.
pub fn estimate_pause(volumes: &[VolumeCopy]) -> Option<u64> {
    let bytes: Option<u64> = volumes.iter().map(|(_, newest)| newest.as_ref().map(|one| one.bytes)).sum();
    bytes.filter(|_| !volumes.is_empty()).map(|bytes| START_SECONDS + bytes / READ_RATE)
}
