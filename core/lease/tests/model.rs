//! Everything that can happen between a worker that asks and a name that changes: answers that come late or never,
//! name servers that lag behind, containers that start again. However it goes, nothing runs any more when whoever took
//! over has waited.

use std::{collections::HashSet, time::Duration};

use honey_lease::{FenceStatus, Lease, Order};

/// Seconds.
const LENGTH: u64 = 8;
/// When a failover changes the name.
const CHANGED: u64 = 5;
/// How long a name server may still tell what it told before.
const LAG: u64 = 3;
/// When another worker may start.
const OVER: u64 = CHANGED + LAG + LENGTH;

/// From when on an answer counts.
#[derive(Clone, Copy, PartialEq)]
enum Counts {
    FromQuestion,
    FromAnswer,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Question {
    None,
    Asked { at: u64 },
    Answered { at: u64, says: FenceStatus },
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct World {
    now: u64,
    lease: Lease,
    /// It does not end by itself, whatever it is told.
    runs: bool,
    question: Question,
}

impl World {
    /// A container that has just started.
    fn new(now: u64) -> Self {
        let lease = Lease::new(Duration::from_secs(LENGTH));
        Self { now, lease, runs: false, question: Question::None }
    }

    /// The program does what is due.
    fn settled(mut self) -> Self {
        while let Some(order) = self.lease.due(Duration::from_secs(self.now)) {
            match order {
                Order::Start => self.runs = true,
                Order::End => {}
                Order::Kill => return Self::new(self.now),
            }
        }
        self
    }

    /// What can happen in this second, and then in the next one.
    fn following(self, counts: Counts) -> Vec<Self> {
        let mut all = vec![Self { now: self.now + 1, ..self }];
        let with = |question| Self { question, ..self };
        match self.question {
            Question::None => all.push(with(Question::Asked { at: self.now })),
            Question::Asked { at } => {
                all.push(with(Question::None));
                if self.now < CHANGED + LAG {
                    all.push(with(Question::Answered { at, says: FenceStatus::MayStart }));
                }
                if self.now >= CHANGED {
                    all.push(with(Question::Answered { at, says: FenceStatus::Fenced }));
                }
            }
            Question::Answered { at, says } => {
                let asked = if counts == Counts::FromQuestion { at } else { self.now };
                let mut after = with(Question::None);
                after.lease.hear(Duration::from_secs(asked), says);
                all.push(after);
            }
        }
        all.into_iter().map(Self::settled).collect()
    }
}

/// The last second in which the worker runs, however it goes.
fn last(counts: Counts) -> u64 {
    let mut found = HashSet::from([World::new(0)]);
    let mut open: Vec<World> = found.iter().copied().collect();
    while let Some(world) = open.pop() {
        let following = world.following(counts).into_iter().filter(|world| world.now <= OVER + LENGTH);
        open.extend(following.filter(|world| found.insert(*world)));
    }
    assert!(found.len() > 1_000, "only {} states: something keeps it from beginning", found.len());
    found.iter().filter(|world| world.runs).map(|world| world.now).max().unwrap_or_default()
}

#[test]
fn nothing_runs_any_more_when_another_one_may_start() {
    let last = last(Counts::FromQuestion);
    assert!(last < OVER, "it runs in second {last}, and another one from {OVER} on");
    assert!(last + 2 >= OVER, "nobody waits for nothing: it was over after second {last}");
}

#[test]
fn an_answer_that_counted_from_when_it_came_would_give_two() {
    assert!(last(Counts::FromAnswer) >= OVER);
}
