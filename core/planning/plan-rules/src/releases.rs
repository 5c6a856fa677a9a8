//! Decides whether a plan installs or upgrades a Helm release.
//!
//! A release is first planned at its deployed revision. If that plan changes anything of it, the change is an upgrade,
//! and the release is planned again at the next revision, with its hooks. The plan after an apply is therefore empty.

use std::collections::HashMap;

use honey_desired::pod_of;
use honey_model::{
    Address, Desired, Record, State,
    helm::{self, Release, ReleaseResources, Status},
    kube_object,
};
use honey_plan::{Action, Operation, PlanScope, Reason};

type Operations<'a> = HashMap<&'a Address, &'a Operation>;

/// Returns the releases to plan with if the manifests of one were edited, which shows without observing anything.
pub fn advance_edited(desired: &Desired, state: &State, part: Option<&PlanScope>) -> Option<Vec<Release>> {
    let is_edited = |record: &Address| {
        let both = desired.resources.get(record).zip(state.resources.get(record));
        part.is_none_or(|part| part.contains(record))
            && both.is_some_and(|(now, then)| {
                kube_object::object_of(&now.desired) != kube_object::object_of(&then.attributes)
            })
    };
    map_releases(desired, |one| match !one.release.is_due() && one.record.iter().any(is_edited) {
        true => upgrade(&one.release),
        false => one.release.clone(),
    })
}

/// Returns the releases to plan again with, or `None` if `operations` are final.
pub fn advance(desired: &Desired, operations: &[Operation], state: &State) -> Option<Vec<Release>> {
    if desired.releases.is_empty() {
        return None;
    }
    let operations: Operations<'_> = operations.iter().map(|one| (&one.address, one)).collect();
    map_releases(desired, |one| next(one, &operations, state))
}

fn upgrade(release: &Release) -> Release {
    Release { revision: release.revision.saturating_add(1), status: Status::Due, ..release.clone() }
}

/// Returns the result of `next` for each release, or `None` if it changes none.
fn map_releases(desired: &Desired, next: impl Fn(&ReleaseResources) -> Release) -> Option<Vec<Release>> {
    let next: Vec<Release> = desired.releases.iter().map(next).collect();
    next.iter().ne(desired.releases.iter().map(|one| &one.release)).then_some(next)
}

fn next(resources: &ReleaseResources, operations: &Operations<'_>, state: &State) -> Release {
    let ReleaseResources { release, record, objects, hooks, .. } = resources;
    let planned = || objects.iter().chain(hooks).chain(record).filter_map(|address| operations.get(address));
    let is_created = |address| operations.get(address).is_some_and(|one| one.action == Action::Create);
    let is_lost = objects.iter().chain(record).all(is_created)
        && objects.iter().chain(record).any(|address| state.resources.contains_key(address));
    let is_upgrade = match release.status {
        Status::Deployed | Status::Unrecorded => planned().any(|one| is_change(one)),
        Status::Due => !release.is_upgrade() && planned().any(|one| adopts_workload(one)),
        Status::Lost => false,
    };
    match (is_lost, is_upgrade) {
        (true, _) => Release { revision: 1, status: Status::Lost, ..release.clone() },
        (_, true) => upgrade(release),
        _ => release.clone(),
    }
}

/// Returns whether an operation changes the cluster, and not only the state.
fn is_change(operation: &Operation) -> bool {
    matches!(operation.action, Action::Create | Action::Replace) || !operation.changes.is_empty()
}

/// Returns whether an operation takes over a workload that another tool deployed. Its install hooks ran then.
fn adopts_workload(operation: &Operation) -> bool {
    operation.reasons.iter().any(|reason| matches!(reason, Reason::Adoptable { .. }))
        && operation.desired.as_ref().is_some_and(|desired| pod_of(kube_object::object_of(desired)).is_some())
}

/// Returns the records of the due releases that `operations` change. A partial plan must include them and their hooks.
pub fn changed_records(desired: &Desired, operations: &[Operation]) -> Vec<Address> {
    let is_changed = |one: &&ReleaseResources| {
        let has = |address| {
            one.objects.contains(address)
                || one.hooks.contains(address)
                || one.record.as_ref() == Some(address)
        };
        one.release.is_due() && operations.iter().any(|operation| has(&operation.address))
    };
    desired.releases.iter().filter(is_changed).filter_map(|one| one.record.clone()).collect()
}

/// Returns the records of finished hook runs that are not rendered now, such as a Job with a random name. They are left
/// alone until the next upgrade.
pub fn finished_hooks(desired: &Desired, state: &State, instance: &str) -> Vec<Address> {
    if desired.releases.is_empty() {
        return Vec::new();
    }
    let is_finished = |(address, record): &(&Address, &Record)| {
        let release = &record.attributes[helm::RELEASE];
        let is_idle = |one: &ReleaseResources| !one.release.is_due() && *release == one.release.name;
        let is_task = helm::is_task(kube_object::object_of(&record.attributes));
        address.scope() == instance
            && !desired.resources.contains_key(*address)
            && (helm::is_copy(address) || is_task && desired.releases.iter().any(is_idle))
    };
    state.resources.iter().filter(is_finished).map(|(address, _)| address.clone()).collect()
}
