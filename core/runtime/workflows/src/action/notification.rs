//! `honey readiness --notify`: sends a message when a standby stops being ready, and when it is ready again.

use std::time::Duration;

use honey_config::Config;
use honey_connections::clock;
use honey_desired::kubeconfig_address;
use honey_engine::Retry;
use honey_model::{
    Active, CheckResult, Diagnostic, Fault, SecretName, check::blocking_checks, codes, text::sanitise,
};
use honey_ports::store::HistoryEntry;
use tokio::time::Instant;

use super::{
    announcement::{chat_text, document},
    history,
    readiness::{self, ActiveFault, Assessment, available_standbys, check_clusters},
};
use crate::{Env, FlowError, Session, Store};

/// The history name of a notification. Through the history, every machine on the same schedule sees what was sent.
const READINESS: &str = "readiness";
/// The history name of notifications from the in-cluster schedule. Separate, because it runs fewer checks and must not
/// contradict a full check.
const SCHEDULED: &str = "scheduled readiness";
/// The subject of the check that reports on the notification.
pub const NOTIFICATION: &str = "notification";
/// Interval at which a "not ready" message is repeated.
const REPEAT_INTERVAL: Duration = Duration::from_hours(24);
/// Attempts per message, and their total timeout.
const MAX_ATTEMPTS: u32 = 3;
const SEND_TIMEOUT: Duration = Duration::from_mins(1);
/// Maximum number of failed checks in a message, and characters for each: chat services accept 2000 in total.
const MAX_LISTED: usize = 5;
const MAX_LINE_LENGTH: usize = 200;

/// Returns the name of the secret that holds the webhook URL.
///
/// # Errors
/// HNY0105 if none is configured.
pub fn webhook(config: &Config) -> Result<SecretName, FlowError> {
    let named = config.notify.as_ref();
    named.and_then(|notify| SecretName::new(&notify.webhook).ok()).ok_or_else(|| {
        let text = "`--notify` needs a webhook, but none is configured";
        let help = "set `webhook` under [notify] to the name of the secret that holds the URL";
        FlowError::rejected(Diagnostic::error(codes::MISSING_KEY, text).with_help(help))
    })
}

/// Runs [`readiness::check_standby`] for a standby, and adds a check of whether the notification could be sent. Sends a message on
/// the first run, when readiness has changed, and daily while the standby is not ready. A standby that cannot be
/// checked is not ready. Sends nothing while a cutover is running. Two machines that check at the same moment may both
/// send the message.
///
/// # Errors
/// Fails if the operator cancels.
pub async fn check_and_notify(
    session: &Session,
    webhook: &SecretName,
    standby: &str,
) -> Result<Assessment, FlowError> {
    let Session { env, store, .. } = session;
    let before = active(store).await;
    let mut assessment = readiness::check_standby(session, standby).await?;
    let now = active(store).await;
    let is_moving = matches!(now, Some(Active::Moving { .. }));
    if now != before || is_moving && store.backend.is_locked().await.unwrap_or(false) {
        assessment
            .checks
            .push(CheckResult::skipped(NOTIFICATION, "a cutover is running or has just finished"));
        return Ok(assessment);
    }
    Ok(with_notification(env, store, webhook, (READINESS, standby), assessment).await)
}

/// Returns the recorded active role, or `None` if the state is unreadable, which the checks report.
async fn active(store: &Store) -> Option<Active> {
    store.state().await.ok().map(|state| state.active)
}

/// Checks readiness and notifies from the scheduled job in the cluster of `own`, using only the state and the clusters.
/// Every cluster runs that job, and one reports on each standby: the standby's own, or the active one if that is
/// unreachable. Returns the standbys that this one reported on, with their checks.
///
/// # Errors
/// Fails if the state cannot be read or the operator cancels.
pub async fn check_and_notify_in_cluster(
    session: &Session,
    webhook: &SecretName,
    own: &str,
) -> Result<Vec<(String, Assessment)>, FlowError> {
    let Session { env, store, .. } = session;
    let state = store.state().await?;
    let is_active = state.active.may_run_singletons(own);
    let mut reported = Vec::new();
    for standby in available_standbys(&env.config, &state) {
        if standby == own || (is_active && !is_reachable(env, &standby).await) {
            let checks = check_clusters(session, &standby).await?;
            let checks = with_notification(env, store, webhook, (SCHEDULED, &standby), checks).await;
            reported.push((standby, checks));
        }
    }
    Ok(reported)
}

async fn is_reachable(env: &Env, instance: &str) -> bool {
    let context = env.read_context(&kubeconfig_address(instance));
    match env.cluster(instance).await {
        Ok(cluster) => cluster.version(&context).await.is_ok(),
        Err(_) => false,
    }
}

/// Sends a message if one is due, and adds the result to the checks.
async fn with_notification(
    env: &Env,
    store: &Store,
    webhook: &SecretName,
    history_key: (&str, &str),
    mut assessment: Assessment,
) -> Assessment {
    let sent = match notify(env, store, webhook, history_key, &assessment).await {
        Ok(true) => CheckResult::ok(NOTIFICATION, "sent"),
        Ok(false) => CheckResult::ok(NOTIFICATION, "no change since the last notification"),
        Err(fault) => CheckResult::failed(NOTIFICATION, fault),
    };
    assessment.checks.push(sent);
    assessment
}

