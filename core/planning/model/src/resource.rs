//! A desired resource.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::Address;

/// What may happen to a resource beyond create and update.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lifecycle {
    /// Never delete or replace without the operator naming it (`--allow-destroy ADDRESS`).
    #[serde(default)]
    pub protect: bool,
    /// Adopt an existing object that has no ownership labels.
    #[serde(default)]
    pub adopt: bool,
    /// When the resource is no longer desired, remove it from the state but keep the object.
    #[serde(default)]
    pub keep: bool,
    /// The object runs once and deletes itself. If it was applied as desired, it is not re-created.
    #[serde(default)]
    pub once: bool,
    /// The resource aggregates dependencies: depending on it means depending on all of them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub gathers: bool,
    /// When the resource is applied.
    #[serde(default, skip_serializing_if = "Run::is_default")]
    pub run: Run,
}

/// When a resource is applied. Only Helm hooks and what they affect differ from the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Run {
    /// If it is missing or differs.
    #[default]
    IfChanged,
    /// Only if it is missing.
    IfMissing,
    /// Not in this plan.
    Never,
    /// In this plan, in place.
    Reapply,
    /// In this plan, after deleting it.
    Recreate,
}

impl Run {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
    fn is_default(&self) -> bool {
        *self == Self::IfChanged
    }

    /// Returns whether the resource is applied even if it is unchanged.
    pub fn is_forced(self) -> bool {
        matches!(self, Self::Reapply | Self::Recreate)
    }
}

/// A desired resource: its kind, driver and desired attributes.
///
/// `desired` is JSON in the kind's schema, in which any value may be a reference to another resource's output or to a
/// secret (see [`crate::value`]).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Resource {
    /// Stable name.
    pub address: Address,
    /// `machine`, `record-set`, `kube-object` …
    pub kind: String,
    /// The plugin's id, or `honey` for kinds of the core.
    pub driver: String,
    /// The desired attributes.
    pub desired: Value,
    /// Explicit dependencies, in addition to the references in `desired`.
    #[serde(default)]
    pub after: Vec<Address>,
    /// Recorded resources that are no longer desired and must be deleted before this one is created or updated.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub instead_of: Vec<Address>,
    /// What may happen to it.
    #[serde(default)]
    pub lifecycle: Lifecycle,
    /// The configuration path that it came from.
    #[serde(default)]
    pub origin: String,
}

impl Resource {
    /// Returns all dependencies, from `after` and the references in `desired`, sorted and deduplicated.
    pub fn dependencies(&self) -> Vec<Address> {
        self.references_with(self.after.clone())
    }

    /// Returns the resources whose outputs `desired` refers to, sorted and deduplicated.
    pub fn references(&self) -> Vec<Address> {
        self.references_with(Vec::new())
    }

    fn references_with(&self, mut all: Vec<Address>) -> Vec<Address> {
        crate::value::visit_references(&self.desired, &mut |reference| all.push(reference.address));
        all.sort();
        all.dedup();
        all
    }
}
