//! Objects rendered from manifests.

use std::collections::BTreeMap;

use honey_model::{
    Diagnostic,
    helm::{self, HookStep},
    kubernetes::{ObjectIdentity, group_of, namespaced},
};
use honey_yaml::{Budget, ERROR_LIMIT};
use serde_json::{Value, json};

use crate::{BAD_YAML, DUPLICATE, EmptyInput, foreign_fields, hooks, manifest};

const OBJECT_LIMIT: usize = 50_000;

/// An object and its position in the apply order.
#[derive(Clone, Debug, PartialEq)]
pub struct RenderedObject {
    /// Name of its phase.
    pub phase: String,
    /// Position of its phase, from 0.
    pub phase_order: usize,
    /// Position among all objects, from 0.
    pub order: usize,
    /// Whether the next phase waits until this object is ready.
    pub gate: bool,
    /// The file it comes from, relative to the catalogue.
    pub file: String,
    /// The line at which it begins, counted from 1; `None` if it cannot be mapped to the template.
    pub line: Option<usize>,
    /// The namespace to use if its kind turns out to be namespaced. Set if the object has none and only its CRD or a
    /// cluster knows the scope.
    pub fallback_namespace: Option<String>,
    /// The stack component that it comes from; `None` for the stack's own source.
    pub component: Option<String>,
    /// For a hook, what this plan does with it.
    pub hook: Option<HookStep>,
    /// Whether it is a hook that renders differently each time, for example with a random name.
    pub is_volatile: bool,
    /// For a Secret, the keys that a chart computed from configured secrets, with the names of those secrets.
    pub derived: BTreeMap<String, Vec<String>>,
    /// The object.
    pub object: Value,
}

impl RenderedObject {
    /// Creates an object from `file`, with no phase and at position 0.
    pub fn new(file: impl Into<String>, object: Value) -> Self {
        Self {
            phase: String::new(),
            phase_order: 0,
            order: 0,
            gate: false,
            file: file.into(),
            line: None,
            fallback_namespace: None,
            component: None,
            hook: None,
            is_volatile: false,
            derived: BTreeMap::new(),
            object,
        }
    }

    /// Returns the `apiVersion`, kind, namespace (empty if none) and name.
    pub fn identity(&self) -> (&str, &str, &str, &str) {
        let text = |pointer: &str| self.object.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
        (text("/apiVersion"), text("/kind"), text("/metadata/namespace"), text("/metadata/name"))
    }

    /// Returns the source location: `api.yaml:12`, or only the file.
    pub fn location(&self) -> String {
        match self.line {
            Some(line) => format!("{}:{line}", self.file),
            None => self.file.clone(),
        }
    }
}

/// The result of rendering a stack.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RenderOutput {
    /// Its objects, in order.
    pub objects: Vec<RenderedObject>,
    /// The hook events that honey never runs: `Job/clean (pre-delete)`.
    pub unsupported_hooks: Vec<String>,
    /// The inputs that contribute no object.
    pub empty_inputs: Vec<EmptyInput>,
}

impl From<Vec<RenderedObject>> for RenderOutput {
    fn from(objects: Vec<RenderedObject>) -> Self {
        Self { objects, ..Self::default() }
    }
}

#[derive(Default)]
pub(crate) struct ObjectCollector {
    pub(crate) objects: Vec<RenderedObject>,
    pub(crate) errors: Vec<Diagnostic>,
    /// The default namespace for namespaced objects. If empty, the Kubernetes default applies.
    namespace: String,
    budget: Budget,
    unsupported_hooks: Vec<String>,
}

impl ObjectCollector {
    pub(crate) fn with_namespace(namespace: &str) -> Self {
        Self { namespace: namespace.to_owned(), ..Self::default() }
    }

