//! The steps of a rehearsal. Each returns what it found, or why a real move would fail there.

use std::time::Duration;

use honey_backup::{Destination, Task};
use honey_cluster_ops::{epoch::EpochRecord, guard};
use honey_config::Config;
use honey_desired::{guard_address, kubeconfig_address};
use honey_k8s_objects::singleton::is_marked_anywhere;
use honey_model::{Diagnostic, Fault, State, kube_object};
use honey_ports::{
    CallContext,
    capability::PowerState,
    cluster::{Cluster, ObjectName},
    store::Lock,
};
use serde_json::{Value, json};

use crate::{
    Env, Session, Store,
    action::{
        cutover::{self, OutOfSync},
        records::workload,
    },
    epoch,
    phase::{
        backup::{
            moved_volumes,
            mover::{Movers, for_each},
        },
        servers::nodes,
        singleton::{fencing::power_control, singleton_status},
    },
};

/// Timeout for all workloads together to become ready.
const READY_TIMEOUT: Duration = Duration::from_mins(10);
const REQUEST_TIMEOUT: Duration = Duration::from_mins(1);

/// A description of a passed check, or the reason for its failure.
pub(in crate::action) type StepOutcome = Result<String, String>;

pub(in crate::action) fn fault_message(fault: &Fault) -> String {
    fault.to_string()
}

pub(in crate::action) fn context(env: &Env, instance: &str) -> CallContext {
    env.read_context(&kubeconfig_address(instance))
}

/// Reads the epoch record, which names the active instance, from the standby's cluster.
pub(super) async fn recorded_role(env: &Env, to: &str) -> Result<Option<EpochRecord>, String> {
    let cluster = env.cluster(to).await.map_err(|fault| fault_message(&fault))?;
    epoch::read_valid(&context(env, to), cluster.as_ref()).await.map_err(|fault| fault_message(&fault))
}

/// Returns the recorded non-singleton workloads with their desired replicas; empty if the stack has only singletons.
/// Returns `None` if no workload is recorded, so that no check passes vacuously.
pub(in crate::action) fn ordinary_workloads(
    config: &Config,
    state: &State,
    to: &str,
) -> Option<Vec<(ObjectName, u64)>> {
    let named = config.stack.as_ref().map_or(&[][..], |stack| stack.singletons.as_slice());
    let records = state.resources.iter().filter(|(address, _)| address.scope() == to);
    let mut all =
        records.filter_map(|(address, record)| Some((workload(address, record)?, record))).peekable();
    all.peek()?;
    let ordinary = all.filter_map(|((name, singleton), record)| {
        let object = kube_object::object_of(&record.attributes);
        let replicas = object.pointer("/spec/replicas").and_then(Value::as_u64).unwrap_or(1);
        (!singleton && !singleton_status::is_singleton_anywhere(state, named, object))
            .then_some((name, replicas))
    });
    Some(ordinary.collect())
}

/// Scales workloads that were scaled to 0 back to their desired replicas.
pub(super) async fn start_workloads(env: &Env, state: &State, to: &str) -> StepOutcome {
    let cluster = env.cluster(to).await.map_err(|fault| fault_message(&fault))?;
    let context = context(env, to);
    let mut started = Vec::new();
    for (name, replicas) in ordinary_workloads(&env.config, state, to).into_iter().flatten() {
        let live = cluster.get(&context, &name).await.map_err(|fault| fault_message(&fault))?;
        let is_down = |live: &Value| live["spec"]["replicas"] == json!(0) && !is_marked_anywhere(live);
        if replicas == 0 || !live.as_ref().is_some_and(is_down) {
            continue;
        }
        let patch = json!({ "spec": { "replicas": replicas } });
        cluster.merge_patch(&context, &name, &patch).await.map_err(|fault| fault_message(&fault))?;
        started.push(format!("{}/{}", name.kind, name.name));
    }
    Ok(match started.is_empty() {
        true => "all workloads are already running".to_owned(),
        false => format!("started workloads that were scaled to 0: {}", started.join(", ")),
    })
}

