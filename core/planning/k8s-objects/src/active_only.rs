//! Jobs that change data shared by all instances, such as migrations. They run only on the active instance, and no
//! instance repeats one that another has completed. The same holds for singleton Jobs, which do not count as
//! migrations. Pure.

use std::collections::{BTreeMap, BTreeSet};

use honey_model::{
    Active, Address, Diagnostic, ImageReference, Record, Severity, State, codes, helm, kube_object,
    kubernetes::{KUBE_OBJECT, ObjectIdentity},
    revision::is_job,
    text::sanitise,
};
use honey_plan::Plan;
use honey_stack::RenderedObject;
use serde_json::{Value, json};

use crate::{
    images::{canonical_key, image_fields},
    object::is_annotated,
    placeholder,
    singleton::{has_name, is_singleton_job},
};

/// Marks an object that exists on the active instance only.
pub(crate) const ANNOTATION: &str = "honey.dev/active-only";

/// Returns the identity of a recorded or rendered object, or `None` if the value is not an object.
pub fn identity(object: &Value) -> Option<ObjectIdentity> {
    // Comparing two objects needs no cluster: the same assumption is made for both.
    ObjectIdentity::from_object(object, &|_, _| Some(true))
}

/// The result of filtering an instance's active-only objects.
#[derive(Debug, Default, PartialEq)]
pub struct FilterOutcome {
    /// Recorded Jobs that are not desired here but are kept as a record of completed work.
    pub kept: BTreeSet<Address>,
    /// Names of Jobs that run here because no instance is recorded as having completed them.
    pub new: Vec<String>,
}

/// Removes from `objects` the active-only objects that `instance` must not run.
pub fn filter_for_instance(
    objects: &mut Vec<RenderedObject>,
    instance: &str,
    active: &Active,
    state: &State,
) -> FilterOutcome {
    let mut outcome = FilterOutcome::default();
    let recorded: BTreeMap<ObjectIdentity, (&Address, &Value)> = recorded(state)
        .filter(|(address, _)| address.scope() == instance)
        .filter_map(|(address, object)| Some((identity(object)?, (address, object))))
        .collect();
    let is_active = active.may_run_singletons(instance);
    let others =
        state.resources.iter().any(|(address, record)| is_object(record) && address.scope() != instance);
    objects.retain(|entry| {
        if !belongs_to_active(&entry.object) {
            return true;
        }
        let own = identity(&entry.object).and_then(|own| recorded.get(&own));
        let job = is_job(&entry.object);
        let desired = (instance, &entry.object);
        if is_active && own.is_some_and(|(_, object)| is_same_work((instance, *object), desired)) {
            return true;
        }
        if is_active && !(job && is_completed_elsewhere(state, instance, &entry.object)) {
            if others && job {
                outcome.new.push(entry.object["metadata"]["name"].as_str().unwrap_or("?").to_owned());
            }
            return true;
        }
        if job {
            outcome.kept.extend(own.map(|(address, _)| (*address).clone()));
        }
        false
    });
    outcome
}

/// Returns the completed Jobs that `plan` removes and the remaining instances must not repeat. Returns `None` if no
/// instance remains, since the shared data may then be deleted too.
pub fn completed_jobs_removed_by(state: &State, plan: &Plan) -> Option<BTreeMap<Address, Value>> {
    let stays =
        state.resources.iter().any(|(address, record)| is_object(record) && address.scope() != plan.instance);
    let removed: BTreeSet<&Address> = plan.operations.iter().map(|operation| &operation.address).collect();
    stays.then(|| shared_completed_jobs(state, |address| removed.contains(address)))
}

/// Returns the Jobs that `instance` completed and no other instance may repeat after its records are removed.
pub fn completed_jobs_of(state: &State, instance: &str) -> BTreeMap<Address, Value> {
    shared_completed_jobs(state, |address| address.scope() == instance)
}

fn shared_completed_jobs(state: &State, is_removed: impl Fn(&Address) -> bool) -> BTreeMap<Address, Value> {
    let gone = recorded(state).filter(|(address, object)| {
        is_removed(address) && belongs_to_active(object) && is_job(object) && counts_for_all_instances(object)
    });
    gone.map(|(address, object)| (address.clone(), object.clone())).collect()
}

/// Returns the images of completed Jobs by name: those of `instance` and those that changed shared data. For duplicate
/// names, the active instance's Job wins.
pub fn completed_job_images(state: &State, instance: &str) -> BTreeMap<String, Vec<String>> {
    let images = |object: &Value| image_fields(object).into_iter().map(|place| place.text).collect();
    let all = done(state, instance).into_iter();
    all.filter_map(|(_, object)| Some((identity(object)?.to_string(), images(object)))).collect()
}