    /// Reads the objects in `rendered` and returns their number. `template` is the text that it was rendered from, used
    /// to report source locations. Reads nothing once a limit is exceeded.
    pub(crate) fn read(&mut self, display_path: &str, file: &str, template: &str, rendered: &str) -> usize {
        let mut count = 0;
        if self.budget.is_exhausted() || self.errors.len() >= ERROR_LIMIT || self.objects.len() > OBJECT_LIMIT
        {
            return 0;
        }
        for manifest in manifest::read(display_path, template, rendered, &mut self.budget) {
            let mut manifest = match manifest {
                Ok(manifest) => manifest,
                Err(diagnostic) => {
                    self.errors.push(diagnostic);
                    continue;
                }
            };
            count += 1;
            self.unsupported_hooks.extend(hooks::describe_unsupported(&manifest.object));
            if helm::is_skipped(&manifest.object) {
                continue;
            }
            foreign_fields::remove_from(&mut manifest.object);
            let is_scope_guessed =
                !self.namespace.is_empty() && set_default_namespace(&mut manifest.object, &self.namespace);
            let rendered = RenderedObject {
                order: self.objects.len(),
                line: manifest.line,
                fallback_namespace: is_scope_guessed.then(|| self.namespace.clone()),
                ..RenderedObject::new(file, manifest.object)
            };
            self.objects.push(rendered);
            if self.objects.len() > OBJECT_LIMIT {
                let summary =
                    format!("{display_path}: the source exceeds the limit of {OBJECT_LIMIT} objects");
                self.errors.push(Diagnostic::error(BAD_YAML, summary));
                break;
            }
        }
        count
    }

    pub(crate) fn finish(mut self) -> Result<RenderOutput, Vec<Diagnostic>> {
        self.errors.extend(find_duplicates(&self.objects).into_iter().take(ERROR_LIMIT));
        let Self { objects, errors, unsupported_hooks, .. } = self;
        if errors.is_empty() { Ok(RenderOutput { unsupported_hooks, ..objects.into() }) } else { Err(errors) }
    }
}

fn identity(entry: &RenderedObject) -> Option<ObjectIdentity> {
    ObjectIdentity::from_object(&entry.object, &|_, _| None)
}

/// Removes objects that repeat an earlier one exactly, such as the CRDs of a subchart that is included twice.
pub fn remove_repetitions(objects: &mut Vec<RenderedObject>) {
    let mut first = BTreeMap::new();
    let is_kept: Vec<bool> = (0..objects.len())
        .map(|at| {
            let first = *first.entry(identity(&objects[at])).or_insert(at);
            first == at || objects[first].object != objects[at].object
        })
        .collect();
    let mut is_kept = is_kept.into_iter();
    objects.retain(|_| is_kept.next() == Some(true));
}

/// Reports objects that are defined twice, with both locations. Kinds of unknown scope are compared as written.
pub fn find_duplicates(objects: &[RenderedObject]) -> Vec<Diagnostic> {
    let mut seen: BTreeMap<ObjectIdentity, Vec<&RenderedObject>> = BTreeMap::new();
    let mut found = Vec::new();
    for entry in objects {
        let Some(identity) = identity(entry) else { continue };
        let earlier = seen.entry(identity.clone()).or_default();
        match earlier.iter().find(|first| !may_share_name(first, entry)) {
            Some(first) => {
                let summary =
                    format!("{identity} is defined in both {} and {}", first.location(), entry.location());
                found.push(Diagnostic::error(DUPLICATE, summary));
            }
            None => earlier.push(entry),
        }
    }
    found
}

/// Returns whether two objects of one source are hooks of different events, or a hook and an ordinary object without pods.
fn may_share_name(first: &RenderedObject, second: &RenderedObject) -> bool {
    let (one, other) = (&first.object, &second.object);
    let has_pods =
        ["template", "jobTemplate", "containers"].iter().any(|field| !one["spec"][field].is_null());
    first.component == second.component
        && match (helm::is_hook(one), helm::is_hook(other)) {
            (true, true) => !helm::events(one).any(|event| helm::events(other).any(|same| same == event)),
            (false, false) => false,
            _ => !has_pods,
        }
}

