//! What honey relies on in a Kubernetes API, observed in the same way on the real one and on the lab's.
//!
//! Each behaviour is a function from an API to what it saw, without what differs from run to run. `real.json` keeps what
//! the real API server answered: the lab is compared with it wherever tests run, and the real one itself in the profile
//! that has it. Where the two differ, [`compare::EXPLAINED`] says why, or a test fails.

mod api;
mod behaviours;
pub mod compare;
mod definitions;
mod endings;
mod guard;
mod lists;
mod objects;
mod plain;
mod refusals;
mod simulated;
mod workloads;
mod writes;

pub use api::{Api, context};
pub use behaviours::{observe, recorded};
pub use simulated::observe_simulated;
