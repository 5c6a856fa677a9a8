//! Helm's hooks and releases.
//!
//! A release is a source of the stack that is a chart or has hooks. Its revision is kept in a `ConfigMap`, the release
//! record, which is applied after everything else of the release.

use serde_json::{Value, json};

use crate::{
    Address, Digest, Run,
    kubernetes::{group_of, is_built_in_group},
};

const HOOK: &str = "helm.sh/hook";
const WEIGHT: &str = "helm.sh/hook-weight";
const DELETE_POLICY: &str = "helm.sh/hook-delete-policy";

/// The namespace of the release records.
pub const RECORD_NAMESPACE: &str = "kube-system";
const RECORD_PREFIX: &str = "honey-release.";

/// The attribute that names the release of an object. Objects applied before releases had records lack it.
pub const RELEASE: &str = "release";
/// The attribute that marks a hook whose object need not exist after it has run.
pub const TRANSIENT: &str = "transient";

/// Whether a hook runs before or after the ordinary objects of its release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// `pre-install` or `pre-upgrade`.
    Pre,
    /// `post-install` or `post-upgrade`.
    Post,
}

impl Stage {
    /// Both stages, in order.
    pub const ALL: [Self; 2] = [Self::Pre, Self::Post];

    /// Returns Helm's name for this stage of an install or an upgrade.
    pub fn event(self, is_upgrade: bool) -> &'static str {
        match (self, is_upgrade) {
            (Self::Pre, false) => "pre-install",
            (Self::Pre, true) => "pre-upgrade",
            (Self::Post, false) => "post-install",
            (Self::Post, true) => "post-upgrade",
        }
    }

    /// Returns the suffix that distinguishes the address of a [copy](HookStep::is_copy) in this stage.
    pub fn suffix(self) -> &'static str {
        match self {
            Self::Pre => "@pre-hook",
            Self::Post => "@post-hook",
        }
    }
}

/// What one plan does with a hook.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HookStep {
    /// The stage that it runs in, or `None` if it is not due.
    pub stage: Option<Stage>,
    /// Whether an ordinary object or an earlier step has the same kind and name, and therefore its address.
    pub is_copy: bool,
    /// When it is applied.
    pub run: Run,
}

/// Returns whether `address` belongs to a [copy](HookStep::is_copy).
pub fn is_copy(address: &Address) -> bool {
    Stage::ALL.iter().any(|stage| address.as_str().ends_with(stage.suffix()))
}

/// Returns whether a resource with these attributes is [`TRANSIENT`].
pub fn is_transient(attributes: &Value) -> bool {
    attributes[TRANSIENT] == true
}

fn list<'a>(object: &'a Value, annotation: &str) -> impl Iterator<Item = &'a str> + use<'a> {
    let text = object["metadata"]["annotations"][annotation].as_str();
    text.into_iter().flat_map(|text| text.split(',')).map(str::trim).filter(|item| !item.is_empty())
}

/// Returns the events in an object's hook annotation, such as `pre-install`.
pub fn events(object: &Value) -> impl Iterator<Item = &str> {
    list(object, HOOK)
}

/// Returns whether honey runs the hooks of `event`. `crd-install` is from Helm 2.
pub fn is_supported(event: &str) -> bool {
    let names = Stage::ALL.into_iter().flat_map(|stage| [stage.event(false), stage.event(true)]);
    names.chain(["crd-install"]).any(|name| name.eq_ignore_ascii_case(event))
}

/// Returns whether an object has only events that honey never runs, such as `test`.
pub fn is_skipped(object: &Value) -> bool {
    events(object).next().is_some() && !events(object).any(is_supported)
}

/// Returns whether an object is a hook. CRDs and namespaces never are: they precede all hooks, and must not be re-created.
pub fn is_hook(object: &Value) -> bool {
    (runs_on(object, false) || runs_on(object, true))
        && !matches!(object["kind"].as_str(), Some("CustomResourceDefinition" | "Namespace"))
}

/// Returns whether a hook runs in `stage` of an install or an upgrade.
pub fn runs_in(object: &Value, stage: Stage, is_upgrade: bool) -> bool {
    events(object).any(|event| event.eq_ignore_ascii_case(stage.event(is_upgrade)))
}

/// Returns whether a hook runs in any stage of an install or an upgrade.
pub fn runs_on(object: &Value, is_upgrade: bool) -> bool {
    Stage::ALL.into_iter().any(|stage| runs_in(object, stage, is_upgrade))
}

