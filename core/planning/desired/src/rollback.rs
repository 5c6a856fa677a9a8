//! Builds the desired state for a rollback: the revision's objects, and the rest of the instance as last applied. Pure.

use std::collections::{BTreeMap, BTreeSet};

use honey_config::Config;
use honey_k8s_objects::{
    autoscaler,
    quantity::parse_quantity,
    singleton::{is_running, is_scaled_up},
};
use honey_model::{
    Active, Address, Desired, Lifecycle, Record, RecordedObject, Resource, State, helm, kube_object,
    revision::is_job,
};
use serde_json::{Map, Value, json};

use crate::{
    StackObject, built_in_resource,
    cluster::{kubeconfig_address, kubeconfig_output},
    fingerprint,
    guard::{guard_addresses, guard_resources},
    lease::programs,
    notifier::notifier_addresses,
    public_service::public_service_address,
    recorded::is_secret,
    spec::{KUBE_OBJECT, KUBE_SECRET, KubeObject, KubeSecret},
    stack::{is_autoscaled, lifecycle, manifest_secret},
    uses::{Sources, pod_of, source, used_by_pods, uses},
};

/// The desired state of a rollback.
#[derive(Clone, Debug, Default)]
pub struct RollbackTarget {
    /// The instance's desired state.
    pub desired: Desired,
    /// The resources that may be changed or deleted. The rest are not observed.
    pub changeable: Vec<Address>,
}

/// Returns whether a rollback may change a recorded resource. Jobs are excluded, as are Secrets other than those that
/// it restores.
fn is_changeable(record: &Record) -> bool {
    let object = kube_object::object_of(&record.attributes);
    record.kind == KUBE_OBJECT
        && !is_job(object)
        && !is_secret(object)
        && !helm::is_transient(&record.attributes)
}

/// Returns whether deleting the object would lose data. Such an object, if newer than the revision, stays until an
/// apply removes it.
fn holds_data(record: &Record) -> bool {
    const KINDS: [&str; 5] =
        ["PersistentVolumeClaim", "PersistentVolume", "StatefulSet", "Namespace", "CustomResourceDefinition"];
    kube_object::object_of(&record.attributes)["kind"].as_str().is_some_and(|kind| KINDS.contains(&kind))
}

/// Returns what an object's pods need: their configuration sources, their `ServiceAccount`, and a `StatefulSet`'s
/// governing Service.
fn pod_dependencies(instance: &str, object: &Value) -> Vec<Address> {
    let namespace = object["metadata"]["namespace"].as_str().unwrap_or_default();
    let account = pod_of(object).and_then(|pod| pod["serviceAccountName"].as_str());
    let account = account.map(|name| kube_object::source("ServiceAccount", name));
    let service = object["spec"]["serviceName"].as_str().map(|name| kube_object::source("Service", name));
    let all = used_by_pods(object).into_iter().chain(account).chain(service);
    all.filter_map(|one| kube_object::source_address(instance, namespace, &one)).collect()
}

/// Returns whether `record` is a running singleton that replaced `predecessor` under another kind. Only one of the two
/// may remain.
fn is_successor_of(record: &Record, predecessor: &StackObject) -> bool {
    let recorded_metadata = &kube_object::object_of(&record.attributes)["metadata"];
    let same = |field: &str| recorded_metadata[field] == predecessor.object["metadata"][field];
    predecessor.singleton
        && is_scaled_up(&predecessor.object)
        && is_running(&record.kind, &record.attributes)
        && same("namespace")
        && same("name")
}

