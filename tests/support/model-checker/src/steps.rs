//! A process's next action, one read or write at a time, and its failure handling.

use honey_handoff::{Direction, Effect, HandoffStep, Move, Position, Role, Route, Side, Source};

use crate::{
    guards::{Guard, Guards},
    message::{Change, Message, Object, Plan},
    operator::{Operator, Read},
    volume,
    world::{Next, World},
};

pub(crate) fn next_action(world: &World, index: usize, guards: Guards) -> Option<Next> {
    let mut operator = world.operators[index]?;
    let mut after = Box::new(*world);
    let applies = |step: &HandoffStep| step.applies(operator.plan.source, world.budget.has_volume);
    while operator.route.next().is_some_and(|step| !applies(&step)) {
        operator.route = operator.route.advance();
    }
    let Some(step) = operator.route.next() else {
        after.operators[index] = None;
        // Finishing a move archives its journal.
        if after.unfinished == Some(operator.plan) {
            after.unfinished = None;
        }
        return Some(Next::Advances(after));
    };
    let Some(effect) = guards.effect(step, operator.plan.source, operator.effect) else {
        after.operators[index] = Some(operator.with_route(operator.route.advance()));
        return Some(Next::Advances(after));
    };
    let done = Operator { effect: operator.effect + 1, read: Read::Nothing, ..operator };
    let with_read = |read| Operator { read, ..operator };
    let mut with_operator = |operator| {
        after.operators[index] = Some(operator);
        after.clone()
    };
    let path = operator.plan.path;
    Some(match effect {
        Effect::Record(change) => match operator.read {
            Read::Object(object, _, is_current) => Next::Sends(
                Message { object, change: Change::Role(path.role_after(change)), is_current },
                with_operator(done),
            ),
            _ => {
                let position = path.position(&world.role);
                if position == change.resulting_position() {
                    Next::Advances(with_operator(done))
                } else if change.is_allowed_at(position) {
                    Next::Advances(with_operator(with_read(Read::Object(Object::Record, 0, true))))
                } else {
                    Next::Fails
                }
            }
        },
        Effect::CloseGuard(side) | Effect::OpenGuard(side) => {
            let instance = operator.instance(side);
            let cluster = world.clusters[usize::from(instance)];
            let open = matches!(effect, Effect::OpenGuard(_));
            match operator.read {
                _ if !cluster.reachable => Next::Fails,
                Read::Snapshot { .. } => Next::Fails,
                Read::Nothing if open => match active_epoch(world, instance) {
                    Some(epoch) => Next::Advances(with_operator(with_read(Read::Role(epoch)))),
                    None => Next::Fails,
                },
                Read::Nothing => {
                    Next::Advances(with_operator(with_read(Read::Role(operator.epoch(Side::Target)))))
                }
                Read::Role(epoch) if cluster.epoch > epoch && guards.has(Guard::EpochIsCompared) => {
                    Next::Fails
                }
                Read::Role(epoch) => Next::Advances(with_operator(with_read(Read::Object(
                    Object::Guard(instance),
                    epoch,
                    true,
                )))),
                Read::Object(object, epoch, is_current) => Next::Sends(
                    Message { object, change: Change::Guard { epoch, open }, is_current },
                    with_operator(done),
                ),
            }
        }
        Effect::Stop(side) | Effect::Start(side) | Effect::WriteEpoch(side) => {
            let instance = operator.instance(side);
            let cluster = world.clusters[usize::from(instance)];
            let starts = matches!(effect, Effect::Start(_));
            match operator.read {
                _ if !cluster.reachable => Next::Fails,
                Read::Snapshot { .. } => Next::Fails,
                Read::Nothing if starts => match active_epoch(world, instance) {
                    Some(epoch) => Next::Advances(with_operator(with_read(Read::Role(epoch)))),
                    None => Next::Fails,
                },
                Read::Nothing => {
                    let side = if matches!(effect, Effect::Stop(_)) { Side::Target } else { side };
                    Next::Advances(with_operator(with_read(Read::Role(operator.epoch(side)))))
                }
                Read::Role(epoch)
                    if cluster.singleton_epoch > epoch && guards.has(Guard::EpochIsCompared) =>
                {
                    Next::Fails
                }
                Read::Role(_)
                    if starts
                        && world.has_terminating(instance, guards)
                        && guards.has(Guard::StartAwaitsEnd) =>
                {
                    Next::Waits
                }
                Read::Role(epoch) => Next::Advances(with_operator(with_read(Read::Object(
                    Object::Singleton(instance),
                    epoch,
                    true,
                )))),
                Read::Object(object, epoch, is_current) => {
                    let change = match effect {
                        Effect::WriteEpoch(_) => Change::Marked { epoch },
                        _ => Change::Desired { desired: starts, epoch },
                    };
                    Next::Sends(Message { object, change, is_current }, with_operator(done))
                }
            }
        }
        Effect::AwaitStopped(side) | Effect::AwaitTerminating(side) | Effect::AwaitReady(side) => {
            let instance = operator.instance(side);
            let cluster = world.clusters[usize::from(instance)];
            let ended = !world.has_terminating(instance, guards);
            let holds = match effect {
                Effect::AwaitStopped(_) => ended && !cluster.running,
                Effect::AwaitTerminating(_) => ended,
                _ => cluster.running,
            };
            match cluster.reachable {
                false => Next::Fails,
                true if holds => Next::Advances(with_operator(done)),
                true => Next::Waits,
            }
        }
        Effect::PowerOff(side) => {
            let mut then = with_operator(done);
            then.cluster(operator.instance(side)).power_off();
            Next::Advances(then)
        }
        Effect::CopyVolumes(stage) => volume::copy(world, index, operator, stage, guards),
        Effect::SwapDns(_) | Effect::VerifyDns(_) => Next::Advances(with_operator(done)),
    })
}

/// Returns the recorded epoch if `instance` is active.
fn active_epoch(world: &World, instance: u8) -> Option<u8> {
    match world.role {
        Role::At { instance: active, epoch } if active == instance => u8::try_from(epoch).ok(),
        _ => None,
    }
}

/// Handles a process's failure: it rolls back before the point of no return; otherwise it exits and must be resumed.
pub(crate) fn handle_failure(world: &World, index: usize, guards: Guards) -> World {
    let mut after = *world;
    let Some(operator) = world.operators[index] else { return after };
    let position = operator.plan.path.position(&world.role);
    let rolls_back = match guards.has(Guard::NoReturn) {
        true => operator.route.can_roll_back(),
        false => operator.route.direction() == Direction::Forward,
    };
    let back = if rolls_back { Route::rollback_from(position) } else { None };
    after.operators[index] = back.map(|route| operator.with_route(route));
    after
}

/// Restarts the process's current effect from its first read.
pub(crate) fn retry_effect(world: &World, index: usize) -> World {
    let mut after = *world;
    after.operators[index] =
        world.operators[index].map(|operator| Operator { read: Read::Nothing, ..operator });
    after
}

/// Returns the move to resume: from the journal or, failing that, from a mid-move record.
pub(crate) fn unfinished_move(world: &World) -> Option<Plan> {
    world.unfinished.or(match world.role {
        Role::Moving { from, to, epoch, .. } => {
            Some(Plan { path: Move { from, to, epoch }, source: Source::Answers })
        }
        Role::At { .. } => None,
    })
}

pub(crate) fn position(world: &World, plan: Plan) -> Position {
    plan.path.position(&world.role)
}
