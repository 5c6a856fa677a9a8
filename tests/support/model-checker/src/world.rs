//! The model's state, limited to what the safety of singletons and volumes depends on, so that it can be explored exhaustively.

use honey_handoff::Role;

use crate::{
    guards::{Guard, Guards},
    message::{Change, Message, Object, Plan},
    operator::Operator,
};

/// How often each event may occur.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Scenario {
    /// Moves that operators start.
    pub moves: u8,
    /// Commands started while another process is frozen and presumed dead.
    pub takeovers: u8,
    /// Messages that arrive late, or twice.
    pub late_messages: u8,
    /// Manual scale-ups of the singleton.
    pub manual_scale_ups: u8,
    /// Force-deletions of pods whose containers keep running.
    pub force_deletions: u8,
    /// Times that a cluster becomes temporarily unreachable.
    pub outages: u8,
    /// Restores of the state, its journals or a cluster from a backup taken initially or during the first move.
    pub restores: u8,
    /// Whether the start gate is enabled. Nothing else stops a returning cluster from starting its singleton.
    pub start_gate: bool,
    /// Whether the singleton is a `CronJob`, whose current Job runs to completion after suspension.
    pub is_cron_job: bool,
    /// Whether the singleton writes to a volume that moves with it.
    pub has_volume: bool,
}

/// One move and no faults.
const NO_FAULTS: Scenario = Scenario {
    moves: 1,
    takeovers: 0,
    late_messages: 0,
    manual_scale_ups: 0,
    force_deletions: 0,
    outages: 0,
    restores: 0,
    start_gate: false,
    is_cron_job: false,
    has_volume: false,
};

/// The named scenarios, each sized to be explored in seconds.
pub const SCENARIOS: &[(&str, Scenario)] = &[
    (
        "manual scale-up and force-deletion",
        Scenario { moves: 2, manual_scale_ups: 2, force_deletions: 1, ..NO_FAULTS },
    ),
    (
        "an operator freezes and another takes over",
        Scenario { moves: 2, takeovers: 2, manual_scale_ups: 1, ..NO_FAULTS },
    ),
    (
        "a message arrives late, or twice",
        Scenario { moves: 2, takeovers: 1, late_messages: 1, manual_scale_ups: 1, ..NO_FAULTS },
    ),
    (
        "a cluster is temporarily unreachable",
        Scenario { moves: 2, takeovers: 1, outages: 1, start_gate: true, ..NO_FAULTS },
    ),
    (
        "the state or a cluster is restored from a backup",
        Scenario { moves: 2, manual_scale_ups: 1, restores: 1, ..NO_FAULTS },
    ),
    (
        "the state is restored while the target is unreachable",
        Scenario { moves: 2, manual_scale_ups: 1, outages: 1, restores: 1, start_gate: true, ..NO_FAULTS },
    ),
    (
        "a suspended CronJob's Job runs to completion",
        Scenario { moves: 2, takeovers: 1, manual_scale_ups: 1, is_cron_job: true, ..NO_FAULTS },
    ),
    (
        "a volume moves while an operator freezes",
        Scenario { moves: 2, takeovers: 1, manual_scale_ups: 1, has_volume: true, ..NO_FAULTS },
    ),
    (
        "a volume moves while a cluster is unreachable",
        Scenario { moves: 2, outages: 1, start_gate: true, has_volume: true, ..NO_FAULTS },
    ),
];

impl Scenario {
    /// Returns whether `guard` can affect this scenario.
    pub(crate) fn depends_on(self, guard: Guard) -> bool {
        match guard {
            Guard::ContainersAreCounted => self.force_deletions > 0,
            Guard::FinalCopy | Guard::RestoreHoldsLock => self.has_volume,
            Guard::PowerIsCut => self.outages > 0,
            Guard::StartIsFenced => self.start_gate,
            Guard::TargetIsHeard => self.restores > 0 && self.outages > 0,
            Guard::ClusterEpochCheck | Guard::NoReturn | Guard::RecoveryCloses | Guard::RestoreIsHeld => {
                self.restores > 0
            }
            _ => true,
        }
    }
}

pub(crate) const INITIAL_ROLE: Role<u8> = Role::At { instance: 0, epoch: 1 };

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Cluster {
    /// The guard's epoch, and whether it allows singletons to start.
    pub(crate) epoch: u8,
    pub(crate) open: bool,
    /// Whether the singleton should run, and the epoch last written to it.
    pub(crate) desired: bool,
    pub(crate) singleton_epoch: u8,
    pub(crate) running: bool,
    /// Whether a terminating pod is still running.
    pub(crate) terminating: bool,
    /// Whether a container still runs after its pod was force-deleted.
    pub(crate) orphaned: bool,
    pub(crate) reachable: bool,
    pub(crate) powered: bool,
    /// Whether its volume has every acknowledged write.
    pub(crate) has_all_writes: bool,
}

impl Cluster {
    pub(crate) fn new(active: bool) -> Self {
        Self {
            epoch: 1,
            open: active,
            desired: active,
            singleton_epoch: 0,
            running: active,
            terminating: false,
            orphaned: false,
            reachable: true,
            powered: true,
            has_all_writes: active,
        }
    }

