//! Orders the objects of a stack beyond the phases that their kinds give them.

mod hooks;
mod hosts;
mod jobs;
mod operators;

use honey_config::schema::Stack;
use honey_model::{Diagnostic, State, helm::Release};
use honey_stack::RenderedObject;

/// The inputs of [`arrange`] other than the objects.
pub struct Input<'a> {
    /// The stack's configuration.
    pub stack: &'a Stack,
    /// The prefix of the phases that are ordered by kind. It is empty unless the stack's own source is a catalogue.
    pub prefix: &'a str,
    /// The stack's releases.
    pub releases: &'a [Release],
    /// The instance that is planned.
    pub instance: &'a str,
    /// The state, which shows the hooks that have run.
    pub state: &'a State,
}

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