/// Builds the desired state from a revision's objects, with their original dependencies, and from those of its Secrets
/// whose values are still stored.
pub fn rollback_target(
    config: &Config,
    instance: &str,
    active: &Active,
    state: &State,
    mut objects: Vec<(Address, StackObject, Vec<Address>)>,
    secrets: &BTreeMap<Address, RecordedObject>,
) -> RollbackTarget {
    for (address, one, _) in &mut objects {
        preserve_volumes(&mut one.object, state.resources.get(address));
    }
    let is_restored = |address: &Address, record: &Record| {
        objects.iter().any(|(target, one, _)| target == address || is_successor_of(record, one))
    };
    let stays = |(address, record): &(&Address, &Record)| {
        address.scope() == instance && holds_data(record) && !is_restored(address, record)
    };
    let needed = state.resources.iter().filter(stays);
    let needed: BTreeSet<Address> = needed
        .flat_map(|(_, record)| pod_dependencies(instance, kube_object::object_of(&record.attributes)))
        .collect();
    let (notifier, public_service) = (notifier_addresses(instance), public_service_address(instance));
    let (changeable, rest): (Vec<_>, Vec<_>) =
        state.resources.iter().filter(|(address, _)| address.scope() == instance).partition(
            |(address, record)| {
                secrets.contains_key(*address)
                    || is_changeable(record)
                        && !notifier.contains(address)
                        && **address != public_service
                        && !needed.contains(*address)
                        && (!holds_data(record) || is_restored(address, record))
            },
        );
    let mut changeable: Vec<Address> = changeable.into_iter().map(|(address, _)| address.clone()).collect();
    let mut desired = Desired {
        scopes: vec![instance.to_owned()],
        configuration: Some(fingerprint(config)),
        resources: rest
            .iter()
            .map(|(address, record)| ((*address).clone(), as_applied(address, record)))
            .collect(),
        ..Desired::default()
    };
    let mut sources: Sources = objects.iter().filter_map(|(_, one, _)| source(&one.object)).collect();
    sources.extend(rest.iter().filter_map(|(address, record)| secret(address, record)));
    let all = objects.iter().map(|(_, one, _)| &one.object);
    let autoscalers: Vec<Value> = all.filter(|object| autoscaler::is_autoscaler(object)).cloned().collect();
    let mut target: Vec<(Resource, Vec<Address>)> = Vec::new();
    let mut back = BTreeSet::new();
    for (address, RecordedObject { object, after, .. }) in secrets {
        // honey wrote this record, so it should deserialise.
        let Ok(secret) = serde_json::from_value::<KubeSecret>(object.clone()) else { continue };
        // Manage annotations even if it had none, so that any added since are removed.
        let annotations = Some(secret.annotations.unwrap_or_default());
        let secret = KubeSecret { kubeconfig: kubeconfig_output(instance), annotations, ..secret };
        let KubeSecret { name, namespace, annotations, data, .. } = &secret;
        let metadata = json!({ "name": name, "namespace": namespace, "annotations": annotations });
        let written = json!({ "kind": "Secret", "metadata": metadata, "data": data });
        let values = source(&written);
        back.extend(values.iter().map(|(source, _)| source.clone()));
        sources.extend(values);
        let lifecycle = lifecycle(&written, false);
        let resource = Resource { lifecycle, ..manifest_secret(address.clone(), &secret) };
        target.push((resource, after.clone()));
    }
    let objects = objects.into_iter().map(|(address, StackObject { wait, singleton, object, .. }, after)| {
        let mut uses = uses(&object, &sources);
        // Keep the digests that the pods started with: a Secret's sources may have changed, but it is not applied now.
        let namespace = object["metadata"]["namespace"].as_str().unwrap_or_default();
        let stays = |source: &String| {
            kube_object::secret_in(source).is_some()
                && !back.contains(&(namespace.to_owned(), source.clone()))
        };
        for (_, values) in uses.iter_mut().filter(|(source, _)| stays(source)) {
            *values = Value::Null;
        }
        let lifecycle = lifecycle(&object, singleton);
        let kubeconfig = kubeconfig_output(instance);
        let autoscaled = is_autoscaled(&object, &autoscalers);
        let instance = instance.to_owned();
        let object = KubeObject { kubeconfig, object, wait, singleton, autoscaled, instance, uses };
        (Resource { lifecycle, ..built_in_resource(address, KUBE_OBJECT, &object, "stack") }, after)
    });
    target.extend(objects);
    let mut waits = BTreeMap::new();
    for (resource, after) in target {
        waits.insert(resource.address.clone(), after);
        desired.resources.insert(resource.address.clone(), resource);
    }
    let is_active = active.may_run_singletons(instance);
    for guard in guard_resources(&mut desired, config, instance, is_active, &[kubeconfig_address(instance)]) {
        desired.resources.insert(guard.address.clone(), guard);
    }
    for program in programs(&mut desired, instance, &[kubeconfig_address(instance)]) {
        changeable.push(program.address.clone());
        desired.resources.insert(program.address.clone(), program);
    }
    for (address, mut after) in waits {
        // Some dependencies may have been deleted since.
        after.retain(|earlier| *earlier != address && desired.resources.contains_key(earlier));
        if let Some(resource) = desired.resources.get_mut(&address) {
            resource.after.extend(after);
            resource.after.sort();
            resource.after.dedup();
        }
        changeable.push(address);
    }
    changeable.extend(guard_addresses(instance));
    changeable.sort();
    changeable.dedup();
    RollbackTarget { desired, changeable }
}

