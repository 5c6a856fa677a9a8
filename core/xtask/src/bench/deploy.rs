//! Compares honey with kubectl and Helm on a real API server, in the same run and with the same manifests or chart.
//!
//! On a built cluster, `honey apply --only stack --yes` is compared with `kubectl apply --server-side` in an empty
//! namespace, and `honey plan --only stack` with `kubectl diff --server-side` with nothing to change. honey's times
//! include the plan, the journal and the verification. The workloads are configured not to be waited for, because
//! kubectl does not wait either.
//!
//! The raw API requests are timed too. No tool can be faster on the same machine, so they bound the possible lead over
//! kubectl. That lead is small if the server shares two cores, so the applies are also measured with realistic network
//! latency.
//!
//! The last results do not involve kubectl: they count failed client requests while honey changes the workload.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;

use super::{BenchResult, Peer};
use crate::{
    build::build_programs,
    profile::Profile,
    workspace::{TaskError, output},
};

/// One MiB in MB, the unit of the memory target.
const MEBIBYTE: f64 = 1.048_576;

/// Returns the path of the kubectl to compare with, or why this machine cannot run the benchmark.
pub(super) fn find_kubectl() -> Result<PathBuf, String> {
    match Profile::Cluster.unsupported_reason() {
        Some(why) => Err(why),
        None => {
            let parts = honey_k3s_parts::ensure_built().map_err(|failure| failure.to_string())?;
            Ok(parts.join("kubectl"))
        }
    }
}

/// Builds a one-server cluster, which takes a minute, and runs about 15 minutes of benchmarks on it.
pub(super) fn measure(honey: &Path, kubectl_path: &Path) -> Result<Vec<BenchResult>, TaskError> {
    Profile::Cluster.prepare()?;
    let mut command = Command::new(build_programs(&["measure-deploy"], true)?.join("measure-deploy"));
    command.arg(honey).arg(kubectl_path);
    let (code, text) = output(command)?;
    let report: Value = serde_json::from_str(&text).map_err(|error| {
        TaskError::Message(format!("cannot parse the output of measure-deploy (exit code {code:?}): {error}"))
    })?;
    let metric = |pointer: &str| {
        let found = report.pointer(pointer).and_then(Value::as_f64);
        found.ok_or_else(|| TaskError::Message(format!("measure-deploy did not report `{pointer}`")))
    };
    let compare = |pointer: &str, work: &str, peer: &str, times: f64| -> Result<BenchResult, TaskError> {
        let version = if peer.starts_with("helm") {
            honey_test_services::helm_version()
        } else {
            honey_k3s_parts::KUBERNETES
        };
        let value = metric(&format!("{pointer}/peer"))?;
        let peer = Peer { name: peer.to_owned(), version: version.to_owned(), value };
        Ok(BenchResult::versus("deploy", work, metric(&format!("{pointer}/honey"))?, Some(peer), times))
    };
    let growth = metric("/large/apply/honey")? / metric("/half/honey")?;
    let bare_growth = metric("/large/bare")? / metric("/half/bare")?;
    let megabytes = metric("/large/mebibytes")? * MEBIBYTE;
    let raw_lead = |size: &str, work: &str| -> Result<BenchResult, TaskError> {
        let times = metric(&format!("{size}/apply/peer"))? / metric(&format!("{size}/bare"))?;
        Ok(BenchResult::info("deploy", work, "x", times))
    };
    Ok(vec![
        compare("/chart/install", "install of a chart, 100 objects", "helm upgrade --install", 1.0)?,
        compare("/chart/upgrade", "upgrade of a chart, 100 objects", "helm upgrade --install", 1.0)?,
        compare("/small/apply", "apply --only stack, 70 new objects", "kubectl apply", 1.3)?,
        raw_lead("/small", "raw requests, 70 objects: lead over kubectl")?,
        compare("/large/apply", "apply --only stack, 2 000 new objects", "kubectl apply", 1.3)?,
        raw_lead("/large", "raw requests, 2 000 objects: lead over kubectl")?,
        compare("/distant/small", "70 new objects, 40 ms latency", "kubectl apply", 1.3)?,
        compare("/distant/large", "2 000 new objects, 40 ms latency", "kubectl apply", 1.3)?,
        BenchResult::limit("deploy", "2 000 vs 1 000 objects (linear is 2)", "x", growth, 2.2),
        BenchResult::info("deploy", "2 000 vs 1 000 objects, raw requests", "x", bare_growth),
        BenchResult::limit("deploy", "peak memory with 2 000 objects", "MB", megabytes, 150.0),
        compare("/small/plan", "plan --only stack, 70 objects, no changes", "kubectl diff", 5.0)?,
        compare("/large/plan", "plan --only stack, 2 000 objects, no changes", "kubectl diff", 5.0)?,
        // honey may take at most 1.1 times as long.
        compare("/redeploy", "image rollout to 3 replicas", "kubectl set image, rollout status", 0.91)?,
        BenchResult::info(
            "deploy",
            "client requests during redeploy, rollback, drain",
            "calls",
            metric("/visits/all")?,
        ),
        BenchResult::limit("deploy", "failed client requests", "calls", metric("/visits/failed")?, 0.0),
    ])
}
