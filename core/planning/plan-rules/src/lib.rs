//! What honey knows about machines, k3s, Kubernetes and DNS when it plans. `honey_plan` only compares resources; the
//! [`passes`] edit its input and output, and the [`checks`] report problems.
//!
//! Everything here is pure. A check or pass that needs more than its [`Context`] and [`Draft`] asks for [`facts`].

#![expect(clippy::missing_errors_doc, reason = "the error is a `Query` for a missing fact, see `facts`")]

mod architectures;
pub mod checks;
mod context;
pub mod facts;
pub mod order;
pub mod passes;
pub mod plan_options;
mod planner;
pub mod releases;

pub use context::{Context, Draft, EmptyInputs, LiveSingletons, SchemaSource, Sizes};
pub use planner::plan_operations;
