//! Backups of volumes: the Jobs that copy data, and the age of the last backup.

pub(crate) mod age;
pub(crate) mod mover;

use honey_backup::{Volume, volumes};
use honey_model::State;

use crate::objects::recorded;

/// Returns the volumes that are backed up on `instance`, and that move with the active role.
pub(crate) fn moved_volumes(state: &State, instance: &str) -> Vec<Volume> {
    volumes(recorded(state, instance))
}

/// Why a standby's workloads and pages cannot be judged if it [lacks data](lacks_data).
pub(crate) const LACKS_DATA: &str = "the workloads with moved volumes run only on the active instance";

/// Returns whether `instance` is a standby whose workloads may be unready because the writers of its volumes are stopped.
pub(crate) fn lacks_data(state: &State, instance: &str) -> bool {
    !state.active.may_run_singletons(instance) && !moved_volumes(state, instance).is_empty()
}
