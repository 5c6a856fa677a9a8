//! `honey node replace`: permanently removes a dead server from the cluster so that another machine can take its place.
//!
//! This module fences the machine, removes its node and etcd member, and restarts its singletons elsewhere. An ordinary
//! plan creates and joins the new machine: [`honey_workflows::action::plan`] with `replace` in its options.

use honey_cluster_ops::node::{delete_orphaned_singletons, remove_node};
use honey_config::Config;
use honey_connections::clock::now_seconds;
use honey_desired::spec::{HOST, HOST_FIREWALL, K3s, is_k3s};
use honey_engine::RunKind;
use honey_k8s_objects::{quorum::Members, volume};
use honey_model::{
    Address, Diagnostic, Fault, MACHINE, State, codes,
    text::{format_age, format_list},
};
use honey_plan::{Action, Plan};
use honey_ports::{etcd::EtcdStep, host::Step, store::Lock};
use honey_workflows::{
    Env, FlowError, Session, Store,
    action::{
        backup::{self, RestorePlan},
        plan::{Planned, plan_from},
        plan_options::PlanOptions,
        procedure,
    },
    phase::{
        machine::{
            reassignment::is_reassigned,
            reinstall,
            replacement::{ensure_deletable, ensure_recreatable},
        },
        servers::Server,
        singleton::fencing::{self, power_off},
    },
};
use serde::Serialize;
use serde_json::{Value, json};

use super::{Node, NodeSubject, Nodes, claims, drain::NodeRun, step::NodeStep};

/// Options for a replacement.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// Replace the server even if it is still healthy.
    pub alive: bool,
    /// The user confirms that the machine is off.
    pub machine_is_off: bool,
    /// Give all volumes on the machine's disk new, empty ones, even if their data exists nowhere else.
    pub delete_volumes: bool,
}

/// The result of removing the old server, and what remains to be done.
#[derive(Clone, Debug, Serialize)]
pub struct Removed {
    /// The node's name, such as `node-2`.
    pub node: String,
    /// How the machine was fenced.
    pub fenced: String,
    /// Singletons that were restarted elsewhere.
    pub singletons: Vec<String>,
    /// The machine to replace, if the vendor creates a new one. A machine that is kept (prepaid, or the user's own) is
    /// wiped instead.
    pub replace: Option<Address>,
    /// Whether the configuration names a different machine for this node, which the next plan picks up.
    pub is_another_named: bool,
    /// Whether the node is no longer configured, so that nothing replaces it.
    pub is_left_out: bool,
}

/// A preview of a replacement, computed before anything is changed.
#[derive(Clone, Debug, Serialize)]
pub struct Preview {
    /// The node's name, such as `node-2`.
    pub node: String,
    /// Whether the machine is kept and wiped.
    pub machine_stays: bool,
    /// Whether the configuration names a different machine for this node.
    pub is_another_named: bool,
    /// Whether the node is no longer configured, so that nothing replaces it.
    pub is_left_out: bool,
    /// Whether it is a server with an etcd member rather than an agent.
    pub is_server: bool,
    /// The total number of etcd members, and the number of healthy ones without this node.
    pub members: (usize, usize),
    /// The claims whose data is only on the node's disk, and is lost.
    pub lost_volumes: Vec<String>,
    /// The volumes that are restored from their newest backup.
    pub restores: Vec<RestorePlan>,
}

impl Preview {
    /// Describes what the replacement does with the node and its machine, in order.
    pub fn steps(&self) -> Vec<String> {
        let (members, others) = self.members;
        let fence = match self.machine_stays {
            true => "fence its machine: uninstall k3s over ssh, or power it off if it is unreachable",
            false => "fence its machine: stop k3s over ssh, or power it off if it is unreachable",
        };
        let remove = match self.is_server {
            true => {
                format!(
                    "remove the node and its etcd member ({others} of {members} members are healthy without it)"
                )
            }
            false => "remove the node".to_owned(),
        };
        let machine = match (self.is_left_out, self.is_another_named, self.machine_stays) {
            (true, _, true) => "leave its machine to you: the node is no longer configured",
            (true, _, false) => "delete its machine: the node is no longer configured",
            (false, true, _) => {
                "leave its machine to you, and join the machine that the configuration now names"
            }
            (false, false, true) => "keep its machine, reinstall it if it is unreachable, and join it again",
            (false, false, false) => "delete its machine, create a new one and join it",
        };
        let restart = "start its singletons on another node";
        let mut steps = ["cordon the node and stop its singletons", fence, &remove, restart, machine]
            .map(str::to_owned)
            .to_vec();
        if !self.lost_volumes.is_empty() {
            steps.push(format!("lose the data of these volumes: {}", format_list(&self.lost_volumes, 5)));
        }
        steps.extend(self.restores.iter().map(|RestorePlan { volume, snapshot, .. }| {
            let age = format_age(now_seconds() - snapshot.taken);
            format!("restore {volume} from its backup, which is {age} old: later writes are lost")
        }));
        steps
    }
}

