//! `honey verify`: whether an instance does what it is there for. Nothing passes by finding nothing.
//!
//! | File | What it checks |
//! |---|---|
//! | `expected` | that policies, accounts, budgets and secrets are as they are declared |
//! | `names` | the public names: on each node, their certificates, through the edge |
//! | `outside` | the same names at the servers' public addresses |
//! | `metrics` | that metrics of the cluster arrive in their store |
//! | `addresses` | what the operator names under `[verify]` |
//! | `standby` | the same of a standby, for a rehearsal |
//! | `after_change` | what an apply, a rollback and a cutover end with |
//!
//! `honey status` asks for all but the first and the last two.

mod addresses;
mod after_change;
mod expected;
mod metrics;
mod names;
mod outside;
mod standby;

use std::time::Duration;

use honey_cluster_ops::node::node_of;
use honey_model::{Check, Code, State, codes, text::visible};
use honey_ports::cluster::Readiness;
use honey_rules::{active_only::ran_as_singleton, node::condition, singleton::means};
use serde_json::Value;
use tokio::time::timeout;

pub(super) use after_change::healthy_for;
pub use after_change::{Changed, settled};
pub(super) use standby::declared;

use super::rehearsal::steps::{self, Found, context, text};
use crate::{
    FlowError, Session,
    phase::{
        access::renewed,
        pages::Served,
        servers::nodes,
        singleton_status::{self, SingletonStatus},
    },
};

/// How long checks may take to hold, after an apply or again: an ingress learns of a pod a moment later.
const PATIENCE: Duration = Duration::from_mins(2);
/// How long machines, clusters and stores may take beyond that.
const ANSWER_LIMIT: Duration = Duration::from_secs(30);

fn check(subject: &str, found: Found) -> Check {
    Check::judged(subject, codes::CHECK_FAILED, found)
}

/// Compares an instance with what is declared, asks its cluster, each of its nodes under each public name, the edge, the store
/// of its metrics, and what the configuration names under `[verify]`. Changes nothing. Takes some seconds; two minutes at most
/// where a node serves nothing or no metrics arrive.
///
/// # Errors
/// Where the state cannot be read.
pub async fn health(session: &Session, instance: &str) -> Result<Vec<Check>, FlowError> {
    let state = session.state().await?;
    let leads = state.active.may_run_singletons(instance);
    Box::pin(renewed(session, instance)).await;
    let has_stack = session.config.stack.is_some();
    let (expected, running, workloads, (served, _)) = futures::join!(
        expected::checks(session, &state, instance),
        running(session, &state, instance, leads),
        async { if has_stack { Some(workloads(session, &state, instance).await) } else { None } },
        service(session, &state, instance, leads, PATIENCE),
    );
    let workloads = workloads.map(|found| check("workloads", found));
    Ok(expected.into_iter().chain(running).chain(workloads).chain(served).collect())
}

/// What an instance does for the world: its public names from every side, its metrics, and where it `leads` the operator's own
/// checks. Beside them what each node served. What does not hold is asked again until `patience` is over; half a minute later
/// whoever has not answered is given up.
pub(super) async fn service(
    session: &Session,
    state: &State,
    instance: &str,
    leads: bool,
    patience: Duration,
) -> (Vec<Check>, Vec<Served>) {
    if session.config.stack.is_none() {
        return (own(session, leads).await, Vec::new());
    }
    let limit = patience + ANSWER_LIMIT;
    let late = |subject: &str, code: Code| {
        Check::judged(subject, code, Err(format!("no answer within {} s", limit.as_secs())))
    };
    let (names, metrics, own) = futures::join!(
        timeout(limit, Box::pin(names::ask(session, state, instance, leads, patience))),
        timeout(limit, Box::pin(metrics::check(session, state, instance, patience))),
        own(session, leads),
    );
    // Machines say soon that they cannot be asked. What takes longer is a page.
    let (mut checks, served) =
        names.unwrap_or_else(|_| (vec![late("public names", codes::NAMES_NOT_SERVED)], Vec::new()));
    let metrics = metrics.unwrap_or_else(|_| Some(late("metrics", codes::CHECK_NOT_MADE)));
    checks.extend(metrics.into_iter().chain(own));
    (checks, served)
}

