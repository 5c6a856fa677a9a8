//! Views of the backups of volumes.

use honey_model::text::{format_age, sanitise};
use serde::Serialize;

use crate::{
    Theme, table,
    view::{format_size, format_timestamp},
};

/// A snapshot of a volume.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Snapshot {
    /// restic's short ID.
    pub id: String,
    /// When it was taken, in seconds since 1970.
    pub taken: i64,
    /// Its age in seconds.
    pub age_seconds: i64,
    /// Its restic tags.
    pub tags: Vec<String>,
    /// The size of its files.
    pub bytes: u64,
}

impl Snapshot {
    fn contents(&self) -> &'static str {
        let descriptions = [
            ("live", "live files"),
            ("copy", "dump"),
            ("dump", "dump"),
            ("final", "cutover"),
            ("restored", "after a restore"),
            ("kept", "before a restore"),
        ];
        let found = descriptions.into_iter().find(|(tag, _)| self.tags.iter().any(|own| own == tag));
        found.map_or("files", |(_, description)| description)
    }

    fn time(&self) -> String {
        format!("{} UTC", format_timestamp(u64::try_from(self.taken).unwrap_or_default() * 1000))
    }

    /// Describes it in one line: `9f3a1b2c of 2026-01-05 14:00 UTC, 37 min old (dump, 1.2 MiB)`.
    pub fn describe(&self) -> String {
        let (age, size) = (format_age(self.age_seconds), format_size(self.bytes));
        format!("{} of {}, {age} old ({}, {size})", self.id, self.time(), self.contents())
    }
}

/// The snapshots of one volume.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct VolumeBackups {
    /// `namespace/claim`
    pub volume: String,
    /// Oldest first.
    pub snapshots: Vec<Snapshot>,
}

impl VolumeBackups {
    /// Renders the volume's name and a table of its snapshots.
    pub fn human(&self, theme: &Theme) -> String {
        let volume = sanitise(&self.volume, 320);
        if self.snapshots.is_empty() {
            return format!("{volume}: no snapshots\n");
        }
        let row = |one: &Snapshot| {
            let age = format!("{} ago", format_age(one.age_seconds));
            vec![one.id.clone(), one.time(), age, format_size(one.bytes), one.contents().to_owned()]
        };
        format!("{volume}\n{}", table::columns(&self.snapshots.iter().map(row).collect::<Vec<_>>(), 2, theme))
    }
}
