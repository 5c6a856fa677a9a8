//! The simulated scheduler and kubelets: schedule pods, and start, monitor and stop their containers.

use std::time::SystemTime;

use serde_json::{Value, json};

use super::{generated_secrets, is_deleting, is_pod_ready, name, owner, set_condition, uid};
use crate::kube::{
    containers::Runtime,
    faults::{ContainerFault, JobFault},
    observer::{SingletonRun, Workload},
    selector::spec_matches,
    store::{Key, NodeState, State, now_text},
};

/// Simulated seconds from scheduling to a running container.
const START_SECONDS: f64 = 1.0;
/// Simulated seconds from running to ready, excluding a probe's initial delay.
const READY_SECONDS: f64 = 1.0;
/// Simulated seconds for which a Job's pod runs.
const JOB_SECONDS: f64 = 1.5;
/// Simulated seconds from SIGTERM until a well-behaved container exits.
const STOP_SECONDS: f64 = 0.8;
/// Simulated seconds until a node notices that a pod was force-deleted.
const NOTICE_SECONDS: f64 = 1.0;
/// The delay before the first restart; it doubles up to five minutes.
const BACKOFF_SECONDS: f64 = 10.0;

/// Advances every pod by one step. Returns whether any is waiting for time to pass.
pub(super) fn step(state: &mut State) -> bool {
    let mut waiting = false;
    for (key, pod) in state.snapshot("", "pods") {
        if pod["spec"]["nodeName"].is_null() {
            if !is_deleting(&pod) {
                schedule(state, &key, &pod);
            }
            waiting |= true;
            continue;
        }
        waiting |= sync_pod(state, &key, &pod);
    }
    waiting | stop_orphaned_containers(state)
}

/// Stops the containers of pods deleted from the API, once their node notices. Returns whether any remain.
fn stop_orphaned_containers(state: &mut State) -> bool {
    let now = state.now();
    let present: std::collections::BTreeSet<String> =
        state.list("", "pods", None).map(|(_, pod)| uid(pod).to_owned()).collect();
    let lost: Vec<(String, String, Option<f64>)> = state
        .pods
        .iter()
        .filter(|(uid, _)| !present.contains(*uid))
        .map(|(uid, runtime)| (uid.clone(), runtime.node.clone(), runtime.missing_since))
        .collect();
    let waiting = !lost.is_empty();
    for (uid, node, since) in lost {
        match (state.nodes.get(&node), since) {
            (Some(NodeState::Partitioned), _) => {}
            (Some(NodeState::Up), None) => {
                if let Some(runtime) = state.pods.get_mut(&uid) {
                    runtime.missing_since = Some(now);
                }
            }
            (Some(NodeState::Up), Some(since)) if now - since < NOTICE_SECONDS => {}
            _ => {
                state.stop_run(&uid);
                state.pods.remove(&uid);
            }
        }
    }
    waiting
}

fn schedule(state: &mut State, key: &Key, pod: &Value) {
    // The node of each `local` volume.
    let mut homes = Vec::new();
    for volume in pod["spec"]["volumes"].as_array().into_iter().flatten() {
        let Some(claim) = volume["persistentVolumeClaim"]["claimName"].as_str() else { continue };
        let Some(found) = state.get("", "persistentvolumeclaims", &key.namespace, claim) else {
            return unschedulable(state, key, pod, &format!("persistentvolumeclaim \"{claim}\" not found"));
        };
        let bound = found["spec"]["volumeName"]
            .as_str()
            .and_then(|name| state.get("", "persistentvolumes", "", name));
        let local = bound.filter(|volume| volume["spec"]["local"].is_object());
        let node = "/spec/nodeAffinity/required/nodeSelectorTerms/0/matchExpressions/0/values/0";
        homes.extend(local.and_then(|volume| volume.pointer(node)).cloned());
    }
    let selector = pod["spec"]["nodeSelector"].clone();
    let avoided = avoided(state, key, pod);
    let mut best: Option<(usize, String)> = None;
    let mut total = 0;
    for (node_key, node) in state.list("", "nodes", None) {
        total += 1;
        let has = |label: &str, value: &Value| node["metadata"]["labels"][label] == *value;
        let fits = selector.as_object().into_iter().flatten().all(|(label, value)| has(label, value))
            && homes.iter().all(|home| *home == node_key.name)
            && !avoided.iter().any(|(label, value)| has(label, value));
        let up =
            state.nodes.get(&node_key.name) == Some(&NodeState::Up) && node["spec"]["unschedulable"] != true;
        if fits && up && tolerates(node, pod) {
            let load = state
                .list("", "pods", None)
                .filter(|(_, other)| other["spec"]["nodeName"] == json!(node_key.name))
                .count();
            if best.as_ref().is_none_or(|(least, _)| load < *least) {
                best = Some((load, node_key.name.clone()));
            }
        }
    }
    let Some((_, node)) = best else {
        let detail = if !avoided.is_empty() {
            "node(s) didn't match pod anti-affinity rules"
        } else if selector.is_object() {
            "node(s) didn't match Pod's node affinity/selector"
        } else {
            "node(s) were not ready"
        };
        return unschedulable(state, key, pod, &format!("0/{total} nodes are available: {total} {detail}."));
    };
    let host = node.clone();
    state.change(key, |object| {
        object["spec"]["nodeName"] = json!(host);
        set_condition(object, "PodScheduled", true, "Scheduled", "");
    });
    bind_volumes(state, key, pod);
}

