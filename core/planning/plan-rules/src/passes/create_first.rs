//! Orders creation before deletion for obsolete resources that are still in use. DNS records move away from a server
//! before it is removed, and an old record or workload serves until its successors do. Objects that pods and operators
//! use are deleted after them. So is the start gate, because a worker with a lease stops without it. Changes only the
//! desired state.

use std::collections::BTreeSet;

use honey_desired::{
    pod_of,
    spec::{HOST, KUBE_OBJECT, RECORD_SET, RecordSet, SERVER},
    start_gate_sets,
};
use honey_k8s_objects::{ingress, maybe_singleton::is_candidate, singleton::is_marked};
use honey_model::{
    Address, CreateFirst, Desired, Observed, Record, Resource, State, kube_object,
    value::{self, items},
};
use serde_json::Value;

/// Kinds that other objects use by name and that block no successor.
const REFERENCED_KINDS: [&str; 14] = [
    "ClusterRole",
    "ClusterRoleBinding",
    "ConfigMap",
    "CustomResourceDefinition",
    "Middleware",
    "PersistentVolume",
    "PersistentVolumeClaim",
    "PriorityClass",
    "Role",
    "RoleBinding",
    "RuntimeClass",
    "Secret",
    "ServiceAccount",
    "StorageClass",
];

/// Sets which resources are created before others are deleted. `disabled` lists the disabled k3s components.
pub(crate) fn order(
    instance: &str,
    desired: &mut Desired,
    observed: &Observed,
    state: &State,
    disabled: &[String],
) {
    // These must be deleted first to make room for their successors.
    let first: BTreeSet<&Address> = desired.resources.values().flat_map(|one| &one.instead_of).collect();
    let has_traefik = !disabled.iter().any(|part| part == "traefik");
    let servers = obsolete_matching(state, desired, |address, record| {
        address.scope() == instance && record.kind == SERVER
    });
    let old_names = obsolete_matching(state, desired, |address, record| {
        is_dns_record(address, &record.kind) && !first.contains(address)
    });
    let old_objects = obsolete_matching(state, desired, |address, record| {
        address.scope() == instance
            && record.kind == KUBE_OBJECT
            && !kube_object::is_singleton(&record.attributes)
            && !first.contains(address)
            && can_coexist(kube_object::object_of(&record.attributes), has_traefik)
    });
    let names = select_desired(desired, |one| is_dns_record(&one.address, &one.kind));
    let objects = select_desired(desired, |one| one.address.scope() == instance && one.kind == KUBE_OBJECT);
    let is_used = |address: &Address| address.object_kind().map(|kind| REFERENCED_KINDS.contains(&kind));
    let used = obsolete_matching(state, desired, |address, _| {
        address.scope() == instance && is_used(address) == Some(true) && !first.contains(address)
    });
    let users = obsolete_matching(state, desired, |address, _| {
        address.scope() == instance && is_used(address) == Some(false)
    });
    let users = users.into_iter().chain(objects.iter().cloned()).collect();
    // Without an instance, there is no start gate address.
    let fence = obsolete_matching(state, desired, |address, _| {
        address.scope() == instance && start_gate_sets(instance).iter().any(|(set, _)| set == address)
    });
    let gate_users = select_desired(desired, |one| {
        one.address.scope() == instance && (one.kind == HOST || kube_object::is_singleton(&one.desired))
    });
    let removes_servers = !servers.is_empty();
    let removed = obsolete_matching(state, desired, |address, _| {
        address.scope() == instance && address.is_in_cluster()
    });
    let pre_hooks = desired.releases.iter().flat_map(|release| &release.pre_hooks).cloned().collect();
    let all = [
        (removed, pre_hooks),
        (servers, names.clone()),
        (old_names, names),
        (old_objects, objects),
        (used, users),
        (fence, gate_users),
    ];
    let all = all.into_iter().filter(|(old, new)| !old.is_empty() && !new.is_empty());
    desired.create_first = all.map(|(old, new)| CreateFirst { old, new }).collect();
    // The remaining targets already work; the records' other dependencies are applied after the servers are removed.
    for name in
        desired.resources.values_mut().filter(|one| removes_servers && only_removes_values(one, observed))
    {
        name.after.clear();
    }
}

