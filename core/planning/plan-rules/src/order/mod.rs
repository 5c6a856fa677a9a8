//! Orders the objects of a stack beyond the phases that their kinds give them.

mod hooks;
mod hosts;
mod input;
mod jobs;
mod operators;

use honey_model::Diagnostic;
use honey_stack::RenderedObject;
pub use input::Input;

/// Moves objects into their final phases, adds the phases of hooks, and decides which hooks run. Returns a warning for
/// each migration whose position is uncertain.
pub fn arrange(
    objects: &mut Vec<RenderedObject>,
    phases: &mut Vec<String>,
    input: &Input<'_>,
) -> Vec<Diagnostic> {
    let warnings = jobs::arrange(objects, phases, input.prefix, input.stack);
    if input.prefix.is_empty() {
        operators::arrange(objects, phases, input.stack);
    }
    hooks::arrange(objects, phases, input);
    warnings
}
