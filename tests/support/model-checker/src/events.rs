//! The model's transitions.

use honey_handoff::{Move, Position, Role, Route, Source};

use crate::{
    guards::{Guard, Guards},
    message::{Message, Object, Plan},
    operator::Operator,
    restore::{self, FIRST_MOVE, is_outdated, recovery_outcomes},
    steps::{handle_failure, next_action, position, retry_effect, unfinished_move},
    volume,
    world::{Next, World},
};

/// A transition, as shown in a counterexample trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Event {
    Steps(usize),
    Crashes(usize),
    LosesMessage(usize),
    SendsTwice(usize),
    LateMessage,
    Cutover(usize),
    Failover(usize),
    Resume(usize),
    Abort(usize),
    Apply(usize),
    ManualScaleUp(usize),
    ForceDelete(usize),
    Kubelet(usize),
    Unreachable(usize),
    Reachable(usize),
    RestoresInitialState,
    RestoresMidMoveState,
    RestoresWithTargetUnreachable,
    LosesJournal,
    RestoresJournal,
    RestoresCluster(u8),
    Recover(usize),
}

/// Returns every successor of `world`, with the event that leads to it.
pub(crate) fn successors(world: &World, guards: Guards) -> Vec<(Event, World)> {
    let mut all = Vec::with_capacity(24);
    if let Some(message) = world.late {
        let mut after = World { late: None, ..*world };
        after.deliver(message, guards);
        all.push((Event::LateMessage, after));
    }
    for index in 0..world.operators.len() {
        match world.operators[index] {
            Some(_) => push_process_events(world, index, guards, &mut all),
            None => push_command_events(world, index, guards, &mut all),
        }
    }
    for cluster in 0..world.clusters.len() {
        push_kubelet_events(world, cluster, guards, &mut all);
        push_external_events(world, cluster, &mut all);
    }
    if world.budget.restores > 0 {
        push_restore_events(world, guards, &mut all);
    }
    for (_, after) in &mut all {
        volume::write(after);
    }
    all
}

fn push_process_events(world: &World, index: usize, guards: Guards, all: &mut Vec<(Event, World)>) {
    // The process can crash at any point and may never be resumed by its operator.
    let mut ended = *world;
    ended.operators[index] = None;
    all.push((Event::Crashes(index), ended));
    match next_action(world, index, guards) {
        None | Some(Next::Waits) => {}
        Some(Next::Advances(after)) => all.push((Event::Steps(index), *after)),
        Some(Next::Fails) => all.push((Event::Steps(index), handle_failure(world, index, guards))),
        Some(Next::Sends(message, after)) => {
            all.push((Event::Steps(index), send(world, index, message, *after, guards)));
            if world.budget.late_messages > 0 && world.late.is_none() {
                let mut lost = handle_failure(world, index, guards);
                (lost.late, lost.budget.late_messages) = (Some(message), world.budget.late_messages - 1);
                all.push((Event::LosesMessage(index), lost));
                let mut twice = send(world, index, message, *after, guards);
                (twice.late, twice.budget.late_messages) = (Some(message), world.budget.late_messages - 1);
                all.push((Event::SendsTwice(index), twice));
            }
        }
    }
}

/// Delivers the message immediately. After a version conflict, the process re-reads and retries.
fn send(world: &World, index: usize, message: Message, mut after: World, guards: Guards) -> World {
    if after.deliver(message, guards) {
        after
    } else if world.allows(message.object, message.change) {
        retry_effect(world, index)
    } else {
        handle_failure(world, index, guards)
    }
}

fn push_command_events(world: &World, index: usize, guards: Guards, all: &mut Vec<(Event, World)>) {
    let mut started = *world;
    if world.operators.iter().any(Option::is_some) {
        if world.budget.takeovers == 0 {
            return;
        }
        started.budget.takeovers -= 1;
        started
            .operators
            .iter_mut()
            .flatten()
            .for_each(|frozen| frozen.has_lost_lock = world.budget.has_volume);
    }
    if guards.has(Guard::ClusterEpochCheck) && is_outdated(world) {
        all.extend(
            recovery_outcomes(&started, guards).into_iter().map(|after| (Event::Recover(index), after)),
        );
        return;
    }
    let with = |plan: Plan, route: Route, started: &World| {
        let mut after = *started;
        after.operators[index] = Some(Operator::new(plan, route));
        after
    };
    if let Some(plan) = unfinished_move(world) {
        started.unfinished = Some(plan);
        let position = position(world, plan);
        let is_target_known = position == Position::AtTarget
            || world.clusters[usize::from(plan.path.to)].reachable
            || !guards.has(Guard::TargetIsHeard);
        match Route::resume_from(position) {
            Some(route) if is_target_known => all.push((Event::Resume(index), with(plan, route, &started))),
            Some(_) => {}
            // Another move has completed, so this one is abandoned.
            None => all.push((Event::Resume(index), World { unfinished: None, ..started })),
        }
        if let Some(route) = Route::rollback_from(position).filter(|_| is_target_known) {
            all.push((Event::Abort(index), with(plan, route, &started)));
        }
        let source = world.clusters[usize::from(plan.path.from)];
        let gone = matches!(position, Position::NotStarted | Position::Forward | Position::Back)
            && !source.reachable;
        if gone && plan.source == Source::Answers {
            let plan = Plan { source: Source::Silent, ..plan };
            let started = World { unfinished: Some(plan), ..started };
            all.push((Event::Failover(index), with(plan, Route::PLANNED, &started)));
        }
        return;
    }
    let Role::At { instance, epoch } = world.role else { return };
    let active = world.clusters[usize::from(instance)];
    if world.budget.moves > 0 {
        let (event, source) = match active.reachable {
            true => (Event::Cutover(index), Source::Answers),
            false => (Event::Failover(index), Source::Silent),
        };
        let plan = Plan { path: Move { from: instance, to: 1 - instance, epoch: epoch + 1 }, source };
        let mut started = World { unfinished: Some(plan), ..started };
        started.budget.moves -= 1;
        all.push((event, with(plan, Route::PLANNED, &started)));
    }
    if let Some((plan, route)) = apply(world) {
        all.push((Event::Apply(index), with(plan, route, &started)));
    }
}