    /// Returns whether a container is terminating or about to be terminated.
    pub(crate) fn has_terminating(&self, guards: Guards) -> bool {
        self.terminating
            || (self.orphaned && guards.has(Guard::ContainersAreCounted))
            || (self.running && !self.desired)
    }

    /// Returns whether honey considers the singleton running here, which includes one that is only desired.
    pub(crate) fn has_singleton(&self) -> bool {
        self.desired || self.containers() > 0
    }

    pub(crate) fn containers(&self) -> u8 {
        u8::from(self.running) + u8::from(self.terminating) + u8::from(self.orphaned)
    }

    /// Stops everything immediately. Lease expiry is equivalent to a power cut followed by an instant return.
    pub(crate) fn power_off(&mut self) {
        (self.running, self.terminating, self.orphaned) = (false, false, false);
        (self.powered, self.reachable) = (false, false);
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct World {
    pub(crate) role: Role<u8>,
    pub(crate) unfinished: Option<Plan>,
    pub(crate) clusters: [Cluster; 2],
    pub(crate) operators: [Option<Operator>; 2],
    pub(crate) late: Option<Message>,
    pub(crate) budget: Scenario,
}

impl World {
    /// Creates the initial state: the first cluster is active and the second is its standby.
    pub(crate) fn new(scenario: Scenario, guards: Guards) -> Self {
        let mut standby = Cluster::new(false);
        standby.open = !guards.has(Guard::TargetIsClosed);
        Self {
            role: INITIAL_ROLE,
            unfinished: None,
            clusters: [Cluster::new(true), standby],
            operators: [None; 2],
            late: None,
            budget: scenario,
        }
    }

    /// Returns the epoch in the state's record. A `u8` suffices, as scenarios have few moves.
    pub(crate) fn epoch(&self) -> u8 {
        let (Role::At { epoch, .. } | Role::Moving { epoch, .. }) = self.role;
        u8::try_from(epoch).unwrap_or(u8::MAX)
    }

    pub(crate) fn cluster(&mut self, cluster: u8) -> &mut Cluster {
        &mut self.clusters[usize::from(cluster)]
    }

    /// Returns whether a start must wait for a terminating pod. Never for a `CronJob`, which takes its running Job back
    /// over.
    pub(crate) fn has_terminating(&self, cluster: u8, guards: Guards) -> bool {
        !self.budget.is_cron_job && self.clusters[usize::from(cluster)].has_terminating(guards)
    }

    /// Returns the number of running singleton containers in all clusters.
    pub(crate) fn containers(&self) -> u8 {
        self.clusters.iter().map(Cluster::containers).sum()
    }

    /// Delivers a write and returns whether it was accepted.
    pub(crate) fn deliver(&mut self, message: Message, guards: Guards) -> bool {
        let Message { object, change, is_current } = message;
        let is_compared = guards.has(match object {
            Object::Record => Guard::RecordIsSwapped,
            Object::Guard(_) => Guard::GuardIsSwapped,
            Object::Singleton(_) => Guard::SingletonIsSwapped,
        });
        if (!is_current && is_compared) || !self.allows(object, change) {
            return false;
        }
        match (object, change) {
            (_, Change::Role(role)) => self.role = role,
            (Object::Guard(cluster), Change::Guard { epoch, open }) => {
                let cluster = self.cluster(cluster);
                if (cluster.epoch, cluster.open) == (epoch, open) {
                    return true;
                }
                (cluster.epoch, cluster.open) = (epoch, open);
            }
            (Object::Singleton(cluster), Change::Desired { desired, epoch }) => {
                let cluster = self.cluster(cluster);
                (cluster.desired, cluster.singleton_epoch) = (desired, epoch);
            }
            (Object::Singleton(cluster), Change::Marked { epoch }) => {
                self.cluster(cluster).singleton_epoch = epoch;
            }
            _ => {}
        }
        self.invalidate_reads(object);
        true
    }

    /// Returns whether the cluster is reachable and its guard admits the change.
    pub(crate) fn allows(&self, object: Object, change: Change) -> bool {
        let (Object::Guard(cluster) | Object::Singleton(cluster)) = object else { return true };
        let cluster = &self.clusters[usize::from(cluster)];
        let starts = matches!(change, Change::Desired { desired: true, .. });
        cluster.reachable && (!starts || cluster.desired || cluster.open)
    }

    /// Marks all reads of `object`, and writes in flight to it, as stale.
    pub(crate) fn invalidate_reads(&mut self, object: Object) {
        for operator in self.operators.iter_mut().flatten() {
            operator.invalidate_read(object);
        }
        if let Some(late) = self.late.as_mut().filter(|late| late.object == object) {
            late.is_current = false;
        }
    }
}

/// A process's next action.
pub(crate) enum Next {
    /// A local or atomic step.
    Advances(Box<World>),
    /// Sends a write. The world is the one after a successful response, without the write applied.
    Sends(Message, Box<World>),
    /// Blocks until the world changes.
    Waits,
    /// Gets no response, or an error.
    Fails,
}
