//! Copies the volumes from the source to the target, through the bucket.

use std::time::Duration;

use honey_backup::{Destination, Task};
use honey_desired::kubeconfig_address;
use honey_handoff::{CopyStage, Position};
use honey_model::{Fault, State, value::items};
use honey_ports::store::Lock;

use super::active_role::{position, superseded_fault};
use crate::{
    Env, Session,
    action::{
        cutover::CutoverPlan,
        records::{records_in_scope, workload},
    },
    phase::backup::mover::{Movers, for_each},
};

/// Performs one stage of the copy for all volumes. Idempotent. If the source is dead, the final stage restores its newest
/// complete backups.
///
/// # Errors
/// HNY0885 if a Job fails, or the final stage exceeds `copy-timeout-seconds`; HNY0886 if a dead source has no backup.
pub(super) async fn copy(
    session: &Session,
    lock: &dyn Lock,
    plan: &CutoverPlan,
    stage: CopyStage,
) -> Result<(), Fault> {
    let Session { env, store, fencing, .. } = session;
    let state = store.state().await?;
    let (source, target) =
        (Movers::new(env, &state, &plan.from, lock), Movers::new(env, &state, &plan.to, lock));
    let is_source_dead = plan.is_source_dead(fencing.confirmed_off());
    let copied = match (stage, position(&state, plan), is_source_dead) {
        (CopyStage::Early, Position::NotStarted, false) => {
            let copy = |volume| async move {
                target.restore(volume, &source.save(volume, Task::PreCopy).await?, Destination::Volume).await
            };
            for_each(&plan.volumes, copy).await
        }
        // The writers are already stopped, so an early copy would only lengthen the pause.
        (CopyStage::Early, ..) => return Ok(()),
        (CopyStage::Final, Position::Forward, false) => {
            let limit = env.config.backup.as_ref().map_or(600, |backup| backup.copy_timeout_seconds);
            let (limit, started) = (Duration::from_secs(limit), tokio::time::Instant::now());
            let copy = |volume| async move {
                let snapshot = source.with_timeout(limit).save(volume, Task::FinalCopy).await?;
                env.notice(format!("copying {volume} as snapshot {}", snapshot.id));
                let left = limit.saturating_sub(started.elapsed()).max(Duration::from_secs(1));
                target.with_timeout(left).restore(volume, &snapshot, Destination::Volume).await
            };
            for_each(&plan.volumes, copy).await
        }
        (CopyStage::Final, Position::Forward, true) => {
            let restore = |volume| async move {
                let snapshot = target.newest(volume, &plan.from).await?;
                env.notice(format!("restoring {volume} from snapshot {}", snapshot.id));
                target.restore(volume, &snapshot, Destination::VolumeAfterFencing).await
            };
            for_each(&plan.volumes, restore).await
        }
        // The target may have accepted writes.
        (CopyStage::Final, ..) => return Err(superseded_fault()),
    };
    copied.map(drop)
}

/// Deletes the pods that crashed while their database was stopped, which Kubernetes would restart only after up to five
/// minutes.
pub(super) async fn restart_crashed_pods(env: &Env, state: &State, instance: &str) -> Result<(), Fault> {
    let (cluster, context) = (env.cluster(instance).await?, env.read_context(&kubeconfig_address(instance)));
    let workloads =
        records_in_scope(state, instance).filter_map(|(address, record)| workload(address, record));
    for (name, _) in workloads.filter(|(name, is_singleton)| !is_singleton && name.kind != "CronJob") {
        for pod in cluster.pods_of(&context, &name).await? {
            let lists =
                ["initContainerStatuses", "containerStatuses"].map(|list| items(&pod["status"][list]));
            if lists.into_iter().flatten().any(|one| one["ready"] != true && one["restartCount"] != 0) {
                cluster.force_delete_pod(&context, &pod).await?;
            }
        }
    }
    Ok(())
}