/// Models an apply to the active instance: like the last steps of a rollback, it opens the guard and starts missing
/// singletons.
pub(crate) fn apply(world: &World) -> Option<(Plan, Route)> {
    let Role::At { instance, epoch } = world.role else { return None };
    let path = Move { from: instance, to: 1 - instance, epoch: epoch - 1 };
    Some((Plan { path, source: Source::Answers }, Route::resume_from(Position::AtSource)?))
}

/// Adds the transitions that restore a backup.
fn push_restore_events(world: &World, guards: Guards, all: &mut Vec<(Event, World)>) {
    let mut push = |event, mut after: World| {
        after.budget.restores -= 1;
        all.push((event, after));
    };
    // This scenario only restores while the target is unreachable.
    if world.budget.outages > 0 {
        if world.epoch() > 1 {
            push(Event::RestoresWithTargetUnreachable, restore::state_with_unreachable_target(world));
        }
        return;
    }
    push(Event::RestoresInitialState, restore::state(world, false));
    push(Event::LosesJournal, World { unfinished: None, ..*world });
    // A backup of the first move exists only once that move has started.
    if world.epoch() > 1 {
        push(Event::RestoresMidMoveState, restore::state(world, true));
        push(Event::RestoresJournal, World { unfinished: Some(FIRST_MOVE), ..*world });
    }
    // A cluster restore takes the lock and requires that no run is unfinished.
    if world.unfinished.is_none() && world.operators.iter().all(Option::is_none) {
        for cluster in [0, 1] {
            push(Event::RestoresCluster(cluster), restore::cluster(world, cluster, guards));
        }
    }
}

/// Adds the transitions that reconcile pods with the desired state, without waiting for terminating pods.
pub(crate) fn push_kubelet_events(
    world: &World,
    number: usize,
    guards: Guards,
    all: &mut Vec<(Event, World)>,
) {
    let cluster = world.clusters[number];
    let mut after = |change: &dyn Fn(&mut crate::world::Cluster)| {
        let mut after = *world;
        change(&mut after.clusters[number]);
        all.push((Event::Kubelet(number), after));
    };
    if !cluster.powered {
        return;
    }
    let may_start = !(world.budget.start_gate && guards.has(Guard::StartIsFenced))
        || matches!(world.role, Role::At { instance, .. } if usize::from(instance) == number);
    if cluster.desired && !cluster.running && may_start {
        after(&|cluster| cluster.running = true);
    }
    if !cluster.desired && cluster.running && !cluster.terminating {
        let is_terminating = !world.budget.is_cron_job;
        after(&|cluster| (cluster.running, cluster.terminating) = (false, is_terminating));
    }
    if cluster.terminating {
        after(&|cluster| cluster.terminating = false);
    }
    if cluster.orphaned {
        after(&|cluster| cluster.orphaned = false);
    }
}

fn push_external_events(world: &World, number: usize, all: &mut Vec<(Event, World)>) {
    let cluster = world.clusters[number];
    let mut push = |event, change: &dyn Fn(&mut World)| {
        let mut after = *world;
        change(&mut after);
        all.push((event, after));
    };
    if world.budget.manual_scale_ups > 0 && cluster.reachable && cluster.open && !cluster.desired {
        push(Event::ManualScaleUp(number), &|after| {
            after.budget.manual_scale_ups -= 1;
            after.clusters[number].desired = true;
            after.invalidate_reads(Object::Singleton(u8::try_from(number).unwrap_or_default()));
        });
    }
    if world.budget.force_deletions > 0 && cluster.reachable && cluster.terminating && !cluster.orphaned {
        push(Event::ForceDelete(number), &|after| {
            after.budget.force_deletions -= 1;
            (after.clusters[number].terminating, after.clusters[number].orphaned) = (false, true);
        });
    }
    if world.budget.outages > 0 && world.budget.restores == 0 && cluster.reachable {
        push(Event::Unreachable(number), &|after| {
            after.budget.outages -= 1;
            after.clusters[number].reachable = false;
        });
    }
    if !cluster.reachable {
        push(Event::Reachable(number), &|after| {
            (after.clusters[number].reachable, after.clusters[number].powered) = (true, true);
        });
    }
}
