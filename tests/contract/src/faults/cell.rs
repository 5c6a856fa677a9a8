//! One fault at one request.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

use honey_fault_proxy::{Effect, Interception, Interceptor, Reply, Request, RetryAfter};
use serde_json::Value;

use super::{
    column::Column,
    rule::{self, Met, Outcome},
};
use crate::{
    Failure,
    baseline::{Baseline, Use},
    expectation,
    harness::{Harness, Setup, Workshop},
    scenario::Expect,
    subject::{Subject, Task},
};

/// Longest wait for an answer that is to be late, and how late it is.
const PATIENCE: Duration = Duration::from_millis(1_500);
const LATE_MS: u64 = 2_500;
/// How many answers a task is seen running in.
const RUNNING_ANSWERS: usize = 3;

/// How often a request was hit, and how often it was sent, hits included.
#[derive(Debug, Clone, Copy, Default)]
struct Tally {
    hits: usize,
    sent: usize,
}

/// What happens to the request; none where it is the task behind it that matters.
fn effect(subject: &Subject, column: Column) -> Option<Effect> {
    let status = |status: u16, code: &str, retry_after| Effect::Status {
        status,
        code: (!code.is_empty()).then(|| code.to_owned()),
        message: Some("a rehearsal's refusal".to_owned()),
        retry_after,
    };
    Some(match column {
        Column::Unauthorized => status(401, "", RetryAfter::Absent),
        Column::Forbidden => status(403, "", RetryAfter::Absent),
        Column::NotFound => status(404, "", RetryAfter::Absent),
        Column::Locked => status(subject.locked.0, subject.locked.1, RetryAfter::Absent),
        Column::Invalid => status(422, "", RetryAfter::Absent),
        Column::LimitedSeconds => status(429, "", RetryAfter::Seconds(2)),
        Column::LimitedDate => status(429, "", RetryAfter::Date(5)),
        Column::Limited => status(429, "", RetryAfter::Absent),
        Column::LimitedVendor => own_limit(subject),
        Column::ServerError => status(500, "", RetryAfter::Absent),
        Column::BadGateway => Effect::BadGateway,
        Column::CutBefore => Effect::CutBefore,
        Column::CutAfter => Effect::CutAfter,
        Column::Slow => Effect::Slow { ms: LATE_MS },
        Column::TaskRuns | Column::TaskFails => return None,
    })
}

fn own_limit(subject: &Subject) -> Effect {
    let (headers, body) = subject.limited;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    let mut all = vec![("content-type".to_owned(), "application/json".to_owned())];
    for (name, value) in headers {
        all.push(((*name).to_owned(), value.replace("{reset}", &(now + 2).to_string())));
    }
    Effect::Answer { status: 429, headers: all, body: body.to_owned() }
}

/// Makes the task behind a request run on, or fail.
struct TaskWatcher {
    subject: &'static Subject,
    one: Use,
    fails: bool,
    /// Requests of the same kind that come first.
    skip: usize,
    tally: Arc<Mutex<Tally>>,
}

impl Interceptor for TaskWatcher {
    fn before(&mut self, request: &Request) -> Option<Effect> {
        if request.method == self.one.method && self.one.template.matches(&request.path) {
            if self.skip > 0 {
                self.skip -= 1;
            } else {
                self.tally.lock().unwrap_or_else(PoisonError::into_inner).sent += 1;
            }
        }
        None
    }

    fn after(&mut self, _: &Request, reply: &mut Reply, handled: bool) {
        let mut tally = self.tally.lock().unwrap_or_else(PoisonError::into_inner);
        if !handled || tally.sent == 0 || !self.fails && tally.hits >= RUNNING_ANSWERS {
            return;
        }
        let Ok(mut body) = serde_json::from_slice::<Value>(&reply.body) else { return };
        let state = if self.fails && tally.hits > 0 { Task::Failed } else { Task::Running };
        if (self.subject.task)(&mut body, state) {
            tally.hits += 1;
            reply.body = body.to_string().into();
        }
    }
}

/// A fault that is injected into a harness.
enum Injected {
    Rule { skip: usize, times: Option<usize> },
    Watcher { tally: Arc<Mutex<Tally>>, _watching: Interception },
}

impl Injected {
    fn at(harness: &Harness, one: &Use, column: Column) -> Self {
        let subject = harness.subject;
        if let Some(effect) = effect(subject, column) {
            let times = column.times();
            let most = times.and_then(|times| u64::try_from(times).ok()).unwrap_or(0);
            harness.lab.inject(one.rule(subject, effect).times(most));
            return Self::Rule { skip: one.nth, times };
        }
        let tally = Arc::<Mutex<Tally>>::default();
        let fails = column == Column::TaskFails;
        let watcher = TaskWatcher { subject, one: one.clone(), fails, skip: one.nth, tally: tally.clone() };
        Self::Watcher { tally, _watching: harness.intercept(watcher) }
    }

