//! Handles a cluster whose server machines were all deleted or wiped outside honey. Its contents are re-created, and it is no
//! longer queried. Pure.

use std::collections::BTreeMap;

use honey_desired::{
    kubeconfig_address,
    spec::{DRIVER, SERVER},
};
use honey_model::{Address, Desired, MACHINE, Observation, Observed, Record, State};

/// Returns whether every recorded server has lost its machine or its k3s. Returns `false` if a server was removed
/// from the configuration, since it may not have been observed yet.
pub fn is_cluster_lost(
    instance: &str,
    desired: &Desired,
    observations: &BTreeMap<Address, Observation>,
    state: &State,
) -> bool {
    let is_server = |(address, record): &(&Address, &Record)| {
        address.scope() == instance && record.kind == SERVER && record.driver == DRIVER
    };
    let mut servers = state.resources.iter().filter(is_server).map(|(address, _)| address).peekable();
    let is_lost = |server: &Address| {
        let machine = Address::from_segments(&[instance, MACHINE, server.name()]);
        let is_absent = |address| observations.get(address) == Some(&Observation::Absent);
        desired.resources.contains_key(server) && (is_absent(&machine) || is_absent(server))
    };
    servers.peek().is_some() && servers.all(is_lost)
}

/// Defers failed observations of a lost cluster's obsolete resources. They disappeared with it and must not block the
/// plan.
pub(crate) fn defer_obsolete(instance: &str, desired: &Desired, observed: &mut Observed, state: &State) {
    if !is_cluster_lost(instance, desired, &observed.resources, state) {
        return;
    }
    let access = kubeconfig_address(instance);
    let is_obsolete = |(address, record): &(&Address, &Record)| {
        address.scope() == instance
            && record.driver == DRIVER
            && record.dependencies.contains(&access)
            && !desired.resources.contains_key(*address)
    };
    for (address, _) in state.resources.iter().filter(is_obsolete) {
        let observation = observed.resources.get_mut(address);
        if let Some(observation) =
            observation.filter(|observation| matches!(observation, Observation::Failed(_)))
        {
            *observation = Observation::Deferred(vec![access.clone()]);
        }
    }
}

#[cfg(test)]
mod tests {
    use honey_desired::{
        kubeconfig_address,
        spec::{DRIVER, KUBE_OBJECT, SERVER},
    };
    use honey_model::{
        Address, Desired, Fault, FaultClass, Found, MACHINE, Observation, Observed, Ownership, Record,
        Resource, State,
    };
    use serde_json::json;

    use super::{defer_obsolete, is_cluster_lost};

    fn found() -> Found {
        Found::new("1", json!({}), json!({}), Ownership::Ours)
    }

    /// Returns a cluster with two applied servers, of which `desired_count` are still desired. `machines` says whether
    /// each one's machine exists.
    fn cluster(desired_count: usize, machines: [bool; 2]) -> (Desired, Observed, State) {
        let (mut desired, mut observed, mut state) =
            (Desired::default(), Observed::default(), State::empty("l"));
        for (index, exists) in machines.into_iter().enumerate() {
            let node = format!("node-{}", index + 1);
            let [server, machine] =
                [SERVER, MACHINE].map(|kind| Address::from_segments(&["north", kind, &node]));
            state.resources.insert(server.clone(), Record::from_found(SERVER, DRIVER, &found(), Vec::new()));
            let observation =
                if exists { Observation::Found(Box::new(found())) } else { Observation::Absent };
            observed.resources.insert(machine, observation);
            if index < desired_count {
                let server = json!({ "address": server, "kind": SERVER, "driver": DRIVER, "desired": {} });
                desired.add(serde_json::from_value::<Resource>(server).unwrap()).unwrap();
            }
        }
        (desired, observed, state)
    }

    #[test]
    fn cluster_is_lost_only_if_all_servers_are_absent() {
        let is_lost = |desired_count, machines| {
            let (desired, observed, state) = cluster(desired_count, machines);
            is_cluster_lost("north", &desired, &observed.resources, &state)
        };
        assert!(is_lost(2, [false, false]));
        assert!(!is_lost(2, [false, true]), "the other server still has the data");
        assert!(!is_lost(1, [false, false]), "the server being removed may still exist");
        let (desired, mut observed, state) = cluster(2, [false, true]);
        observed.resources.insert(Address::from_segments(&["north", SERVER, "node-2"]), Observation::Absent);
        assert!(is_cluster_lost("north", &desired, &observed.resources, &state), "the other was reinstalled");
        assert!(!is_cluster_lost("south", &desired, &observed.resources, &state), "it was never built");
    }

    #[test]
    fn obsolete_objects_of_lost_cluster_are_deferred() {
        let old = Address::from_segments(&["north", "kube", "shop", "ConfigMap", "old"]);
        let access = kubeconfig_address("north");
        for (machines, is_forgotten) in [([false, false], true), ([false, true], false)] {
            let (desired, mut observed, mut state) = cluster(2, machines);
            let record = Record::from_found(KUBE_OBJECT, DRIVER, &found(), vec![access.clone()]);
            state.resources.insert(old.clone(), record);
            let fault = Fault::new(FaultClass::Transient, honey_model::codes::API_UNAUTHORIZED, "no answer");
            observed.resources.insert(old.clone(), Observation::Failed(Box::new(fault)));
            defer_obsolete("north", &desired, &mut observed, &state);
            let is_deferred = observed.resources[&old] == Observation::Deferred(vec![access.clone()]);
            assert_eq!(is_deferred, is_forgotten, "{machines:?}");
        }
    }
}