/// Checks whether a server or agent may be replaced, and previews the replacement. Changes nothing.
///
/// # Errors
/// HNY0852 if the node is Ready and `options.alive` is not set; HNY0843 if etcd would lose quorum; HNY0845 listing the
/// volumes that would be lost, unless `options.delete_volumes` is set; HNY0597 if the configured machine already serves
/// as another node; HNY0207 if the vendor protects the old machine. Also fails if the vendor cannot create a new
/// machine now (size discontinued, out of stock) or the name is unknown.
pub async fn prepare(
    session: &Session,
    instance: &str,
    given: &str,
    options: Options,
) -> Result<Preview, FlowError> {
    let Session { env, store, .. } = session;
    let nodes = Nodes::read(env, store, instance).await?;
    let node = nodes.find(given)?;
    let Members { all, healthy_others: others } = nodes.members(&node);
    let is_another_named = is_reassigned(env, store, instance, &node.server).await?;
    if store.backend.unfinished_run().await?.is_none() {
        keeps_quorum(&nodes, &node, options)?;
        check_replaceable(session, instance, &node.server, is_another_named).await?;
    }
    let restores = plan_volumes(session, instance, &nodes, &node, options).await?;
    let mut lost_volumes = local_claims(&nodes, &node).await?;
    lost_volumes.retain(|claim| !restores.iter().any(|plan| plan.volume.has_name(claim)));
    Ok(Preview {
        node: node.server.name.clone(),
        machine_stays: is_machine_kept(&node.server),
        is_another_named,
        is_left_out: is_left_out(&env.config, instance, &node.server),
        is_server: node.server.is_server(),
        members: (all, others),
        lost_volumes,
        restores,
    })
}

/// Computes the plan that would follow the removal of these nodes, while they are still in the cluster. For display only: it
/// must not be applied. Changes nothing.
///
/// # Errors
/// Those of [`plan_from`]. The plan after the removal may succeed even so.
pub async fn preview_plan(
    session: &Session,
    instance: &str,
    previews: &[Preview],
) -> Result<Planned, FlowError> {
    let (mut state, mut options) = (session.store.state().await?, PlanOptions::default());
    for preview in previews {
        let machine = Address::from_segments(&[instance, MACHINE, &preview.node]);
        match preview.machine_stays {
            false => options.replace.push(machine),
            true if preview.is_another_named || preview.is_left_out => {
                drop_records(&mut state, instance, &preview.node);
            }
            true => options.assume_empty.push(machine),
        }
    }
    plan_from(session, instance, &options, state).await
}

/// Whether `plan` does nothing beyond `preview`. Updating a resource is covered by any previewed operation on it.
pub fn is_covered_by(plan: &Plan, preview: &Plan) -> bool {
    plan.operations.iter().all(|operation| {
        preview.operations.iter().any(|previewed| {
            previewed.address == operation.address
                && [previewed.action, Action::Update].contains(&operation.action)
        })
    })
}

fn keeps_quorum(nodes: &Nodes, node: &Node, options: Options) -> Result<(), FlowError> {
    if node.is_ready() && !options.alive {
        let text = format!("{} is Ready, so it does not need to be replaced", node.server.name);
        let help = "run `honey node reboot` to restart it, or pass `--alive` to replace it anyway";
        return Err(FlowError::rejected(Diagnostic::error(codes::SERVER_NOT_DEAD, text).with_help(help)));
    }
    let members = nodes.members(node);
    let keeps_quorum = if node.is_ready() {
        members.has_quorum_after_removal()
    } else {
        members.has_quorum_without_member()
    };
    if !keeps_quorum {
        let Members { all, healthy_others: others } = members;
        let text = format!(
            "cannot remove an etcd member: only {others} of {all} members are healthy without this server"
        );
        let help = "bring another server back first; if that is not possible, run `honey etcd restore`";
        return Err(FlowError::rejected(Diagnostic::error(codes::ETCD_QUORUM_LOST, text).with_help(help)));
    }
    Ok(())
}

/// Lists the claims whose data is only on the node's disk.
async fn local_claims(nodes: &Nodes, node: &Node) -> Result<Vec<String>, Fault> {
    let volumes = nodes.cluster.list(&nodes.context, "v1", "PersistentVolume", None, "").await?;
    let here = volumes.iter().filter(|volume| volume::is_on_disk_of(volume, &node.object));
    Ok(here.filter_map(volume::claim).collect())
}

