//! Chooses the advice for a cluster that has lost its quorum: restarting one node does not restore service, but a failover does.

use std::time::Duration;

use honey_config::Config;
use honey_desired::{
    kubeconfig_address,
    spec::{HOST, SERVER},
};
use honey_k8s_objects::quorum::quorum_size;
use honey_model::{Address, Fault, MACHINE, Observation, Observed, State, codes};
use honey_ports::CallContext;

use crate::{Env, phase::failover::fenced_instance::is_fenced};

/// How long the API server may take to show that only ssh is blocked.
const API_TIMEOUT: Duration = Duration::from_secs(5);

/// Gives everything that is unreachable one cause and one next step, if too few servers are reachable for quorum and the
/// API is down as well. Queries the API only in that case.
pub(crate) async fn advise(env: &Env, instance: &str, observed: &mut Observed, state: &State) {
    let servers =
        state.resources.iter().filter(|(address, one)| address.scope() == instance && one.kind == SERVER);
    let hosts: Vec<Address> =
        servers.map(|(server, _)| Address::from_segments(&[instance, HOST, server.name()])).collect();
    let machine =
        |host: &Address| observed.resources.get(&Address::from_segments(&[instance, MACHINE, host.name()]));
    // If the vendor's API is down too, the host was not even queried.
    let is_unreachable = |host: &Address| {
        let mut observations = observed.resources.get(host).into_iter().chain(machine(host));
        observations.any(|one| matches!(one, Observation::Failed(fault) if is_down(fault)))
    };
    let is_deleted = |host: &Address| machine(host) == Some(&Observation::Absent);
    let reachable = hosts.iter().filter(|host| !is_unreachable(host) && !is_deleted(host)).count();
    if !hosts.iter().any(is_unreachable)
        || reachable >= quorum_size(hosts.len())
        || is_api_working(env, instance).await
    {
        return;
    }
    let standby = standby(&env.config, state, instance);
    let mut down: Vec<_> = (observed.resources.iter_mut())
        .filter_map(|(address, observation)| match observation {
            Observation::Failed(fault) if address.scope() == instance && is_down(fault) => {
                Some((address, fault))
            }
            _ => None,
        })
        .collect();
    // The planner reports equal faults once. That of a machine that is off says the most.
    down.sort_by_key(|(address, fault)| (fault.code != codes::MACHINE_OFF, !hosts.contains(address)));
    let Some(((address, cause), others)) = down.split_first_mut() else { return };
    cause.help = help(cause, address, standby);
    for (_, fault) in others {
        (**fault).clone_from(cause);
    }
}

fn is_down(fault: &Fault) -> bool {
    fault.code == codes::MACHINE_OFF || fault.class.is_retriable()
}

async fn is_api_working(env: &Env, instance: &str) -> bool {
    let context = CallContext { deadline: API_TIMEOUT, ..env.read_context(&kubeconfig_address(instance)) };
    async { env.cluster(instance).await?.nodes(&context).await }.await.is_ok()
}

/// Returns a standby that could take over, if `instance` is the active one.
fn standby<'a>(config: &'a Config, state: &State, instance: &str) -> Option<&'a str> {
    let is_usable = |name: &&str| {
        *name != instance
            && state.resources.contains_key(&kubeconfig_address(name))
            && !is_fenced(state, name)
    };
    let configured = config.instances.keys().map(String::as_str);
    configured.filter(|_| state.active.may_run_singletons(instance)).find(is_usable)
}

fn help(fault: &Fault, host: &Address, standby: Option<&str>) -> Option<String> {
    let (instance, node) = (host.scope(), host.name());
    let failover = |standby| format!("`honey failover --to {standby}` moves production to the standby");
    match (fault.code == codes::MACHINE_OFF, standby) {
        (true, Some(standby)) => Some(format!(
            "the cluster of `{instance}` is down: {}; to stay on `{instance}`, power the machines on at the vendor",
            failover(standby)
        )),
        (true, None) => Some(format!(
            "run `honey node reboot {node} --provider {instance} --allow-quorum-loss` to power it on"
        )),
        // The cause may be on this side: a firewall rule or the network.
        (false, Some(standby)) => {
            let next = format!("if the cluster of `{instance}` is down, {}", failover(standby));
            fault.clone().append_help(next).help
        }
        (false, None) => fault.help.clone(),
    }
}
