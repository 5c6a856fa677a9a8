//! Derives a move's remaining steps from the recorded role alone. Other notes are ignored, because a completed step may
//! have been undone since.

use crate::{HandoffStep, Position};

/// The direction of a route.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Direction {
    /// To the target.
    Forward,
    /// To the source.
    Back,
}

/// The steps that are left of a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Route {
    direction: Direction,
    steps: &'static [HandoffStep],
}

const FORWARD: &[HandoffStep] = &[
    HandoffStep::Precopy,
    HandoffStep::Claim,
    HandoffStep::Freeze,
    HandoffStep::Copy,
    HandoffStep::Swap,
    HandoffStep::Verify,
    HandoffStep::Activate,
    HandoffStep::Thaw,
];
const BACK: &[HandoffStep] =
    &[HandoffStep::TurnBack, HandoffStep::Reactivate, HandoffStep::Restart, HandoffStep::SwapBack];

impl Route {
    /// The complete route to the target.
    pub const PLANNED: Self = Self { direction: Direction::Forward, steps: FORWARD };

    /// Returns the route that continues from `position` in its current direction, or `None` if another move has
    /// happened since.
    pub fn resume_from(position: Position) -> Option<Self> {
        Some(match position {
            Position::NotStarted | Position::Forward => Self::PLANNED,
            // The source may have come back online since.
            Position::AtTarget => {
                Self { direction: Direction::Forward, steps: &[HandoffStep::Freeze, HandoffStep::Thaw] }
            }
            Position::Back => Self { direction: Direction::Back, steps: BACK },
            Position::AtSource => {
                Self { direction: Direction::Back, steps: &[HandoffStep::Restart, HandoffStep::SwapBack] }
            }
            Position::Superseded => return None,
        })
    }

    /// Returns the rollback route from `position`, used after a failure or on request. Returns `None` from the point of
    /// no return onwards, or if another move has happened since.
    pub fn rollback_from(position: Position) -> Option<Self> {
        match position {
            // The source's singletons may have been stopped for the previous move.
            Position::NotStarted => Some(Self { direction: Direction::Back, steps: &[HandoffStep::Restart] }),
            Position::Forward | Position::Back => Some(Self { direction: Direction::Back, steps: BACK }),
            Position::AtSource => Self::resume_from(position),
            Position::AtTarget | Position::Superseded => None,
        }
    }

    /// Whether the remaining steps lead to the target or back to the source.
    pub fn direction(&self) -> Direction {
        self.direction
    }

    /// Returns whether a failure rolls the move back: only on the way to the target, before it is activated. This
    /// ignores the recorded role, which may be a restored copy.
    pub fn can_roll_back(&self) -> bool {
        self.direction == Direction::Forward && self.steps.contains(&HandoffStep::Activate)
    }

    /// The next step; `None` at the end.
    pub fn next(&self) -> Option<HandoffStep> {
        self.steps.first().copied()
    }

    /// The steps that are left, in the order in which they have to be done.
    pub fn steps(&self) -> &'static [HandoffStep] {
        self.steps
    }

    /// Returns the route that remains after the next step.
    #[must_use]
    pub fn advance(self) -> Self {
        Self { steps: self.steps.get(1..).unwrap_or_default(), ..self }
    }
}

#[cfg(test)]
mod tests {
    use super::{Direction, Route};
    use crate::{Effect, HandoffStep, Position, Side, Source};

    const POSITIONS: [Position; 5] =
        [Position::NotStarted, Position::Forward, Position::Back, Position::AtTarget, Position::AtSource];

    /// Applies each step's record changes and checks that singletons start only on the side recorded as active.
    #[test]
    fn routes_reach_their_end_and_start_only_the_active_side() {
        for source in [Source::Answers, Source::Silent] {
            for (position, route) in POSITIONS.into_iter().flat_map(|position| {
                [Route::resume_from(position), Route::rollback_from(position)].map(|route| (position, route))
            }) {
                let Some(mut route) = route else { continue };
                let (begun, mut at) = (position, position);
                while let Some(step) = route.next() {
                    for effect in step.effects(source) {
                        match effect {
                            Effect::Record(change) if change.resulting_position() == at => {}
                            Effect::Record(change) => {
                                assert!(change.is_allowed_at(at), "{begun:?}: {change:?} at {at:?}");
                                at = change.resulting_position();
                            }
                            Effect::OpenGuard(side) | Effect::Start(side) => {
                                let active =
                                    if at == Position::AtTarget { Side::Target } else { Side::Source };
                                assert!(!matches!(at, Position::Forward | Position::Back), "{begun:?}");
                                assert_eq!(*side, active, "{begun:?}: {step:?}");
                            }
                            _ => {}
                        }
                    }
                    route = route.advance();
                }
                let ends = match route.direction() {
                    Direction::Forward => [Position::AtTarget; 2],
                    Direction::Back => [Position::AtSource, Position::NotStarted],
                };
                assert!(ends.contains(&at), "{begun:?} ended at {at:?}");
            }
        }
    }

    #[test]
    fn route_past_point_of_no_return_only_goes_forward() {
        assert_eq!(Route::rollback_from(Position::AtTarget), None);
        assert_eq!(
            Route::resume_from(Position::AtTarget).unwrap().steps(),
            [HandoffStep::Freeze, HandoffStep::Thaw]
        );
        assert_eq!(Route::resume_from(Position::Superseded), None);
        let turn = |position| Route::resume_from(position).unwrap().can_roll_back();
        assert!(turn(Position::Forward) && !turn(Position::AtTarget) && !turn(Position::Back));
    }
}
