//! Lookups made before the stack is rendered.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, PoisonError},
};

use honey_model::{Diagnostic, helm::Release};
use honey_ports::capability::EdgeRanges;
use honey_stack::RenderOutput;
use serde_json::Value;

use crate::image::placeholder::ImageSelection;

/// The results of the lookups that precede rendering.
#[derive(Clone, Debug, Default)]
pub struct Prepared {
    /// The edge's IP ranges.
    pub edge: Option<EdgeRanges>,
    pub(crate) images: ImageSelection,
    /// Render cache shared by the passes that determine what a partial plan needs.
    pub(crate) render_cache: Option<RenderCache>,
    /// The revisions to plan the Helm releases at. If empty, they are the deployed ones.
    pub(crate) releases: Vec<Release>,
}

impl Prepared {
    /// Resolves only `images`, and uses placeholders that differ by `variant` for all other lookups.
    pub(crate) fn with_placeholders(images: BTreeSet<String>, variant: u8) -> Self {
        let edge = EdgeRanges { ipv4: vec![format!("192.0.2.{variant}/32")], ipv6: Vec::new() };
        Self { edge: Some(edge), images: ImageSelection::Only { images, variant }, ..Self::default() }
    }

    /// Shares a render cache with other passes. The sources must not change between them.
    pub(crate) fn with_cache(self, render_cache: &RenderCache) -> Self {
        Self { render_cache: Some(render_cache.clone()), ..self }
    }

    /// Returns the previous pass's output if its `inputs` were the same, and otherwise calls `render`.
    ///
    /// # Errors
    /// Those of `render`.
    pub(crate) fn render_cached(
        &self,
        inputs: &Value,
        render: impl FnOnce() -> Result<Vec<RenderOutput>, Vec<Diagnostic>>,
    ) -> Result<Vec<RenderOutput>, Vec<Diagnostic>> {
        let Some(render_cache) = &self.render_cache else { return render() };
        let mut last = render_cache.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, output)) = last.as_ref().filter(|(given, _)| given == inputs) {
            return Ok(output.clone());
        }
        let output = render()?;
        *last = Some((inputs.clone(), output.clone()));
        Ok(output)
    }
}

type Pass = (Value, Vec<RenderOutput>);

/// The most recent render output and its inputs.
#[derive(Clone, Debug, Default)]
pub(crate) struct RenderCache(Arc<Mutex<Option<Pass>>>);

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use serde_json::json;

    use super::{Prepared, RenderCache};

    #[test]
    fn passes_render_again_only_if_parameters_change() {
        let count = Cell::new(0);
        let after = |prepared: &Prepared, image: &str| {
            let render = || {
                count.set(count.get() + 1);
                Ok(Vec::new())
            };
            prepared.render_cached(&json!(image), render).unwrap();
            count.get()
        };
        let render_cache = RenderCache::default();
        let pass = |image| after(&Prepared::default().with_cache(&render_cache), image);
        assert_eq!(["a", "a", "b", "b"].map(pass), [1, 1, 2, 2]);
        let uncached = Prepared::default();
        assert_eq!([after(&uncached, "b"), after(&uncached, "b")], [3, 4]);
    }
}