/// Returns the restores of the node's volumes. Fails if data exists only on its disk, unless `options.delete_volumes` is
/// set.
async fn plan_volumes(
    session: &Session,
    instance: &str,
    nodes: &Nodes,
    node: &Node,
    options: Options,
) -> Result<Vec<RestorePlan>, FlowError> {
    if options.delete_volumes {
        return Ok(Vec::new());
    }
    let lost =
        backup::plan_lost(session, instance, &local_claims(nodes, node).await?, node.is_ready()).await?;
    let claims = lost.unprotected;
    if claims.is_empty() {
        return Ok(lost.restores);
    }
    let name = &node.server.name;
    let text =
        format!("the data of these volumes exists only on the disk of {name}: {}", format_list(&claims, 5));
    let help = "back up the data that you need, then pass `--delete-volumes` to discard the volumes";
    Err(FlowError::rejected(Diagnostic::error(codes::DRAIN_WOULD_CAUSE_LOSS, text).with_help(help)))
}

/// Fails if the vendor would not delete the machine, or no replacement could be created.
async fn check_replaceable(
    session: &Session,
    instance: &str,
    server: &Server,
    is_another_named: bool,
) -> Result<(), FlowError> {
    let Session { env, store, cache, .. } = session;
    let machine = server.machine_address(instance);
    if !is_machine_kept(server) && !is_another_named {
        ensure_deletable(env, store, &machine).await?;
    }
    if !is_machine_kept(server) || is_another_named {
        ensure_recreatable(env, store, cache, instance, &machine).await?;
    }
    Ok(())
}

fn is_left_out(config: &Config, instance: &str, server: &Server) -> bool {
    let Some(configured) = config.instances.get(instance) else { return true };
    let desired = honey_desired::nodes(config, instance, configured);
    desired.iter().all(|node| node.name != server.name)
}

fn is_machine_kept(server: &Server) -> bool {
    K3s::machine_stays_of(&server.k3s)
}

/// Permanently removes a dead server or agent from the cluster: cordons it, stops its singletons, ensures that its
/// machine is off or wiped, removes the node and etcd member, and starts the singletons elsewhere. The next plan
/// creates the new machine ([`Removed::replace`]).
///
/// Takes the state lock. The run is journalled, so repeating the call resumes it.
///
/// # Errors
/// Those of [`prepare`]; HNY0853 if the machine cannot be confirmed to be off; `Suspended` if the command must be
/// repeated to finish the run.
pub async fn remove(
    session: &Session,
    instance: &str,
    given: &str,
    options: Options,
) -> Result<Removed, FlowError> {
    let lock = session.store.backend.lock("node replace").await?;
    let result = remove_locked(session, lock.as_ref(), instance, given, options).await;
    lock.release().await?;
    result
}

async fn remove_locked(
    session: &Session,
    lock: &dyn Lock,
    instance: &str,
    given: &str,
    options: Options,
) -> Result<Removed, FlowError> {
    let Session { env, store, .. } = session;
    let nodes = Nodes::read(env, store, instance).await?;
    let node = nodes.find(given)?;
    let is_another_named = is_reassigned(env, store, instance, &node.server).await?;
    if store.backend.unfinished_run().await?.is_none() {
        keeps_quorum(&nodes, &node, options)?;
        check_replaceable(session, instance, &node.server, is_another_named).await?;
    }
    let restores = plan_volumes(session, instance, &nodes, &node, options).await?;
    let subject = NodeSubject { instance: instance.to_owned(), node: node.server.name.clone() };
    let mut work = NodeRun::open(session, lock, nodes, node, subject, RunKind::NodeReplace).await?;
    match perform(&mut work, lock, options, &restores, is_another_named).await {
        Ok((fenced, is_another_named)) => {
            let removed = Removed {
                node: work.subject.node.clone(),
                fenced,
                singletons: work
                    .paused_workloads()
                    .iter()
                    .map(honey_cluster_ops::singleton_move::PausedWorkload::display_name)
                    .collect(),
                replace: (!is_machine_kept(&work.node.server))
                    .then(|| work.node.server.machine_address(instance)),
                is_another_named,
                is_left_out: is_left_out(&env.config, instance, &work.node.server),
            };
            procedure::seal(env, store, work.procedure, instance).await?;
            // Only after the run is sealed: resuming it needs these records.
            if removed.is_left_out && removed.replace.is_none() {
                forget_records(store, instance, &removed.node).await?;
            }
            Ok(removed)
        }
        Err(fault) => Err(work.suspended_error(fault, RunKind::NodeReplace)),
    }
}

