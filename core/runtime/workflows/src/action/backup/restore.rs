//! `honey backup restore`: stops a volume's writers, replaces its data, and starts them again.

use honey_backup::{Destination, Snapshot, Volume};
use honey_cluster_ops::{epoch::record_active, pod_termination, recorded::name_of, singleton};
use honey_desired::kubeconfig_address;
use honey_engine::{RunKind, procedure::ProcedureStep};
use honey_k8s_objects::singleton::{is_movable, is_scaled_up};
use honey_model::{Diagnostic, Fault, State, codes, text::sanitise};
use honey_ports::{cluster::ObjectName, store::Lock};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{require_active, select};
use crate::{
    FlowError, Session,
    action::procedure::{self, RunRequest},
    epoch,
    objects::recorded,
    phase::backup::mover::{Movers, no_backup},
};

/// A restore that is ready to be confirmed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RestorePlan {
    /// The active instance.
    pub instance: String,
    /// The instance that took the snapshot.
    pub from: String,
    /// The volume.
    pub volume: Volume,
    /// The snapshot.
    pub snapshot: Snapshot,
    /// The workloads that are stopped meanwhile.
    pub writers: Vec<ObjectName>,
}

#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
enum Step {
    Stop,
    Restore,
    Start,
}

impl ProcedureStep for Step {
    fn title(&self) -> String {
        let title = match self {
            Self::Stop => "stop the volume's writers",
            Self::Restore => "save the current data, then restore the snapshot",
            Self::Start => "start the writers",
        };
        title.to_owned()
    }
}

/// Finds the snapshot `id` of the instance `from`, or its newest complete one. Changes nothing.
///
/// # Errors
/// HNY0886 if there is no such volume or snapshot, or `instance` is not active; HNY0885 if the repository is unreadable.
pub async fn plan_restore(
    session: &Session,
    instance: &str,
    volume: &str,
    from: &str,
    id: Option<&str>,
) -> Result<RestorePlan, FlowError> {
    let state = session.store.state().await?;
    let volume = select(&state, instance, Some(volume))?.remove(0);
    require_active(&state, instance)?;
    let all = Movers::read_only(&session.env, &state, instance).list(&volume, from).await?;
    let snapshot = match id {
        None => Snapshot::newest_complete(&all).ok_or_else(|| no_backup(&volume, from))?,
        Some(id) => all.iter().find(|one| id.starts_with(&one.id)).ok_or_else(|| {
            let text = format!("`{from}` has no snapshot `{}` of {volume}", sanitise(id, 70));
            let help =
                "`honey backup list` shows the snapshots; pass `--from NAME` for those of another instance";
            FlowError::rejected(Diagnostic::error(codes::NO_BACKUP, text).with_help(help))
        })?,
    };
    let is_writer = |object: &&Value| volume.is_used_by(object) && is_movable(object) && is_scaled_up(object);
    let writers = recorded(&state, instance).filter(is_writer).map(name_of).collect::<Result<_, _>>()?;
    Ok(RestorePlan {
        instance: instance.to_owned(),
        from: from.to_owned(),
        snapshot: snapshot.clone(),
        volume,
        writers,
    })
}

/// Performs a restore, or replaces an unfinished one of the same volume. Takes the state lock.
///
/// # Errors
/// `Suspended` if a step fails. The writers then stay stopped and other runs are blocked, because the volume may be half
/// written.
pub async fn restore(session: &Session, plan: &RestorePlan) -> Result<(), FlowError> {
    let lock = session.store.backend.lock("backup restore").await?;
    let result = Box::pin(run(session, lock.as_ref(), plan)).await;
    lock.release().await?;
    result
}

async fn run(session: &Session, lock: &dyn Lock, plan: &RestorePlan) -> Result<(), FlowError> {
    let Session { env, store, fencing, .. } = session;
    let RestorePlan { instance, from, volume, snapshot, .. } = plan;
    let state = store.state().await?;
    require_active(&state, instance)?;
    if let Some(objection) = epoch::check_start(env, store, fencing, &state, instance).await {
        return Err(FlowError::rejected(objection));
    }
    let kind = RunKind::BackupRestore;
    let is_same_volume = |earlier: &RestorePlan| earlier.volume == *volume && earlier != plan;
    procedure::replace(env, store, lock, kind, is_same_volume).await?;
    let command = format!("honey backup restore {volume} --from {from} --snapshot {}", snapshot.id);
    let request = RunRequest { kind, resumes: &[kind], params: plan.clone(), command: command.clone() };
    let (mut journal, _) = procedure::open(env, store, lock, request, |earlier| earlier == plan).await?;
    let steps = async {
        journal.step(Step::Stop, scale(session, &state, plan, false)).await?;
        let movers = Movers::new(env, &state, instance, lock);
        let restore =
            async { movers.restore(volume, snapshot, Destination::Volume).await.map(|()| Value::Null) };
        journal.step(Step::Restore, restore).await?;
        journal.step(Step::Start, scale(session, &state, plan, true)).await
    };
    steps.await.map_err(|fault| procedure::suspended(fault, &command))?;
    Ok(procedure::seal(env, store, journal, instance).await?)
}

/// Starts the writers, or stops them and waits until they have ended.
pub(super) async fn scale(
    session: &Session,
    state: &State,
    plan: &RestorePlan,
    starts: bool,
) -> Result<Value, Fault> {
    let cluster = session.env.cluster(&plan.instance).await?;
    let (cluster, epoch) = (cluster.as_ref(), state.active.epoch());
    let context = session.env.read_context(&kubeconfig_address(&plan.instance));
    record_active(&context, cluster, &state.active, &plan.instance).await?;
    for name in &plan.writers {
        match starts {
            true => singleton::start(&context, cluster, name, 1, epoch).await.map(drop)?,
            false => singleton::stop(&context, cluster, name, epoch).await.map(drop)?,
        }
    }
    for name in plan.writers.iter().filter(|_| !starts) {
        pod_termination::wait_until_stopped(cluster, &context, name, epoch).await?;
    }
    Ok(Value::Null)
}
