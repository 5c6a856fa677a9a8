//! honey's commands, one file or directory each, and the code that several of them share. They depend on `phase`,
//! `epoch`, `stack` and `image`, which do not depend on this module.

mod abandoned_run;
pub mod adopt;
mod announcement;
pub mod apply;
pub mod backup;
pub mod cost;
pub mod cutover;
pub mod destroy;
pub mod dns_swap;
pub mod doctor;
pub mod events;
pub mod forget;
pub mod health;
pub(crate) mod history;
pub mod kubeconfig;
pub mod notification;
pub mod offers;
pub mod plan;
pub mod pod;
pub mod procedure;
pub mod public_address;
pub mod readiness;
mod records;
pub mod recover;
pub mod rehearsal;
pub mod rollback;
pub mod saved_plan;
pub mod secrets;
pub mod status;
pub mod unfinished;
pub mod verify;
pub mod watch;
pub mod workload;

pub use crate::phase::plan_options;
