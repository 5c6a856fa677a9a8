//! The safeguards. The search disables one at a time to show that each is necessary.

use honey_handoff::{CopyStage, Effect, HandoffStep, Side, Source};
use serde::Serialize;

/// A safeguard against a singleton running twice, or losing a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Guard {
    /// The source's API server rejects starts before its singletons are stopped.
    SourceIsClosed,
    /// The target's API server rejects starts until the target is the active instance.
    TargetIsClosed,
    /// The move waits until the source's singletons have terminated.
    EndIsAwaited,
    /// Running containers are counted, not only pods known to the API server.
    ContainersAreCounted,
    /// A start waits for terminating pods.
    StartAwaitsEnd,
    /// The state's record is updated by compare-and-swap.
    RecordIsSwapped,
    /// A cluster's guard is updated by compare-and-swap.
    GuardIsSwapped,
    /// A singleton is stopped and started by compare-and-swap.
    SingletonIsSwapped,
    /// A rollback writes its epoch to a singleton before checking for terminating pods.
    SingletonIsMarked,
    /// A process with an older epoch cannot change a cluster's guard.
    EpochIsCompared,
    /// An unreachable cluster is powered off.
    PowerIsCut,
    /// The start gate: a container looks up the active instance before it starts.
    StartIsFenced,
    /// Each command first checks every cluster for a newer epoch, because the state may be a restored backup.
    ClusterEpochCheck,
    /// An unfinished move resumes or rolls back only if its target reports whether it is already active.
    TargetIsHeard,
    /// Once the target is active, no failure rolls the run back, regardless of the state.
    NoReturn,
    /// A recovery closes the guard of every instance but the active one.
    RecoveryCloses,
    /// Singletons that a restored cluster must not run are suspended before any workload starts.
    RestoreIsHeld,
    /// A volume is copied again after its writer has stopped.
    FinalCopy,
    /// A volume is restored only by the process that holds the lock.
    RestoreHoldsLock,
}

impl Guard {
    /// Every safeguard.
    pub const ALL: [Self; 19] = [
        Self::SourceIsClosed,
        Self::TargetIsClosed,
        Self::EndIsAwaited,
        Self::ContainersAreCounted,
        Self::StartAwaitsEnd,
        Self::RecordIsSwapped,
        Self::GuardIsSwapped,
        Self::SingletonIsSwapped,
        Self::SingletonIsMarked,
        Self::EpochIsCompared,
        Self::PowerIsCut,
        Self::StartIsFenced,
        Self::ClusterEpochCheck,
        Self::TargetIsHeard,
        Self::NoReturn,
        Self::RecoveryCloses,
        Self::RestoreIsHeld,
        Self::FinalCopy,
        Self::RestoreHoldsLock,
    ];
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Guards {
    pub(crate) missing: Option<Guard>,
}

impl Guards {
    pub(crate) fn has(self, guard: Guard) -> bool {
        self.missing != Some(guard)
    }

    /// Returns effect `number` of a step, skipping the effects of the disabled safeguard.
    pub(crate) fn effect(self, step: HandoffStep, source: Source, number: u8) -> Option<Effect> {
        let effects = step.effects(source).iter().copied();
        effects.filter(|effect| self.is_enabled(*effect)).nth(usize::from(number))
    }

    fn is_enabled(self, effect: Effect) -> bool {
        match effect {
            Effect::CloseGuard(_) => self.has(Guard::SourceIsClosed),
            Effect::AwaitStopped(_) => self.has(Guard::EndIsAwaited),
            Effect::AwaitTerminating(_) => self.has(Guard::StartAwaitsEnd),
            Effect::WriteEpoch(_) => self.has(Guard::SingletonIsMarked),
            Effect::PowerOff(_) => self.has(Guard::PowerIsCut),
            Effect::CopyVolumes(CopyStage::Final) => self.has(Guard::FinalCopy),
            // DNS records affect only routing, never which singleton runs.
            Effect::SwapDns(Side::Source | Side::Target) | Effect::VerifyDns(_) => false,
            _ => true,
        }
    }
}