/// Returns whether an object is a hook that precedes an install or an upgrade.
pub fn is_pre_hook(object: &Value) -> bool {
    is_hook(object) && (runs_in(object, Stage::Pre, false) || runs_in(object, Stage::Pre, true))
}

/// Returns whether an object is a hook that runs to completion: a Job or a pod.
pub fn is_task(object: &Value) -> bool {
    is_hook(object)
        && (object["kind"] == "Pod" || (object["kind"] == "Job" && object["apiVersion"] == "batch/v1"))
}

/// Returns whether a hook has a deletion policy, such as `hook-succeeded`.
pub fn has_policy(object: &Value, policy: &str) -> bool {
    list(object, DELETE_POLICY).any(|one| one.eq_ignore_ascii_case(policy))
}

/// Returns whether deleting a hook may lose data. No deletion policy applies to such a hook.
fn holds_data(object: &Value) -> bool {
    matches!(object["kind"].as_str(), Some("PersistentVolumeClaim" | "PersistentVolume" | "StatefulSet"))
}

/// Returns whether a hook is deleted before it runs again. A custom resource is updated instead: it may be a database.
pub fn is_recreated(object: &Value) -> bool {
    is_built_in_group(group_of(object["apiVersion"].as_str().unwrap_or_default())) && !holds_data(object)
}

/// Returns whether a hook is deleted once all hooks of its stage have succeeded.
pub fn is_deleted_on_success(object: &Value) -> bool {
    has_policy(object, "hook-succeeded") && !holds_data(object)
}

/// Returns a hook's weight. As in Helm, a missing or invalid one is 0.
pub fn weight(object: &Value) -> i64 {
    list(object, WEIGHT).next().and_then(|weight| weight.parse().ok()).unwrap_or_default()
}

/// Whether a release's revision is deployed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Status {
    /// It is deployed and has a record.
    Deployed,
    /// It was deployed before releases had records. Its next upgrade creates one.
    Unrecorded,
    /// This plan deploys it, and runs its hooks.
    Due,
    /// This plan installs it again because all its objects are gone. Hooks that the state records as done run too.
    Lost,
}

/// A release on one instance.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Release {
    /// Its component, or `None` for the stack's own source.
    pub component: Option<String>,
    /// `.Release.Name`
    pub name: String,
    /// `.Release.Namespace`
    pub namespace: String,
    /// `.Release.Revision`. Revision 1 is the install, and every later one an upgrade.
    pub revision: u64,
    /// Whether that revision is deployed.
    pub status: Status,
}

impl Release {
    /// Returns `.Release.IsUpgrade`.
    pub fn is_upgrade(&self) -> bool {
        self.revision > 1
    }

    /// Returns whether this plan runs the release's hooks.
    pub fn is_due(&self) -> bool {
        matches!(self.status, Status::Due | Status::Lost)
    }

    /// Returns the name of the release record.
    pub fn record_name(&self) -> String {
        format!("{RECORD_PREFIX}{}.{}", self.namespace, self.name.to_lowercase().replace('_', "-"))
    }

    /// Returns the address of the release record, or `None` if the release's name is invalid.
    pub fn record_address(&self, instance: &str) -> Option<Address> {
        Address::new_object(instance, RECORD_NAMESPACE, "ConfigMap", &self.record_name()).ok()
    }

    /// Builds the release record. `manifests` identifies what was rendered.
    pub fn record(&self, manifests: &Digest) -> Value {
        json!({
            "apiVersion": "v1",
            "kind": "ConfigMap",
            "metadata": { "name": self.record_name(), "namespace": RECORD_NAMESPACE },
            "data": { "revision": self.revision.to_string(), "manifests": manifests.short() },
        })
    }
}

/// Returns whether an object is a release record.
pub fn is_record(object: &Value) -> bool {
    let metadata = &object["metadata"];
    metadata["namespace"] == RECORD_NAMESPACE
        && metadata["name"].as_str().is_some_and(|name| name.starts_with(RECORD_PREFIX))
}

/// Returns the revision in a release record.
pub fn revision_of(record: &Value) -> Option<u64> {
    record["data"]["revision"].as_str()?.parse().ok()
}

/// The desired resources of a release.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReleaseResources {
    /// The release.
    pub release: Release,
    /// Its record, unless it is [`Status::Unrecorded`].
    pub record: Option<Address>,
    /// Its ordinary objects.
    pub objects: Vec<Address>,
    /// Its hooks, and the steps that delete them.
    pub hooks: Vec<Address>,
    /// Those of `hooks` that must succeed before anything else of the release changes.
    pub pre_hooks: Vec<Address>,
}