pub(super) async fn ready(env: &Env, state: &State, to: &str) -> StepOutcome {
    let cluster = env.cluster(to).await.map_err(|fault| fault_message(&fault))?;
    let context = context(env, to);
    let Some(all) = ordinary_workloads(&env.config, state, to) else {
        return Err(format!("no workload is recorded; run `honey sync --to {to}` to deploy the stack"));
    };
    let waits = all.iter().map(|(name, _)| async {
        let ready = cluster.wait_ready(&context, name, READY_TIMEOUT).await;
        ready.map_err(|fault| format!("{}/{}: {fault}", name.kind, name.name))
    });
    futures::future::try_join_all(waits).await.map(|all| match all.len() {
        0 => "the stack has only singletons".to_owned(),
        count => format!("{count} workloads"),
    })
}

/// Restores the newest backup of each volume on the standby. Touches neither its volumes nor the repositories.
pub(super) async fn restore(env: &Env, state: &State, lock: &dyn Lock, from: &str, to: &str) -> StepOutcome {
    let (volumes, movers) = (moved_volumes(state, to), Movers::new(env, state, to, lock));
    let drill = |volume| async move {
        let snapshot = movers.newest(volume, from).await?;
        movers.run(volume, Task::Restore(&snapshot, Destination::Scratch)).await?;
        Ok(format!("{volume} from snapshot {}", snapshot.id))
    };
    for_each(&volumes, drill).await.map(|all| all.join(", ")).map_err(|fault| fault_message(&fault))
}

pub(super) async fn preflight(session: &Session, to: &str, warnings: &mut Vec<Diagnostic>) -> StepOutcome {
    let checked = cutover::preflight(session, to, OutOfSync::Refuses).await;
    let (_, score) = checked.map_err(|error| error.to_string())?;
    let broken = score.problems();
    warnings.extend(score.warnings);
    if broken.is_empty() { Ok(format!("{} checks", score.findings.len())) } else { Err(broken.join("; ")) }
}

/// Checks the standby's guard, and that the old instance could be fenced if it became unreachable.
pub(super) async fn check_fencing(
    env: &Env,
    store: &Store,
    state: &State,
    from: &str,
    to: &str,
) -> StepOutcome {
    let cluster = env.cluster(to).await.map_err(|fault| fault_message(&fault))?;
    let guard = match state.resources.contains_key(&guard_address(to)) {
        false => format!("`{to}` has no guard, so only honey prevents a singleton from starting there"),
        true if guard::rejects_singletons(&context(env, to), cluster.as_ref())
            .await
            .map_err(|fault| fault_message(&fault))? =>
        {
            format!("the API server of `{to}` rejects singletons")
        }
        true => {
            return Err(format!(
                "the API server of `{to}` would admit a singleton; run `honey apply --provider {to}` to close its guard"
            ));
        }
    };
    let Some(plugin) = power_control(env, from) else {
        return Ok(format!("{guard}; `{from}` has no power control, so you must power it off yourself"));
    };
    let machines = nodes(env, store, from).await.map_err(|error| error.to_string())?;
    let queries = machines.iter().map(async |server| {
        let context = env.read_context(&server.machine_address(from));
        let context = CallContext { deadline: REQUEST_TIMEOUT, ..context };
        match plugin.power(&context, &server.machine_id).await {
            Ok(PowerState::On) => Ok(()),
            Ok(state) => Err(format!(
                "{from}/{}: the machine is running, but its vendor reports {state:?}",
                server.name
            )),
            Err(fault) => Err(format!("{from}/{}: power control is unavailable: {fault}", server.name)),
        }
    });
    futures::future::try_join_all(queries).await?;
    Ok(format!("{guard}; the provider of `{from}` can power off its {} machines", machines.len()))
}

/// Checks that the rehearsal started no singleton and that the epoch record is unchanged.
pub(super) async fn check_singletons_stopped(
    env: &Env,
    state: &State,
    to: &str,
    before: &Result<Option<EpochRecord>, String>,
) -> StepOutcome {
    let cluster: std::sync::Arc<dyn Cluster> =
        env.cluster(to).await.map_err(|fault| fault_message(&fault))?;
    let all = singleton_status::observe(cluster.as_ref(), &context(env, to), state, to, None).await;
    let all = all.map_err(|fault| fault_message(&fault))?;
    if let Some(one) = all.iter().find(|one| one.runs()) {
        return Err(format!("{} is running on `{to}`; see `honey status`", one.name));
    }
    if recorded_role(env, to).await? != before.clone()? {
        return Err(format!("the active instance recorded in `{to}` changed during the rehearsal"));
    }
    Ok(format!("{} singletons", all.len()))
}
