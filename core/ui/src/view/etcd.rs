//! Views of etcd snapshots and of a planned restore.

use std::fmt::Write as _;

use honey_model::text::{format_age, sanitise};
use serde::Serialize;

use crate::{Role, Theme, table, view::format_size};

/// An etcd snapshot stored on a server.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Snapshot {
    /// The server that stores the snapshot.
    pub server: String,
    /// Snapshot name.
    pub name: String,
    /// Size in bytes.
    pub bytes: u64,
    /// Creation time, in seconds since the Unix epoch.
    pub made: i64,
    /// The snapshot's age in seconds.
    pub age_seconds: i64,
}

/// The etcd snapshots stored on a cluster's servers.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Snapshots {
    /// The instance.
    pub instance: String,
    /// Newest first.
    pub snapshots: Vec<Snapshot>,
}

impl Snapshots {
    /// Renders a table of the snapshots with server, size and age, or a hint if there are none.
    pub fn human(&self, theme: &Theme) -> String {
        if self.snapshots.is_empty() {
            return "no snapshots; run `honey etcd snapshot` to take one".to_owned();
        }
        let rows = self.snapshots.iter().map(|snapshot| {
            vec![
                sanitise(&snapshot.name, 200),
                sanitise(&snapshot.server, 60),
                format_size(snapshot.bytes),
                format!("{} ago", format_age(snapshot.age_seconds)),
            ]
        });
        table::columns(&rows.collect::<Vec<_>>(), 0, theme)
    }
}

/// What a restore will do.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Restore {
    /// The cluster's name.
    pub cluster: String,
    /// The snapshot.
    pub snapshot: String,
    /// The snapshot's age in seconds.
    pub age_seconds: i64,
    /// The server that becomes the only member.
    pub server: String,
    /// Servers that rejoin the cluster.
    pub rejoin: Vec<String>,
    /// Servers that are abandoned.
    pub without: Vec<String>,
    /// Whether singletons are scaled to 0 because the instance is not active.
    pub holds_singletons: bool,
}

impl Restore {
    /// Renders the restore steps and the data that will be lost.
    pub fn human(&self, theme: &Theme) -> String {
        let mut text = String::new();
        let snapshot_age = format_age(self.age_seconds);
        let _ = writeln!(
            text,
            "{} will be restored to snapshot {}",
            theme.paint(Role::Strong, &self.cluster),
            sanitise(&self.snapshot, 200)
        );
        let lost = format!("all cluster changes from the last {snapshot_age} will be lost");
        let _ = writeln!(
            text,
            "  {} {lost}; external databases and buckets are not affected",
            theme.paint(Role::Bad, "!")
        );
        let _ = writeln!(
            text,
            "  {} every pod stops until its server has restarted",
            theme.paint(Role::Bad, "!")
        );
        for name in &self.without {
            let _ = writeln!(
                text,
                "  · {name} is abandoned: keep it powered off until you run `honey node replace {name}`"
            );
        }
        let _ = writeln!(text, "  · k3s stops on every server, {} is reset to the snapshot", self.server);
        if self.holds_singletons {
            let _ = writeln!(
                text,
                "  · singletons are scaled to 0 before any pod starts, because this instance is not active"
            );
        }
        if !self.rejoin.is_empty() {
            let _ = writeln!(
                text,
                "  · {} will rejoin with empty etcd data, one at a time",
                self.rejoin.join(", ")
            );
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::{format_age, format_size};

    #[test]
    fn ages_and_sizes_are_formatted_with_units() {
        assert_eq!([40, 1500, 11_100, 200_000].map(format_age), ["40 s", "25 min", "3 h 05 min", "2 days"]);
        assert_eq!([12, 2048, 5_001_248].map(format_size), ["12 B", "2 KiB", "4.7 MiB"]);
    }
}
