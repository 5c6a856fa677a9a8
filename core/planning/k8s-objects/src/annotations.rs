//! Annotations that control how honey treats an object. They are validated because a typo could start a second worker.

use honey_model::text::sanitise;
use serde_json::Value;

use crate::{active_only, image_command, metrics, singleton, start_gate};

const PREFIX: &str = "honey.dev/";
/// With `"false"` an apply does not wait until the object is ready.
const WAIT: &str = "honey.dev/wait";
const BOOLEAN_ANNOTATIONS: [&str; 4] =
    [singleton::ANNOTATION, active_only::ANNOTATION, start_gate::ANNOTATION, WAIT];
const OTHER_ANNOTATIONS: [&str; 5] =
    ["honey.dev/phase", "honey.dev/uses", "honey.dev/epoch", "honey.dev/about", image_command::COMMANDS];

/// Kinds whose pods run until stopped, or repeatedly.
const LONG_RUNNING_KINDS: [&str; 7] =
    ["CronJob", "DaemonSet", "Deployment", "Pod", "ReplicaSet", "ReplicationController", "StatefulSet"];

/// Helm's annotation for keeping an object after it is removed from the chart.
const RESOURCE_POLICY: &str = "helm.sh/resource-policy";

/// Checks whether an object is annotated to stay in the cluster after its removal from the stack.
pub fn is_kept(object: &Value) -> bool {
    let policy = object["metadata"]["annotations"][RESOURCE_POLICY].as_str().unwrap_or_default();
    policy.trim().eq_ignore_ascii_case("keep")
}

/// Checks whether an object names its phase.
pub fn has_phase(object: &Value) -> bool {
    !object["metadata"]["annotations"][honey_stack::PHASE].is_null()
}

/// Checks whether an object is annotated to count as done as soon as it is applied.
pub fn skips_readiness_wait(object: &Value) -> bool {
    object["metadata"]["annotations"][WAIT] == "false"
}

/// Validates an object's `honey.dev/` annotations and returns the first error, if any.
pub fn validation_error(object: &Value) -> Option<String> {
    let annotations = object.pointer("/metadata/annotations")?.as_object()?;
    annotations.iter().filter(|(name, _)| name.starts_with(PREFIX)).find_map(|(name, value)| {
        if BOOLEAN_ANNOTATIONS.contains(&name.as_str()) {
            let is_boolean = *value == "true" || *value == "false";
            if !is_boolean {
                let value = sanitise(&value.to_string(), 60);
                return Some(format!("`{name}` must be \"true\" or \"false\", not {value}"));
            }
            if name == start_gate::ANNOTATION && *value == "true" && !start_gate::is_requested(object) {
                return Some(format!(
                    "`{name}` requires a singleton that is not a Job: other objects get no start gate"
                ));
            }
            if name == WAIT && *value == "false" && requires_readiness_wait(object) {
                return Some(format!(
                    "`{name}` is not allowed on a Job, CRD or singleton: later steps depend on their completion"
                ));
            }
            return long_running_error(object).filter(|_| name == active_only::ANNOTATION && *value == "true");
        }
        let known = OTHER_ANNOTATIONS.iter().chain(&metrics::ANNOTATIONS).any(|known| known == name);
        (!known).then(|| {
            let all = [&BOOLEAN_ANNOTATIONS[..], &metrics::ANNOTATIONS].concat().join(", ");
            format!("unknown annotation `{}`; supported annotations: {all}", sanitise(name, 80))
        })
    })
}

fn requires_readiness_wait(object: &Value) -> bool {
    ["Job", "CustomResourceDefinition"].iter().any(|kind| object["kind"] == *kind)
        || singleton::is_movable(object)
}

/// Returns an error if an active-only object never terminates. A cutover moves singletons and waits for workloads that
/// finish. Any other workload would keep running while a second copy starts.
fn long_running_error(object: &Value) -> Option<String> {
    let kind = LONG_RUNNING_KINDS.into_iter().find(|kind| object["kind"] == *kind)?;
    Some(format!(
        "`{}` is only for workloads that finish, such as a Job: a cutover would leave a {kind} running on the \
         old instance; use `{}: \"true\"` to move it",
        active_only::ANNOTATION,
        singleton::ANNOTATION
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::validation_error;

    #[test]
    fn unknown_annotation_or_non_boolean_value_is_rejected() {
        let with = |name: &str, value: &str| {
            validation_error(&json!({"metadata": {"annotations": {(name): value}}}))
        };
        assert_eq!(with("honey.dev/singleton", "true"), None);
        assert_eq!(with("example.org/singelton", "yes"), None);
        assert_eq!(with("honey.dev/metrics-store", "https://metrics.example"), None);
        assert!(with("honey.dev/singleton", "True").unwrap().contains("\"True\""));
        assert!(with("honey.dev/singelton", "true").unwrap().contains("singelton"));
    }

    #[test]
    fn wait_false_is_rejected_for_jobs_crds_and_singletons() {
        let marked = |kind: &str, singleton: &str| {
            let annotations = json!({"honey.dev/wait": "false", "honey.dev/singleton": singleton});
            validation_error(&json!({"kind": kind, "metadata": {"annotations": annotations}}))
        };
        assert_eq!(marked("Deployment", "false"), None);
        for (kind, singleton) in
            [("Deployment", "true"), ("Job", "false"), ("CustomResourceDefinition", "false")]
        {
            assert!(marked(kind, singleton).unwrap().contains("is not allowed on"), "{kind}");
        }
    }

    #[test]
    fn start_gate_requires_singleton() {
        let marked = |singleton: &str| {
            let annotations = json!({"honey.dev/start-fence": "true", "honey.dev/singleton": singleton});
            validation_error(&json!({"kind": "Deployment", "metadata": {"annotations": annotations}}))
        };
        assert_eq!(marked("true"), None);
        assert!(marked("false").unwrap().contains("requires a singleton"));
    }

    #[test]
    fn active_only_is_rejected_for_long_running_workloads() {
        let marked = |kind: &str, value: &str| {
            let annotations = json!({"honey.dev/active-only": value});
            validation_error(&json!({"kind": kind, "metadata": {"annotations": annotations}}))
        };
        for kind in ["CronJob", "Deployment", "DaemonSet"] {
            assert!(marked(kind, "true").unwrap().contains("`honey.dev/singleton: \"true\"`"), "{kind}");
            assert_eq!(marked(kind, "false"), None, "{kind}");
        }
        for kind in ["Job", "ConfigMap"] {
            assert_eq!(marked(kind, "true"), None, "{kind}");
        }
    }
}
