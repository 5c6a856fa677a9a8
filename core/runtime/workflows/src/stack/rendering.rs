//! Renders the sources of a stack. Each chart sees the kinds that the other sources define, as if `helm` had queried a
//! cluster that already has them.

use std::collections::BTreeMap;

use honey_desired::{Placeholders, insert_placeholders, with_other_placeholders};
use honey_model::{
    Diagnostic, Severity, codes,
    helm::{Release, Status},
    text::{format_list, sanitise},
};
use honey_stack::{Catalogue, Interrupt, RenderOutput, defined};
use serde_json::Value;

use super::{
    chart_secrets::{self, ChartSecret},
    derived_values::check_derived_values,
};

type RenderResult = Result<RenderOutput, Vec<Diagnostic>>;

pub(super) struct Rendering {
    pub(super) catalogue: Catalogue,
    pub(super) parameters: BTreeMap<String, Value>,
    /// The placeholders that replace references in `parameters`.
    pub(super) references: Placeholders,
    /// The secrets among `references` whose values a chart receives.
    pub(super) secrets: Vec<ChartSecret>,
    /// The release that the source is, if it is a chart or has hooks.
    pub(super) release: Release,
    /// The configuration key of `parameters`.
    place: String,
}

impl Rendering {
    /// Prepares the install of a component or the stack's own source, with placeholders for references.
    pub(super) fn new(
        catalogue: Catalogue,
        mut parameters: BTreeMap<String, Value>,
        component: Option<&str>,
    ) -> Self {
        let references = insert_placeholders(&mut parameters);
        let place = component
            .map_or("stack.parameters".to_owned(), |name| format!("stack.components.{name}.parameters"));
        let (name, namespace) = catalogue.release();
        let release = Release {
            component: component.map(str::to_owned),
            name: name.to_owned(),
            namespace: namespace.to_owned(),
            revision: 1,
            status: Status::Due,
        };
        Self { catalogue, parameters, references, secrets: Vec::new(), release, place }
    }

    /// Renders the source at `revision`, only to see which objects it has. They may contain secrets.
    pub(super) fn inspect(&self, revision: u64, interrupt: &Interrupt) -> RenderOutput {
        let catalogue = self.catalogue.clone().with_interrupt(interrupt.clone()).with_revision(revision);
        catalogue
            .for_inspection()
            .render_all(&chart_secrets::reveal(&self.parameters, &self.secrets))
            .unwrap_or_default()
    }

    /// Renders the source for a cluster that also serves `kinds`. With `None`, renders for inspection only.
    fn render(&self, kinds: Option<&[String]>, interrupt: &Interrupt) -> RenderResult {
        let Some(kinds) = kinds else { return Ok(self.inspect(self.release.revision, interrupt)) };
        let catalogue = self.catalogue.clone().with_interrupt(interrupt.clone());
        let catalogue = catalogue.with_revision(self.release.revision).with_api_versions(kinds);
        let inspect =
            |parameters: &BTreeMap<String, Value>| catalogue.clone().for_inspection().render_all(parameters);
        let render = |parameters: &BTreeMap<String, Value>| {
            let rendered = catalogue.render_all(parameters)?;
            // Templates written for honey already expect placeholders.
            if self.references.len() == self.secrets.len() || !catalogue.is_plain() {
                return Ok(rendered);
            }
            let others = inspect(&with_other_placeholders(parameters, &self.references))?;
            let errors = check_derived_values(&rendered.objects, &others.objects, &self.place);
            if errors.is_empty() { Ok(rendered) } else { Err(errors) }
        };
        match self.secrets.is_empty() {
            true => render(&self.parameters),
            false => chart_secrets::render(&self.parameters, &self.secrets, &self.place, render, inspect),
        }
    }
}

/// Renders each source, in order.
///
/// # Errors
/// Returns the errors of all sources.
pub(super) fn render(
    sources: &[&mut Rendering],
    interrupt: &Interrupt,
) -> Result<Vec<RenderOutput>, Vec<Diagnostic>> {
    render_each(sources.len(), |source, kinds| sources[source].render(kinds, interrupt))
}

/// Returns one note listing all chart hooks that `helm` would run and honey skips.
pub(super) fn skipped_hooks_note(rendered: &[RenderOutput]) -> Option<Diagnostic> {
    let all = rendered.iter().flat_map(|one| &one.unsupported_hooks);
    let all: Vec<String> = all.map(|hook| sanitise(hook, 200)).collect();
    let text = format!("these chart hooks are skipped: {}", format_list(&all, 12));
    let warning = Diagnostic::warning(codes::HOOKS_SKIPPED, text)
        .with_help("honey runs only install and upgrade hooks")
        .at("stack");
    (!all.is_empty()).then_some(Diagnostic { severity: Severity::Note, ..warning })
}

/// Calls `render` with each source's index and the kinds that the other sources define, or with `None` for the
/// inspection pass.
fn render_each(
    sources: usize,
    render: impl Fn(usize, Option<&[String]>) -> RenderResult,
) -> Result<Vec<RenderOutput>, Vec<Diagnostic>> {
    // Errors are reported by the second pass: here a source may lack a kind that another defines.
    let kinds = |source| -> Vec<String> {
        let objects = render(source, None).unwrap_or_default().objects;
        objects.iter().flat_map(|entry| defined(&entry.object)).collect()
    };
    let is_single = sources == 1;
    let own: Vec<Vec<String>> =
        (0..sources).map(|source| if is_single { Vec::new() } else { kinds(source) }).collect();
    let (mut rendered, mut errors) = (Vec::new(), Vec::new());
    for source in 0..sources {
        let others = own.iter().enumerate().filter(|(other, _)| *other != source);
        let others: Vec<String> = others.flat_map(|(_, kinds)| kinds.iter().cloned()).collect();
        match render(source, Some(others.as_slice())) {
            Ok(one) => rendered.push(one),
            Err(found) => errors.extend(found),
        }
    }
    if errors.is_empty() { Ok(rendered) } else { Err(errors) }
}

#[cfg(test)]
mod tests {
    use honey_model::{Diagnostic, codes};
    use honey_stack::RenderedObject;
    use serde_json::{Value, json};

    use super::render_each;

    fn entry(object: Value) -> RenderedObject {
        RenderedObject::new("a.yaml", object)
    }

    #[test]
    fn chart_sees_kinds_defined_by_another_source() {
        let definition = entry(json!({ "kind": "CustomResourceDefinition", "spec": { "group": "x.example",
            "names": { "kind": "Monitor" }, "versions": [{ "name": "v1", "served": true }] } }));
        // The second source fails if the kind is missing.
        let render = |source: usize, kinds: Option<&[String]>| {
            let has_kind = kinds.is_some_and(|kinds| kinds.contains(&"x.example/v1/Monitor".to_owned()));
            match (source, has_kind) {
                (0, false) => Ok(vec![definition.clone()].into()),
                (1, true) => Ok(vec![entry(json!({ "kind": "Monitor" }))].into()),
                _ => Err(vec![Diagnostic::error(codes::STACK_NOT_RENDERED, "no such kind")]),
            }
        };
        let rendered = render_each(2, render).unwrap();
        assert_eq!(
            (&rendered[0].objects[0], &rendered[1].objects[0].object["kind"]),
            (&definition, &json!("Monitor"))
        );
        assert_eq!(render_each(1, render).unwrap()[0].objects, rendered[0].objects);
    }
}