/// Returns the completed Jobs of `instance` and those that changed shared data, with their addresses. For duplicate
/// names, the last entry wins.
pub(crate) fn done<'a>(state: &'a State, instance: &str) -> Vec<(&'a Address, &'a Value)> {
    let is_active = |address: &Address| state.active.may_run_singletons(address.scope());
    let own = |address: &Address| address.scope() == instance;
    let removed = state.completed.iter();
    let mut all: Vec<(&Address, &Value)> = removed.chain(recorded(state)).collect();
    all.retain(|(address, object)| {
        is_job(object) && may_be_migration(object) && (own(address) || is_marked(object))
    });
    all.sort_by_key(|(address, object)| (is_marked(object) && is_active(address), own(address)));
    all
}

/// Checks whether a name under `singletons` refers to a Job that some instance ran. Other instances do not have that
/// Job, and its own may have removed it.
pub fn ran_as_singleton(state: &State, named: &str) -> bool {
    let mut all = state.completed.iter().chain(recorded(state));
    all.any(|(_, object)| is_singleton_job(object) && has_name(object, named))
}

/// Checks whether `desired` is a migration that already ran at `address` with a different image, command or settings.
pub fn is_changed_migration(state: &State, address: &Address, desired: &Value) -> bool {
    let instance = address.scope();
    let done = state.resources.get(address).and_then(|record| kube_object::object_in(&record.attributes));
    is_job(desired)
        && is_marked(desired)
        && done.is_some_and(|done| !is_same_work((instance, done), (instance, desired)))
}

/// Checks whether `desired` is marked as a migration and nothing was ever applied at `address`.
pub fn is_new_migration(state: &State, address: &Address, desired: &Value) -> bool {
    is_job(desired) && is_marked(desired) && !state.resources.contains_key(address)
}

/// Returns the note for a Job that runs here because no instance is recorded as having completed it.
pub fn job_will_run_note(instance: &str, job: &str) -> Diagnostic {
    let name = sanitise(job, 100);
    let text = format!(
        "Job/{name} will run on the active instance `{instance}`: no instance is recorded as having completed \
         this version of it"
    );
    Diagnostic::new(Severity::Note, codes::ACTIVE_ONLY_JOB, text).at("stack")
}

fn is_object(record: &Record) -> bool {
    record.kind == KUBE_OBJECT
}

fn recorded(state: &State) -> impl Iterator<Item = (&Address, &Value)> {
    let objects = state.resources.iter().filter(|(_, record)| is_object(record));
    objects.filter_map(|(address, record)| Some((address, kube_object::object_in(&record.attributes)?)))
}

/// Checks whether an object has the active-only annotation.
pub fn is_marked(object: &Value) -> bool {
    is_annotated(object, ANNOTATION)
}

/// Sets the active-only annotation on an object.
pub fn mark(object: &mut Value) {
    object["metadata"]["annotations"][ANNOTATION] = json!("true");
}

/// Checks whether only the active instance has an object: it is annotated active-only or is a singleton Job.
pub fn belongs_to_active(object: &Value) -> bool {
    is_marked(object) || is_singleton_job(object)
}

/// Checks whether a Job may have changed a schema. Marking it only as a singleton declares that it does not.
pub(crate) fn may_be_migration(job: &Value) -> bool {
    is_marked(job) || !is_singleton_job(job)
}

/// Checks whether another instance completed this Job. A Job is recorded only once it is complete.
fn is_completed_elsewhere(state: &State, instance: &str, object: &Value) -> bool {
    let Some(desired) = identity(object) else { return false };
    let others = recorded(state).filter(|(address, _)| address.scope() != instance);
    let mut all = others.chain(&state.completed);
    all.any(|(address, done)| {
        identity(done).as_ref() == Some(&desired)
            && counts_for_all_instances(done)
            && is_same_work((address.scope(), done), (instance, object))
    })
}

/// Checks whether one instance's run of a Job counts for the others. For a migration, an extra run is safer than none.
/// For a singleton it is not, and a moved tag would not rerun it on its own instance either.
fn counts_for_all_instances(job: &Value) -> bool {
    is_singleton_job(job) || is_pinned_by_digest(job)
}

