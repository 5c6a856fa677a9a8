//! Extracts an instance's stack from the state, as stored in a revision. Pure.

use std::collections::BTreeMap;

use honey_k8s_objects::{active_only::completed_job_images, migration::versions};
use honey_model::{Address, Record, RecordedObject, RecordedStack, Secret, State, helm, kube_object, value};
use serde_json::Value;

use crate::{
    guard::guard_addresses,
    notifier::notifier_addresses,
    public_service::public_service_address,
    role::as_active,
    spec::{KUBE_OBJECT, KUBE_SECRET, KubeSecret, MANIFEST_SECRET_PREFIX},
};

/// Returns the last applied stack. `key` is used for the digests of its secrets.
pub fn recorded_stack(state: &State, instance: &str, key: &Secret) -> RecordedStack {
    let (jobs, versions) = (completed_job_images(state, instance), versions(state, instance));
    let mut stack = RecordedStack { jobs, versions, ..RecordedStack::default() };
    let (guard, notifier) = (guard_addresses(instance), notifier_addresses(instance));
    let public_service = public_service_address(instance);
    let is_own = |address: &Address| {
        address.scope() == instance && !notifier.contains(address) && *address != public_service
    };
    for (address, record) in state.resources.iter().filter(|(address, _)| is_own(address)) {
        match record.kind.as_str() {
            _ if helm::is_transient(&record.attributes) => {}
            KUBE_SECRET => {
                let values = digests([KubeSecret::data_of(&record.attributes)], key);
                stack.secrets.insert(address.clone(), values);
                if is_restorable(KubeSecret::data_of(&record.attributes)) {
                    let object = record.attributes.clone();
                    stack.kept_secrets.insert(address.clone(), recorded_object(object, record));
                }
            }
            // The guard is derived from the singletons and the active instance.
            KUBE_OBJECT if guard.contains(address) => {}
            KUBE_OBJECT if is_secret(kube_object::object_of(&record.attributes)) => {
                let object = kube_object::object_of(&record.attributes);
                let values = digests([&object["data"], &object["stringData"]], key);
                stack.secrets.insert(address.clone(), values);
            }
            KUBE_OBJECT => {
                let object = as_active(address, record, state);
                stack.objects.insert(address.clone(), recorded_object(object, record));
            }
            _ => {}
        }
    }
    stack
}

fn recorded_object(object: Value, record: &Record) -> RecordedObject {
    RecordedObject { object, after: record.dependencies.clone(), adopted: record.adopted }
}

pub(crate) fn is_secret(object: &Value) -> bool {
    object["kind"] == "Secret" && object["apiVersion"] == "v1"
}

/// Returns whether every value is stored under a name that is never reused for another value.
fn is_restorable(data: &Value) -> bool {
    let is_named =
        |value: &Value| value::as_secret(value).is_some_and(|name| name.starts_with(MANIFEST_SECRET_PREFIX));
    let mut values = data.as_object().into_iter().flatten().map(|(_, value)| value);
    // An empty value is not a secret and has no name.
    values.clone().any(is_named) && values.all(|value| is_named(value) || value == "")
}

/// Returns a digest per key of a Secret's template. The template includes its secrets' fingerprints, so it changes with
/// their values. It can also include configuration text, so the digest is keyed.
fn digests<const N: usize>(fields: [&Value; N], key: &Secret) -> BTreeMap<String, String> {
    let values = fields.into_iter().filter_map(Value::as_object).flatten();
    values.map(|(name, value)| (name.clone(), digest(value, key))).collect()
}

fn digest(value: &Value, key: &Secret) -> String {
    Secret::new(value.to_string()).fingerprint(key)
}

/// Returns the digest that a revision records for a Secret key that consists only of the secret `name`, applied with
/// `value`.
pub fn digest_in_revision(name: &str, value: &Secret, key: &Secret) -> String {
    digest(&value::secret(name, Some(&value.fingerprint(key))), key)
}

#[cfg(test)]
mod tests {
    use honey_model::{Active, Address, Found, Ownership, Record, Secret, State};
    use serde_json::{Value, json};

    use super::recorded_stack;

    fn put(state: &mut State, address: &str, kind: &str, attributes: Value) {
        let found = Found::new("id", attributes, json!({}), Ownership::Ours);
        let address = Address::new(address).unwrap();
        state.resources.insert(address, Record::from_found(kind, "honey", &found, Vec::new()));
    }

    fn worker(state: &mut State, instance: &str, replicas: u64) {
        let object =
            json!({ "apiVersion": "apps/v1", "kind": "Deployment", "spec": { "replicas": replicas } });
        let attributes = json!({ "object": object, "singleton": true });
        put(state, &format!("{instance}/kube/n/Deployment/worker"), "kube-object", attributes);
    }

    #[test]
    fn recorded_stack_hides_secret_values_but_detects_changes() {
        let stack = |value: &str, fingerprint: &str| {
            let mut state = State::empty("l");
            let data = json!({ "K": { "$secret": "k", "fingerprint": fingerprint }, "T": "canary" });
            put(&mut state, "a/kube/n/Secret/one", "kube-secret", json!({ "data": data }));
            let object = json!({ "apiVersion": "v1", "kind": "Secret", "data": { "V": value } });
            put(&mut state, "a/kube/n/Secret/two", "kube-object", json!({ "object": object }));
            put(&mut state, "a/machine/node-1", "machine", json!({}));
            recorded_stack(&state, "a", &Secret::new("key"))
        };
        let one = stack("Y2FuYXJ5", "hmac:1");
        let written = serde_json::to_string(&one).unwrap();
        assert!(!written.contains("canary") && !written.contains("Y2FuYXJ5"), "{written}");
        assert_eq!((one.objects.len(), one.secrets.len()), (0, 2));
        assert!(one.is_same(&stack("Y2FuYXJ5", "hmac:1")));
        assert!(!one.is_same(&stack("Y2FuYXJ5", "hmac:2")) && !one.is_same(&stack("b3RoZXI=", "hmac:1")));
    }

    #[test]
    fn secret_is_restorable_only_with_manifest_values() {
        let kept = |data: Value| {
            let mut state = State::empty("l");
            put(&mut state, "a/kube/n/Secret/s", "kube-secret", json!({ "data": data }));
            recorded_stack(&state, "a", &Secret::new("key")).kept_secrets.len()
        };
        assert_eq!(kept(json!({ "K": { "$secret": "manifest.1f" }, "EMPTY": "" })), 1);
        assert_eq!(kept(json!({ "K": { "$secret": "manifest.1f" }, "T": { "$secret": "token" } })), 0);
        assert_eq!(
            kept(json!({ "K": { "$secret": "manifest.1f" }, "T": "text" })),
            0,
            "a literal value comes from the configuration"
        );
        assert_eq!(kept(json!({})), 0);
    }

    #[test]
    fn standby_singletons_are_recorded_with_active_replicas() {
        let mut state = State::empty("l");
        state.active = Active::Instance { name: "a".to_owned(), epoch: 1 };
        worker(&mut state, "b", 0);
        let replicas = |state: &State, instance: &str| {
            let stack = recorded_stack(state, instance, &Secret::new("key"));
            stack.objects.into_values().next().unwrap().object["spec"]["replicas"].clone()
        };
        assert_eq!(replicas(&state, "b"), 1, "the default is one replica");
        worker(&mut state, "a", 0);
        assert_eq!(
            (replicas(&state, "a"), replicas(&state, "b")),
            (json!(0), json!(0)),
            "it was scaled to zero on the active instance"
        );
        worker(&mut state, "a", 1);
        assert_eq!(replicas(&state, "b"), 1);
    }
}
