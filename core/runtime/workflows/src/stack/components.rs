//! Components: additional sources of a stack, whose objects are merged into those of the main source.

use std::path::Path;

use honey_config::schema::{Component, K3s, Stack};
use honey_model::{Diagnostic, codes};
use honey_stack::{DEFINITIONS, Declaration, RenderedObject, find_duplicates, remove_repetitions};

use super::{chart_capabilities, location::open, rendering::Rendering};

/// The prefix of the components' phases if the main source defines its own order.
pub(super) const PHASE_PREFIX: &str = "components: ";

pub(super) struct PhasedObjects {
    /// Names of the phases, in order.
    pub(super) phases: Vec<String>,
    /// The phase in which the configured Secrets are created.
    pub(super) secrets_phase: Option<String>,
    /// Objects, sorted by phase.
    pub(super) objects: Vec<RenderedObject>,
    /// Whether the objects are ordered by kind, as a component's always are.
    by_kind: bool,
}

impl PhasedObjects {
    pub(super) fn new(declaration: &Declaration, by_kind: bool, objects: Vec<RenderedObject>) -> Self {
        let phases = &declaration.phases;
        Self {
            phases: phases.iter().map(|phase| phase.name.clone()).collect(),
            secrets_phase: phases.iter().find(|phase| phase.secrets).map(|phase| phase.name.clone()),
            objects,
            by_kind,
        }
    }

    /// Merges the objects of `components` into their phases.
    ///
    /// If the main source defines its own order, components get separate phases directly after the secrets phase, so
    /// that later workloads can use them. Their CRDs then come first, because any phase may contain custom resources.
    ///
    /// # Errors
    /// HNY0634 if two sources define the same object differently.
    pub(super) fn merge(mut self, components: Vec<Self>) -> Result<Self, Vec<Diagnostic>> {
        for component in components {
            let Self { mut phases, mut objects, .. } = component;
            if !self.by_kind {
                phases = phases
                    .iter()
                    .map(|phase| component_phase(phase))
                    .filter(|phase| !self.phases.contains(phase))
                    .collect();
                for entry in &mut objects {
                    entry.phase = component_phase(&entry.phase);
                }
                let secrets = self.phases.iter().position(|phase| Some(phase) == self.secrets_phase.as_ref());
                let at = secrets.map_or(self.phases.len(), |place| place + 1);
                self.phases.splice(at..at, phases);
            }
            self.objects.extend(objects);
        }
        let definitions = component_phase(DEFINITIONS);
        if self.objects.iter().any(|entry| entry.phase == definitions) {
            self.phases.retain(|phase| *phase != definitions);
            self.phases.insert(0, definitions);
        }
        let place = |entry: &RenderedObject| self.phases.iter().position(|phase| *phase == entry.phase);
        self.objects.sort_by_key(place);
        remove_repetitions(&mut self.objects);
        let duplicates = find_duplicates(&self.objects);
        if duplicates.is_empty() { Ok(self) } else { Err(duplicates) }
    }
}

/// Returns the name of a component phase for use when the main source defines its own order.
fn component_phase(phase: &str) -> String {
    format!("{PHASE_PREFIX}{phase}")
}

pub(super) struct OpenComponent<'a> {
    name: &'a str,
    source: &'a str,
    pub(super) rendering: Rendering,
}

impl OpenComponent<'_> {
    /// Wraps the component's rendered objects, tagging each with the component name and its file path as configured.
    pub(super) fn ordered(&self, mut objects: Vec<RenderedObject>) -> PhasedObjects {
        for entry in &mut objects {
            let directory = Path::new(self.source);
            if !directory.ends_with(&entry.file) {
                entry.file = directory.join(&entry.file).to_string_lossy().into_owned();
            }
            entry.component = Some(self.name.to_owned());
        }
        PhasedObjects::new(self.rendering.catalogue.declaration(), true, objects)
    }
}

/// Opens the stack's components. Charts get the capabilities of the cluster that `k3s` describes.
///
/// # Errors
/// HNY0630 for each component that is unreadable or has a `catalogue.toml`, which would define its own order.
pub(super) fn open_all<'a>(
    stack: &'a Stack,
    base: &Path,
    k3s: &K3s,
) -> Result<Vec<OpenComponent<'a>>, Vec<Diagnostic>> {
    let (mut all, mut errors) = (Vec::new(), Vec::new());
    for (name, component) in &stack.components {
        match open_component(stack, name, component, (base, k3s)) {
            Ok(opened) => all.push(opened),
            Err(found) => errors.extend(found),
        }
    }
    if errors.is_empty() { Ok(all) } else { Err(errors) }
}

fn open_component<'a>(
    stack: &Stack,
    name: &'a str,
    component: &'a Component,
    (base, k3s): (&Path, &K3s),
) -> Result<OpenComponent<'a>, Vec<Diagnostic>> {
    let catalogue = open(&component.source, base)?;
    if !catalogue.is_plain() {
        let text = format!("component `{name}` has a catalogue.toml, which defines its own order");
        let help = "only `source` of [stack] may have one: make this the main source and the current one a component; a \
         component is manifests, a kustomization or a chart";
        let diagnostic = Diagnostic::error(codes::CATALOGUE_UNREADABLE, text).with_help(help);
        return Err(vec![diagnostic.at(format!("stack.components.{name}.source"))]);
    }
    let namespace = component.namespace.as_ref().unwrap_or(&stack.namespace);
    let release = component.release.as_deref().unwrap_or(name);
    let catalogue = chart_capabilities::add_to(catalogue.with_release(release, namespace), k3s);
    let rendering = Rendering::new(catalogue, component.parameters.clone(), Some(name));
    Ok(OpenComponent { name, source: &component.source, rendering })
}

