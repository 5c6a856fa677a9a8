//! One honey process during a move: its progress and what it has read.

use honey_handoff::{self as handoff, Role, Route, Side};

use crate::message::{Object, Plan};

/// The state of one honey process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Operator {
    pub(crate) plan: Plan,
    pub(crate) route: Route,
    /// Index of the current effect within the next step.
    pub(crate) effect: u8,
    /// What the process read before its next write.
    pub(crate) read: Read,
    /// Whether another process has taken over. Only a copy depends on it, so it is set only if there is a volume.
    pub(crate) has_lost_lock: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Read {
    Nothing,
    /// The epoch under which this cluster may start singletons.
    Role(u8),
    /// The object to write, the epoch, and whether the object is unchanged since it was read.
    Object(Object, u8, bool),
    /// A snapshot of the volume, and whether nothing has been written since.
    Snapshot {
        is_current: bool,
    },
}

impl Operator {
    pub(crate) fn new(plan: Plan, route: Route) -> Self {
        Self { plan, route, effect: 0, read: Read::Nothing, has_lost_lock: false }
    }

    /// Returns this process at the start of `route`.
    pub(crate) fn with_route(self, route: Route) -> Self {
        Self { route, effect: 0, read: Read::Nothing, ..self }
    }

    pub(crate) fn invalidate_read(&mut self, object: Object) {
        if let Read::Object(read, _, is_current) = &mut self.read {
            *is_current &= *read != object;
        }
    }

    pub(crate) fn instance(&self, side: Side) -> u8 {
        match side {
            Side::Source => self.plan.path.from,
            Side::Target => self.plan.path.to,
        }
    }

    /// Returns the epoch at which `side` becomes active. A `u8` suffices, as scenarios have few moves.
    pub(crate) fn epoch(&self, side: Side) -> u8 {
        let change =
            if side == Side::Target { handoff::Change::Activate } else { handoff::Change::Reactivate };
        match self.plan.path.role_after(change) {
            Role::At { epoch, .. } | Role::Moving { epoch, .. } => u8::try_from(epoch).unwrap_or(u8::MAX),
        }
    }
}
