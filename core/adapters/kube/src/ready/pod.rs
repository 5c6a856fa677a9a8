//! A pod is ready when it is Ready or has succeeded. A Helm hook must have succeeded.

use std::time::Duration;

use honey_ports::cluster::Readiness;
use k8s_openapi::jiff::Timestamp;
use serde_json::Value;

use super::{condition, failed, is_condition_true, message, progressing};
use honey_model::{helm, kubernetes::has_ended, text::sanitise};

pub(super) fn readiness(object: &Value) -> Readiness {
    match object["status"]["phase"].as_str() {
        Some("Succeeded") => Readiness::Ready,
        Some("Failed") => {
            let text = |field: &str| object["status"][field].as_str().unwrap_or_default();
            failed(sanitise(&format!("the pod failed {} {}", text("reason"), text("message")), 400))
        }
        Some("Running") if helm::is_hook(object) && object["metadata"]["ownerReferences"].is_null() => {
            progressing("the hook is still running")
        }
        _ if is_condition_true(object, "Ready") => Readiness::Ready,
        _ => match stuck_container(object) {
            Some(StuckContainer { reason, message, permanent: true, .. }) => {
                failed(format!("{reason}: {message}"))
            }
            Some(StuckContainer { reason, message, .. }) => progressing(format!("{reason}: {message}")),
            None => progressing(
                unschedulable_reason(object).unwrap_or_else(|| "its containers are not ready".to_owned()),
            ),
        },
    }
}

pub(crate) struct StuckContainer {
    /// The waiting reason, such as `CrashLoopBackOff`.
    pub(crate) reason: String,
    pub(crate) message: String,
    /// Whether waiting cannot help.
    pub(crate) permanent: bool,
    pub(crate) restarts: u64,
}

/// Returns why a pod cannot be scheduled, or `None` if scheduling has not failed.
pub(crate) fn unschedulable_reason(object: &Value) -> Option<String> {
    condition(object, "PodScheduled").filter(|found| found["status"] == "False").map(message)
}

/// The restart count at which a crash loop counts as failed.
const MAX_RESTARTS: u64 = 3;

/// How long a pod may stay in a possibly transient state, such as a failed image pull or a missing Secret.
pub(crate) const STUCK_TIMEOUT: Duration = Duration::from_secs(45);

/// How long a pod may stay unready for any other reason: the default progress deadline of a rollout.
const UNREADY_TIMEOUT: Duration = Duration::from_mins(10);

/// Returns why a pod will not become ready by waiting. Returns `None` if it still may, is terminating or finished, or
/// its node is unreachable. `now` is Unix time in seconds.
pub(crate) fn stall_reason(object: &Value, now: u64) -> Option<String> {
    let is_terminating = object.pointer("/metadata/deletionTimestamp").is_some();
    if is_terminating || has_ended(object) {
        return None;
    }
    let (Readiness::Progressing { message } | Readiness::Failed { message }) = readiness(object) else {
        return None;
    };
    let containers = object["status"]["containerStatuses"].as_array().filter(|all| !all.is_empty());
    let limit = match stuck_container(object) {
        Some(StuckContainer { permanent: true, .. }) => return Some(message),
        Some(_) => STUCK_TIMEOUT,
        None if containers.is_some_and(|all| all.iter().all(|one| one["ready"] == true)) => return None,
        None => UNREADY_TIMEOUT,
    };
    let time = |text: &Value| text.as_str()?.parse::<Timestamp>().ok();
    let since = condition(object, "Ready")
        .and_then(|found| time(&found["lastTransitionTime"]))
        .or_else(|| time(&object["metadata"]["creationTimestamp"]))?;
    let waited = now.saturating_sub(u64::try_from(since.as_second()).ok()?);
    (waited >= limit.as_secs()).then_some(message)
}

/// Returns the age of a pod. `now` is Unix time in seconds.
pub(crate) fn age(object: &Value, now: u64) -> Duration {
    let created =
        object["metadata"]["creationTimestamp"].as_str().and_then(|text| text.parse::<Timestamp>().ok());
    let created = created.and_then(|created| u64::try_from(created.as_second()).ok());
    Duration::from_secs(created.map_or(0, |created| now.saturating_sub(created)))
}

/// Returns the first container that is waiting for a reason other than normal startup.
pub(crate) fn stuck_container(object: &Value) -> Option<StuckContainer> {
    ["initContainerStatuses", "containerStatuses"]
        .into_iter()
        .flat_map(|list| object["status"][list].as_array().into_iter().flatten())
        .find_map(|status| {
            let waiting = &status["state"]["waiting"];
            let reason = waiting["reason"].as_str()?;
            if matches!(reason, "ContainerCreating" | "PodInitializing") {
                return None;
            }
            let restarts = status["restartCount"].as_u64().unwrap_or(0);
            let permanent = match reason {
                "InvalidImageName" | "ErrImageNeverPull" => true,
                "CrashLoopBackOff" => restarts >= MAX_RESTARTS,
                _ => false,
            };
            let message = waiting["message"].as_str().unwrap_or_default();
            let (reason, message) = (sanitise(reason, 60), sanitise(message, 300));
            Some(StuckContainer { reason, message, permanent, restarts })
        })
}
