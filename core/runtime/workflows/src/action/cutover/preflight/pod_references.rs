//! Checks that the target has the objects that its singletons' pods need to start. While they are scaled to zero, a
//! Secret created by hand on the source alone would go unnoticed.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::try_join_all;
use honey_desired::{kubeconfig_address, pod_of, used_by_pods};
use honey_model::{
    kube_object,
    kubernetes::DEFAULT_NAMESPACE,
    text::{format_list, sanitise},
};
use honey_plan_rules::checks::missing_references::is_built_in;
use honey_ports::cluster::ObjectName;
use serde_json::Value;

use super::checks::CheckOutcome;
use crate::{Env, action::cutover::CutoverPlan};

const MAX_LISTED: usize = 3;

pub(super) async fn check_dependencies(env: &Env, plan: &CutoverPlan) -> CheckOutcome {
    let mut required = required_objects(plan);
    // The copy creates the claims of a `StatefulSet` that has never run.
    required.retain(|name, _| {
        let claim = format!("{}/{}", name.namespace.as_deref().unwrap_or_default(), name.name);
        name.kind != "PersistentVolumeClaim" || !plan.volumes.iter().any(|volume| volume.has_name(&claim))
    });
    let context = env.read_context(&kubeconfig_address(&plan.to));
    let lookup = async {
        let cluster = env.cluster(&plan.to).await?;
        try_join_all(required.keys().map(|name| cluster.get(&context, name))).await
    };
    let found = match lookup.await {
        Ok(found) => found,
        Err(fault) => return CheckOutcome::Unknown(fault.to_string()),
    };
    let missing = required.iter().zip(found).filter(|(_, live)| live.is_none());
    let missing: Vec<String> = missing
        .map(|((name, user), _)| format!("{}, which {user} needs", display_name(&name.kind, &name.name)))
        .collect();
    if missing.is_empty() {
        return CheckOutcome::Passed(format!("{} objects", required.len()));
    }
    CheckOutcome::Failed(format!(
        "`{0}` lacks {1}; add it to the stack and run `honey sync --to {0}`, or create it there manually, as on `{2}`",
        plan.to,
        format_list(&missing, MAX_LISTED),
        plan.from
    ))
}

/// Maps each object required by a singleton that the move starts to one such singleton.
fn required_objects(plan: &CutoverPlan) -> BTreeMap<ObjectName, String> {
    let mut all = BTreeMap::new();
    for (one, user) in plan.singletons_to_start() {
        let namespace = one.name.namespace.as_deref().unwrap_or(DEFAULT_NAMESPACE);
        for source in pod_dependencies(&one.target) {
            let Some((kind, name)) = kube_object::source_parts(&source).filter(|(_, name)| !name.is_empty())
            else {
                continue;
            };
            if is_built_in(namespace, name) {
                continue;
            }
            let name = ObjectName {
                api_version: "v1".to_owned(),
                kind: kind.to_owned(),
                namespace: Some(namespace.to_owned()),
                name: name.to_owned(),
            };
            all.insert(name, user.clone());
        }
    }
    all
}

fn pod_dependencies(object: &Value) -> BTreeSet<String> {
    let pod = pod_of(object).unwrap_or(&Value::Null);
    let account = pod["serviceAccountName"].as_str().filter(|name| *name != "default");
    let volumes = pod["volumes"].as_array().into_iter().flatten();
    let claims = volumes.filter_map(|volume| volume["persistentVolumeClaim"]["claimName"].as_str());
    let claims = claims.map(|name| kube_object::source("PersistentVolumeClaim", name));
    let account = account.map(|name| kube_object::source("ServiceAccount", name));
    used_by_pods(object).into_iter().chain(claims).chain(account).collect()
}

fn display_name(kind: &str, name: &str) -> String {
    sanitise(&format!("{kind}/{name}"), 100)
}