/// Returns the node labels and values that a pod's anti-affinity rules exclude. Terminating pods count.
fn avoided(state: &State, key: &Key, pod: &Value) -> Vec<(String, Value)> {
    const RULES: &str = "/spec/affinity/podAntiAffinity/requiredDuringSchedulingIgnoredDuringExecution";
    let mut avoided = Vec::new();
    for rule in pod.pointer(RULES).and_then(Value::as_array).into_iter().flatten() {
        let (Some(label), true) = (rule["topologyKey"].as_str(), rule["labelSelector"].is_object()) else {
            continue;
        };
        for (_, other) in state.list("", "pods", Some(&key.namespace)) {
            let has_ended = matches!(other["status"]["phase"].as_str(), Some("Succeeded" | "Failed"));
            if has_ended || !spec_matches(other, &rule["labelSelector"]) {
                continue;
            }
            let home = other["spec"]["nodeName"].as_str().and_then(|node| state.get("", "nodes", "", node));
            if let Some(value) = home.and_then(|node| node["metadata"]["labels"].get(label)) {
                avoided.push((label.to_owned(), value.clone()));
            }
        }
    }
    avoided
}

pub(super) fn tolerates(node: &Value, pod: &Value) -> bool {
    let list = |object: &Value, field: &str| object["spec"][field].as_array().cloned().unwrap_or_default();
    let tolerations = list(pod, "tolerations");
    list(node, "taints").iter().filter(|taint| taint["effect"] != "PreferNoSchedule").all(|taint| {
        tolerations.iter().any(|one| {
            let exists = one["operator"] == "Exists";
            let any = |field: &str| one[field].as_str().unwrap_or_default().is_empty();
            let same = |field: &str| one[field] == taint[field] || any(field) && taint[field].is_null();
            (any("effect") || same("effect"))
                && (same("key") || exists && any("key"))
                && (exists || same("value"))
        })
    })
}

fn unschedulable(state: &mut State, key: &Key, pod: &Value, detail: &str) {
    state.record_event(pod, "Warning", "FailedScheduling", detail);
    state.change(key, |object| set_condition(object, "PodScheduled", false, "Unschedulable", detail));
}

fn bind_volumes(state: &mut State, key: &Key, pod: &Value) {
    for volume in pod["spec"]["volumes"].as_array().into_iter().flatten() {
        let Some(claim) = volume["persistentVolumeClaim"]["claimName"].as_str() else { continue };
        let claim_key = Key::new("", "persistentvolumeclaims", &key.namespace, claim);
        state.change(&claim_key, |object| {
            if object["status"]["phase"] != "Bound" {
                let volume = format!("pvc-{}", uid(object));
                object["spec"]["volumeName"] = json!(volume);
                object["status"] = json!({
                    "phase": "Bound", "accessModes": object["spec"]["accessModes"],
                    "capacity": object["spec"]["resources"]["requests"],
                });
            }
        });
    }
}

