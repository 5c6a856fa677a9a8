//! Compares backups, restores and a cutover of a real volume with restic alone.

use std::{path::Path, process::Command};

use serde_json::Value;

use super::{BenchResult, Peer};
use crate::{
    build::build_programs,
    profile::Profile,
    workspace::{TaskError, output},
};

/// Builds two clusters and moves 1 GB between them. Skipped with a message if this machine cannot run test hosts.
pub(super) fn measure(honey: &Path) -> Result<Vec<BenchResult>, TaskError> {
    if let Some(why) = Profile::Cluster.unsupported_reason() {
        eprintln!("skipping the data benchmarks: {why}");
        return Ok(Vec::new());
    }
    Profile::Cluster.prepare()?;
    let mut command = Command::new(build_programs(&["measure-data"], true)?.join("measure-data"));
    command.arg(honey);
    let (code, text) = output(command)?;
    let report: Value = serde_json::from_str(&text).unwrap_or_default();
    let metric = |group: &str, name: &str| {
        report[group][name].as_f64().ok_or_else(|| {
            TaskError::Message(format!("measure-data did not report `{group}.{name}` (exit code {code:?})"))
        })
    };
    let compare = |group: &str, work: &str, peer: &str, times: f64| -> Result<BenchResult, TaskError> {
        let version = honey_test_services::restic_version().to_owned();
        let peer = Peer { name: peer.to_owned(), version, value: metric(group, "peer")? };
        Ok(BenchResult::versus("data", work, metric(group, "honey")?, Some(peer), times))
    };
    let growth = metric("mebibytes", "full")? / metric("mebibytes", "empty")?;
    Ok(vec![
        compare("pause", "writers stopped in a cutover, 1 GB, 1 % changed", "stop, restic, start", 4.0)?,
        // honey may take at most 1.3 times as long.
        compare("backup", "backup of 1 GB, without pod start", "restic backup", 0.77)?,
        compare("restore", "restore of 1 GB, without pod start", "restic restore", 0.77)?,
        BenchResult::limit("data", "honey's memory, 1 GB vs an empty volume", "x", growth, 1.1),
    ])
}