#[cfg(test)]
mod tests {
    use honey_config::schema::K3s;
    use honey_stack::{DEFINITIONS, RenderedObject};
    use serde_json::json;

    use super::{PhasedObjects, open_all};
    use crate::stack::rendering::render;

    fn ordered(
        by_kind: bool,
        phases: &[&str],
        secrets: Option<&str>,
        objects: &[(&str, &str)],
    ) -> PhasedObjects {
        let object = |(phase, name): &(&str, &str)| RenderedObject {
            phase: (*phase).to_owned(),
            gate: true,
            ..RenderedObject::new(
                format!("{name}.yaml"),
                json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": { "name": name } }),
            )
        };
        PhasedObjects {
            phases: phases.iter().map(|phase| (*phase).to_owned()).collect(),
            secrets_phase: secrets.map(str::to_owned),
            objects: objects.iter().map(object).collect(),
            by_kind,
        }
    }

    fn names(ordered: &PhasedObjects) -> Vec<&str> {
        ordered.objects.iter().map(|entry| entry.identity().3).collect()
    }

    #[test]
    fn sources_ordered_by_kind_share_phases() {
        let chart =
            ordered(true, &["config", "workloads"], Some("config"), &[("config", "c"), ("workloads", "d")]);
        let own =
            ordered(true, &["config", "workloads"], Some("config"), &[("config", "a"), ("workloads", "b")]);
        let both = own.merge(vec![chart]).unwrap();
        assert_eq!((names(&both), both.phases.len()), (vec!["a", "c", "b", "d"], 2));
    }

    #[test]
    fn custom_order_puts_components_after_secrets_phase() {
        let phases = ["base", "secrets", "apps"];
        let own = ordered(false, &phases, Some("secrets"), &[("base", "a"), ("secrets", "b"), ("apps", "z")]);
        let chart = || ordered(true, &["config", "workloads"], None, &[("workloads", "redis")]);
        let mut other = chart();
        other.objects[0].object["metadata"]["name"] = json!("search");
        let both = own.merge(vec![chart(), other]).unwrap();
        assert_eq!(names(&both), ["a", "b", "redis", "search", "z"]);
        assert_eq!(both.phases, ["base", "secrets", "components: config", "components: workloads", "apps"]);
    }

    /// A phase of the main source may contain a custom resource whose CRD comes from a component.
    #[test]
    fn custom_order_puts_component_crds_first() {
        let own = ordered(false, &["secrets", "apps"], Some("secrets"), &[("secrets", "a"), ("apps", "z")]);
        let phases = [DEFINITIONS, "workloads"];
        let chart = ordered(true, &phases, None, &[(DEFINITIONS, "kind"), ("workloads", "operator")]);
        let both = own.merge(vec![ordered(true, &phases, None, &[]), chart]).unwrap();
        assert_eq!(names(&both), ["kind", "a", "operator", "z"]);
        assert_eq!(both.phases, ["components: definitions", "secrets", "components: workloads", "apps"]);
    }

    /// A catalogue's parameters (images, active instance) and its order apply to the whole stack.
    #[test]
    fn component_with_catalogue_is_rejected_with_help() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("catalogue.toml"), "name = \"cache\"\nphases = []\n").unwrap();
        let components = json!({ "cache": { "source": directory.path() } });
        let stack = json!({ "source": "k8s", "namespace": "shop", "components": components });
        let errors = open_all(&serde_json::from_value(stack).unwrap(), directory.path(), &K3s::default())
            .err()
            .unwrap();
        assert_eq!((errors.len(), errors[0].path.as_str()), (1, "stack.components.cache.source"));
        let help = errors[0].help.as_deref().unwrap();
        assert!(errors[0].summary.contains("`cache`") && help.contains("`source` of [stack]"), "{errors:?}");
    }

    /// A chart hook runs when an object of the same component changes.
    #[test]
    fn component_objects_carry_component_name() {
        let directory = tempfile::tempdir().unwrap();
        let manifest = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: settings }\n";
        std::fs::write(directory.path().join("cache.yaml"), manifest).unwrap();
        let components = json!({ "cache": { "source": "cache.yaml" } });
        let stack = json!({ "source": "k8s", "namespace": "shop", "components": components });
        let stack = serde_json::from_value(stack).unwrap();
        let mut component = open_all(&stack, directory.path(), &K3s::default()).unwrap().remove(0);
        let rendition =
            render(&[&mut component.rendering], &honey_stack::Interrupt::default()).unwrap().remove(0);
        assert_eq!(component.ordered(rendition.objects).objects[0].component.as_deref(), Some("cache"));
    }

    #[test]
    fn object_in_two_sources_is_rejected_unless_identical() {
        let one = || ordered(true, &["config"], None, &[("config", "a")]);
        assert_eq!(one().merge(vec![one()]).ok().unwrap().objects.len(), 1);
        let mut other = one();
        other.objects[0].object["data"] = json!({ "key": "value" });
        let errors = one().merge(vec![other]).err().unwrap();
        assert_eq!(errors[0].code, "HNY0634");
    }
}