/// Returns the waiting reason and message if a pod references a missing Secret, `ConfigMap` or key. Ignores the
/// resource type `exempt`.
fn missing_reference(state: &State, key: &Key, pod: &Value, exempt: &str) -> Option<(String, String)> {
    let data = |plural: &str, name: &str| {
        state.get("", plural, &key.namespace, name).map(|object| object["data"].clone())
    };
    for container in pod["spec"]["containers"].as_array().into_iter().flatten() {
        for source in container["envFrom"].as_array().into_iter().flatten() {
            for (field, plural, kind_name) in
                [("secretRef", "secrets", "secret"), ("configMapRef", "configmaps", "configmap")]
            {
                if let Some(referenced) = source[field]["name"].as_str()
                    && plural != exempt
                    && data(plural, referenced).is_none()
                    && source[field]["optional"] != true
                {
                    return Some((
                        "CreateContainerConfigError".into(),
                        format!("{kind_name} \"{referenced}\" not found"),
                    ));
                }
            }
        }
        for variable in container["env"].as_array().into_iter().flatten() {
            for (field, plural, kind_name) in
                [("secretKeyRef", "secrets", "secret"), ("configMapKeyRef", "configmaps", "configmap")]
            {
                let reference = &variable["valueFrom"][field];
                let Some(referenced) = reference["name"].as_str() else { continue };
                if reference["optional"] == true || plural == exempt {
                    continue;
                }
                let entry = reference["key"].as_str().unwrap_or_default();
                match data(plural, referenced) {
                    None => {
                        return Some((
                            "CreateContainerConfigError".into(),
                            format!("{kind_name} \"{referenced}\" not found"),
                        ));
                    }
                    Some(found) if found.get(entry).is_none() => {
                        let detail = format!(
                            "couldn't find key {entry} in {kind_name} {}/{referenced}",
                            key.namespace
                        );
                        return Some(("CreateContainerConfigError".into(), detail));
                    }
                    Some(_) => {}
                }
            }
        }
    }
    for volume in pod["spec"]["volumes"].as_array().into_iter().flatten() {
        for (field, plural, named, kind_name) in
            [("secret", "secrets", "secretName", "secret"), ("configMap", "configmaps", "name", "configmap")]
        {
            if let Some(referenced) = volume[field][named].as_str()
                && plural != exempt
                && data(plural, referenced).is_none()
                && volume[field]["optional"] != true
            {
                let volume = volume["name"].as_str().unwrap_or_default();
                let detail = format!(
                    "MountVolume.SetUp failed for volume \"{volume}\" : {kind_name} \"{referenced}\" not found"
                );
                return Some(("ContainerCreating".into(), detail));
            }
        }
    }
    None
}

/// Returns a pod's top-level workload if it is a singleton: the pod or one of its owners has the annotation, or it is
/// an active-only Job.
fn singleton_workload(state: &State, key: &Key, pod: &Value) -> Option<Workload> {
    let has = |object: &Value, annotation: &str| object["metadata"]["annotations"][annotation] == "true";
    let is_marked = |object: &Value| {
        has(object, "honey.dev/singleton") || object["kind"] == "Job" && has(object, "honey.dev/active-only")
    };
    let (mut top, mut marked) = (pod, is_marked(pod));
    while let Some(above) = controller_of(state, &key.namespace, top) {
        top = above;
        marked |= is_marked(top);
    }
    let kind = top["kind"].as_str().unwrap_or_default();
    // A DaemonSet or bare Pod is never a singleton, regardless of its annotations.
    let can_be = matches!(kind, "Deployment" | "StatefulSet" | "CronJob" | "Job");
    (marked && can_be).then(|| Workload {
        kind: kind.to_owned(),
        namespace: key.namespace.clone(),
        name: name(top).to_owned(),
    })
}

fn controller_of<'a>(state: &'a State, namespace: &str, object: &Value) -> Option<&'a Value> {
    let owner_uid = owner(object)?;
    let mut around = state.objects.iter().filter(|(key, _)| key.namespace == namespace);
    around.find(|(_, one)| uid(one) == owner_uid).map(|(_, one)| one.as_ref())
}

