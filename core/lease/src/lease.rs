//! When the command may run, by what was heard and a clock that never goes back. Pure.

use std::time::Duration;

use crate::fence_status::FenceStatus;

/// What has to be done with the command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// Start it.
    Start,
    /// Tell it to end.
    End,
    /// End it now, and everything that it left behind.
    Kill,
}

/// A lease. Times are since any one moment, by one clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Lease {
    length: Duration,
    /// From then on nothing may run.
    until: Duration,
    command: CommandState,
    /// Whether only the start depends on it.
    is_for_start: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum CommandState {
    Waits,
    Runs,
    /// It was told to end. What is heard later gives it no more time: it may have stopped to work already.
    Ends {
        by: Duration,
    },
}

impl Lease {
    /// One that nobody has given yet. Its last quarter is for the command to end in.
    pub fn new(length: Duration) -> Self {
        Self { length, until: Duration::ZERO, command: CommandState::Waits, is_for_start: false }
    }

    /// A start fence: the command starts as it does under a lease of this length, and nothing ends it.
    pub fn for_start(length: Duration) -> Self {
        Self { is_for_start: true, ..Self::new(length) }
    }

    /// Whether any answer can still change something.
    pub fn listens(&self) -> bool {
        !self.is_for_start || self.command == CommandState::Waits
    }

    /// Takes an answer. It counts from when its question was `asked`: it may have been on its way for long.
    pub fn hear(&mut self, asked: Duration, says: FenceStatus) {
        self.until = match says {
            FenceStatus::MayStart => self.until.max(asked + self.length),
            FenceStatus::Fenced => self.until.min(asked + self.length / 4),
        };
    }

    /// What has to be done at this time, if anything; to be asked again until there is nothing.
    pub fn due(&mut self, now: Duration) -> Option<Order> {
        let is_short = now + self.length / 4 >= self.until;
        let (command, order) = match self.command {
            CommandState::Waits if !is_short => (CommandState::Runs, Order::Start),
            CommandState::Runs if is_short && !self.is_for_start => {
                (CommandState::Ends { by: self.until }, Order::End)
            }
            CommandState::Ends { by } if now >= by => (self.command, Order::Kill),
            _ => return None,
        };
        self.command = command;
        Some(order)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{FenceStatus, Lease, Order};

    fn at(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    /// A command that was started at second 100, with an answer to a question of that second.
    fn started() -> Lease {
        let mut lease = Lease::new(at(40));
        assert_eq!(lease.due(at(99)), None, "nobody has said anything");
        lease.hear(at(100), FenceStatus::MayStart);
        assert_eq!((lease.due(at(100)), lease.due(at(100))), (Some(Order::Start), None));
        lease
    }

    #[test]
    fn silence_ends_the_command_within_the_lease() {
        let mut lease = started();
        lease.hear(at(105), FenceStatus::MayStart);
        assert_eq!(lease.due(at(134)), None);
        assert_eq!((lease.due(at(135)), lease.due(at(135))), (Some(Order::End), None));
        lease.hear(at(136), FenceStatus::MayStart);
        assert_eq!((lease.due(at(144)), lease.due(at(145))), (None, Some(Order::Kill)), "it had its chance");
        let mut frozen = started();
        assert_eq!((frozen.due(at(900)), frozen.due(at(900))), (Some(Order::End), Some(Order::Kill)));
    }

    #[test]
    fn a_takeover_ends_it_at_once_and_keeps_the_next_one_from_starting() {
        let mut lease = started();
        lease.hear(at(110), FenceStatus::Fenced);
        assert_eq!((lease.due(at(110)), lease.due(at(120))), (Some(Order::End), Some(Order::Kill)));
        let mut next = Lease::new(at(40));
        next.hear(at(121), FenceStatus::Fenced);
        assert_eq!(next.due(at(121)), None);
    }

    #[test]
    fn a_start_fence_waits_for_a_yes_and_ends_nothing() {
        let mut fence = Lease::for_start(at(40));
        assert_eq!(fence.due(at(900)), None, "silence is no yes");
        fence.hear(at(900), FenceStatus::Fenced);
        assert_eq!(fence.due(at(900)), None);
        fence.hear(at(901), FenceStatus::MayStart);
        assert_eq!((fence.due(at(990)), fence.listens()), (None, true), "it was long on its way");
        fence.hear(at(991), FenceStatus::MayStart);
        assert_eq!((fence.due(at(991)), fence.listens()), (Some(Order::Start), false));
        fence.hear(at(992), FenceStatus::Fenced);
        assert_eq!((fence.due(at(992)), fence.due(at(9000))), (None, None));
        assert!(started().listens(), "a lease goes on asking");
    }

    #[test]
    fn an_answer_that_was_long_on_its_way_is_an_old_one() {
        let mut lease = Lease::new(at(40));
        lease.hear(at(100), FenceStatus::MayStart);
        assert_eq!(lease.due(at(130)), None);
    }
}
