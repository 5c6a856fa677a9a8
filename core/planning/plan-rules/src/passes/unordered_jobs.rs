//! Makes the updates of running workloads wait for the Jobs that declare no order, since one of them may be a migration.
//! A running workload keeps serving such a Job. A new one does not wait, because the Job may need it.

use honey_model::Address;

use crate::context::{Context, Draft};

pub(super) fn order(context: &Context<'_>, draft: &mut Draft<'_>) {
    let Draft { desired, observed, known, .. } = draft;
    let is_planned = |job: &&Address| context.part.is_none_or(|part| part.contains(job));
    let is_running = |one: &&Address| known.resources.contains_key(*one) && observed.found(one).is_some();
    for address in desired.updated_after_jobs.iter().filter(is_running) {
        if let Some(workload) = desired.resources.get_mut(address) {
            workload.after.extend(desired.unordered_jobs.iter().filter(is_planned).cloned());
        }
    }
}