/// Checks that every image is pinned by digest. What a tag pointed to at the time is unknown.
fn is_pinned_by_digest(object: &Value) -> bool {
    image_fields(object)
        .iter()
        .all(|place| ImageReference::parse(&place.text).is_ok_and(|reference| reference.digest().is_some()))
}

/// Checks whether a desired Job does the same work as a completed one, possibly on another instance. Compares images,
/// commands, settings and the names of the Secrets and `ConfigMap`s that it reads. Their contents do not rerun a Job on
/// its own instance, so they do not on others either. An install-only chart hook always counts as the same work.
fn is_same_work((there, done): (&str, &Value), (here, desired): (&str, &Value)) -> bool {
    if helm::is_hook(desired) && !helm::runs_on(desired, true) {
        return true;
    }
    let images = |object: &Value| -> Vec<Option<String>> {
        containers(object).map(|one| one["image"].as_str().map(canonical_key)).collect()
    };
    images(done) == images(desired) && is_equivalent([there, here], &settings(done), &settings(desired))
}

fn containers(object: &Value) -> impl Iterator<Item = &Value> {
    let pod = &object["spec"]["template"]["spec"];
    ["initContainers", "containers"].into_iter().filter_map(move |list| pod[list].as_array()).flatten()
}

fn settings(object: &Value) -> Value {
    let own = containers(object)
        .map(|one| json!([one["name"], one["command"], one["args"], one["env"], one["envFrom"]]));
    let volumes = object.pointer("/spec/template/spec/volumes").and_then(Value::as_array);
    let read = volumes.into_iter().flatten().flat_map(|volume| {
        let sources = ["configMap", "secret", "projected"].into_iter();
        sources.filter_map(move |source| volume.get(source).cloned())
    });
    own.chain(read).collect()
}

/// Compares a value on two instances; `names[1]` is the instance of `desired`. Strings may differ in the instance name.
/// Deferred values count as equal.
fn is_equivalent(names: [&str; 2], done: &Value, desired: &Value) -> bool {
    match (done, desired) {
        (_, Value::String(text)) if text.contains(placeholder::PREFIX) => true,
        (Value::String(done), Value::String(desired)) => {
            done == desired || done.split(names[0]).eq(desired.split(names[1]))
        }
        (Value::Array(done), Value::Array(desired)) => {
            done.len() == desired.len()
                && done.iter().zip(desired).all(|(done, desired)| is_equivalent(names, done, desired))
        }
        (Value::Object(done), Value::Object(desired)) => {
            let has_match = |(key, done): (&String, &Value)| {
                desired.get(key).is_some_and(|desired| is_equivalent(names, done, desired))
            };
            done.len() == desired.len() && done.iter().all(has_match)
        }
        _ => done == desired,
    }
}

#[cfg(test)]
mod tests {
    use super::{
        FilterOutcome, completed_job_images, completed_jobs_of, completed_jobs_removed_by,
        filter_for_instance,
    };
    use honey_model::{Active, Address, Digest, Record, State};
    use honey_plan::{Action, Operation, Plan, Purpose};
    use honey_stack::RenderedObject;
    use serde_json::{Value, json};

    fn job(image: &str) -> Value {
        json!({"apiVersion": "batch/v1", "kind": "Job",
            "metadata": {"name": "migrate", "namespace": "n", "annotations": {"honey.dev/active-only": "true"}},
            "spec": {"template": {"spec": {"containers": [{"name": "m", "image": image, "command": ["up"]}]}}}})
    }

    fn digest(letter: &str) -> String {
        format!("r.io/api@sha256:{}", letter.repeat(64))
    }

    fn rendered(object: Value) -> Vec<RenderedObject> {
        vec![RenderedObject::new("f", object)]
    }

    fn record(object: Value) -> Record {
        Record {
            kind: "kube-object".into(),
            driver: "honey".into(),
            id: "x".into(),
            schema_version: 1,
            attributes: json!({"object": object}),
            outputs: json!({}),
            dependencies: Vec::new(),
            protect: false,
            keep: false,
            adopted: false,
        }
    }

    fn at(scope: &str) -> Address {
        Address::from_segments(&[scope, "kube", "n", "Job", "migrate"])
    }

    fn state(records: &[(&str, Value)]) -> State {
        let mut state = State::empty("l");
        for (scope, object) in records {
            state.resources.insert(at(scope), record(object.clone()));
        }
        state
    }

    fn active(name: &str) -> Active {
        Active::Instance { name: name.into(), epoch: 1 }
    }

