//! Orders objects that declare no order, by the dependencies between kinds.

use std::collections::{BTreeMap, BTreeSet};

use honey_model::{
    Diagnostic, codes,
    kubernetes::{group_of, is_built_in_group},
    text::sanitise,
    value::items,
};
use serde_json::Value;

use crate::{Declaration, PHASE, Phase, rendered::RenderedObject};

/// The phase for CRDs, whose kinds any later phase may use.
pub const DEFINITIONS: &str = "definitions";
/// The phase for volumes, and for the databases that a migration needs.
pub const STORAGE: &str = "storage";
/// The phase for migrations, which finish before workloads start.
pub const JOBS: &str = "jobs";
/// The phase for all workloads and Jobs that declare no order.
pub const WORKLOADS: &str = "workloads";
/// The phase for resources managed by the stack's operators, which are running by then.
pub const RESOURCES: &str = "resources";
/// The phases in order. Each waits until the previous one is done and, if applicable, ready.
const PHASES: [&str; 10] = [
    DEFINITIONS,
    "namespaces",
    "policies",
    "accounts",
    "config",
    STORAGE,
    JOBS,
    WORKLOADS,
    RESOURCES,
    "budgets",
];
/// Kinds that must be ready before the next phase starts.
const AWAITED_KINDS: [&str; 3] = ["Deployment", "StatefulSet", "DaemonSet"];
/// The phase in which the configuration's secrets are created.
const SECRETS: &str = "config";

/// Returns the equivalent of a `catalogue.toml` with these phases.
pub(crate) fn declaration(name: &str) -> Declaration {
    let phase = |name: &&str| Phase {
        name: (*name).to_owned(),
        files: Vec::new(),
        template: false,
        gate: true,
        secrets: *name == SECRETS,
    };
    Declaration {
        name: name.to_owned(),
        description: String::new(),
        parameters: BTreeMap::new(),
        secrets: Vec::new(),
        disposable_volumes: Vec::new(),
        phases: PHASES.iter().map(phase).collect(),
    }
}

/// Assigns each object a phase and sorts by it. Within a phase the source order is kept.
pub(crate) fn arrange(objects: &mut [RenderedObject]) -> Result<(), Diagnostic> {
    let stack_kinds: BTreeSet<(String, String)> =
        objects.iter().filter_map(|entry| defined_kind(&entry.object)).collect();
    for entry in objects.iter_mut() {
        let phase = match entry.object["metadata"]["annotations"][PHASE].as_str() {
            Some(named) => named_phase(entry, named)?,
            None => default_phase(&entry.object, &stack_kinds),
        };
        phase.clone_into(&mut entry.phase);
        entry.phase_order = PHASES.iter().position(|known| *known == phase).unwrap_or_default();
        // Other slow objects may depend on later ones: a load balancer on its pods, a certificate on its DNS name.
        entry.gate = AWAITED_KINDS.contains(&entry.identity().1);
    }
    objects.sort_by_key(|entry| entry.phase_order);
    objects.iter_mut().enumerate().for_each(|(order, entry)| entry.order = order);
    Ok(())
}

fn named_phase(entry: &RenderedObject, named: &str) -> Result<&'static str, Diagnostic> {
    PHASES.into_iter().find(|known| *known == named).ok_or_else(|| {
        let text =
            format!("{}: `{PHASE}` refers to the unknown phase `{}`", entry.location(), sanitise(named, 60));
        Diagnostic::error(codes::CATALOGUE_UNREADABLE, text)
            .with_help(format!("valid phases: {}", PHASES.join(", ")))
            .at("stack")
    })
}

/// Returns the group and kind that a CRD defines.
fn defined_kind(object: &Value) -> Option<(String, String)> {
    let text = |pointer: &str| object.pointer(pointer).and_then(Value::as_str).map(str::to_owned);
    (object["kind"] == "CustomResourceDefinition")
        .then(|| Some((text("/spec/group")?, text("/spec/names/kind")?)))?
}

fn default_phase(object: &Value, stack_kinds: &BTreeSet<(String, String)>) -> &'static str {
    let text = |field: &str| object[field].as_str().unwrap_or_default();
    let (group, kind) = (group_of(text("apiVersion")), text("kind"));
    match (group, kind) {
        (_, "CustomResourceDefinition") => DEFINITIONS,
        (_, "Namespace") => "namespaces",
        (_, "NetworkPolicy" | "ResourceQuota" | "LimitRange" | "PriorityClass" | "RuntimeClass")
        | (
            "admissionregistration.k8s.io",
            "ValidatingAdmissionPolicy" | "ValidatingAdmissionPolicyBinding",
        ) => "policies",
        ("", "ServiceAccount") | ("rbac.authorization.k8s.io", _) => "accounts",
        ("", "ConfigMap" | "Secret" | "Service" | "Endpoints") | ("discovery.k8s.io", _) => "config",
        ("", "PersistentVolume" | "PersistentVolumeClaim") | ("storage.k8s.io", _) => STORAGE,
        ("policy", "PodDisruptionBudget") | ("autoscaling", _) => "budgets",
        // An operator may not start without its webhook configuration, into which it writes its certificate.
        ("admissionregistration.k8s.io", _) if !can_block_built_in_kinds(object) => WORKLOADS,
        // These call a workload of the stack for every later object.
        ("admissionregistration.k8s.io" | "apiregistration.k8s.io", _) => RESOURCES,
        _ if is_built_in_group(group) => WORKLOADS,
        // The stack's workloads manage these kinds; CRDs from elsewhere already exist.
        _ if stack_kinds.contains(&(group.to_owned(), kind.to_owned())) => RESOURCES,
        _ => "config",
    }
}

/// Returns whether a webhook configuration rejects objects of built-in kinds while its backend is not running.
fn can_block_built_in_kinds(configuration: &Value) -> bool {
    items(&configuration["webhooks"])
        .filter(|webhook| webhook["failurePolicy"] != "Ignore")
        .flat_map(|webhook| items(&webhook["rules"]))
        .flat_map(|rule| items(&rule["apiGroups"]).filter_map(Value::as_str))
        .any(|group| group == "*" || is_built_in_group(group))
}
