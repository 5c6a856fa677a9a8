//! The protocol that moves the active role between instances so that a singleton never runs twice.
//!
//! Pure: it defines the order of steps and performs none. `honey-workflows` performs the [`Effect`]s on real clusters,
//! and `honey-model-checker` runs the same steps against every event that can occur between them.

mod role;
mod route;
mod step;

pub use role::{Change, Move, Position, Role};
pub use route::{Direction, Route};
pub use step::{CopyStage, Effect, HandoffStep, Side, Source};