fn obsolete_matching(
    state: &State,
    desired: &Desired,
    predicate: impl Fn(&Address, &Record) -> bool,
) -> Vec<Address> {
    let matching = state
        .resources
        .iter()
        .filter(|(address, record)| predicate(address, record))
        .map(|(address, _)| address);
    matching.filter(|address| !desired.resources.contains_key(*address)).cloned().collect()
}

fn select_desired(desired: &Desired, predicate: impl Fn(&Resource) -> bool) -> Vec<Address> {
    desired.resources.values().filter(|one| predicate(one)).map(|one| one.address.clone()).collect()
}

fn is_dns_record(address: &Address, kind: &str) -> bool {
    address.scope() == "dns" && kind == RECORD_SET
}

/// Returns whether a DNS record exists and already has all its desired values, so that an update can only remove some.
fn only_removes_values(one: &Resource, observed: &Observed) -> bool {
    let Some(found) = observed.found(&one.address).filter(|_| is_dns_record(&one.address, &one.kind)) else {
        return false;
    };
    let outputs = |other: &Address| observed.found(other).map(|found| &found.outputs);
    let (values, existing) = (
        value::resolve(RecordSet::values_of(&one.desired), &outputs),
        RecordSet::values_of(&found.attributes),
    );
    let existing: Vec<&Value> = existing.as_array().into_iter().flatten().collect();
    values.is_complete()
        && values.value.as_array().into_iter().flatten().all(|value| existing.contains(&value))
}

/// Returns whether an object can coexist with its successors, because it holds nothing exclusively.
fn can_coexist(object: &Value, has_traefik: bool) -> bool {
    let spec = &object["spec"];
    match object["kind"].as_str().unwrap_or_default() {
        "Service" | "IngressRoute" => true,
        // Other ingress controllers reject a second Ingress for the same host.
        "Ingress" => has_traefik && ingress::class(object).is_none_or(|class| class == "traefik"),
        "Deployment" => {
            let is_exclusive =
                spec["strategy"]["type"] == "Recreate" || is_marked(object) || is_candidate(object);
            !is_exclusive && pod_of(object).is_some_and(has_no_exclusive_use)
        }
        _ => false,
    }
}

/// Returns whether a pod uses no persistent volume, host path or host port that another pod may need.
fn has_no_exclusive_use(pod: &Value) -> bool {
    let has_port = items(&pod["containers"])
        .flat_map(|container| items(&container["ports"]))
        .any(|port| port["hostPort"].as_u64().is_some_and(|port| port > 0));
    let has_files = items(&pod["volumes"])
        .any(|volume| volume.get("persistentVolumeClaim").or(volume.get("hostPath")).is_some());
    pod["hostNetwork"] != true && !has_port && !has_files
}

#[cfg(test)]
mod tests {
    use honey_model::{
        Address, CreateFirst, Desired, Found, Lifecycle, Observation, Observed, Ownership, Record, Resource,
        State, value::reference,
    };
    use serde_json::{Value, json};

    use super::{can_coexist, order, start_gate_sets};

    fn found(attributes: Value, outputs: Value) -> Found {
        Found::new("1", attributes, outputs, Ownership::Ours)
    }

    fn record(state: &mut State, address: &Address, kind: &str, attributes: Value) {
        let record = Record::from_found(kind, "honey", &found(attributes, json!({})), Vec::new());
        state.resources.insert(address.clone(), record);
    }

    fn select_desired(address: &Address, kind: &str, desired: Value) -> Resource {
        Resource {
            address: address.clone(),
            kind: kind.to_owned(),
            driver: "honey".to_owned(),
            desired,
            after: Vec::new(),
            instead_of: Vec::new(),
            lifecycle: Lifecycle::default(),
            origin: String::new(),
        }
    }

    #[test]
    fn worker_is_updated_before_start_gate_is_deleted() {
        let fence = start_gate_sets("a").map(|(address, _)| address);
        let worker = Address::from_segments(&["a", "kube", "shop", "Deployment", "worker"]);
        let (mut desired, mut state) = (Desired::default(), State::empty("l"));
        for set in &fence {
            record(&mut state, set, "record-set", json!({}));
        }
        let object = json!({ "kind": "Deployment", "metadata": { "name": "worker" } });
        desired
            .add(select_desired(&worker, "kube-object", json!({ "singleton": true, "object": object })))
            .unwrap();
        order("a", &mut desired, &Observed::default(), &state, &[]);
        assert_eq!(desired.create_first, [CreateFirst { old: fence.to_vec(), new: vec![worker] }]);
    }

