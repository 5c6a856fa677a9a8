//! Breadth-first search over all reachable states.

use std::{
    collections::HashSet,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hasher},
};

use serde::Serialize;

use crate::{
    events::{Event, apply, push_kubelet_events, successors},
    guards::{Guard, Guards},
    operator::Operator,
    restore::{is_outdated, recovery_outcomes},
    steps::{handle_failure, next_action, position, unfinished_move},
    volume,
    world::{Next, SCENARIOS, Scenario, World},
};
use honey_handoff::{Role, Route};

const MAX_RECOVERY_STEPS: usize = 400;

/// The result of a search.
#[derive(Clone, Debug, Serialize)]
pub struct SearchResult {
    /// Number of states visited.
    pub states: usize,
    /// Number of events to the deepest state.
    pub depth: usize,
    /// The first invariant violation, if any.
    pub violation: Option<Violation>,
}

/// An invariant violation with its shortest trace.
#[derive(Clone, Debug, Serialize)]
pub struct Violation {
    /// Description of the violation.
    pub what: &'static str,
    /// The events that lead to it.
    pub story: Vec<String>,
}

/// Explores a scenario exhaustively, optionally with one safeguard disabled. Stops at the first violation.
pub fn explore(scenario: Scenario, missing: Option<Guard>) -> SearchResult {
    let guards = Guards { missing };
    let first = World::new(scenario, guards);
    let mut search = Search { visited: HashSet::default(), parents: vec![(0, 0)] };
    search.visited.insert(digest(&first));
    let mut frontier = vec![(0_u32, first)];
    let mut depth = 0;
    while !frontier.is_empty() {
        let mut next_frontier = Vec::new();
        for (number, world) in frontier {
            if let Some(what) = violated_invariant(&world, guards) {
                let story = search.trace(number, first, guards);
                let violation = Some(Violation { what, story });
                return SearchResult { states: search.parents.len(), depth, violation };
            }
            for (choice, (_, after)) in successors(&world, guards).into_iter().enumerate() {
                if search.visited.insert(digest(&after)) {
                    let child = u32::try_from(search.parents.len()).expect("fewer states than 2^32");
                    search
                        .parents
                        .push((number, u8::try_from(choice).expect("fewer than 256 events per state")));
                    next_frontier.push((child, after));
                }
            }
        }
        depth += usize::from(!next_frontier.is_empty());
        frontier = next_frontier;
    }
    SearchResult { states: search.parents.len(), depth, violation: None }
}

/// Returns the first scenario that fails without `guard`, and its violation.
pub fn find_violation_without(guard: Guard) -> Option<(&'static str, Violation)> {
    let mut scenarios = SCENARIOS.iter().filter(|(_, scenario)| scenario.depends_on(guard));
    scenarios.find_map(|(name, scenario)| Some((*name, explore(*scenario, Some(guard)).violation?)))
}

struct Search {
    /// Visited states by 128-bit digest. Collisions are ignored.
    visited: HashSet<u128, BuildHasherDefault<DigestHasher>>,
    /// For each state, its parent and the index of the event that first reached it.
    parents: Vec<(u32, u8)>,
}

impl Search {
    fn trace(&self, mut number: u32, first: World, guards: Guards) -> Vec<String> {
        let mut choices = Vec::new();
        while number != 0 {
            let (parent, choice) = self.parents[number as usize];
            choices.push(choice);
            number = parent;
        }
        let mut world = first;
        let mut story = Vec::new();
        for choice in choices.into_iter().rev() {
            let (event, after) = successors(&world, guards).swap_remove(usize::from(choice));
            story.push(describe(event, &world));
            world = after;
        }
        story
    }
}

fn describe(event: Event, world: &World) -> String {
    let step_name =
        |index: usize| match world.operators[index].and_then(|operator: Operator| operator.route.next()) {
            Some(step) => format!("{step:?}"),
            None => "the final step".to_owned(),
        };
    match event {
        Event::Steps(index) => format!("operator {index} advances in {}", step_name(index)),
        Event::Crashes(index) => format!("the process of operator {index} crashes in {}", step_name(index)),
        Event::LosesMessage(index) => format!("operator {index} gets no response in {}", step_name(index)),
        Event::SendsTwice(index) => {
            format!("operator {index} sends a duplicate write in {}", step_name(index))
        }
        other => format!("{other:?}"),
    }
}

fn violated_invariant(world: &World, guards: Guards) -> Option<&'static str> {
    if world.containers() > 1 {
        return Some("the singleton runs twice");
    }
    if volume::has_lost_writes(world) {
        return Some("an acknowledged write is lost");
    }
    let is_idle =
        world.operators.iter().all(Option::is_none) && world.clusters.iter().all(|one| one.reachable);
    (is_idle && guards.missing.is_none() && !is_recoverable(world, guards))
        .then_some("no command recovers from this state")
}

/// Returns whether commands, run without further faults, end with one singleton on the active instance.
fn is_recoverable(world: &World, guards: Guards) -> bool {
    let mut world = World { late: None, ..*world };
    for _ in 0..MAX_RECOVERY_STEPS {
        let mut all = Vec::new();
        for cluster in 0..world.clusters.len() {
            push_kubelet_events(&world, cluster, guards, &mut all);
        }
        if let Some((_, after)) = all.pop() {
            world = after;
            continue;
        }
        match next_action(&world, 0, guards) {
            Some(Next::Advances(after)) => world = *after,
            Some(Next::Sends(message, after)) => {
                world = *after;
                if !world.deliver(message, guards) {
                    return false;
                }
            }
            Some(Next::Waits) => return false,
            // The process rolls back by itself, or an operator resumes it.
            Some(Next::Fails) => world = handle_failure(&world, 0, guards),
            None => {
                if is_outdated(&world) {
                    let Some(after) = recovery_outcomes(&world, guards).pop() else { return false };
                    world = after;
                    continue;
                }
                let Some(plan) = unfinished_move(&world) else {
                    if is_converged(&world) {
                        return true;
                    }
                    let Some((plan, route)) = apply(&world) else { return false };
                    world.operators[0] = Some(Operator::new(plan, route));
                    continue;
                };
                match Route::resume_from(position(&world, plan)) {
                    Some(route) => {
                        world.unfinished = Some(plan);
                        world.operators[0] = Some(Operator::new(plan, route));
                    }
                    None => world.unfinished = None,
                }
            }
        }
    }
    false
}

/// Returns whether exactly one singleton runs, on the recorded active instance.
fn is_converged(world: &World) -> bool {
    let Role::At { instance, .. } = world.role else { return false };
    world.containers() == 1 && world.clusters[usize::from(instance)].running
}

/// Concatenates two 64-bit hashes.
fn digest(world: &World) -> u128 {
    let hash = |salt: u8| u128::from(BuildHasherDefault::<DefaultHasher>::default().hash_one((salt, world)));
    hash(0) << 64 | hash(1)
}

/// A pass-through hasher for keys that are already digests.
#[derive(Default)]
struct DigestHasher(u64);

impl Hasher for DigestHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = self.0.rotate_left(8) ^ u64::from(*byte);
        }
    }

    fn write_u128(&mut self, digest: u128) {
        #[expect(clippy::cast_possible_truncation, reason = "a truncated digest is still a valid hash")]
        let lower = digest as u64;
        self.0 = lower;
    }
}
