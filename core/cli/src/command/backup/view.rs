//! Converts snapshots for display.

use honey_connections::clock::now_seconds;
use honey_ui::view::backup::{Snapshot as SnapshotView, VolumeBackups};
use honey_workflows::action::backup::{Snapshot, Snapshots};
use serde_json::json;

use crate::{
    context::Context,
    failure::{Exit, Failure},
};

pub(crate) fn snapshot(Snapshot { id, taken, tags, bytes }: Snapshot) -> SnapshotView {
    SnapshotView { id, taken, age_seconds: now_seconds() - taken, tags, bytes }
}

/// Prints the snapshots of `instance`.
pub(super) fn show(context: &Context, instance: &str, found: Snapshots) -> Result<Exit, Failure> {
    let volumes: Vec<VolumeBackups> = found
        .into_iter()
        .map(|(volume, all)| VolumeBackups {
            volume: volume.to_string(),
            snapshots: all.into_iter().map(snapshot).collect(),
        })
        .collect();
    let document = json!({ "instance": instance, "volumes": volumes });
    context.output.show(|theme| volumes.iter().map(|one| one.human(theme)).collect(), &document)?;
    Ok(Exit::Done)
}
