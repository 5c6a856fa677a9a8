//! Stacks of the user's own manifests, for which the configuration takes the place of a catalogue. Pure.

use std::collections::BTreeSet;

use honey_k8s_objects::{active_only, singleton};
use honey_model::{Diagnostic, codes, revision::is_job, text::sanitise};
use honey_plan_rules::checks::missing_references::OF_EVERY_CLUSTER;
use honey_stack::RenderedObject;
use serde_json::json;

/// Adds a Namespace object for `namespace`, unless it is built in or a manifest creates it.
pub(super) fn add_namespace(objects: &mut Vec<RenderedObject>, namespace: &str) {
    let is_namespace = |entry: &RenderedObject| {
        entry.object["kind"] == "Namespace" && entry.object["metadata"]["name"] == namespace
    };
    if OF_EVERY_CLUSTER.contains(&namespace) || objects.iter().any(is_namespace) {
        return;
    }
    let object = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}});
    // An object without a phase is applied in the first one, whatever its name.
    objects.insert(0, RenderedObject { gate: true, ..RenderedObject::new("honey.toml", object) });
}

/// Marks the workloads listed in `singletons`, as `worker` or `Deployment/worker`.
///
/// # Errors
/// HNY0688 for each name that matches no workload.
pub(super) fn mark_singletons(
    objects: &mut [RenderedObject],
    singletons: &[String],
) -> Result<(), Vec<Diagnostic>> {
    let mut errors = Vec::new();
    for named in singletons {
        let is_match = |entry: &&mut RenderedObject| singleton::has_name(&entry.object, named);
        let mut matching = objects.iter_mut().filter(is_match).peekable();
        if matching.peek().is_none() {
            drop(matching);
            let known = objects.iter().filter(|entry| singleton::is_supported_kind(&entry.object));
            let known = known.map(|entry| format!("{}/{}", entry.identity().1, entry.identity().3)).collect();
            errors.push(
                no_match_error(&format!("no workload `{}`", sanitise(named, 80)), &known)
                    .at("stack.singletons"),
            );
            continue;
        }
        matching.for_each(|entry| singleton::mark(&mut entry.object));
    }
    if errors.is_empty() { Ok(()) } else { Err(errors) }
}

/// Marks the Jobs listed in `migrations`, as `migrate`, `Job/migrate` or `Job/migrate-*`. `others` returns the objects
/// that charts render only for an install or only for an upgrade.
///
/// # Errors
/// HNY0688 for each name that matches no Job.
pub(super) fn mark_migrations(
    objects: &mut [RenderedObject],
    migrations: &[String],
    others: impl Fn() -> Vec<RenderedObject>,
) -> Result<(), Vec<Diagnostic>> {
    let mut errors = Vec::new();
    for named in migrations {
        let is_match = |entry: &RenderedObject| {
            let prefix = named.trim_start_matches("Job/").strip_suffix('*');
            let has_prefix = prefix.is_some_and(|prefix| entry.identity().3.starts_with(prefix));
            is_job(&entry.object) && (has_prefix || singleton::has_name(&entry.object, named))
        };
        if !objects.iter().any(is_match) && !others().iter().any(is_match) {
            let jobs = objects.iter().filter(|entry| is_job(&entry.object));
            let known = jobs.map(|entry| format!("Job/{}", entry.identity().3)).collect();
            errors.push(
                no_match_error(&format!("no Job `{}`", sanitise(named, 80)), &known).at("stack.migrations"),
            );
        }
        for entry in objects.iter_mut().filter(|entry| is_match(entry)) {
            active_only::mark(&mut entry.object);
        }
    }
    if errors.is_empty() { Ok(()) } else { Err(errors) }
}

/// Returns the error for a stack setting that matches no object, listing the `known` candidates.
pub(super) fn no_match_error(what: &str, known: &BTreeSet<String>) -> Diagnostic {
    let known: Vec<&str> = known.iter().map(String::as_str).take(20).collect();
    Diagnostic::error(codes::STACK_SETTING_MISMATCH, format!("the stack has {what}"))
        .with_help(format!("candidates: {}", known.join(", ")))
}

#[cfg(test)]
mod tests {
    use honey_stack::RenderedObject;
    use serde_json::{Value, json};

    use super::{add_namespace, mark_singletons};

    fn entry(object: Value) -> RenderedObject {
        RenderedObject::new("a.yaml", object)
    }

    fn deployment(name: &str, image: &str) -> RenderedObject {
        entry(json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name},
            "spec": {"template": {"spec": {"containers": [{"name": "main", "image": image}]}}}}))
    }

    #[test]
    fn singleton_name_matches_with_or_without_kind() {
        for name in ["worker", "Deployment/worker"] {
            let mut objects = [deployment("worker", "r.io/a"), deployment("api", "r.io/a")];
            mark_singletons(&mut objects, &[name.to_owned()]).unwrap();
            let marked = objects.iter().map(|entry| honey_k8s_objects::singleton::is_marked(&entry.object));
            assert_eq!(marked.collect::<Vec<_>>(), [true, false]);
        }
        let errors = mark_singletons(&mut [deployment("worker", "r.io/a")], &["StatefulSet/worker".into()]);
        assert_eq!(errors.unwrap_err()[0].code, "HNY0688");
    }

    #[test]
    fn namespace_is_added_once_unless_built_in() {
        let mut objects = vec![deployment("a", "r.io/a")];
        add_namespace(&mut objects, "default");
        assert_eq!(objects.len(), 1);
        add_namespace(&mut objects, "shop");
        add_namespace(&mut objects, "shop");
        assert_eq!((objects.len(), objects[0].identity().1), (2, "Namespace"));
    }
}