/// Runs the removal steps. Returns how the machine was fenced and whether a different machine is configured in its
/// place.
async fn perform(
    work: &mut NodeRun<'_>,
    lock: &dyn Lock,
    options: Options,
    restores: &[RestorePlan],
    is_another_named: bool,
) -> Result<(String, bool), Fault> {
    work.cordon().await?;
    work.stop_singletons().await?;
    let NodeRun { session, nodes, node, subject, procedure, .. } = work;
    let server = node.server.clone();
    let instance = subject.instance.clone();
    let fenced = procedure
        .step(NodeStep::Fence, async {
            fenced(&session.env, &session.store, &instance, &server, options).await.map(|how| json!(how))
        })
        .await?;
    let (cluster, context) = (nodes.cluster.as_ref(), &nodes.context);
    let restores = procedure.step(NodeStep::FindBackups, async { Ok(json!(restores)) }).await?;
    let restores: Vec<RestorePlan> = serde_json::from_value(restores).unwrap_or_default();
    let lost = procedure.step(NodeStep::FindClaims, claims::find(cluster, context, &node.object)).await?;
    let name = node.kubernetes_name.clone();
    // Journal this value before deleting the records from which it is derived.
    let is_another_named = procedure
        .step(NodeStep::RemoveNode, async {
            if let Some(name) = name {
                // k3s removes the etcd member before it lets the node be deleted.
                remove_node(nodes.api(), &name).await?;
            } else if let Some(name) = session.store.state().await?.node_name(&server.k3s_address(&instance))
            {
                delete_orphaned_singletons(nodes.api(), name).await?;
            }
            Ok(json!(is_another_named))
        })
        .await?
        == true;
    if lost != json!([]) {
        let state = session.store.state().await?;
        let applied: Vec<&Value> = honey_desired::objects::recorded(&state, &instance).collect();
        let recreate = async {
            backup::scale_writers(session, &restores, false).await?;
            claims::recreate(cluster, context, &lost, &applied).await.map(|()| Value::Null)
        };
        procedure.step(NodeStep::RecreateClaims, recreate).await?;
    }
    if !restores.is_empty() {
        if !options.delete_volumes {
            let refill = async { backup::refill(session, lock, &restores).await.map(|()| Value::Null) };
            let help = "`--delete-volumes` continues without the restore";
            procedure
                .step(NodeStep::RestoreVolumes, refill)
                .await
                .map_err(|fault| fault.append_help(help))?;
        }
        let start = async { backup::scale_writers(session, &restores, true).await.map(|()| Value::Null) };
        procedure.step(NodeStep::StartWriters, start).await?;
    }
    procedure
        .step(NodeStep::ForgetMachine, async {
            session.env.own.connections.forget(&server.target).await?;
            if is_another_named {
                forget_records(&session.store, &instance, &server.name).await?;
            }
            Ok(Value::Null)
        })
        .await?;
    work.start_singletons().await?;
    Ok((fenced.as_str().unwrap_or_default().to_owned(), is_another_named))
}

/// Deletes the state records of a machine that has left the cluster and that its owner keeps.
async fn forget_records(store: &Store, instance: &str, node: &str) -> Result<(), Fault> {
    let mut state = store.state().await?;
    drop_records(&mut state, instance, node);
    store.backend.save(&mut state).await
}

fn drop_records(state: &mut State, instance: &str, node: &str) {
    state.resources.retain(|address, record| {
        let is_of_machine =
            matches!(record.kind.as_str(), MACHINE | HOST | HOST_FIREWALL) || is_k3s(&record.kind);
        !(is_of_machine && address.scope() == instance && address.name() == node)
    });
}

/// Fences the machine and returns a description of how.
async fn fenced(
    env: &Env,
    store: &Store,
    instance: &str,
    server: &Server,
    options: Options,
) -> Result<String, Fault> {
    let context = env.read_context(&server.machine_address(instance));
    if server.read_facts(env, &context).await.is_ok() {
        let step = if is_machine_kept(server) { Step::K3sUninstall } else { Step::Etcd(EtcdStep::Stop) };
        let steps = [Step::Etcd(EtcdStep::Stop), step];
        env.own.connections.run(&context, &server.target, &steps).await?;
        return Ok("it answered over ssh: k3s and its containers were stopped".to_owned());
    }
    let fenced = power_off(env, store, instance, server, options.machine_is_off).await;
    let fenced = fenced.map_err(|fault| match fault.code {
        fencing::POWER_UNKNOWN => fault.append_help("then confirm it with `--machine-is-off`"),
        _ => fault,
    })?;
    Ok(fenced.to_string())
}

/// Reinstalls a kept machine through its vendor if it is unreachable over SSH. Returns whether it did.
///
/// # Errors
/// Those of [`reinstall::reinstall`].
pub async fn reinstall(env: &Env, store: &Store, instance: &str, given: &str) -> Result<bool, FlowError> {
    let all = honey_workflows::phase::servers::nodes(env, store, instance).await?;
    let server = honey_workflows::phase::servers::find_node(&all, given, |_| None)?;
    reinstall::reinstall(env, instance, server, "run `honey apply` to join it").await
}
