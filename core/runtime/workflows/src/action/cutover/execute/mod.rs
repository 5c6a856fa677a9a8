//! Executes, resumes and rolls back a cutover under the state lock.

pub(super) mod active_role;
pub(super) mod confirmed_off;
mod copy;
pub(super) mod effects;
pub(super) mod run;
pub(super) mod steps;
mod target_status;
