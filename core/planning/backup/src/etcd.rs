//! Copies etcd snapshots, with the token that opens them, between the servers and the bucket.

use honey_config::schema::Backup;
use serde_json::{Value, json};

use crate::{
    job::suspended_job,
    pod::{LABEL, MAIN, restic_container},
};

/// The namespace of the `CronJob`.
pub const NAMESPACE: &str = "kube-system";
/// The name of the `CronJob` that uploads the newest snapshot.
pub const SCHEDULE: &str = "honey-etcd-backup";
/// The interval at which k3s takes snapshots, in seconds.
pub const PERIOD: i64 = 12 * 3600;

/// What a Job does. A server is given by its node's name.
#[derive(Clone, Copy, Debug)]
pub enum Task<'a> {
    /// Uploads the newest snapshot of a server.
    Upload(&'a str),
    /// Reports the snapshots in the bucket.
    List,
    /// Puts the snapshot with this ID among the files of a server, as `backup-ID`.
    Download(&'a str, &'a str),
}

/// Returns whether `object` is the `CronJob`.
pub fn is_schedule(object: &Value) -> bool {
    object["kind"] == "CronJob" && object["metadata"]["name"] == SCHEDULE
}

pub(crate) fn cron_job(backup: &Backup, instance: &str, keep: &str) -> Value {
    let template = template(&backup.image, "upload-etcd", &[("HOST", instance), ("KEEP", keep)]);
    json!({
        "apiVersion": "batch/v1", "kind": "CronJob",
        "metadata": { "name": SCHEDULE, "namespace": NAMESPACE, "annotations": { "honey.dev/singleton": "false" } },
        "spec": {
            // Every server takes a snapshot at the full hour.
            "schedule": "15 */12 * * *", "concurrencyPolicy": "Forbid", "successfulJobsHistoryLimit": 1,
            "jobTemplate": { "spec": { "backoffLimit": 1, "activeDeadlineSeconds": 3600, "template": template } },
        },
    })
}

/// Returns the Job for `task`, suspended.
pub fn job(backup: &Backup, instance: &str, task: Task<'_>, timeout_seconds: u64) -> Value {
    let (action, node, id) = match task {
        Task::Upload(node) => ("upload-etcd", Some(node), ""),
        Task::List => ("list", None, ""),
        Task::Download(id, node) => ("download-etcd", Some(node), id),
    };
    let mut template = template(&backup.image, action, &[("HOST", instance), ("SNAPSHOT", id)]);
    if let Some(node) = node {
        template["spec"]["nodeName"] = json!(node);
    }
    suspended_job(&format!("honey-{action}"), NAMESPACE, &template, timeout_seconds)
}

fn template(image: &str, action: &str, variables: &[(&str, &str)]) -> Value {
    let mut container = restic_container(image, action, variables);
    container["name"] = json!(MAIN);
    container["volumeMounts"] =
        json!([{ "name": "server", "mountPath": "/server", "readOnly": action != "download-etcd" }]);
    json!({
        "metadata": { "labels": { (LABEL): "etcd" } },
        "spec": {
            "restartPolicy": "Never", "automountServiceAccountToken": false, "containers": [container],
            "nodeSelector": { "node-role.kubernetes.io/etcd": "true" },
            "tolerations": [{ "operator": "Exists", "effect": "NoSchedule" }],
            "volumes": [{ "name": "server", "hostPath": { "path": "/var/lib/rancher/k3s/server" } }],
        },
    })
}
