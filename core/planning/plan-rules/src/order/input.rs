//! What the order of a stack depends on.

use honey_config::schema::Stack;
use honey_model::{State, helm::Release};

/// The inputs of [`super::arrange`] other than the objects.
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
