//! Snapshots of an instance's stack after an apply, sufficient to restore it exactly. They never contain secret values.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{Address, helm};

/// A numbered snapshot of a stack.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Revision {
    /// The instance.
    pub instance: String,
    /// Counted from 1 for each instance.
    pub number: u64,
    /// When it was applied, milliseconds since 1970. The store fills it in.
    pub at_ms: u64,
    /// `user@host`. The store fills it in.
    pub who: String,
    /// The version of honey that applied it.
    pub honey: String,
    /// The operator's message, or `rollback to 3`; may be empty.
    pub why: String,
    /// For a rollback, the revision that it restored; 0 if that is older than all retained revisions.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub restores: Option<u64>,
    /// The recorded stack.
    pub stack: RecordedStack,
    /// Inputs of the stack that were empty, so that no object of this revision comes from them.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub empty_inputs: BTreeSet<String>,
}

/// Identifies a revision: each instance numbers its own.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RevisionName {
    /// The instance.
    pub instance: String,
    /// The revision number within that instance.
    pub number: u64,
}

/// The details that identify a revision to an operator.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevisionSummary {
    /// The instance.
    pub instance: String,
    /// When it was applied, milliseconds since 1970.
    pub at_ms: u64,
    /// `user@host`
    pub who: String,
    /// The operator's message; may be empty.
    pub why: String,
    /// The images of its workloads, each once.
    pub images: Vec<String>,
}

/// The complete stack of one instance.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RecordedStack {
    /// Its objects by address, as the active instance runs them; images as applied, with their digests. Secrets are not
    /// among them.
    pub objects: BTreeMap<Address, RecordedObject>,
    /// Keyed digests of the values of each Secret, by key.
    pub secrets: BTreeMap<Address, BTreeMap<String, String>>,
    /// The Secrets from the manifests whose values honey still stores, with secret names instead of values.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub kept_secrets: BTreeMap<Address, RecordedObject>,
    /// The Jobs that had completed by then, mainly migrations, with their images.
    pub jobs: BTreeMap<String, Vec<String>>,
    /// The versions that those Jobs reported, such as a migration's schema version. For a Job that reported none, honey
    /// knows only its image.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub versions: BTreeMap<String, String>,
}

/// One object of a stack.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RecordedObject {
    /// The manifest.
    pub object: Value,
    /// The resources that must exist first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<Address>,
    /// Whether honey adopted the object. An adopted object is kept when it is removed from the stack.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub adopted: bool,
}

impl RecordedStack {
    /// Whether nothing was ever applied.
    pub fn is_empty(&self) -> bool {
        self.objects.is_empty() && self.secrets.is_empty()
    }

    /// Returns whether both stacks have the same manifests and secrets.
    pub fn is_same(&self, other: &Self) -> bool {
        self.secrets == other.secrets && objects_equal(&self.objects, &other.objects, |_| true)
    }

    /// Returns whether `now` matches this stack, so that a rollback to it would change nothing. Ignores Jobs, and
    /// Secrets added since, which this stack does not use.
    pub fn is_satisfied_by(&self, now: &Self) -> bool {
        objects_equal(&self.objects, &now.objects, |object| !is_job(object))
            && self.secrets.iter().all(|(address, values)| now.secrets.get(address) == Some(values))
    }

    /// Returns the stack with its addresses moved to the instance `scope`.
    #[must_use]
    pub fn with_scope(self, scope: &str) -> Self {
        let place = |address: &Address| address.with_scope(scope).unwrap_or_else(|_| address.clone());
        let objects = |all: BTreeMap<Address, RecordedObject>| -> BTreeMap<_, _> {
            let moved = |(address, one): (Address, RecordedObject)| {
                let after = one.after.iter().map(place).collect();
                (place(&address), RecordedObject { after, ..one })
            };
            all.into_iter().map(moved).collect()
        };
        Self {
            objects: objects(self.objects),
            kept_secrets: objects(self.kept_secrets),
            secrets: self.secrets.into_iter().map(|(address, values)| (place(&address), values)).collect(),
            jobs: self.jobs,
            versions: self.versions,
        }
    }
}