fn as_applied(address: &Address, record: &Record) -> Resource {
    Resource {
        address: address.clone(),
        kind: record.kind.clone(),
        driver: record.driver.clone(),
        desired: record.attributes.clone(),
        after: Vec::new(),
        instead_of: Vec::new(),
        lifecycle: Lifecycle { protect: record.protect, keep: record.keep, ..Lifecycle::default() },
        origin: String::new(),
    }
}

/// Keeps the current size of a volume that has grown: volumes cannot shrink, and a new one would lack the data. A
/// `StatefulSet`'s claim templates are immutable, so it keeps the current ones if they include all that it needs.
fn preserve_volumes(object: &mut Value, record: Option<&Record>) {
    const SIZE: &str = "/spec/resources/requests/storage";
    const CLAIMS: &str = "/spec/volumeClaimTemplates";
    let Some(now) = record.map(|record| kube_object::object_of(&record.attributes)) else { return };
    if object["kind"] == "PersistentVolumeClaim"
        && let (Some(then), Some(now)) = (object.pointer_mut(SIZE), now.pointer(SIZE))
        && parse_quantity(then) < parse_quantity(now)
    {
        *then = now.clone();
    }
    let names = |set: &Value| -> BTreeSet<String> {
        let claims = set.pointer(CLAIMS).and_then(Value::as_array).into_iter().flatten();
        claims.filter_map(|claim| claim["metadata"]["name"].as_str().map(str::to_owned)).collect()
    };
    if object["kind"] == "StatefulSet"
        && names(object).is_subset(&names(now))
        && let Some(claims) = now.pointer(CLAIMS)
    {
        object["spec"]["volumeClaimTemplates"] = claims.clone();
    }
}

