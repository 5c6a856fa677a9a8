//! Adds the backups to a rendered stack.

use std::collections::{BTreeMap, BTreeSet};

use honey_config::schema::{Backup, Retention};
use honey_desired::{StackObject, pod_of};
use honey_k8s_objects::{active_only, singleton};
use honey_model::{Diagnostic, codes, text::sanitise, value::items};
use honey_stack::RenderedObject;
use serde_json::{Value, json};

use crate::{
    etcd,
    pod::{LABEL, Pod, SHARED_NAME},
    volume::{ANNOTATION, CLAIM, Volume, name_of, namespace_of, templates},
};

/// Returns restic's environment. Its values may contain references.
pub fn settings(backup: &Backup) -> BTreeMap<String, Value> {
    backup.variables().map(|(_, name, value)| (name.to_owned(), json!(value))).collect()
}

/// Makes the writers of each volume that is not `disposable` singletons, and returns the objects that back up
/// those volumes and etcd on `instance`. `environment` is [`settings`] with placeholders.
///
/// # Errors
/// HNY0884 for each volume that cannot be moved, and each entry of `[backup.volumes]` that cannot be used.
pub fn add_to_stack(
    objects: &mut [RenderedObject],
    backup: &Backup,
    environment: &BTreeMap<String, Value>,
    disposable: &[String],
    instance: &str,
) -> Result<Vec<Value>, Vec<Diagnostic>> {
    let (mut volumes, mut errors) = (Vec::new(), Vec::new());
    for entry in
        objects.iter_mut().filter(|entry| entry.object["kind"] == CLAIM || pod_of(&entry.object).is_some())
    {
        if let (Some(namespace), None) =
            (&entry.fallback_namespace, entry.object["metadata"].get("namespace"))
        {
            entry.object["metadata"]["namespace"] = json!(namespace);
        }
        let (title, object) = (title(&entry.object), &entry.object);
        if is_listed(object, disposable) {
            continue;
        }
        let specs = templates(object).map(|(template, _)| &template["spec"]).chain([&object["spec"]]);
        if specs.flat_map(|spec| items(&spec["accessModes"])).any(|mode| mode == "ReadWriteOncePod") {
            errors.push(unmovable(
                &title,
                "`ReadWriteOncePod` keeps the backup from reading it",
                "use `ReadWriteOnce`",
            ));
        }
        volumes.extend(Volume::defined_by(object).into_iter().map(|volume| (volume, title.clone())));
    }
    for (volume, owner) in &volumes {
        for entry in objects.iter_mut().filter(|entry| volume.is_used_by(&entry.object)) {
            if let Err(why) = mark_writer(&mut entry.object, volume) {
                let why = format!("{} {why}", title(&entry.object));
                errors.push(unmovable(owner, &why, "mount it only in workloads with one replica"));
            }
        }
    }
    let all: Vec<&Value> = objects.iter().map(|entry| &entry.object).collect();
    for name in backup.volumes.keys() {
        let is_mounted = |volume| Pod::new(volume, "", "", &all).writer_container().is_some();
        if !volumes.iter().any(|(volume, _)| volume.has_name(name) && is_mounted(volume)) {
            let known: Vec<&str> = volumes.iter().map(|(volume, _)| volume.claim.as_str()).collect();
            let text = format!("no container mounts a backed-up claim `{}`", sanitise(name, 300));
            let help = format!("the claims are: {}", sanitise(&known.join(", "), 1000));
            errors.push(
                Diagnostic::error(codes::VOLUME_NOT_MOVABLE, text).with_help(help).at("backup.volumes"),
            );
        }
    }
    if !errors.is_empty() {
        errors.dedup();
        return Err(errors);
    }
    let Retention { last, daily, weekly, monthly } = backup.keep;
    let keep =
        format!("--keep-last {last} --keep-daily {daily} --keep-weekly {weekly} --keep-monthly {monthly}");
    let namespaces: BTreeSet<&str> =
        volumes.iter().map(|(volume, _)| volume.namespace.as_str()).chain([etcd::NAMESPACE]).collect();
    let shared = namespaces.into_iter().flat_map(|namespace| shared_objects(namespace, environment));
    let schedules = volumes.iter().map(|(volume, _)| cron_job(volume, backup, instance, &keep, &all));
    Ok(shared.chain(schedules).chain([etcd::cron_job(backup, instance, &keep)]).collect())
}

/// Returns whether `names` has the object as `Kind/name`, with or without its namespace.
pub fn is_listed(object: &Value, names: &[String]) -> bool {
    let title = title(object);
    names.contains(&title) || names.contains(&format!("{}/{title}", namespace_of(object)))
}

fn title(object: &Value) -> String {
    format!("{}/{}", object["kind"].as_str().unwrap_or_default(), name_of(object))
}

fn unmovable(owner: &str, why: &str, fix: &str) -> Diagnostic {
    let text = sanitise(&format!("cannot back up and move {owner}: {why}"), 600);
    let help = sanitise(&format!("{fix}, or add \"{owner}\" to `disposable-volumes` in [stack]"), 600);
    Diagnostic::error(codes::VOLUME_NOT_MOVABLE, text).with_help(help).at("backup")
}