    /// A migration may fail in between, and a controller must clean up its custom resources before it loses access.
    #[test]
    fn used_objects_are_deleted_after_their_users() {
        let object = |kind: &str, name: &str| {
            let object = json!({ "kind": kind, "metadata": { "name": name } });
            (Address::from_segments(&["a", "kube", "shop", kind, name]), json!({ "object": object }))
        };
        let (mut desired, mut state) = (Desired::default(), State::empty("l"));
        let ((account, of_account), (queue, of_queue)) =
            (object("ServiceAccount", "old"), object("Queue", "mail"));
        let secret = Address::from_segments(&["a", "kube", "shop", "Secret", "old"]);
        record(&mut state, &account, "kube-object", of_account);
        record(&mut state, &secret, "kube-secret", json!({}));
        record(&mut state, &queue, "kube-object", of_queue);
        let (schedule, of_schedule) = object("CronJob", "report");
        desired.add(select_desired(&schedule, "kube-object", of_schedule)).unwrap();
        order("a", &mut desired, &Observed::default(), &state, &[]);
        let expected = CreateFirst { old: vec![secret, account], new: vec![queue, schedule] };
        assert_eq!(desired.create_first, [expected]);
    }

    #[test]
    fn dns_records_are_updated_before_server_is_removed() {
        let server = Address::from_segments(&["a", "k3s-server", "node-2"]);
        let (machine, name) = (
            Address::from_segments(&["a", "machine", "node-1"]),
            Address::from_segments(&["dns", "example.com", "A", "www"]),
        );
        let stack = Address::from_segments(&["a", "kube", "shop", "Deployment", "web"]);
        let waits = |values: Value| {
            let (mut desired, mut observed, mut state) =
                (Desired::default(), Observed::default(), State::empty("l"));
            record(&mut state, &server, "k3s-server", json!({}));
            let set =
                select_desired(&name, "record-set", json!({ "values": [reference(&machine, "/ipv4")] }));
            desired.add(Resource { after: vec![stack.clone()], ..set }).unwrap();
            let existing = [
                (&machine, found(json!({}), json!({ "ipv4": "192.0.2.1" }))),
                (&name, found(json!({ "values": values }), json!({}))),
            ];
            for (address, found) in existing {
                observed.resources.insert(address.clone(), Observation::Found(Box::new(found)));
            }
            order("a", &mut desired, &observed, &state, &[]);
            let expected = CreateFirst { old: vec![server.clone()], new: vec![name.clone()] };
            assert_eq!(desired.create_first, [expected]);
            !desired.resources[&name].after.is_empty()
        };
        assert!(!waits(json!(["192.0.2.1", "192.0.2.2"])), "the remaining target already works");
        assert!(waits(json!(["192.0.2.2"])), "the record moves to another server");
    }

    #[test]
    fn objects_holding_exclusive_resources_are_deleted_first() {
        let deployment = |name: &str, pod: Value| json!({ "kind": "Deployment", "metadata": { "name": name }, "spec": { "template": { "spec": pod } } });
        let coexists = |object: &Value| can_coexist(object, true);
        assert!(coexists(&deployment(
            "api",
            json!({ "containers": [{ "ports": [{ "containerPort": 80 }] }] })
        )));
        let claim = json!({ "name": "data", "persistentVolumeClaim": { "claimName": "data" } });
        let port = json!({ "containers": [{ "ports": [{ "hostPort": 25 }] }] });
        for pod in [json!({ "volumes": [claim] }), port, json!({ "hostNetwork": true })] {
            assert!(!coexists(&deployment("api", pod.clone())), "{pod}");
        }
        assert!(!coexists(&deployment("worker", json!({}))), "it may be a singleton");
        let ingress = |class: &str| json!({ "kind": "Ingress", "spec": { "ingressClassName": class } });
        assert!(coexists(&ingress("traefik")) && !coexists(&ingress("nginx")));
        assert!(!can_coexist(&json!({ "kind": "Ingress" }), false));
    }
}
