//! The operator's options for a plan.

use std::collections::BTreeSet;

use honey_desired::spec::{K3s, SERVER};
use honey_k8s_objects::usage;
use honey_model::{Address, revision::RevisionName};
use honey_plan::{Action, Operation, Plan, Reason, Selection};

/// Options that permit or request more than an ordinary plan.
#[derive(Clone, Debug, Default)]
pub struct PlanOptions {
    /// Protected resources that may be destroyed.
    pub allow_destroy: Vec<Address>,
    /// Resources to replace although they are unchanged. Resources reachable only through them are not observed.
    pub replace: Vec<Address>,
    /// Machines that are planned as if nothing were installed on them. For previews only: such a plan must not be applied.
    pub assume_empty: Vec<Address>,
    /// Leaves changes that switch a machine off to the next apply, because this one repairs a server.
    pub defer_power_off: bool,
    /// Gives a standby the configured images instead of those that the active instance runs.
    pub ahead_of_active: bool,
    /// The revision to roll back to; only its stack is planned.
    pub revision: Option<RevisionName>,
    /// The part to observe and change; `None` selects everything.
    pub only: Option<Selection>,
    /// Resources of that part that are known to need a change, in addition to the selected ones.
    pub changed: Vec<Address>,
    /// Objects whose deletion an earlier plan postponed. They stay out of this plan even if they are no longer in use.
    pub postponed: Vec<Address>,
    /// Changes the objects of Helm releases without upgrading them, so that no hook runs.
    pub without_upgrades: bool,
}

impl PlanOptions {
    /// Returns the options that `plan` was created with, so that replanning observes the same resources.
    pub fn from_plan(plan: &Plan) -> Self {
        let changed =
            |_: &honey_plan::PartialScope| plan.operations.iter().map(|one| one.address.clone()).collect();
        let replaced = plan.operations.iter().filter(|one| one.action == Action::Replace);
        let is_repair = |one: &Operation| {
            one.kind == SERVER
                && one.desired.is_some()
                && one.prior.as_ref().and_then(K3s::ready_of) != Some(true)
        };
        let is_new_cluster = plan.operations.iter().any(|one| one.reasons.contains(&Reason::Initialises));
        Self {
            defer_power_off: !is_new_cluster && plan.operations.iter().any(is_repair),
            // Changes deferred by a server replacement stay deferred when replanning.
            allow_destroy: replaced.map(|one| one.address.clone()).collect(),
            ahead_of_active: plan.ahead_of_active,
            revision: plan.rollback.map(|number| {
                let of = plan.revision.as_ref().map_or(&plan.instance, |revision| &revision.instance);
                RevisionName { instance: of.clone(), number }
            }),
            only: plan.only.as_ref().map(|only| only.names.clone()),
            changed: plan.only.as_ref().map(changed).unwrap_or_default(),
            postponed: postponed(plan),
            ..Self::default()
        }
    }
}

/// Returns the objects that `plan` observed but neither changes nor counts as unchanged, as far as they are of a kind whose
/// deletion can be postponed.
fn postponed(plan: &Plan) -> Vec<Address> {
    let may_be_used =
        |address: &&Address| address.object_kind().is_some_and(|kind| usage::KINDS.contains(&kind));
    let mut left: BTreeSet<&Address> = plan.world.keys().filter(may_be_used).collect();
    for address in plan.operations.iter().map(|operation| &operation.address).chain(&plan.unchanged) {
        left.remove(address);
    }
    left.into_iter().cloned().collect()
}
