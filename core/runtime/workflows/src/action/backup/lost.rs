//! Volumes that are lost with their node.

use honey_backup::{Destination, Volume, is_listed};
use honey_model::Fault;
use honey_ports::store::Lock;

use super::{RestorePlan, plan_restore, restore::scale};
use crate::{
    FlowError, Session,
    objects::recorded,
    phase::backup::{moved_volumes, mover::Movers},
};

/// What becomes of the claims on a node that is replaced. Disposable ones start empty.
#[derive(Debug, Default)]
pub struct LostVolumes {
    /// The restores of those that are backed up.
    pub restores: Vec<RestorePlan>,
    /// The claims that have the only copy of some data.
    pub unprotected: Vec<String>,
}

/// Sorts `claims`, given as `namespace/name`. A node that `is_alive` has newer data than its backups. Changes nothing.
///
/// # Errors
/// Those of [`plan_restore`].
pub async fn plan_lost(
    session: &Session,
    instance: &str,
    claims: &[String],
    is_alive: bool,
) -> Result<LostVolumes, FlowError> {
    let state = session.store.state().await?;
    let listed = session.env.config.stack.as_ref().map_or(&[][..], |stack| &stack.disposable_volumes);
    let without_ordinal =
        |claim: &str| claim.trim_end_matches(|letter: char| letter.is_ascii_digit()).to_owned();
    let is_disposable = |claim: &String| {
        recorded(&state, instance).filter(|object| is_listed(object, listed)).any(|object| {
            Volume::defined_by(object).iter().map(Volume::to_string).any(|own| {
                own == *claim
                    || (object["kind"] == "StatefulSet" && without_ordinal(&own) == without_ordinal(claim))
            })
        })
    };
    let (moved, mut lost) = (moved_volumes(&state, instance), LostVolumes::default());
    for claim in claims.iter().filter(|claim| !is_disposable(claim)) {
        // A standby's volume may hold the writes that a failover left behind.
        let is_restored = !is_alive && state.active.may_run_singletons(instance);
        if is_restored && moved.iter().any(|volume| volume.has_name(claim)) {
            lost.restores.push(plan_restore(session, instance, claim, instance, None).await?);
        } else {
            lost.unprotected.push(claim.clone());
        }
    }
    Ok(lost)
}

/// Starts or stops the writers of the volumes. Idempotent.
///
/// # Errors
/// Fails if the cluster rejects the change, or a writer does not stop.
pub async fn scale_writers(session: &Session, restores: &[RestorePlan], starts: bool) -> Result<(), Fault> {
    let state = session.store.state().await?;
    for plan in restores {
        scale(session, &state, plan, starts).await?;
    }
    Ok(())
}

/// Restores the snapshots into volumes whose writers are stopped and whose old node is fenced. Idempotent.
///
/// # Errors
/// HNY0885 if a restore fails.
pub async fn refill(session: &Session, lock: &dyn Lock, restores: &[RestorePlan]) -> Result<(), Fault> {
    let state = session.store.state().await?;
    for plan in restores {
        let movers = Movers::new(&session.env, &state, &plan.instance, lock);
        movers.restore(&plan.volume, &plan.snapshot, Destination::VolumeAfterFencing).await?;
    }
    Ok(())
}
