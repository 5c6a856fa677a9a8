//! A volume that the singleton writes to. It writes whenever it runs, so any other copy is outdated from then on.

use honey_handoff::{CopyStage, Position, Source};

use crate::{
    guards::{Guard, Guards},
    operator::{Operator, Read},
    world::{Next, World},
};

/// Performs the next half of a copy: the backup on the source, or the restore on the target.
pub(crate) fn copy(
    world: &World,
    index: usize,
    operator: Operator,
    stage: CopyStage,
    guards: Guards,
) -> Next {
    let (path, mut after) = (operator.plan.path, *world);
    let done = Operator { effect: operator.effect + 1, read: Read::Nothing, ..operator };
    let is_failover = operator.plan.source == Source::Silent;
    let expected = if stage == CopyStage::Early { Position::NotStarted } else { Position::Forward };
    let is_in_time = path.position(&world.role) == expected;
    let next = match operator.read {
        Read::Nothing if stage == CopyStage::Early && !is_in_time => done,
        _ if operator.has_lost_lock && guards.has(Guard::RestoreHoldsLock) => return Next::Fails,
        Read::Nothing if !is_in_time => return Next::Fails,
        Read::Nothing => {
            let source = world.clusters[usize::from(path.from)];
            if !source.reachable && !is_failover {
                return Next::Fails;
            }
            // In a failover, the operator has accepted the loss of the writes since the last backup.
            Operator { read: Read::Snapshot { is_current: source.has_all_writes || is_failover }, ..operator }
        }
        _ if !world.clusters[usize::from(path.to)].reachable => return Next::Fails,
        // The restore's pod does not start next to a writer.
        _ if world.clusters[usize::from(path.to)].containers() > 0 => return Next::Waits,
        read => {
            after.cluster(path.to).has_all_writes = read == Read::Snapshot { is_current: true };
            done
        }
    };
    after.operators[index] = Some(next);
    Next::Advances(Box::new(after))
}

/// Outdates every copy of the volume but the one that a running singleton uses.
pub(crate) fn write(world: &mut World) {
    for writer in 0..world.clusters.len() {
        if world.budget.has_volume && world.clusters[writer].containers() > 0 {
            world.clusters[1 - writer].has_all_writes = false;
            for operator in world.operators.iter_mut().flatten() {
                if let Read::Snapshot { is_current } = &mut operator.read {
                    *is_current = false;
                }
            }
        }
    }
}

/// Returns whether a singleton runs on a volume that lacks an acknowledged write.
pub(crate) fn has_lost_writes(world: &World) -> bool {
    world.budget.has_volume && world.clusters.iter().any(|one| one.containers() > 0 && !one.has_all_writes)
}