/// Returns whether an object is a Job. Jobs run once and are not rerun by a rollback.
pub fn is_job(object: &Value) -> bool {
    object["kind"] == "Job"
        && object["apiVersion"].as_str().is_some_and(|version| version.starts_with("batch/"))
}

fn objects_equal(
    one: &BTreeMap<Address, RecordedObject>,
    other: &BTreeMap<Address, RecordedObject>,
    counts: impl Fn(&Value) -> bool,
) -> bool {
    // A release's revision also grows when an apply only repairs drift.
    let counts = |object: &Value| counts(object) && !helm::is_record(object);
    let counting =
        |all: &BTreeMap<Address, RecordedObject>| all.values().filter(|one| counts(&one.object)).count();
    counting(one) == counting(other)
        && one.iter().filter(|(_, one)| counts(&one.object)).all(|(address, one)| {
            let counterpart = other.get(address);
            counterpart.is_some_and(|counterpart| {
                one.object == counterpart.object
                    || without_default_scale(&one.object) == without_default_scale(&counterpart.object)
            })
        })
}

/// Removes default `replicas` and `suspend` values, which a cutover sets on a singleton even if its manifest omits
/// them.
fn without_default_scale(object: &Value) -> Value {
    let mut object = object.clone();
    if let Some(fields) = object.get_mut("spec").and_then(Value::as_object_mut) {
        if fields.get("replicas").and_then(Value::as_u64) == Some(1) {
            fields.remove("replicas");
        }
        if fields.get("suspend") == Some(&Value::Bool(false)) {
            fields.remove("suspend");
        }
    }
    object
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{RecordedObject, RecordedStack};
    use crate::Address;

    fn stack(objects: &[Value]) -> RecordedStack {
        let one = |object: &Value| {
            let address = Address::from_segments(&["a", "kube", "n", object["kind"].as_str().unwrap(), "x"]);
            (address, RecordedObject { object: object.clone(), ..RecordedObject::default() })
        };
        RecordedStack { objects: objects.iter().map(one).collect(), ..RecordedStack::default() }
    }

    #[test]
    fn default_and_explicit_single_replica_are_the_same_stack() {
        let worker = |spec: Value| json!({ "apiVersion": "apps/v1", "kind": "Deployment", "spec": spec });
        let (plain, written) = (stack(&[worker(json!({}))]), stack(&[worker(json!({ "replicas": 1 }))]));
        assert!(plain.is_same(&written));
        assert!(!plain.is_same(&stack(&[worker(json!({ "replicas": 0 }))])));
        assert!(!plain.is_same(&stack(&[])) && !stack(&[]).is_same(&plain));
    }

    #[test]
    fn rollback_comparison_ignores_jobs_and_newer_secrets() {
        let job =
            |image: &str| json!({ "apiVersion": "batch/v1", "kind": "Job", "spec": { "image": image } });
        let mut other = stack(&[job("2")]);
        let secret = |digest: &str| {
            (
                Address::from_segments(&["a", "kube", "n", "Secret", "s"]),
                [("k".to_owned(), digest.to_owned())].into(),
            )
        };
        other.secrets.extend([secret("hmac:1")]);
        let mut one = stack(&[job("1")]);
        assert!(!one.is_same(&other) && one.is_satisfied_by(&other) && !other.is_satisfied_by(&one));
        one.secrets.extend([secret("hmac:2")]);
        assert!(!one.is_satisfied_by(&other), "a changed secret value makes a different stack");
    }

    #[test]
    fn with_scope_moves_stack_addresses_to_another_instance() {
        let one = stack(&[json!({ "kind": "Deployment" })]).with_scope("b");
        assert_eq!(one.objects.keys().next().unwrap().as_str(), "b/kube/n/Deployment/x");
    }
}
