//! Renders a whole catalogue into objects, in apply order.

use std::{collections::BTreeMap, path::Path};

use honey_model::Diagnostic;
use serde_json::Value;

use crate::{
    Catalogue, EmptyInput, parameters, plain,
    rendered::{ObjectCollector, RenderOutput, RenderedObject},
    template::Renderer,
};

impl Catalogue {
    /// Renders all objects for these parameters, in order. Reports all errors together.
    ///
    /// # Errors
    /// HNY0631 for a parameter, HNY0632 for a template, HNY0633 to HNY0643 for a manifest; HNY0636 if the program that
    /// a kustomization or chart needs is missing or fails.
    pub fn render(&self, given: &BTreeMap<String, Value>) -> Result<Vec<RenderedObject>, Vec<Diagnostic>> {
        self.render_all(given).map(|all| all.objects)
    }

    /// Renders all objects, and also reports a chart's unsupported hooks and any empty inputs.
    ///
    /// # Errors
    /// Those of [`Catalogue::render`].
    pub fn render_all(&self, given: &BTreeMap<String, Value>) -> Result<RenderOutput, Vec<Diagnostic>> {
        let mut rendition = match &self.plain {
            Some(kind) => {
                let directory = self.directory.as_deref().unwrap_or(Path::new("."));
                plain::render(kind, directory, &self.files, &self.release, given, &self.interrupt)?
            }
            None => self.render_templates(given)?,
        };
        rendition.empty_inputs.extend_from_slice(&self.empty_inputs);
        if rendition.objects.is_empty() && rendition.empty_inputs.is_empty() {
            rendition.empty_inputs.push(EmptyInput::new("", "renders no objects"));
        }
        Ok(rendition)
    }

    fn render_templates(&self, given: &BTreeMap<String, Value>) -> Result<RenderOutput, Vec<Diagnostic>> {
        let mut renderer = Renderer::new(&parameters::resolve(self.declaration(), given)?);
        let mut empty_inputs = Vec::new();
        let mut collected = ObjectCollector::default();
        for (phase_order, phase) in self.declaration().phases.iter().enumerate() {
            let before = collected.objects.len();
            for file in &phase.files {
                let display_path = self.display_path(&file.path);
                let text = self.text(&file.path);
                self.interrupt.check().map_err(|problem| vec![problem])?;
                let output = if phase.is_template(file) {
                    renderer.render(&display_path, text, &self.interrupt)
                } else {
                    Ok(text.to_owned())
                };
                match output {
                    Ok(output) => {
                        // A template with statements may leave its objects out on purpose.
                        let is_conditional = phase.is_template(file) && text.contains("{%");
                        if collected.read(&display_path, &file.path, text, &output) == 0 && !is_conditional {
                            empty_inputs.push(EmptyInput::without_objects(&file.path));
                        }
                    }
                    Err(diagnostic) => collected.errors.push(diagnostic),
                }
                if renderer.is_exhausted() {
                    return Err(collected.errors);
                }
            }
            for entry in &mut collected.objects[before..] {
                entry.phase.clone_from(&phase.name);
                (entry.phase_order, entry.gate) = (phase_order, phase.gate);
            }
        }
        Ok(RenderOutput { empty_inputs, ..collected.finish()? })
    }
}