/// Advances one scheduled pod by one step. Returns whether it is waiting for time to pass.
fn sync_pod(state: &mut State, key: &Key, pod: &Value) -> bool {
    let pod_uid = uid(pod).to_owned();
    let node = pod["spec"]["nodeName"].as_str().unwrap_or_default().to_owned();
    if state.nodes.get(&node) != Some(&NodeState::Up) {
        return false;
    }
    let now = state.now();
    if !state.pods.contains_key(&pod_uid) {
        if is_deleting(pod) {
            state.remove(key);
            return true;
        }
        let singleton = singleton_workload(state, key, pod);
        let runtime = Runtime {
            node,
            scheduled: now,
            started: None,
            exited: None,
            restarts: 0,
            stopping: None,
            missing_since: None,
            singleton,
            run: None,
            log: Vec::new(),
        };
        state.pods.insert(pod_uid.clone(), runtime);
    }
    if is_deleting(pod) {
        stop(state, key, pod, &pod_uid, now);
        return true;
    }
    let phase = pod["status"]["phase"].as_str().unwrap_or_default();
    if phase == "Succeeded" || phase == "Failed" {
        return false;
    }
    let Some(runtime) = state.pods.get(&pod_uid) else { return false };
    match (runtime.started, runtime.exited) {
        (None, None) => start(state, key, pod, &pod_uid, now),
        (Some(since), None) => advance_running(state, key, pod, &pod_uid, now, since),
        (_, Some(since)) => restart(state, key, pod, &pod_uid, now, since),
    }
}

fn image_of(pod: &Value) -> String {
    let list = pod["spec"]["containers"].as_array().into_iter().flatten();
    list.filter_map(|container| container["image"].as_str()).collect::<Vec<_>>().join(" ")
}

fn job_name(pod: &Value) -> Option<&str> {
    // A pod that is a Helm hook runs to completion like that of a Job.
    let is_hook = owner(pod).is_none() && pod["metadata"]["annotations"]["helm.sh/hook"].is_string();
    pod["metadata"]["labels"]["batch.kubernetes.io/job-name"].as_str().or(is_hook.then(|| name(pod)))
}

fn container_statuses(pod: &Value, container_state: &Value, ready: bool, restarts: u32) -> Value {
    pod["spec"]["containers"]
        .as_array()
        .into_iter()
        .flatten()
        .map(|container| {
            json!({
                "name": container["name"], "image": container["image"], "imageID": container["image"], "ready": ready,
                "started": ready, "restartCount": restarts, "state": container_state, "lastState": {},
            })
        })
        .collect()
}

fn set_waiting(state: &mut State, key: &Key, pod: &Value, reason: &str, message: &str, restarts: u32) {
    let statuses =
        container_statuses(pod, &json!({"waiting": {"reason": reason, "message": message}}), false, restarts);
    state.change(key, |object| {
        object["status"]["phase"] = json!(if restarts > 0 { "Running" } else { "Pending" });
        object["status"]["containerStatuses"] = statuses;
        set_condition(
            object,
            "ContainersReady",
            false,
            "ContainersNotReady",
            "containers with unready status",
        );
        set_condition(object, "Ready", false, "ContainersNotReady", "containers with unready status");
    });
}