    /// Filters one object and returns whether it is still desired, with the outcome.
    fn run_filter(
        object: Value,
        instance: &str,
        active_role: &Active,
        state: &State,
    ) -> (bool, FilterOutcome) {
        let mut objects = rendered(object);
        let sorted = filter_for_instance(&mut objects, instance, active_role, state);
        (!objects.is_empty(), sorted)
    }

    #[test]
    fn marked_job_runs_only_on_active_instance() {
        let nothing = state(&[]);
        assert_eq!(
            run_filter(job(&digest("a")), "a", &active("a"), &nothing),
            (true, FilterOutcome::default())
        );
        assert_eq!(
            run_filter(job(&digest("a")), "b", &active("a"), &nothing),
            (false, FilterOutcome::default())
        );
        assert!(!run_filter(job(&digest("a")), "b", &Active::NoInstance, &nothing).0);
        let moving = Active::Moving { from: "a".into(), to: "b".into(), epoch: 2, back: false };
        assert!(["a", "b"].iter().all(|one| !run_filter(job(&digest("a")), one, &moving, &nothing).0));
        let mut plain = job(&digest("a"));
        plain["metadata"]["annotations"] = json!({});
        assert!(run_filter(plain, "b", &active("a"), &nothing).0, "unannotated Jobs run on every instance");
    }

    #[test]
    fn job_of_formerly_active_instance_stays_recorded() {
        let (desired, found) =
            run_filter(job(&digest("a")), "a", &active("b"), &state(&[("a", job(&digest("a")))]));
        assert!(!desired);
        assert_eq!(found.kept, [at("a")].into());
    }

    #[test]
    fn new_active_instance_does_not_repeat_job() {
        let done = state(&[("a", job(&digest("a")))]);
        assert_eq!(
            run_filter(job(&digest("a")), "b", &active("b"), &done),
            (false, FilterOutcome::default())
        );
        let (desired, found) = run_filter(job(&digest("b")), "b", &active("b"), &done);
        assert!(desired, "another image");
        assert_eq!(found.new, ["migrate"]);
        let mut command = job(&digest("a"));
        command["spec"]["template"]["spec"]["containers"][0]["command"] = json!(["down"]);
        assert!(run_filter(command, "b", &active("b"), &done).0, "another command");
        let named = format!("r.io/api:1@sha256:{}", "a".repeat(64));
        assert!(!run_filter(job(&named), "b", &active("b"), &done).0, "the same image with its tag");
        let tag = state(&[("a", job("r.io/api:1"))]);
        assert!(run_filter(job("r.io/api:1"), "b", &active("b"), &tag).0, "a tag may have moved");
        let both = state(&[("a", job(&digest("b"))), ("b", job(&digest("a")))]);
        let (desired, found) = run_filter(job(&digest("b")), "b", &active("b"), &both);
        assert!(!desired && found.kept == [at("b")].into(), "the other instance already ran it: {found:?}");
        let own = state(&[("a", job(&digest("a"))), ("b", job(&digest("a")))]);
        assert!(
            run_filter(job(&digest("a")), "b", &active("b"), &own).0,
            "an instance's own Job stays desired"
        );
    }

    #[test]
    fn singleton_job_runs_once_and_is_not_a_migration() {
        let single = |image: &str| {
            let mut job = job(image);
            job["metadata"]["annotations"] = json!({"honey.dev/singleton": "true"});
            job
        };
        let nothing = state(&[]);
        assert!(run_filter(single("r.io/api:1"), "a", &active("a"), &nothing).0);
        assert!(!run_filter(single("r.io/api:1"), "b", &active("a"), &nothing).0, "a standby");
        let mut done = state(&[("a", single("r.io/api:1"))]);
        assert!(!run_filter(single("r.io/api:1"), "b", &active("b"), &done).0, "a matching tag also counts");
        let (desired, found) = run_filter(single("r.io/api:2"), "b", &active("b"), &done);
        assert!(desired && found.new == ["migrate"], "another image: {found:?}");
        assert!(completed_job_images(&done, "a").is_empty(), "a rollback would report a schema change");
        done.completed = completed_jobs_of(&done, "a");
        done.resources.clear();
        assert!(
            !run_filter(single("r.io/api:1"), "b", &active("b"), &done).0,
            "the instance that ran it was removed"
        );
    }

