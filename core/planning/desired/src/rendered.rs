//! The rendered stack, as input to the desired state: objects and their phases.

use std::collections::BTreeMap;

use honey_model::helm::{HookStep, Release};
use serde_json::Value;

use crate::parameters::Placeholders;

/// The stack as rendered for one instance.
#[derive(Clone, Debug, Default)]
pub struct StackObjects {
    /// Phase names in order; each waits for all before it.
    pub phases: Vec<String>,
    /// The phase that creates the configuration's secrets. If `None`, each is created as soon as its namespace exists.
    pub secrets_phase: Option<String>,
    /// Objects, each with its phase.
    pub objects: Vec<StackObject>,
    /// The fallback namespace for namespaced objects that name none, by object index. Others use `default`.
    pub default_namespaces: BTreeMap<usize, String>,
    /// The component of each object, by object index. Objects from the stack's own source have no entry.
    pub components: BTreeMap<usize, String>,
    /// The placeholders in the objects for references in the parameters.
    pub placeholders: Placeholders,
    /// The sources that are Helm releases.
    pub releases: Vec<Release>,
    /// What this plan does with each hook, by object index.
    pub hooks: BTreeMap<usize, HookStep>,
    /// The phase of the workloads and Jobs that declare no order, if there is one.
    pub unordered_phase: Option<String>,
}

/// The phase of post-hooks and release records. It is not among [`StackObjects::phases`], because they wait only for
/// their own release: another source may need what a post-hook sets up.
pub const AFTER_RELEASE: &str = "after its release";

/// A Kubernetes object of a rendered stack, with its phase and whether apply waits for it.
#[derive(Clone, Debug)]
pub struct StackObject {
    /// The name of its phase.
    pub phase: String,
    /// Its apply completes only once it is ready.
    pub wait: bool,
    /// The next phase waits for it.
    pub gate: bool,
    /// Must run on the active instance only.
    pub singleton: bool,
    /// The object to apply.
    pub object: Value,
}

/// Whether custom kinds are namespaced, by group and kind.
pub type Scopes = BTreeMap<(String, String), bool>;