fn start(state: &mut State, key: &Key, pod: &Value, pod_uid: &str, now: f64) -> bool {
    let image = image_of(pod);
    if state.faults.container(&image) == Some(&ContainerFault::ImageMissing) {
        let detail = format!("Failed to pull image \"{image}\": not found");
        state.record_event(pod, "Warning", "Failed", &detail);
        set_waiting(
            state,
            key,
            pod,
            "ImagePullBackOff",
            &format!("Back-off pulling image \"{image}\": not found"),
            0,
        );
        return true;
    }
    generated_secrets::note_permissions(state, &key.namespace, pod);
    let exempt = if generated_secrets::may_exist(state, &key.namespace) { "secrets" } else { "" };
    if let Some((reason, detail)) = missing_reference(state, key, pod, exempt) {
        let event = if reason == "ContainerCreating" { "FailedMount" } else { "Failed" };
        state.record_event(pod, "Warning", event, &detail);
        let message = if reason == "ContainerCreating" { "" } else { detail.as_str() };
        set_waiting(state, key, pod, &reason, message, 0);
        return true;
    }
    let Some(runtime) = state.pods.get_mut(pod_uid) else { return false };
    if now - runtime.scheduled < START_SECONDS {
        return true;
    }
    runtime.started = Some(now);
    if let Some(workload) = runtime.singleton.clone() {
        let run = SingletonRun {
            cluster: state.name.clone(),
            workload,
            pod: key.name.clone(),
            from: SystemTime::now(),
            to: None,
        };
        let index = state.observer.record_start(run);
        if let Some(runtime) = state.pods.get_mut(pod_uid) {
            runtime.run = Some(index);
        }
    }
    if let Some((_, missing)) = missing_reference(state, key, pod, "") {
        generated_secrets::report(state, pod, &missing);
    }
    let restarts = state.pods.get(pod_uid).map_or(0, |runtime| runtime.restarts);
    let number = state.random(2).bytes().fold(0_u32, |sum, byte| sum + u32::from(byte)) % 250;
    let statuses = container_statuses(pod, &json!({"running": {"startedAt": now_text()}}), false, restarts);
    let gates = [
        ("Initialized", true),
        ("PodReadyToStartContainers", true),
        ("ContainersReady", false),
        ("Ready", false),
    ];
    record_images(state, pod);
    state.change(key, |object| {
        object["status"]["phase"] = json!("Running");
        object["status"]["podIP"] = json!(format!("10.42.0.{number}"));
        object["status"]["startTime"] = json!(now_text());
        object["status"]["containerStatuses"] = statuses;
        for (gate, open) in gates {
            set_condition(object, gate, open, if open { "" } else { "ContainersNotReady" }, "");
        }
    });
    if let Some(runtime) = state.pods.get_mut(pod_uid) {
        runtime.log.push(format!("{} started", key.name));
    }
    true
}

/// Adds the pod's images to its node's status.
fn record_images(state: &mut State, pod: &Value) {
    let node = Key::new("", "nodes", "", pod["spec"]["nodeName"].as_str().unwrap_or_default());
    state.change(&node, |node| {
        let mut images = node["status"]["images"].as_array().cloned().unwrap_or_default();
        for container in pod["spec"]["containers"].as_array().into_iter().flatten() {
            let image = json!({"names": [container["image"]]});
            if !images.contains(&image) {
                images.push(image);
            }
        }
        node["status"]["images"] = json!(images);
    });
}

fn ready_after(pod: &Value) -> f64 {
    let delays = pod["spec"]["containers"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|container| container["readinessProbe"]["initialDelaySeconds"].as_f64());
    READY_SECONDS + delays.fold(0.0, f64::max)
}

fn advance_running(state: &mut State, key: &Key, pod: &Value, pod_uid: &str, now: f64, since: f64) -> bool {
    let lived = now - since;
    if let Some(job) = job_name(pod) {
        let image = image_of(pod);
        match state.faults.job(job, &image).cloned() {
            Some(JobFault::Hang) => return mark_ready_after(state, key, pod, lived, 0.5),
            _ if lived < JOB_SECONDS => return true,
            Some(JobFault::Fail { log } | JobFault::FailTimes { log, .. }) => {
                state.faults.record_job_failure(job, &image);
                return finish(state, key, pod, pod_uid, 1, &log);
            }
            None => return finish(state, key, pod, pod_uid, 0, "done"),
        }
    }
    match state.faults.container(&image_of(pod)).cloned() {
        Some(ContainerFault::Crash { exit, log }) if lived >= 0.5 => {
            if let Some(runtime) = state.pods.get_mut(pod_uid) {
                runtime.log.extend(log.lines().map(str::to_owned));
                runtime.exited = Some(now);
                runtime.restarts += 1;
            }
            state.stop_run(pod_uid);
            let restarts = state.pods.get(pod_uid).map_or(0, |runtime| runtime.restarts);
            state.record_event(pod, "Warning", "BackOff", "Back-off restarting failed container");
            set_crash_loop(state, key, pod, restarts, exit);
            true
        }
        Some(ContainerFault::NeverReady) => {
            state.record_event(
                pod,
                "Warning",
                "Unhealthy",
                "Readiness probe failed: HTTP probe failed with statuscode: 503",
            );
            false
        }
        Some(ContainerFault::Crash { .. }) => true,
        Some(ContainerFault::SlowReady(more)) => {
            mark_ready_after(state, key, pod, lived, ready_after(pod) + more.as_secs_f64())
        }
        _ => mark_ready_after(state, key, pod, lived, ready_after(pod)),
    }
}

