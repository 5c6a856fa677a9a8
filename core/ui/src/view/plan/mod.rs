//! Renders a plan: its operations, their field changes and their reasons.

mod created;
mod difference;
mod fold;
mod human;
mod json;
mod leaf;
mod markdown;
mod merge_key;
mod multiline;
mod path;
mod reason;
mod rows;
mod secret;
mod size;
mod stale;
mod standby;
mod tags;
mod value;
mod why;

use honey_model::{Active, StandbyReadiness};
use honey_plan::{Action, Plan};
use serde::Serialize;

use super::role::InstanceRole;

pub use difference::RevisionDiff;
pub use human::{human, summary};
pub use json::{Document, document};
pub use markdown::markdown;
pub use reason::reason;
pub use stale::stale_plan_error;
pub use why::why;

const BUILTIN_DRIVER: &str = "honey";

/// Additional information shown with a plan.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Estimate {
    /// One line per billed item, such as `3 x cx22: 11.97 EUR per month`.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub prices: Vec<String>,
    /// The minimum number of vendor API calls needed to apply the plan.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub vendor_calls: Option<u64>,
    /// The active instance while this plan is applied; `None` uses the one in the plan.
    #[serde(skip)]
    pub effective: Option<Active>,
    /// The readiness of each standby, if it was checked.
    #[serde(skip)]
    pub standbys: Vec<StandbyReadiness>,
}

impl Estimate {
    /// Returns the role of the plan's instance.
    pub fn role(&self, plan: &Plan) -> InstanceRole {
        InstanceRole::resolve(&plan.instance, &plan.active, self.effective.as_ref().unwrap_or(&plan.active))
    }
}

/// The level of detail to render.
#[derive(Clone, Copy, Debug, Default)]
pub struct Detail {
    /// Shows every object and field, without folding or truncation.
    pub all_fields: bool,
    /// Lists the addresses of unchanged resources.
    pub unchanged: bool,
}

/// Counts the operations per action.
pub fn count_actions(plan: &Plan) -> [(Action, usize); 6] {
    let all =
        [Action::Create, Action::Adopt, Action::Update, Action::Replace, Action::Delete, Action::Forget];
    all.map(|action| (action, plan.operations.iter().filter(|operation| operation.action == action).count()))
}
