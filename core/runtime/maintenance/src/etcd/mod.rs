//! `honey etcd`: takes and restores etcd snapshots (runbook 8, "etcd quorum lost"). One module per action.

pub mod bucket;
pub mod restore;
mod singletons;
pub mod snapshot;
