//! Decides which Helm hooks run in a plan, and puts them around the ordinary objects of their release.

use std::collections::BTreeSet;

use honey_desired::{AFTER_RELEASE, pod_of, used_by_pods};
use honey_k8s_objects::{active_only, annotations::has_phase};
use honey_model::{
    Address, Run,
    helm::{self, HookStep, Release, Stage, Status},
    kube_object,
    kubernetes::NO_NAMESPACE,
};
use honey_stack::{JOBS, RenderedObject, STORAGE, WORKLOADS};
use serde_json::Value;

use super::input::Input;

/// The phases that precede the workloads. A release with pre-hooks gets its own set, after the hooks.
const EARLY_PHASES: [&str; 4] = ["policies", "accounts", "config", STORAGE];

/// The order in which Helm creates hooks of equal weight and name. Other kinds follow.
const KIND_ORDER: [&str; 20] = [
    "PriorityClass",
    "NetworkPolicy",
    "ResourceQuota",
    "LimitRange",
    "PodDisruptionBudget",
    "ServiceAccount",
    "Secret",
    "ConfigMap",
    "StorageClass",
    "PersistentVolume",
    "PersistentVolumeClaim",
    "ClusterRole",
    "ClusterRoleBinding",
    "Role",
    "RoleBinding",
    "Service",
    "Pod",
    "Deployment",
    "StatefulSet",
    "Job",
];

pub(super) fn arrange(objects: &mut Vec<RenderedObject>, phases: &mut Vec<String>, input: &Input<'_>) {
    let mut releases: Vec<&Release> = input.releases.iter().collect();
    // Components first: they are what the hooks of the stack's own source may need.
    releases.sort_by_key(|release| release.component.is_none());
    for release in releases {
        let is_hook =
            |entry: &mut RenderedObject| entry.component == release.component && helm::is_hook(&entry.object);
        let mut hooks: Vec<RenderedObject> = objects.extract_if(.., is_hook).collect();
        hooks.sort_by_cached_key(|hook| {
            let (_, kind, _, name) = hook.identity();
            let rank = KIND_ORDER.iter().position(|known| *known == kind).unwrap_or(KIND_ORDER.len());
            (helm::weight(&hook.object), name.to_owned(), rank)
        });
        let mut steps = schedule(&hooks, objects, release, input);
        // A catalogue gives its hooks their phases itself.
        if input.prefix.is_empty() || release.component.is_some() {
            place(&mut steps, objects, phases, release, input);
        }
        objects.extend(steps);
    }
    objects.sort_by_cached_key(|entry| {
        (entry.phase == AFTER_RELEASE, phases.iter().position(|phase| *phase == entry.phase))
    });
}

fn key(entry: &RenderedObject) -> (&str, &str, &str) {
    let (_, kind, namespace, name) = entry.identity();
    (kind, namespace, name)
}

/// Returns one step for each run of a hook, and one for each other hook that ran earlier, whose object pods may use.
fn schedule(
    hooks: &[RenderedObject],
    ordinary: &[RenderedObject],
    release: &Release,
    input: &Input<'_>,
) -> Vec<RenderedObject> {
    let ordinary: BTreeSet<_> = ordinary.iter().map(key).collect();
    let (mut taken, mut steps) = (ordinary.clone(), Vec::new());
    for stage in Stage::ALL.into_iter().filter(|_| release.is_due()) {
        for hook in hooks.iter().filter(|hook| helm::runs_in(&hook.object, stage, release.is_upgrade())) {
            // The ordinary object of that name exists by then, and must remain.
            if stage == Stage::Post && ordinary.contains(&key(hook)) {
                continue;
            }
            let is_copy = !taken.insert(key(hook));
            let has_run = is_recorded(hook, if is_copy { stage.suffix() } else { "" }, input);
            let step =
                HookStep { stage: Some(stage), is_copy, run: run_when_due(&hook.object, release, has_run) };
            steps.push(RenderedObject { hook: Some(step), ..hook.clone() });
        }
    }
    for hook in hooks {
        let object = &hook.object;
        let is_comparable =
            !hook.is_volatile && hooks.iter().filter(|other| key(other) == key(hook)).count() == 1;
        // A standby skipped it, so after a cutover it may be outstanding.
        let is_migration = active_only::belongs_to_active(object)
            && helm::runs_on(object, false)
            && helm::runs_on(object, true);
        if (is_recorded(hook, "", input) || is_migration && is_comparable) && taken.insert(key(hook)) {
            let may_start_upgrade = is_comparable && !release.is_due();
            let step =
                HookStep { stage: None, is_copy: false, run: run_when_idle(object, may_start_upgrade) };
            steps.push(RenderedObject { hook: Some(step), ..hook.clone() });
        }
    }
    steps
}

