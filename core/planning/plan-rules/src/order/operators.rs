//! Reorders workloads that need something an operator in the stack creates, such as database credentials or a
//! certificate. By kind, the custom resource is applied only once all workloads run, so they would wait forever. Pure.

use std::collections::BTreeSet;

use honey_config::schema::Stack;
use honey_desired::used_by_pods;
use honey_model::{
    kube_object,
    kubernetes::{group_of, is_built_in_group},
};
use honey_stack::{JOBS, PHASE, RESOURCES, RenderedObject};

use crate::checks::missing_references::creators::may_create_named;

/// Moves such workloads into the phase of the custom resources, after the operator. Migrations are not moved, because all
/// workloads wait for them.
pub(super) fn arrange(objects: &mut [RenderedObject], phases: &[String], stack: &Stack) {
    let place = |phase: &str| phases.iter().position(|known| known == phase);
    let late: Vec<usize> = {
        let made = stack_objects(objects, stack);
        let is_early = |entry: &RenderedObject| {
            place(&entry.phase) > place(JOBS)
                && place(&entry.phase) < place(RESOURCES)
                && (entry.gate || entry.object["kind"] == "Job")
                && entry.object["metadata"]["annotations"][PHASE].is_null()
        };
        let waits = |entry: &RenderedObject| {
            let needed = used_by_pods(&entry.object).into_iter();
            let mut needed = needed.filter(|source| !made.contains(&(namespace(entry), source.clone())));
            needed.any(|source| objects.iter().any(|other| may_be_created_by(&source, entry, other)))
        };
        (0..objects.len()).filter(|at| is_early(&objects[*at]) && waits(&objects[*at])).collect()
    };
    for at in late {
        RESOURCES.clone_into(&mut objects[at].phase);
    }
    objects.sort_by_key(|entry| place(&entry.phase));
}

/// Returns the namespace of `entry`, or an empty string if it has none.
fn namespace(entry: &RenderedObject) -> String {
    let own = entry.object["metadata"]["namespace"].as_str();
    own.or(entry.fallback_namespace.as_deref()).unwrap_or_default().to_owned()
}

/// Returns whether an operator may create `source` (`Secret/app`) from `object` for `workload`.
fn may_be_created_by(source: &str, workload: &RenderedObject, object: &RenderedObject) -> bool {
    let group = group_of(object.object["apiVersion"].as_str().unwrap_or_default());
    let name = source.split_once('/').map_or(source, |(_, name)| name);
    let place = namespace(object);
    object.phase == RESOURCES
        && !is_built_in_group(group)
        && (place.is_empty() || place == namespace(workload))
        && may_create_named(&object.object, name)
}

/// Returns the namespace and `Kind/name` of everything that the stack itself creates.
fn stack_objects(objects: &[RenderedObject], stack: &Stack) -> BTreeSet<(String, String)> {
    let written = objects.iter().map(|entry| {
        let (_, kind, _, name) = entry.identity();
        (namespace(entry), format!("{kind}/{name}"))
    });
    let secrets = stack.secrets.iter();
    let configured = secrets
        .map(|(name, secret)| (stack.namespace_of(secret).to_owned(), kube_object::secret_source(name)));
    written.chain(configured).collect()
}

#[cfg(test)]
mod tests {
    use honey_stack::{PHASE, RESOURCES, RenderedObject};
    use serde_json::{Value, json};

    use super::arrange;

    fn entry(phase: &str, object: Value) -> RenderedObject {
        let gate = object["kind"] == "Deployment";
        RenderedObject { phase: phase.to_owned(), gate, ..RenderedObject::new("a.yaml", object) }
    }

    fn deployment(name: &str, secret: &str) -> RenderedObject {
        let container = json!({ "name": "c", "envFrom": [{ "secretRef": { "name": secret } }] });
        let spec = json!({ "template": { "spec": { "containers": [container] } } });
        let metadata = json!({ "name": name, "namespace": "shop" });
        entry(
            "workloads",
            json!({ "apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec }),
        )
    }

    #[test]
    fn workload_using_operator_secret_is_ordered_after_operator() {
        let phases = ["config", "jobs", "workloads", RESOURCES].map(str::to_owned);
        let database = json!({ "apiVersion": "postgresql.cnpg.io/v1", "kind": "Cluster",
            "metadata": { "name": "pg", "namespace": "shop" }, "spec": { "instances": 1 } });
        let mut placed = deployment("placed", "pg-app");
        placed.object["metadata"]["annotations"] = json!({ PHASE: "workloads" });
        let mut objects = vec![
            deployment("web", "pg-app"),
            deployment("operator", "its-own"),
            deployment("report", "pg-given"),
            placed,
            entry(RESOURCES, database),
        ];
        let secrets = json!({ "pg-given": { "data": { "URL": "x" } } });
        let stack = json!({ "source": "k8s", "namespace": "shop", "secrets": secrets });
        arrange(&mut objects, &phases, &serde_json::from_value(stack).unwrap());
        let late = objects.iter().filter(|entry| entry.phase == RESOURCES);
        assert_eq!(late.map(|entry| entry.identity().3).collect::<Vec<_>>(), ["web", "pg"]);
    }
}