/// Sets `namespace` on a namespaced object that has none. Returns true if the object was left without one only because
/// its kind's name suggests cluster scope.
fn set_default_namespace(object: &mut Value, namespace: &str) -> bool {
    let text = |field: &str| object[field].as_str().unwrap_or_default();
    let (group, kind) = (group_of(text("apiVersion")), text("kind"));
    // Without a cluster that knows the kind, follow naming convention: a `ClusterIssuer` is cluster-scoped, but a
    // `Cluster` (of a database, for example) is namespaced.
    let by_name = || kind == "Cluster" || !(kind.starts_with("Cluster") || kind.ends_with("Class"));
    let known = namespaced(group, kind);
    let is_namespaced = known.unwrap_or_else(by_name);
    // A chart with an empty namespace value renders an empty field.
    let has_namespace = object["metadata"]["namespace"].as_str().is_some_and(|name| !name.is_empty());
    if is_namespaced && !has_namespace {
        object["metadata"]["namespace"] = json!(namespace);
    }
    !is_namespaced && !has_namespace && known.is_none()
}

#[cfg(test)]
mod tests {
    use super::ObjectCollector;

    fn collected(text: &str) -> ObjectCollector {
        let mut collected = ObjectCollector::with_namespace("shop");
        collected.read("a.yaml", "a.yaml", text, text);
        collected
    }

    #[test]
    fn object_without_namespace_gets_stack_namespace() {
        let of = |api_version: &str, kind: &str, metadata: &str| {
            let text =
                format!("apiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: web{metadata}}}\n");
            collected(&text).finish().unwrap().objects[0].identity().2.to_owned()
        };
        assert_eq!(of("v1", "Service", ""), "shop");
        assert_eq!(of("v1", "Service", ", namespace: a"), "a");
        assert_eq!(of("v1", "Service", ", namespace: "), "shop");
        assert_eq!(of("v1", "Service", ", namespace: ''"), "shop");
        assert_eq!(of("v1", "Namespace", ""), "");
        assert_eq!(of("traefik.io/v1alpha1", "Middleware", ""), "shop");
        assert_eq!(of("cert-manager.io/v1", "ClusterIssuer", ""), "");
        assert_eq!(of("postgresql.cnpg.io/v1", "Cluster", ""), "shop");
    }

    #[test]
    fn kind_guessed_cluster_scoped_keeps_fallback_namespace() {
        let home = |api_version: &str, kind: &str, metadata: &str| {
            let text =
                format!("apiVersion: {api_version}\nkind: {kind}\nmetadata: {{name: web{metadata}}}\n");
            collected(&text).finish().unwrap().objects.remove(0).fallback_namespace
        };
        let set = ("addons.cluster.x-k8s.io/v1beta1", "ClusterResourceSet");
        assert_eq!(home(set.0, set.1, "").as_deref(), Some("shop"));
        assert_eq!(home(set.0, set.1, ", namespace: a"), None);
        assert_eq!(home("rbac.authorization.k8s.io/v1", "ClusterRole", ""), None);
    }

    /// Helm accepts duplicate keys, and users cannot fix a third-party chart.
    #[test]
    fn last_duplicate_key_wins_in_charts() {
        let text =
            "apiVersion: v1\nkind: Service\nmetadata:\n  name: web\n  labels: {a: b}\n  labels: {c: d}\n";
        assert_eq!(
            collected(text).finish().unwrap_err()[0].code,
            "HNY0633",
            "duplicate keys in the user's own manifests are an error"
        );
        let mut chart = ObjectCollector::default();
        chart.read("Chart.yaml", "Chart.yaml", "", text);
        assert_eq!(
            chart.finish().unwrap().objects[0].object["metadata"]["labels"],
            serde_json::json!({"c": "d"})
        );
    }

    #[test]
    fn duplicates_are_detected_after_namespace_defaulting() {
        let two = |second: &str| {
            let one = "apiVersion: v1\nkind: Service\nmetadata: {name: web}\n";
            collected(&format!("{one}---\n{}", one.replace("web", &format!("web, namespace: {second}"))))
                .finish()
        };
        assert_eq!(two("shop").unwrap_err()[0].code, "HNY0634");
        assert_eq!(two("default").unwrap().objects.len(), 2);
    }
}
