//! Recognises Secrets that a real container would create, such as a webhook's certificate. The lab runs no containers,
//! so it starts the pods that need them anyway, and says so in an event.

use serde_json::Value;

use super::name;
use crate::kube::store::State;

const RBAC: &str = "rbac.authorization.k8s.io";

/// Notes the namespaces in which a starting pod may create Secrets. A hook's role is deleted after it has run.
pub(super) fn note_permissions(state: &mut State, namespace: &str, pod: &Value) {
    let account = pod["spec"]["serviceAccountName"].as_str().unwrap_or("default");
    let bindings =
        state.list(RBAC, "rolebindings", None).chain(state.list(RBAC, "clusterrolebindings", None));
    let granting = bindings.filter(|(key, binding)| {
        let is_account = |subject: &Value| {
            subject["name"] == account && subject["namespace"].as_str().unwrap_or(&key.namespace) == namespace
        };
        let role = binding["roleRef"]["name"].as_str().unwrap_or_default();
        let role = match binding["roleRef"]["kind"] == "Role" {
            true => state.get(RBAC, "roles", &key.namespace, role),
            false => state.get(RBAC, "clusterroles", "", role),
        };
        items(&binding["subjects"]).any(is_account) && role.is_some_and(can_create_secrets)
    });
    let namespaces: Vec<String> = granting.map(|(key, _)| key.namespace.clone()).collect();
    state.writable_namespaces.extend(namespaces);
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn can_create_secrets(role: &Value) -> bool {
    let has = |list: &Value, word: &str| items(list).any(|item| item == word || item == "*");
    items(&role["rules"]).any(|rule| has(&rule["resources"], "secrets") && has(&rule["verbs"], "create"))
}

/// Returns whether a container may have created Secrets in `namespace`.
pub(super) fn may_exist(state: &State, namespace: &str) -> bool {
    state.writable_namespaces.contains(namespace) || state.writable_namespaces.contains("")
}

/// Records that `pod` starts although a Secret is `missing`.
pub(super) fn report(state: &mut State, pod: &Value, missing: &str) {
    let text = format!(
        "the lab cannot simulate the container that creates a Secret, and starts {} without it: {missing}",
        name(pod)
    );
    state.record_event(pod, "Warning", "NotSimulated", &text);
}