fn set_crash_loop(state: &mut State, key: &Key, pod: &Value, restarts: u32, exit: i32) {
    let message = format!("back-off restarting failed container in pod {}", key.name);
    set_waiting(state, key, pod, "CrashLoopBackOff", &message, restarts);
    state.change(key, |object| {
        for status in object["status"]["containerStatuses"].as_array_mut().into_iter().flatten() {
            status["lastState"] = json!({"terminated": {"exitCode": exit, "reason": "Error"}});
        }
    });
}

fn mark_ready_after(state: &mut State, key: &Key, pod: &Value, lived: f64, after: f64) -> bool {
    if is_pod_ready(pod) {
        return false;
    }
    if lived < after {
        return true;
    }
    let restarts = state.pods.get(uid(pod)).map_or(0, |runtime| runtime.restarts);
    let statuses = container_statuses(pod, &json!({"running": {"startedAt": now_text()}}), true, restarts);
    state.change(key, |object| {
        object["status"]["containerStatuses"] = statuses;
        set_condition(object, "ContainersReady", true, "", "");
        set_condition(object, "Ready", true, "", "");
    });
    false
}

fn finish(state: &mut State, key: &Key, pod: &Value, pod_uid: &str, exit: i32, log: &str) -> bool {
    if let Some(runtime) = state.pods.get_mut(pod_uid) {
        runtime.log.extend(log.lines().map(str::to_owned));
    }
    state.stop_run(pod_uid);
    let reason = if exit == 0 { "Completed" } else { "Error" };
    let mut terminated = json!({"exitCode": exit, "reason": reason});
    if exit == 0 && pod["metadata"]["labels"]["honey.dev/backup"].is_string() {
        // The lab has no files, so every backup pod reports an empty snapshot.
        let is_early = pod["spec"].to_string().contains(r#""precopy""#);
        let tags = if is_early { "pending" } else { "complete" };
        terminated["message"] = json!(format!("00000000 {:.19} {tags} 0", now_text()));
    }
    let statuses = container_statuses(pod, &json!({"terminated": terminated}), false, 0);
    state.change(key, |object| {
        object["status"]["phase"] = json!(if exit == 0 { "Succeeded" } else { "Failed" });
        object["status"]["containerStatuses"] = statuses;
        set_condition(object, "Ready", false, if exit == 0 { "PodCompleted" } else { "PodFailed" }, "");
    });
    true
}

fn restart(state: &mut State, key: &Key, pod: &Value, pod_uid: &str, now: f64, since: f64) -> bool {
    let Some(runtime) = state.pods.get(pod_uid) else { return false };
    let exponent = i32::try_from(runtime.restarts.saturating_sub(1).min(5)).unwrap_or(0);
    let pause = (BACKOFF_SECONDS * f64::powi(2.0, exponent)).min(300.0);
    if now - since < pause {
        return true;
    }
    if let Some(runtime) = state.pods.get_mut(pod_uid) {
        runtime.exited = None;
        runtime.started = None;
        runtime.scheduled = now - START_SECONDS;
    }
    start(state, key, pod, pod_uid, now)
}

fn stop(state: &mut State, key: &Key, pod: &Value, pod_uid: &str, now: f64) {
    let grace = pod["metadata"]["deletionGracePeriodSeconds"].as_f64().unwrap_or(30.0);
    let slow = match state.faults.container(&image_of(pod)) {
        Some(ContainerFault::SlowStop(time)) => time.as_secs_f64(),
        _ => STOP_SECONDS,
    };
    let held = state.faults.blocks_deletion("pods", &key.name);
    let Some(runtime) = state.pods.get_mut(pod_uid) else { return };
    let since = *runtime.stopping.get_or_insert(now);
    let runs = runtime.started.is_some() && runtime.exited.is_none();
    if runs && now - since < slow.min(grace) {
        return;
    }
    state.stop_run(pod_uid);
    let free = pod["metadata"]["finalizers"].as_array().is_none_or(Vec::is_empty);
    if free && !held {
        state.pods.remove(pod_uid);
        state.remove(key);
    }
}