    fn tally(&self, harness: &Harness) -> Tally {
        match self {
            Self::Rule { skip, times } => {
                let matched = harness.lab.faults().rules().first().map_or(0, |(_, matched)| *matched);
                let sent = usize::try_from(matched).unwrap_or(usize::MAX).saturating_sub(*skip);
                Tally { hits: times.map_or(sent, |times| sent.min(times)), sent }
            }
            Self::Watcher { tally, .. } => *tally.lock().unwrap_or_else(PoisonError::into_inner),
        }
    }
}

/// An outcome in a few words.
fn summary(outcome: &Result<Value, honey_model::Fault>) -> String {
    let text = match outcome {
        Ok(value) => value.to_string(),
        Err(fault) => fault.to_string(),
    };
    text.chars().take(200).collect()
}

/// What the plugin does about it, or what is wrong about that.
pub(super) async fn run(
    workshop: &Workshop,
    subject: &'static Subject,
    baseline: &Baseline,
    one: &Use,
    column: Column,
) -> Result<Result<Outcome, String>, Failure> {
    let about_tasks = matches!(column, Column::TaskRuns | Column::TaskFails);
    if about_tasks && !(subject.task)(&mut one.answer.clone(), Task::Running) {
        return Ok(Ok(Outcome::Nothing));
    }
    let scenario = &(subject.scenarios)()[one.scenario];
    let mut setup = Setup::default();
    if column == Column::Slow {
        setup.answer_within = PATIENCE;
    }
    let mut harness = Harness::for_scenario(workshop, subject, setup, scenario).await?;
    for step in &scenario.steps[..one.step] {
        harness.run(step).await;
    }
    let step = &scenario.steps[one.step];
    let before = harness.known.get(step.label).cloned();
    let injected = Injected::at(&harness, one, column);
    let begun = Instant::now();
    let mut ran = harness.once(step).await;
    let is_untouched = injected.tally(&harness).sent == 0;
    if is_untouched && ran.outcome.as_ref().is_err_and(|fault| fault.class.retriable()) {
        // The request is of the engine's second call.
        ran = harness.next(step, &ran).await;
    }
    let passed = begun.elapsed();
    let Tally { hits, sent } = injected.tally(&harness);
    harness.lab.clear_faults();
    drop(injected);
    let status = match column {
        Column::Unauthorized => 401,
        Column::Forbidden => 403,
        Column::NotFound => 404,
        _ => 422,
    };
    let path = one.template.0.replace(['{', '}'], "");
    let safe = matches!(one.method.as_str(), "GET" | "HEAD" | "PUT" | "PATCH" | "DELETE");
    let meant = |code: &str| matches!(step.expect, Expect::Refused(wanted) if wanted == code);
    let judged = rule::judge(&Met {
        column,
        repeatable: safe || (subject.only_reads)(&path),
        hits,
        sent,
        waited: ran.waits.iter().sum(),
        passed,
        fault: ran.outcome.as_ref().err().filter(|fault| !meant(fault.code.as_str())),
        absorbed: matches!(step.expect, Expect::Refused(_))
            || (subject.absorbs)(&one.method, &path, status, ""),
        names_wait: subject
            .limited
            .0
            .iter()
            .any(|(name, _)| ["ratelimit-reset", "retry-after"].contains(name)),
    });
    let outcome = match judged {
        Ok(outcome) => outcome,
        Err(message) => return Ok(Err(format!("{message} ({})", summary(&ran.outcome)))),
    };
    // Who was told that nothing is there goes on from that.
    let go_on = ran.outcome.is_err() || outcome == Outcome::Answer;
    let after = if go_on { harness.again(step, &ran).await } else { ran };
    let wrong = expectation::judge(step, &after, before.as_ref(), harness.schema(step.kind));
    if let Some(message) = wrong {
        return Ok(Err(format!("afterwards: {message}")));
    }
    // What the vendor calls gone is not asked for again.
    if column == Column::NotFound && outcome == Outcome::Answer {
        return Ok(Ok(outcome));
    }
    let living = harness.living();
    let same = baseline.living.get(&(one.scenario, one.step)) == Some(&living);
    Ok(if same { Ok(outcome) } else { Err(format!("afterwards there is {living:?}")) })
}
