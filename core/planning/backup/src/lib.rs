//! Backups of volumes and [`etcd`] snapshots with restic. Pure.
//!
//! [`add_to_stack`] gives each volume a `CronJob`, and makes it and the volume's writers singletons. [`Mover`] builds the
//! Jobs that honey starts itself. Both run `mover.sh`, so no data passes through honey.

pub mod etcd;
mod job;
mod pod;
mod schedule;
mod snapshot;
mod volume;

pub use job::{Destination, Mover, Task};
pub use schedule::{add_to_stack, is_listed, set_instance, settings, skip_waits};
pub use snapshot::Snapshot;
pub use volume::{Volume, volumes};