/// Returns a recorded Secret as a configuration source for pods.
fn secret(address: &Address, record: &Record) -> Option<((String, String), Map<String, Value>)> {
    let is_secret_record =
        record.kind == KUBE_SECRET || is_secret(kube_object::object_of(&record.attributes));
    let place = address.object().filter(|_| is_secret_record)?;
    Some(((place.namespace.to_owned(), kube_object::secret_source(place.name)), Map::new()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use honey_config::Config;
    use honey_model::{Active, Address, Found, Ownership, Record, RecordedObject, State};
    use serde_json::{Value, json};

    use super::{RollbackTarget, rollback_target};
    use crate::StackObject;

    fn at(kind: &str, name: &str) -> Address {
        Address::from_segments(&["a", "kube", "n", kind, name])
    }

    fn object(version: &str, kind: &str, name: &str, pod: Value) -> Value {
        json!({ "apiVersion": version, "kind": kind, "metadata": { "name": name, "namespace": "n" },
            "spec": { "template": { "spec": pod } } })
    }

    #[test]
    fn rollback_changes_only_stack_and_pods_keep_their_secrets() {
        let config: Config =
            serde_json::from_value(json!({ "version": 1, "project": { "name": "p" } })).unwrap();
        let mut state = State::empty("l");
        let mut put = |address: Address, kind: &str, attributes: Value| {
            let found = Found::new("id", attributes, json!({}), Ownership::Ours);
            state.resources.insert(address, Record::from_found(kind, "honey", &found, Vec::new()));
        };
        put(Address::from_segments(&["a", "machine", "node-1"]), "machine", json!({}));
        put(at("Secret", "s"), "kube-secret", json!({ "data": {} }));
        put(
            at("Job", "migrate"),
            "kube-object",
            json!({ "object": object("batch/v1", "Job", "migrate", json!({})) }),
        );
        put(
            at("Deployment", "new"),
            "kube-object",
            json!({ "object": object("apps/v1", "Deployment", "new", json!({})) }),
        );
        let pod = json!({ "containers": [{ "envFrom": [{ "secretRef": { "name": "s" } }] }] });
        let web = StackObject {
            phase: String::new(),
            wait: true,
            gate: true,
            singleton: true,
            object: object("apps/v1", "Deployment", "web", pod),
        };
        let active = Active::Instance { name: "a".to_owned(), epoch: 1 };
        let after = vec![at("Secret", "s"), at("ServiceAccount", "gone")];
        let objects = || vec![(at("Deployment", "web"), web.clone(), after.clone())];
        let secret = json!({ "kubeconfig": "k", "namespace": "n", "name": "s", "type": "Opaque",
            "data": { "K": { "$secret": "manifest.1f" } } });
        let secret = RecordedObject { object: secret, ..RecordedObject::default() };
        let back =
            rollback_target(&config, "a", &active, &state, objects(), &[(at("Secret", "s"), secret)].into());
        assert!(back.changeable.contains(&at("Secret", "s")));
        let uses = &back.desired.resources[&at("Deployment", "web")].desired["uses"];
        assert_eq!(
            *uses,
            json!({ "Secret/s": { "K": { "$secret": "manifest.1f" } } }),
            "its pods are restarted"
        );

        let restored = rollback_target(&config, "a", &active, &state, objects(), &BTreeMap::new());
        let changeable: Vec<&str> = restored.changeable.iter().map(Address::name).collect();
        assert_eq!(changeable, ["honey-singletons", "honey-singletons", "new", "web"]);
        let web = &restored.desired.resources[&at("Deployment", "web")];
        assert_eq!(web.desired["uses"], json!({ "Secret/s": null }));
        assert!(web.after.contains(&at("Secret", "s")) && web.after.len() == 3, "{:?}", web.after);
        assert!(restored.desired.resources.contains_key(&at("Job", "migrate")));
        assert!(!restored.desired.resources.contains_key(&at("Deployment", "new")), "it is deleted");
    }

    #[test]
    fn retained_statefulset_keeps_its_governing_service() {
        let config: Config =
            serde_json::from_value(json!({ "version": 1, "project": { "name": "p" } })).unwrap();
        let mut state = State::empty("l");
        let mut database = object("apps/v1", "StatefulSet", "db", json!({}));
        database["spec"]["serviceName"] = json!("db-nodes");
        let services = ["db-nodes", "web"].map(|name| object("v1", "Service", name, json!({})));
        for object in services.iter().chain([&database]) {
            let (kind, name) =
                (object["kind"].as_str().unwrap(), object["metadata"]["name"].as_str().unwrap());
            let found = Found::new("id", json!({ "object": object }), json!({}), Ownership::Ours);
            state
                .resources
                .insert(at(kind, name), Record::from_found("kube-object", "honey", &found, Vec::new()));
        }
        let active = Active::Instance { name: "a".to_owned(), epoch: 1 };
        let RollbackTarget { desired, .. } =
            rollback_target(&config, "a", &active, &state, Vec::new(), &BTreeMap::new());
        let stays = |kind: &str, name: &str| desired.resources.contains_key(&at(kind, name));
        assert!(stays("StatefulSet", "db") && stays("Service", "db-nodes") && !stays("Service", "web"));
    }

    #[test]
    fn stateful_singleton_is_deleted_if_its_predecessor_is_restored() {
        let config: Config =
            serde_json::from_value(json!({ "version": 1, "project": { "name": "p" } })).unwrap();
        let mut state = State::empty("l");
        for name in ["web", "other"] {
            let object = object("apps/v1", "StatefulSet", name, json!({}));
            let found =
                Found::new("id", json!({ "singleton": true, "object": object }), json!({}), Ownership::Ours);
            let record = Record::from_found("kube-object", "honey", &found, Vec::new());
            state.resources.insert(at("StatefulSet", name), record);
        }
        let web = StackObject {
            phase: String::new(),
            wait: true,
            gate: true,
            singleton: true,
            object: object("apps/v1", "Deployment", "web", json!({})),
        };
        let active = Active::Instance { name: "a".to_owned(), epoch: 1 };
        let objects = vec![(at("Deployment", "web"), web, Vec::new())];
        let RollbackTarget { desired, changeable } =
            rollback_target(&config, "a", &active, &state, objects, &BTreeMap::new());
        let stays = |name: &str| {
            (
                desired.resources.contains_key(&at("StatefulSet", name)),
                changeable.contains(&at("StatefulSet", name)),
            )
        };
        assert_eq!((stays("web"), stays("other")), ((false, true), (true, false)));
    }

    #[test]
    fn rollback_does_not_shrink_volume() {
        let claim = |size: &str| {
            json!({ "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": { "name": "data", "namespace": "n" },
                "spec": { "resources": { "requests": { "storage": size } } } })
        };
        let config: Config =
            serde_json::from_value(json!({ "version": 1, "project": { "name": "p" } })).unwrap();
        let address = at("PersistentVolumeClaim", "data");
        let found = Found::new("id", json!({ "object": claim("5Gi") }), json!({}), Ownership::Ours);
        let mut state = State::empty("l");
        state
            .resources
            .insert(address.clone(), Record::from_found("kube-object", "honey", &found, Vec::new()));
        for (then, target) in [("900Mi", "5Gi"), ("8Gi", "8Gi")] {
            let (phase, object) = (String::new(), claim(then));
            let one = StackObject { phase, wait: false, gate: true, singleton: false, object };
            let objects = vec![(address.clone(), one, Vec::new())];
            let restored =
                rollback_target(&config, "a", &Active::NoInstance, &state, objects, &BTreeMap::new());
            assert_eq!(restored.desired.resources[&address].desired["object"], claim(target), "{then}");
        }
    }

    #[test]
    fn rollback_restores_statefulset_pods_and_keeps_grown_claims() {
        let set = |image: &str, claims: &[(&str, &str)]| {
            let pod = json!({ "containers": [{ "name": "db", "image": image }] });
            let claim = |(name, size): &(&str, &str)| json!({ "metadata": { "name": name }, "spec": { "resources": { "requests": { "storage": size } } } });
            let mut set = object("apps/v1", "StatefulSet", "db", pod);
            set["spec"]["volumeClaimTemplates"] = claims.iter().map(claim).collect();
            set
        };
        let config: Config =
            serde_json::from_value(json!({ "version": 1, "project": { "name": "p" } })).unwrap();
        let address = at("StatefulSet", "db");
        let attributes = json!({ "object": set("db:2", &[("data", "2Gi")]) });
        let found = Found::new("id", attributes, json!({}), Ownership::Ours);
        let mut state = State::empty("l");
        state
            .resources
            .insert(address.clone(), Record::from_found("kube-object", "honey", &found, Vec::new()));
        for (then, target) in [("data", ("data", "2Gi")), ("files", ("files", "1Gi"))] {
            let (phase, object) = (String::new(), set("db:1", &[(then, "1Gi")]));
            let one = StackObject { phase, wait: true, gate: true, singleton: false, object };
            let objects = vec![(address.clone(), one, Vec::new())];
            let restored =
                rollback_target(&config, "a", &Active::NoInstance, &state, objects, &BTreeMap::new());
            assert_eq!(
                restored.desired.resources[&address].desired["object"],
                set("db:1", &[target]),
                "{then}"
            );
        }
    }

    #[test]
    fn newer_statefulset_is_kept_with_its_dependencies() {
        let config: Config =
            serde_json::from_value(json!({ "version": 1, "project": { "name": "p" } })).unwrap();
        let pod = json!({ "serviceAccountName": "db",
            "containers": [{ "envFrom": [{ "configMapRef": { "name": "db" } }] }] });
        let mut state = State::empty("l");
        for (kind, name, pod) in [
            ("StatefulSet", "db", pod),
            ("ConfigMap", "db", Value::Null),
            ("ServiceAccount", "db", Value::Null),
            ("ConfigMap", "web", Value::Null),
        ] {
            let attributes = json!({ "object": object("v1", kind, name, pod) });
            let found = Found::new("id", attributes, json!({}), Ownership::Ours);
            state
                .resources
                .insert(at(kind, name), Record::from_found("kube-object", "honey", &found, Vec::new()));
        }
        let back = rollback_target(&config, "a", &Active::NoInstance, &state, Vec::new(), &BTreeMap::new());
        let stays = |kind: &str, name: &str| back.desired.resources.contains_key(&at(kind, name));
        assert!(stays("StatefulSet", "db") && stays("ConfigMap", "db") && stays("ServiceAccount", "db"));
        assert!(!stays("ConfigMap", "web"), "it is deleted");
    }
}