fn is_recorded(hook: &RenderedObject, suffix: &str, input: &Input<'_>) -> bool {
    let (kind, namespace, name) = key(hook);
    [namespace, hook.fallback_namespace.as_deref().unwrap_or("default"), NO_NAMESPACE].iter().any(
        |namespace| {
            Address::new_object(input.instance, namespace, kind, &format!("{name}{suffix}"))
                .is_ok_and(|address| input.state.resources.contains_key(&address))
        },
    )
}

fn run_when_due(hook: &Value, release: &Release, has_run: bool) -> Run {
    if has_run && release.status == Status::Due && helm::is_task(hook) && !helm::runs_on(hook, true) {
        // An install that failed after this hook is being continued.
        Run::Never
    } else if helm::is_recreated(hook) {
        Run::Recreate
    } else {
        Run::Reapply
    }
}

fn run_when_idle(hook: &Value, may_start_upgrade: bool) -> Run {
    if hook["kind"] == "Job" && helm::runs_on(hook, true) && may_start_upgrade {
        // Its image may have a new digest, which no manifest shows.
        Run::IfChanged
    } else if helm::is_task(hook) || helm::is_deleted_on_success(hook) {
        Run::Never
    } else {
        Run::IfMissing
    }
}

/// Gives the hooks their phases, and moves the release's early objects after its pre-hooks.
fn place(
    steps: &mut [RenderedObject],
    objects: &mut [RenderedObject],
    phases: &mut Vec<String>,
    release: &Release,
    input: &Input<'_>,
) {
    let own = |phase: &str| format!("{}/{}: {phase}", release.namespace, release.name);
    let component = release.component.as_ref().and_then(|name| input.stack.components.get(name));
    let is_early = component.map_or(input.stack.early_post_hooks, |one| one.early_post_hooks);
    let post = if is_early { format!("{}{WORKLOADS}", input.prefix) } else { AFTER_RELEASE.to_owned() };
    let pre = own("pre-hooks");
    for entry in steps.iter_mut().filter(|entry| !has_phase(&entry.object)) {
        let stage = entry.hook.and_then(|step| step.stage);
        let is_pre = stage.map_or(helm::is_pre_hook(&entry.object), |stage| stage == Stage::Pre);
        entry.phase.clone_from(if is_pre { &pre } else { &post });
    }
    let pre_hooks: Vec<&RenderedObject> = steps.iter().filter(|entry| entry.phase == pre).collect();
    if pre_hooks.is_empty() {
        return;
    }
    let jobs = phases.iter().position(|phase| phase.strip_prefix(input.prefix) == Some(JOBS));
    let jobs = jobs.unwrap_or(phases.len());
    phases.splice(jobs..jobs, std::iter::once(pre.clone()).chain(EARLY_PHASES.map(own)));
    let needed = if release.is_upgrade() { BTreeSet::new() } else { needed_to_start(&pre_hooks) };
    for entry in objects.iter_mut().filter(|entry| entry.component == release.component) {
        let phase = entry.phase.strip_prefix(input.prefix).unwrap_or_default();
        if EARLY_PHASES.contains(&phase) && !has_phase(&entry.object) && !needed.contains(&source(entry)) {
            entry.phase = own(phase);
        }
    }
}

fn source(entry: &RenderedObject) -> String {
    kube_object::source(entry.identity().1, entry.identity().3)
}

/// Returns the objects without which the pods of `hooks` cannot start, unless they are hooks themselves.
fn needed_to_start(hooks: &[&RenderedObject]) -> BTreeSet<String> {
    let account = |hook: &Value| {
        Some(kube_object::source("ServiceAccount", pod_of(hook)?["serviceAccountName"].as_str()?))
    };
    let all =
        hooks.iter().flat_map(|hook| used_by_pods(&hook.object).into_iter().chain(account(&hook.object)));
    all.filter(|needed| !hooks.iter().any(|hook| source(hook) == *needed)).collect()
}
