//! Stacks on a real API server: honey beside kubectl, in the same run on the same folder of manifests.
//!
//! Compared is what an operator types on a built cluster: `honey apply --only stack --yes` and `kubectl apply
//! --server-side` on an empty namespace, `honey plan --only stack` and `kubectl diff --server-side` with nothing to
//! change. honey's figures have all that its command does: the plan before, the journal, and the
//! comparison afterwards. Its workloads say that nobody waits for them, as kubectl does not. Beside both stand the bare
//! requests: no tool is faster on the same machine, so that line says how far ahead of kubectl anybody can be there.
//! That is little where the server has two cores and shares them. So the applies are also measured as an operator has
//! them, with the server some way off.
//!
//! kubectl has no part in the last figures: what a client notices while honey changes what serves it.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use serde_json::Value;

use super::{Line, Peer};
use crate::{
    build::build_programs,
    profile::Profile,
    workspace::{Failure, output},
};

/// In megabytes, as the bar has them.
const MEBIBYTE: f64 = 1.048_576;

/// The kubectl to measure beside; else why nothing can be measured here.
pub(super) fn kubectl() -> Result<PathBuf, String> {
    match Profile::Cluster.cannot() {
        Some(why) => Err(why),
        None => {
            let parts = honey_k3s_parts::ensure().map_err(|failure| failure.to_string())?;
            Ok(parts.join("kubectl"))
        }
    }
}

/// Builds a cluster of one server, which takes a minute, and measures on it for about a quarter of an hour.
pub(super) fn measure(honey: &Path, kubectl: &Path) -> Result<Vec<Line>, Failure> {
    Profile::Cluster.prepare()?;
    let mut command = Command::new(build_programs(&["measure-deploy"], true)?.join("measure-deploy"));
    command.arg(honey).arg(kubectl);
    let (code, text) = output(command)?;
    let answer: Value = serde_json::from_str(&text)
        .map_err(|error| Failure::Holds(format!("measure-deploy ended with {code:?}: {error}")))?;
    let figure = |place: &str| {
        let found = answer.pointer(place).and_then(Value::as_f64);
        found.ok_or_else(|| Failure::Holds(format!("no figure `{place}`")))
    };
    let beside = |place: &str, work: &str, peer: &str, times: f64| -> Result<Line, Failure> {
        let peer = Peer {
            name: format!("kubectl {peer}"),
            version: honey_k3s_parts::KUBERNETES.to_owned(),
            value: figure(&format!("{place}/kubectl"))?,
        };
        Ok(Line::beside("deploy", work, figure(&format!("{place}/honey"))?, Some(peer), times))
    };
    let growth = figure("/large/apply/honey")? / figure("/half/honey")?;
    let bare_growth = figure("/large/bare")? / figure("/half/bare")?;
    let megabytes = figure("/large/mebibytes")? * MEBIBYTE;
    let bare = |size: &str, work: &str| -> Result<Line, Failure> {
        let times = figure(&format!("{size}/apply/kubectl"))? / figure(&format!("{size}/bare"))?;
        Ok(Line::info("deploy", work, "x", times))
    };
    Ok(vec![
        beside("/small/apply", "apply --only stack, 70 new objects", "apply", 3.0)?,
        bare("/small", "the bare requests for these, ahead of kubectl")?,
        beside("/large/apply", "apply --only stack, 2 000 new objects", "apply", 5.0)?,
        bare("/large", "the bare requests for those, ahead of kubectl")?,
        beside("/distant/small", "70 new objects, 40 ms of delay", "apply", 3.0)?,
        beside("/distant/large", "2 000 new objects, 40 ms of delay", "apply", 5.0)?,
        Line::limit("deploy", "2 000 through 1 000 objects: linear is 2", "x", growth, 2.2),
        Line::info("deploy", "the same for the bare requests", "x", bare_growth),
        Line::limit("deploy", "peak memory of 2 000 objects", "MB", megabytes, 150.0),
        beside("/small/plan", "plan --only stack, 70 objects, no changes", "diff", 3.0)?,
        beside("/large/plan", "plan --only stack, 2 000 objects, no changes", "diff", 3.0)?,
        // At most 1.1 times as long.
        beside("/redeploy", "another image until 3 replicas serve it", "set image, rollout status", 0.91)?,
        Line::info("deploy", "requests, redeploy to rollback to node drain", "calls", figure("/visits/all")?),
        Line::limit("deploy", "of them failed", "calls", figure("/visits/failed")?, 0.0),
    ])
}
