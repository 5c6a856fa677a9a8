//! A run that nobody will end: it is set aside, and the project's history says what it was and how far it had come.

use honey_engine::{RunKind, Stage};
use honey_handoff::Source;
use honey_model::{Fault, text::visible};
use honey_ports::store::HistoryEntry;
use serde::Deserialize as _;
use serde_json::Value;

use super::history;
use crate::Session;

/// Sets an unfinished run aside for good, and notes that with `why`. Under a held lock; opens its journal.
///
/// # Errors
/// Where the store does not set it aside.
pub(super) async fn set_aside(session: &Session, run: &str, why: &str) -> Result<(), Fault> {
    let store = session.ports.store.as_ref();
    let records = store.open_journal(run).await.map(|(_, records)| records).unwrap_or_default();
    let entry = entry(run, &records, why);
    store.abandon(run).await?;
    Box::pin(history::note(session, entry)).await;
    Ok(())
}

fn entry(run: &str, records: &[Value], why: &str) -> HistoryEntry {
    let kind = RunKind::of(run, records);
    let told = if kind == RunKind::Apply { of_plan(records) } else { of_procedure(kind, records) };
    let told = told.unwrap_or_else(|| HistoryEntry {
        what: kind.command(),
        detail: "its journal does not tell how far it came".to_owned(),
        ..HistoryEntry::default()
    });
    let detail = visible(&format!("{}; {why}; run {run}", told.detail), 400);
    HistoryEntry { result: "abandoned".to_owned(), detail, ..told }
}

fn of_plan(records: &[Value]) -> Option<HistoryEntry> {
    let ledger = honey_engine::resume::read(records).ok()?;
    let plan = ledger.plan()?;
    let done = ledger.operations().values().filter(|progress| progress.stage == Stage::Done).count();
    Some(HistoryEntry {
        what: history::of_plan(plan).to_owned(),
        instance: plan.instance.clone(),
        detail: format!("operations done: {done} of {}", plan.operations.len()),
        ..HistoryEntry::default()
    })
}

/// A journal may begin again with something else to do: the last beginning counts. Earlier releases called `what` `plan`.
fn of_procedure(kind: RunKind, records: &[Value]) -> Option<HistoryEntry> {
    let (begun, asked) = records
        .iter()
        .enumerate()
        .rev()
        .find_map(|(at, record)| Some((at, record.get("what").or_else(|| record.get("plan"))?)))?;
    let text = |key: &str| asked[key].as_str().unwrap_or_default();
    let (what, instance) = if kind == RunKind::Cutover {
        let source = Source::deserialize(&asked["source"]).unwrap_or_default();
        (history::of_move(source).to_owned(), format!("{} → {}", text("from"), text("to")))
    } else {
        (kind.command(), text("instance").to_owned())
    };
    let last = records.iter().skip(begun).rev().find_map(|record| record.get("step"));
    let last = last.map(|step| step.as_str().map_or_else(|| step.to_string(), str::to_owned));
    Some(HistoryEntry { what, instance, detail: history::came_to(last), ..HistoryEntry::default() })
}
