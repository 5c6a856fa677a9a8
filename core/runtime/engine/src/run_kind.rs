//! The kind of a run, stored in the first record of its journal.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A kind of run. The names are stored in journals.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RunKind {
    /// Performs a plan: builds, changes, destroys.
    Apply,
    /// Moves the active role.
    Cutover,
    /// Moves pods off a node.
    NodeDrain,
    /// Restarts a machine.
    NodeReboot,
    /// Removes a dead server from its cluster.
    NodeReplace,
    /// Makes a node schedulable again.
    NodeUncordon,
    /// Restores an etcd snapshot.
    EtcdRestore,
    /// Restores the backup of a volume.
    BackupRestore,
}

impl RunKind {
    const ALL: [Self; 8] = [
        Self::Apply,
        Self::Cutover,
        Self::NodeDrain,
        Self::NodeReboot,
        Self::NodeReplace,
        Self::NodeUncordon,
        Self::EtcdRestore,
        Self::BackupRestore,
    ];

    /// Returns the name used in journals and as the prefix of run names, such as `node-drain`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Apply => "apply",
            Self::Cutover => "cutover",
            Self::NodeDrain => "node-drain",
            Self::NodeReboot => "node-reboot",
            Self::NodeReplace => "node-replace",
            Self::NodeUncordon => "node-uncordon",
            Self::EtcdRestore => "etcd-restore",
            Self::BackupRestore => "backup-restore",
        }
    }

    /// The command that begins such a run, without `honey`: `node drain`.
    pub fn command(self) -> String {
        self.as_str().replace('-', " ")
    }

    /// Returns whether this is maintenance of a running cluster, and so neither an apply nor a cutover.
    pub fn is_maintenance(self) -> bool {
        !matches!(self, Self::Apply | Self::Cutover)
    }

    /// Returns a run's kind from its journal. Falls back to the run's name if the journal is from an earlier release,
    /// damaged or empty.
    pub fn from_journal(run: &str, records: &[Value]) -> Self {
        let written = records.first().and_then(|first| Self::deserialize(&first["kind"]).ok());
        written.unwrap_or_else(|| Self::from_run_name(run))
    }

    /// Infers a run's kind from its name; no other code parses run names. For journals of earlier releases, and for
    /// journals that must not be opened because another process may be writing them.
    pub fn from_run_name(run: &str) -> Self {
        let is = |kind: &Self| run.strip_prefix(kind.as_str()).is_some_and(|rest| rest.starts_with('-'));
        Self::ALL.into_iter().find(is).unwrap_or(Self::Apply)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::RunKind;

    #[test]
    fn kind_has_same_spelling_in_run_names_and_journals() {
        for kind in RunKind::ALL {
            assert_eq!(json!(kind), kind.as_str());
            assert_eq!(RunKind::from_run_name(&format!("{}-000003-1f", kind.as_str())), kind);
        }
    }

    #[test]
    fn first_record_takes_precedence_over_run_name() {
        let first = |kind: &str| [json!({"record": "procedure-begun", "kind": kind})];
        assert_eq!(RunKind::from_journal("a-name", &first("node-drain")), RunKind::NodeDrain);
        assert_eq!(RunKind::from_journal("apply-1", &first("cutover")), RunKind::Cutover);
        let earlier = [json!({"record": "chore-begun", "what": {}, "command": "honey etcd restore a"})];
        assert_eq!(RunKind::from_journal("etcd-restore-17", &earlier), RunKind::EtcdRestore);
        assert_eq!(RunKind::from_journal("cutover-000002-ab-2", &[]), RunKind::Cutover);
    }
}
