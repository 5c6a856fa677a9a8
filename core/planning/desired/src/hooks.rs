//! Links the resources of each Helm release: pre-hooks one by one, ordinary objects, post-hooks one by one, the record.
//! The phases already put the pre-hooks before the ordinary objects.

use honey_model::{
    Address, Desired, Resource, Run,
    helm::{self, HookStep, Release, ReleaseResources, Stage},
};
use honey_ports::cluster::ObjectName;
use serde_json::{Value, json};

use crate::{
    built_in_resource,
    cluster::kubeconfig_output,
    spec::{HOOK_CLEANUP, HookCleanup},
};

/// Collects the resources of one release while the stack's objects are added.
pub(super) struct ReleaseBuilder {
    resources: ReleaseResources,
    due: Vec<DueHook>,
}

struct DueHook {
    address: Address,
    /// The address without the suffix of a copy.
    original: Address,
    stage: Stage,
    /// The object to delete after the stage.
    cleanup: Option<ObjectName>,
    /// Whether it waits for the ordinary objects, instead of running in a phase.
    is_last: bool,
}

impl ReleaseBuilder {
    pub(super) fn new(release: &Release) -> Self {
        let (record, objects, hooks, pre_hooks) = Default::default();
        let resources = ReleaseResources { release: release.clone(), record, objects, hooks, pre_hooks };
        Self { resources, due: Vec::new() }
    }

    /// Adds the resource of `object`, and adapts it if it is a hook. Hooks must be added in the order in which they run.
    pub(super) fn add(
        &mut self,
        resource: &mut Resource,
        object: &Value,
        step: Option<&HookStep>,
        is_last: bool,
    ) {
        let ReleaseResources { release, record, objects, hooks, .. } = &mut self.resources;
        resource.desired[helm::RELEASE] = json!(release.name);
        if helm::is_record(object) {
            *record = Some(resource.address.clone());
            return;
        }
        let Some(step) = step else { return objects.push(resource.address.clone()) };
        let is_deleted = helm::is_deleted_on_success(object);
        if is_deleted || step.is_copy || object["kind"] == "Pod" {
            resource.desired[helm::TRANSIENT] = json!(true);
        }
        resource.lifecycle.run = step.run;
        resource.lifecycle.once = helm::is_task(object) && !step.run.is_forced();
        if let Some(stage) = step.stage {
            let original = resource.address.clone();
            if step.is_copy
                && let Ok(copy) = Address::new(&format!("{original}{}", stage.suffix()))
            {
                resource.address = copy;
            }
            resource.after.extend(self.due.last().map(|previous| previous.address.clone()));
            let (address, cleanup) = (resource.address.clone(), is_deleted.then(|| name_of(object)));
            self.due.push(DueHook { address, original, stage, cleanup, is_last });
        }
        hooks.push(resource.address.clone());
    }

    /// Adds the dependencies and steps that need the whole release.
    pub(super) fn finish(mut self, desired: &mut Desired, instance: &str) {
        for stage in Stage::ALL {
            self.add_cleanup(desired, instance, stage);
        }
        let ReleaseResources { release, record, objects, hooks, pre_hooks } = &mut self.resources;
        let mut edit = |address: &Address, change: &dyn Fn(&mut Resource)| {
            desired.resources.get_mut(address).into_iter().for_each(change);
        };
        for hook in self.due.iter().filter(|hook| hook.stage == Stage::Pre) {
            pre_hooks.push(hook.address.clone());
            if objects.contains(&hook.original) {
                // The hook overwrites the ordinary object of the same name.
                edit(&hook.original, &|ordinary| {
                    ordinary.lifecycle.run = Run::Reapply;
                    ordinary.after.push(hook.address.clone());
                });
            }
        }
        if let Some(first) = self.due.iter().find(|hook| hook.is_last) {
            edit(&first.address, &|hook| hook.after.extend_from_slice(objects));
        }
        if let Some(record) = record.as_ref().filter(|_| release.is_due()) {
            edit(record, &|record| {
                record.lifecycle.run = Run::Reapply;
                record.after.extend(objects.iter().chain(&*hooks).cloned());
            });
        }
        desired.releases.push(self.resources);
    }

    /// Inserts the step that deletes the hooks of `stage` directly after the last of them.
    fn add_cleanup(&mut self, desired: &mut Desired, instance: &str, stage: Stage) {
        let ReleaseResources { release, objects, hooks, .. } = &mut self.resources;
        let reversed = || self.due.iter().rev().filter(|hook| hook.stage == stage);
        let deletes = reversed().filter(|hook| !objects.contains(&hook.original));
        let deletes: Vec<ObjectName> = deletes.filter_map(|hook| hook.cleanup.clone()).collect();
        let name = format!("{}{}", release.name, stage.suffix());
        let address = Address::new_object(instance, &release.namespace, "Cleanup", &name);
        let (Some(last), Ok(address), false) = (reversed().next(), address, deletes.is_empty()) else {
            return;
        };
        for later in desired.resources.values_mut().filter(|one| one.after.contains(&last.address)) {
            later.after.push(address.clone());
        }
        let cleanup = HookCleanup { kubeconfig: kubeconfig_output(instance), deletes };
        let mut resource = built_in_resource(address.clone(), HOOK_CLEANUP, &cleanup, "stack");
        resource.lifecycle.run = Run::Recreate;
        resource.after.push(last.address.clone());
        hooks.push(address.clone());
        desired.resources.insert(address, resource);
    }
}

fn name_of(object: &Value) -> ObjectName {
    let text = |pointer: &str| object.pointer(pointer).and_then(Value::as_str).map(str::to_owned);
    ObjectName {
        api_version: text("/apiVersion").unwrap_or_default(),
        kind: text("/kind").unwrap_or_default(),
        namespace: text("/metadata/namespace"),
        name: text("/metadata/name").unwrap_or_default(),
    }
}