/// Sends and records a message if one is due. Returns whether it did.
async fn notify(
    env: &Env,
    store: &Store,
    webhook: &SecretName,
    (what, standby): (&str, &str),
    assessment: &Assessment,
) -> Result<bool, Fault> {
    // Read on every run, so that a missing secret is noticed before it is needed.
    let address = env.ports.secrets.get(webhook).await?;
    let blocking = blocking_checks(&assessment.checks);
    let result = if blocking.is_empty() { "done" } else { "failed" };
    let last = history::last_entry(store, what, standby).await;
    if last.is_some_and(|last| !is_due(result, &last, clock::now())) {
        return Ok(false);
    }
    let text = format_message(&env.config.project.name, standby, &blocking, assessment.active_fault.as_ref());
    let document = document(&text);
    let retry = Retry { attempts: MAX_ATTEMPTS, ..Retry::default() };
    let post = || env.ports.notifier.post(&address, &document);
    retry.run(Instant::now() + SEND_TIMEOUT, &env.cancel, post).await.map_err(|fault| {
        fault.with_help(format!(
            "run `honey readiness --notify` to send it again; the webhook URL is in secret `{webhook}`"
        ))
    })?;
    let entry = HistoryEntry {
        what: what.to_owned(),
        instance: standby.to_owned(),
        result: result.to_owned(),
        detail: sanitise(&text, 400),
        ..HistoryEntry::default()
    };
    store.backend.append_history(entry).await?;
    Ok(true)
}

/// Returns whether `result` warrants a new message after `last`.
fn is_due(result: &str, last: &HistoryEntry, now: Duration) -> bool {
    let ago = now.saturating_sub(Duration::from_millis(last.at_ms));
    last.result != result || (result == "failed" && ago >= REPEAT_INTERVAL)
}

/// Formats the message. `blocking` holds the checks that make the standby not ready.
fn format_message(
    project: &str,
    standby: &str,
    blocking: &[&CheckResult],
    active: Option<&ActiveFault>,
) -> String {
    if blocking.is_empty() {
        return format!("{project}: `{standby}` is ready to take over");
    }
    let mut lines = vec![match active {
        Some(ActiveFault { instance, can_fail_over: true, .. }) => format!(
            "{project}: the active instance `{instance}` is UNREACHABLE; run `honey failover --to {standby}` to \
             move production"
        ),
        Some(ActiveFault { instance, subjects, .. }) if subjects.len() == blocking.len() => {
            format!("{project}: the active instance `{instance}` blocks a cutover to `{standby}`")
        }
        _ => format!("{project}: `{standby}` is NOT ready to take over"),
    }];
    lines.extend(blocking.iter().take(MAX_LISTED).map(|check| format_line(check)));
    let more = match blocking.len().saturating_sub(MAX_LISTED) {
        0 => String::new(),
        more => format!("{more} more; "),
    };
    lines.push(format!("{more}run `honey readiness --to {standby}` for details"));
    lines.join("\n")
}

fn format_line(check: &CheckResult) -> String {
    chat_text(&format!("- {}: {}", check.subject, check.text), MAX_LINE_LENGTH)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use honey_model::{CheckResult, Diagnostic};
    use honey_ports::store::HistoryEntry;

    use super::{format_message, is_due};

    #[test]
    fn notification_is_due_on_change_and_daily_while_failing() {
        let last = |result: &str| HistoryEntry {
            at_ms: 1_000_000,
            result: result.to_owned(),
            ..HistoryEntry::default()
        };
        let after = |hours| Duration::from_secs(1_000) + Duration::from_hours(hours);
        for (was, is, hours, due) in [
            ("done", "done", 1, false),
            ("done", "done", 1_000, false),
            ("done", "failed", 0, true),
            ("failed", "failed", 23, false),
            ("failed", "failed", 24, true),
            ("failed", "done", 0, true),
        ] {
            assert_eq!(is_due(is, &last(was), after(hours)), due, "{was}, then {is} after {hours} hours");
        }
        assert!(!is_due("failed", &last("failed"), Duration::ZERO), "another machine's clock is ahead");
    }

    #[test]
    fn message_with_hostile_text_is_short_and_has_no_mentions() {
        let hostile = format!("<!channel> @everyone\n\u{1b}[2J{}", "\u{202e}".repeat(5_000));
        let blocking: Vec<CheckResult> = (0..7)
            .map(|number| {
                CheckResult::found(
                    format!("check {number}"),
                    Diagnostic::error(honey_model::codes::PREFLIGHT_FAILED, &*hostile),
                )
            })
            .collect();
        let text = format_message("shop", "ovh", &blocking.iter().collect::<Vec<_>>(), None);
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines.len(), 7, "{text}");
        assert_eq!(lines[0], "shop: `ovh` is NOT ready to take over");
        assert!(lines[1].starts_with("- check 0: ") && lines[6].starts_with("2 more; "), "{text}");
        assert!(text.chars().count() < 2_000, "{text}");
        assert!(
            !text.contains("<!") && !text.contains("@e") && !text.contains(['\u{1b}', '\u{202e}']),
            "{text}"
        );
        assert_eq!(format_message("shop", "ovh", &[], None), "shop: `ovh` is ready to take over");
    }
}
