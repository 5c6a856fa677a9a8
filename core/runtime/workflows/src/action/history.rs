//! The project's history: what was done, when, by whom and with what result. honey writes it next to the state.

use std::{collections::BTreeSet, time::Instant};

use honey_handoff::Source;
use honey_k8s_objects::migration::version;
use honey_model::Address;
use honey_plan::{Plan, Purpose};
use honey_ports::store::HistoryEntry;

use super::announcement::announce;
use crate::{Env, FencingState, FlowError, Store, applied::Applied};

/// Appends `entry` to the history and announces it. An error is only reported, because the operation has already happened.
pub(crate) async fn record(env: &Env, store: &Store, entry: HistoryEntry) {
    if let Err(fault) = store.backend.append_history(entry.clone()).await {
        env.notice(format!("cannot record this in `honey history`: {fault}"));
    }
    Box::pin(announce(env, &entry)).await;
}

/// Returns the latest entry of type `what` for `instance`, or `None` if there is none or the history is unreadable.
pub(crate) async fn last_entry(store: &Store, what: &str, instance: &str) -> Option<HistoryEntry> {
    store.backend.last_history_entry(what, instance).await.ok().flatten()
}

pub(crate) fn plan_name(plan: &Plan) -> &'static str {
    match (plan.purpose, plan.rollback) {
        (Purpose::Destroy, _) => "destroy",
        (_, Some(_)) if !plan.follows_other_instance() => "rollback",
        _ => "apply",
    }
}

pub(crate) fn move_name(source: Source) -> &'static str {
    if source == Source::Silent { "failover" } else { "cutover" }
}

/// Describes how far a procedure got, given the last step that it began.
pub(crate) fn describe_progress(step: Option<String>) -> String {
    step.map_or_else(|| "no step was started".to_owned(), |step| format!("reached step {step}"))
}

pub(crate) fn new_entry<T>(
    what: &str,
    instance: &str,
    detail: String,
    started: Instant,
    outcome: &Result<T, FlowError>,
) -> HistoryEntry {
    let result = match outcome {
        Ok(_) => "done",
        Err(FlowError::Interrupted | FlowError::Suspended(_)) => "stopped",
        Err(_) => "failed",
    };
    let why = match outcome {
        Ok(_) => String::new(),
        Err(FlowError::Stopped(applied)) => {
            applied.failed.first().map(|(address, fault)| format!("; {address}: {fault}")).unwrap_or_default()
        }
        Err(FlowError::Interrupted) => "; cancelled by the user".to_owned(),
        Err(error) => format!("; {error}"),
    };
    HistoryEntry {
        what: what.to_owned(),
        instance: instance.to_owned(),
        result: result.to_owned(),
        detail: honey_model::text::sanitise(&format!("{detail}{why}"), 400),
        seconds: started.elapsed().as_secs_f64(),
        ..HistoryEntry::default()
    }
}

/// Returns a detail suffix that lists the instances which the operator confirmed to be off.
pub(crate) fn confirmed_off_suffix(fencing: &FencingState) -> String {
    match fencing.confirmed_off() {
        [] => String::new(),
        off => format!("; confirmed off by the operator: {}", off.join(", ")),
    }
}

/// Returns a detail suffix with the schema versions that an apply's migrations reported, such as `; schema 20240601`.
pub(crate) async fn schema_suffix(store: &Store, outcome: &Result<Applied, FlowError>) -> String {
    let (Ok(applied), Ok(state)) = (outcome, store.shared_state().await) else { return String::new() };
    let reported = |address: &Address| state.resources.get(address).and_then(version);
    let versions: BTreeSet<&str> = applied.done.iter().filter_map(reported).collect();
    if versions.is_empty() {
        return String::new();
    }
    format!("; schema {}", versions.into_iter().collect::<Vec<_>>().join(", "))
}