/// Confines a writer to the active instance, or returns why that is impossible.
fn mark_writer(object: &mut Value, volume: &Volume) -> Result<(), String> {
    let template = match (object["kind"].as_str().unwrap_or_default(), object["spec"]["replicas"].as_u64()) {
        ("Job", _) => {
            // Its template stays as it is, because a change would run it again.
            active_only::mark(object);
            return Ok(());
        }
        (_, Some(replicas @ 2..)) => return Err(format!("has {replicas} replicas")),
        ("Deployment" | "StatefulSet", _) => &mut object["spec"]["template"],
        ("CronJob", _) => &mut object["spec"]["jobTemplate"]["spec"]["template"],
        _ => return Err("cannot be stopped for the copy".to_owned()),
    };
    template["metadata"]["labels"][volume.writer_label()] = json!("true");
    singleton::mark(object);
    Ok(())
}

fn shared_objects(namespace: &str, environment: &BTreeMap<String, Value>) -> [Value; 2] {
    let metadata = json!({ "name": SHARED_NAME, "namespace": namespace });
    let pods = json!({ "matchExpressions": [{ "key": LABEL, "operator": "Exists" }] });
    [
        json!({ "apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": environment }),
        // The stack may deny all egress by default.
        json!({
            "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata,
            "spec": { "podSelector": pods, "policyTypes": ["Egress"], "egress": [{}] },
        }),
    ]
}

fn cron_job(volume: &Volume, backup: &Backup, instance: &str, keep: &str, objects: &[&Value]) -> Value {
    let mut pod = Pod::new(volume, &backup.image, instance, objects);
    pod.backup(&backup.commands(&volume.namespace, &volume.claim), keep);
    let (cron, period) = backup.period().unwrap_or_default();
    let mut object = json!({
        "apiVersion": "batch/v1", "kind": "CronJob",
        "metadata": {
            "name": volume.schedule_name(), "namespace": volume.namespace, "annotations": { (ANNOTATION): volume.claim },
        },
        "spec": {
            "schedule": cron, "successfulJobsHistoryLimit": 1,
            "jobTemplate": { "spec": {
                // A run that hangs would block all later ones.
                "backoffLimit": 1, "activeDeadlineSeconds": period.max(6 * 3600), "template": pod.template(false),
            } },
        },
    });
    singleton::mark(&mut object);
    object
}

/// Makes a backup `CronJob` of another instance write to the history of `instance`. Other objects are unchanged.
pub fn set_instance(object: &mut Value, instance: &str) {
    if (Volume::of_schedule(object).is_some() || etcd::is_schedule(object))
        && let Some(Value::Array(variables)) =
            object.pointer_mut("/spec/jobTemplate/spec/template/spec/containers/0/env")
    {
        variables
            .iter_mut()
            .filter(|one| one["name"] == "HOST")
            .for_each(|one| one["value"] = json!(instance));
    }
}

/// Keeps a standby's apply from waiting for workloads and claims if the stack has moved volumes. Their writers are
/// stopped there, so whatever depends on them cannot become ready.
pub fn skip_waits(mut objects: Vec<&mut StackObject>) {
    if objects.iter().any(|one| Volume::of_schedule(&one.object).is_some()) {
        let kinds = ["Deployment", "StatefulSet", "DaemonSet", CLAIM];
        for one in objects.iter_mut().filter(|one| !one.singleton) {
            one.wait &= !kinds.iter().any(|kind| one.object["kind"] == *kind);
        }
    }
}

#[cfg(test)]
mod tests {
    use honey_config::schema::Backup;
    use honey_k8s_objects::singleton;
    use honey_stack::RenderedObject;
    use serde_json::{Value, json};

    use super::{add_to_stack, settings};
    use crate::volumes;

    fn set(name: &str, replicas: u64) -> Value {
        let templates = json!([{ "metadata": { "name": "data" } }, { "metadata": { "name": "log" } }]);
        let spec =
            json!({ "replicas": replicas, "volumeClaimTemplates": templates, "template": { "spec": {} } });
        json!({ "kind": "StatefulSet", "metadata": { "name": name, "namespace": "shop" }, "spec": spec })
    }

    fn add(objects: &mut [RenderedObject], commands: Value) -> Result<Vec<Value>, Vec<String>> {
        let table =
            json!({ "url": "u", "access-key": "a", "secret-key": "s", "password": "p", "volumes": commands });
        let backup: Backup = serde_json::from_value(table).unwrap();
        add_to_stack(objects, &backup, &settings(&backup), &["StatefulSet/cache".to_owned()], "north")
            .map_err(|errors| errors.into_iter().map(|error| error.summary).collect())
    }

    #[test]
    fn every_claim_is_backed_up_unless_disposable_and_its_writer_is_a_singleton() {
        let mut objects = [set("db", 1), set("cache", 3)].map(|object| RenderedObject::new("a.yaml", object));
        let added = add(&mut objects, json!({})).unwrap();
        let claims: Vec<String> = volumes(&added).iter().map(ToString::to_string).collect();
        assert_eq!(claims, ["shop/data-db-0", "shop/log-db-0"]);
        assert_eq!(objects.map(|entry| singleton::is_marked(&entry.object)), [true, false]);
    }

    #[test]
    fn replicated_writer_and_unknown_claim_are_rejected() {
        let mut objects = [RenderedObject::new("a.yaml", set("db", 3))];
        assert_eq!(
            add(&mut objects, json!({ "date-db-0": { "dump": "true" } })).unwrap_err(),
            [
                "cannot back up and move StatefulSet/db: StatefulSet/db has 3 replicas",
                "no container mounts a backed-up claim `date-db-0`"
            ]
        );
    }
}
