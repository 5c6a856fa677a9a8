//! A volume that is backed up, and the workloads that use it.

use std::fmt;

use honey_desired::pod_of;
use honey_model::{Digest, value::items};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

pub(crate) const CLAIM: &str = "PersistentVolumeClaim";
/// The annotation of a backup `CronJob` that names its claim.
pub(crate) const ANNOTATION: &str = "backup.honey.dev/claim";

/// A persistent volume claim.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Volume {
    /// The claim's namespace.
    pub namespace: String,
    /// The claim's name.
    pub claim: String,
}

/// Returns the volumes that have a backup `CronJob` among `objects`.
pub fn volumes<'a>(objects: impl IntoIterator<Item = &'a Value>) -> Vec<Volume> {
    objects.into_iter().filter_map(Volume::of_schedule).collect()
}

impl fmt::Display for Volume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.claim)
    }
}

pub(crate) fn namespace_of(object: &Value) -> &str {
    object["metadata"]["namespace"].as_str().unwrap_or("default")
}

pub(crate) fn name_of(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

/// Returns the claim templates of a `StatefulSet`, each with the name of its first pod's claim.
pub(crate) fn templates(set: &Value) -> impl Iterator<Item = (&Value, String)> {
    let first = set["spec"]["ordinals"]["start"].as_u64().unwrap_or(0);
    let all = items(&set["spec"]["volumeClaimTemplates"]).filter(|_| set["kind"] == "StatefulSet");
    all.map(move |template| (template, format!("{}-{}-{first}", name_of(template), name_of(set))))
}

/// Returns the volumes of a workload's pod, including those from claim templates.
pub(crate) fn pod_volumes(workload: &Value) -> Vec<Value> {
    let from_template = |(template, claim)| json!({ "name": name_of(template), "persistentVolumeClaim": { "claimName": claim } });
    let own = pod_of(workload).into_iter().flat_map(|pod| items(&pod["volumes"])).cloned();
    templates(workload).map(from_template).chain(own).collect()
}

pub(crate) fn claim_of(pod_volume: &Value) -> Option<&str> {
    pod_volume["persistentVolumeClaim"]["claimName"].as_str()
}

impl Volume {
    pub(crate) fn of_schedule(object: &Value) -> Option<Self> {
        let claim = object["metadata"]["annotations"][ANNOTATION].as_str()?;
        Some(Self { namespace: namespace_of(object).to_owned(), claim: claim.to_owned() })
    }

    /// Returns the volumes that `object` defines: itself if it is a claim, or those of its claim templates.
    pub fn defined_by(object: &Value) -> Vec<Self> {
        let own = (object["kind"] == CLAIM).then(|| name_of(object).to_owned());
        let claims = own.into_iter().chain(templates(object).map(|(_, claim)| claim));
        claims.map(|claim| Self { namespace: namespace_of(object).to_owned(), claim }).collect()
    }

    /// Returns whether `name` is the claim's, with or without its namespace.
    pub fn has_name(&self, name: &str) -> bool {
        name == self.claim || name == self.to_string()
    }

    /// Returns the claim's name, shortened to fit into the name of a `CronJob` or a label.
    pub(crate) fn id(&self) -> String {
        match self.claim.len() <= 36 && !self.claim.contains('.') {
            true => self.claim.clone(),
            false => format!(
                "{:.23}-{}",
                self.claim.replace('.', "-"),
                Digest::from_bytes(self.claim.as_bytes()).short()
            ),
        }
    }

    /// Returns the name of its backup `CronJob`.
    pub fn schedule_name(&self) -> String {
        format!("honey-backup-{}", self.id())
    }

    /// Returns the label of its writers' pods.
    pub(crate) fn writer_label(&self) -> String {
        format!("writer.honey.dev/{}", self.id())
    }

    /// Returns whether the pods of `object` mount this volume. That includes its backup `CronJob`.
    pub fn is_used_by(&self, object: &Value) -> bool {
        namespace_of(object) == self.namespace
            && pod_volumes(object).iter().any(|volume| claim_of(volume) == Some(&self.claim))
    }

    /// Returns the stack's own objects that mount it, those that run continuously first.
    pub(crate) fn writers<'a>(&self, objects: &[&'a Value]) -> Vec<&'a Value> {
        let is_writer = |object: &&Value| self.is_used_by(object) && Self::of_schedule(object).is_none();
        let mut all: Vec<&Value> = objects.iter().copied().filter(is_writer).collect();
        all.sort_by_key(|object| (object["kind"] == "Job", object["kind"] == "CronJob", name_of(object)));
        all
    }

    /// Returns the claim as its `StatefulSet` would create it, or `None` if it comes from no template. A set that has never
    /// run has no claims.
    pub fn claim_from_template(&self, objects: &[&Value]) -> Option<Value> {
        let mut sets = objects.iter().filter(|set| namespace_of(set) == self.namespace);
        sets.find_map(|set| {
            let (template, _) = templates(set).find(|(_, claim)| *claim == self.claim)?;
            let mut labels = template["metadata"]["labels"].as_object().cloned().unwrap_or_default();
            labels.extend(set["spec"]["selector"]["matchLabels"].as_object().cloned().unwrap_or_default());
            let metadata = json!({
                "name": self.claim, "namespace": self.namespace, "labels": labels,
                "annotations": template["metadata"]["annotations"].as_object().cloned().unwrap_or_default(),
            });
            Some(json!({ "apiVersion": "v1", "kind": CLAIM, "metadata": metadata, "spec": template["spec"] }))
        })
    }
}