/// What a cluster says at once, with a few lists.
async fn running(session: &Session, state: &State, instance: &str, leads: bool) -> Vec<Check> {
    let nodes = check("nodes", ready_nodes(session, instance).await);
    if session.config.stack.is_none() {
        return vec![nodes];
    }
    let singletons = match singletons(session, state, instance, leads).await {
        Ok(0) => Check::undeclared("singletons", "the stack has none"),
        Ok(count) if leads => Check::ok("singletons", format!("{count} run once")),
        Ok(count) => Check::ok("singletons", format!("{count} are at rest")),
        Err(why) => check("singletons", Err(why)),
    };
    vec![nodes, singletons]
}

/// The operator's own checks are about production: a standby has none.
async fn own(session: &Session, leads: bool) -> Vec<Check> {
    if leads { addresses::checks(session).await } else { Vec::new() }
}

async fn ready_nodes(session: &Session, instance: &str) -> Found {
    let servers = nodes(session, instance).await.map_err(|error| error.to_string())?;
    let wanted = servers.len();
    let cluster = session.cluster(instance).await.map_err(|fault| text(&fault))?;
    let all = cluster.list(&context(session, instance), "v1", "Node", None, "").await;
    let all = all.map_err(|fault| text(&fault))?;
    let own: Vec<&Value> = servers.iter().filter_map(|server| node_of(&all, &server.machine)).collect();
    // What somebody joined beside them is no failure, nor what a host left behind that was renamed. Nobody can tell it from them
    // where nodes have other addresses than their machines.
    let all = if own.len() == wanted { own } else { all.iter().collect() };
    let ready = all.iter().filter(|node| condition(node, "Ready")).count();
    match ready == wanted && all.len() == wanted {
        true => Ok(format!("{ready} are ready")),
        false => Err(format!("{ready} of {} are ready, and {wanted} are configured", all.len())),
    }
}

async fn workloads(session: &Session, state: &State, instance: &str) -> Found {
    let cluster = session.cluster(instance).await.map_err(|fault| text(&fault))?;
    let context = context(session, instance);
    let Some(all) = steps::ordinary(session, state, instance) else {
        return Err("none is recorded; `honey apply` deploys the stack".to_owned());
    };
    let asked = all.iter().map(|(name, _)| async {
        match cluster.readiness(&context, name).await {
            Ok(Readiness::Ready) => None,
            Ok(Readiness::Progressing { message } | Readiness::Failed { message }) => {
                Some(format!("{}/{}: {}", name.kind, name.name, visible(&message, 200)))
            }
            Err(fault) => Some(format!("{}/{}: {fault}", name.kind, name.name)),
        }
    });
    let problems: Vec<String> = futures::future::join_all(asked).await.into_iter().flatten().collect();
    match all.len() {
        _ if !problems.is_empty() => Err(problems.join("; ")),
        0 => Ok("the stack has singletons alone".to_owned()),
        count => Ok(format!("{count} are ready")),
    }
}

/// How many there are: each runs once on the active instance, and nowhere else.
async fn singletons(session: &Session, state: &State, instance: &str, leads: bool) -> Result<usize, String> {
    let cluster = session.cluster(instance).await.map_err(|fault| text(&fault))?;
    let found =
        singleton_status::observe(cluster.as_ref(), &context(session, instance), state, instance, None).await;
    let all = found.map_err(|fault| text(&fault))?;
    let wrong = |one: &SingletonStatus| match leads {
        true if one.is_down() => Some(format!("{} does not run", one.name)),
        true if one.pods > 1 => Some(format!("{} has {} pods", one.name, one.pods)),
        false if one.runs() => Some(format!("{} runs on a standby", one.name)),
        _ => None,
    };
    let problems: Vec<String> = all.iter().filter_map(wrong).collect();
    // Of a stack that was rolled back the configuration says nothing.
    let configured = session.config.stack.as_ref().filter(|_| !state.rolled_back.contains_key(instance));
    let is_there = |named: &&str| all.iter().any(|one| means(named, &one.object.kind, &one.object.name));
    let declared = configured.into_iter().flat_map(|stack| &stack.singletons).map(String::as_str);
    let missing: Vec<&str> =
        declared.filter(|named| !is_there(named) && !ran_as_singleton(state, named)).collect();
    match problems.is_empty() {
        false => Err(problems.join("; ")),
        true if !missing.is_empty() => Err(format!("configured and not there: {}", missing.join(", "))),
        true => Ok(all.len()),
    }
}
