//! Overrides the decision for resources, such as Helm hooks, that are applied on an event instead of on a difference.

use honey_model::{Observation, Run};

use crate::{Action, Reason, decide::Decision, table::Node};

/// Returns the decision that the resource's [`Run`] requires.
pub(crate) fn decide(node: &Node<'_>, decision: Decision) -> Decision {
    let is_found = matches!(node.observation, Some(Observation::Found(_)));
    match (node.desired.map(|desired| desired.lifecycle.run).unwrap_or_default(), decision) {
        (Run::Never, _) => Decision::Keep,
        (Run::IfMissing, _) if is_found => Decision::Keep,
        (Run::Reapply, Decision::Keep) => Decision::act(Action::Update, Reason::RunsAgain),
        (Run::Recreate, Decision::Keep) => Decision::act(Action::Replace, Reason::RunsAgain),
        (Run::Recreate, Decision::Act { changes, .. }) if is_found => {
            Decision::Act { action: Action::Replace, changes, reasons: vec![Reason::RunsAgain] }
        }
        (Run::Recreate, Decision::Act { action, changes, .. }) if node.record.is_some() => {
            Decision::Act { action, changes, reasons: vec![Reason::RunsAgain] }
        }
        (_, decision) => decision,
    }
}