    /// Kustomize derives a `ConfigMap`'s name from its contents.
    #[test]
    fn migration_with_changed_files_or_settings_runs_again() {
        let with = |files: &str, level: &str| {
            let mut job = job(&digest("a"));
            let pod = &mut job["spec"]["template"]["spec"];
            pod["volumes"] =
                json!([{"name": "sql", "configMap": {"name": files}}, {"name": "t", "emptyDir": {}}]);
            pod["containers"][0]["env"] = json!([{"name": "LEVEL", "value": level}]);
            job
        };
        let done = state(&[("north", with("sql-1", "shop-north"))]);
        let runs = |job: Value| run_filter(job, "south", &active("south"), &done).0;
        assert!(
            !runs(with("sql-1", "shop-north")) && !runs(with("sql-1", "shop-south")),
            "only the instance name differs"
        );
        assert!(runs(with("sql-2", "shop-south")) && runs(with("sql-1", "2")));
        assert!(!runs(with("sql-1", "honey-ref-0123456789ab")), "a deferred value counts as equal");
        // On the instance where it ran, it is replaced.
        assert!(run_filter(with("sql-2", "shop-north"), "north", &active("north"), &done).0);
    }

    #[test]
    fn install_only_hook_runs_once_across_instances() {
        let done = state(&[("a", job(&digest("a")))]);
        let mut hook = job(&digest("b"));
        hook["metadata"]["annotations"]["helm.sh/hook"] = json!("post-install");
        assert_eq!(run_filter(hook.clone(), "b", &active("b"), &done), (false, FilterOutcome::default()));
        hook["metadata"]["annotations"]["helm.sh/hook"] = json!("post-install,post-upgrade");
        assert!(run_filter(hook, "b", &active("b"), &done).0, "another image");
    }

    #[test]
    fn jobs_done_prefers_image_of_active_instance() {
        let mut state = state(&[("a", job(&digest("b"))), ("b", job(&digest("a")))]);
        state.active = active("a");
        for instance in ["a", "b", "c"] {
            assert_eq!(
                completed_job_images(&state, instance).into_values().collect::<Vec<_>>(),
                [[digest("b")]],
                "{instance}"
            );
        }
        let mut own = job(&digest("c"));
        own["metadata"]["annotations"] = json!({});
        state.resources.insert(at("b"), record(own));
        state.resources.remove(&at("a"));
        assert_eq!(
            (completed_job_images(&state, "b").len(), completed_job_images(&state, "a").len()),
            (1, 0),
            "an unannotated Job counts only for its own instance"
        );
    }

    #[test]
    fn active_only_cron_job_follows_active_instance() {
        let mut schedule = job(&digest("a"));
        schedule["kind"] = json!("CronJob");
        let done = state(&[("a", schedule.clone())]);
        let (desired, found) = run_filter(schedule.clone(), "a", &active("b"), &done);
        assert!(!desired && found.kept.is_empty(), "recorded but not desired, so it is removed");
        assert!(run_filter(schedule, "b", &active("b"), &done).0);
    }

    fn removal(instance: &str) -> Plan {
        let operation = Operation::new(at(instance), "kube-object", "honey", Action::Forget);
        Plan {
            version: 1,
            honey: "0".into(),
            purpose: Purpose::Destroy,
            instance: instance.into(),
            configuration: Digest::from_bytes(b""),
            lineage: "l".into(),
            serial: 0,
            active: Active::NoInstance,
            operations: vec![operation],
            unchanged: Vec::new(),
            world: std::collections::BTreeMap::new(),
            diagnostics: Vec::new(),
            reordered: std::collections::BTreeMap::new(),
            ahead_of_active: false,
            as_standby: false,
            wanted: None,
            overrides: honey_plan::Overrides::default(),
            images: std::collections::BTreeMap::new(),
            machine: None,
            agent: None,
            rollback: None,
            rotates: None,
            revision: None,
            message: None,
            only: None,
        }
    }

    #[test]
    fn jobs_of_removed_instance_stay_recorded_if_another_remains() {
        let mut done = state(&[("a", job(&digest("a")))]);
        assert_eq!(completed_jobs_removed_by(&done, &removal("a")), None, "no instance remains");
        let mut other = job(&digest("a"));
        other["kind"] = json!("ConfigMap");
        done.resources.insert(Address::from_segments(&["b", "kube", "n", "ConfigMap", "c"]), record(other));
        let completed = completed_jobs_removed_by(&done, &removal("a")).unwrap();
        assert_eq!(completed.keys().collect::<Vec<_>>(), [&at("a")]);
        done.resources.remove(&at("a"));
        done.completed = completed;
        assert!(!run_filter(job(&digest("a")), "b", &active("b"), &done).0);
        assert!(run_filter(job(&digest("b")), "b", &active("b"), &done).0);
    }
}
