//! Model checker for the hand-off of the active role (`honey-handoff`). Searches all interleavings for a state in which
//! a singleton runs twice, or from which no command recovers.
//!
//! The model has two clusters, two operators and these faults: processes crash, or freeze and resume after a takeover;
//! messages arrive late or twice; a user scales manually or force-deletes pods; the active cluster becomes unreachable
//! and returns; the state or a cluster is restored from a backup. The steps and effects are the production ones; only
//! the safety-relevant behaviour of each effect is modelled here.

mod events;
mod guards;
mod message;
mod operator;
mod restore;
mod search;
mod steps;
mod volume;
mod world;

pub use guards::Guard;
pub use search::{SearchResult, Violation, explore, find_violation_without};
pub use world::{SCENARIOS, Scenario};
