//! Rules about cluster objects, one per file. Pure: no queries and no side effects.
//!
//! All code that restarts, removes, starts or moves something uses these rules, so that plans, applies and runbook
//! commands cannot disagree.

pub mod active_only;
pub mod annotations;
pub mod anti_affinity;
pub mod autoscaler;
pub mod blocked_connections;
pub mod certificate;
pub mod client_address;
pub mod disruption_budget;
pub mod duplicates;
pub mod edge;
pub mod fencing;
pub mod guard;
pub mod image_command;
pub mod images;
pub mod ingress;
pub mod lease;
pub mod maybe_singleton;
pub mod metrics;
pub mod migration;
mod names;
mod network_policy;
pub mod node;
pub mod node_capacity;
mod object;
pub mod pages;
pub mod placeholder;
pub mod platforms;
pub mod pull_secret;
pub mod pull_status;
pub mod quantity;
pub mod quorum;
pub mod quota;
pub mod release;
mod resources;
pub mod retention;
mod scrapes;
mod selector;
pub mod service;
pub mod singleton;
pub mod start_gate;
pub mod timeout;
pub mod usage;
pub mod validation;
pub mod volume;
