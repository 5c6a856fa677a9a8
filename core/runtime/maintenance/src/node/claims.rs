//! Re-creates the claims whose volumes were on a replaced node. A claim stays bound to its lost volume, which no kubelet
//! mounts, so its pods would never start.

use honey_cluster_ops::recorded::name_of;
use honey_k8s_objects::volume;
use honey_model::{Fault, value::items};
use honey_ports::{CallContext, cluster::Cluster};
use serde_json::{Value, json};

const CLAIM: &str = "PersistentVolumeClaim";

/// Returns the claims that are bound to provisioned volumes on the disk of `node`. A volume that the user defined is
/// left alone, because nothing would provide another.
pub(super) async fn find(cluster: &dyn Cluster, context: &CallContext, node: &Value) -> Result<Value, Fault> {
    let mut volumes = cluster.list(context, "v1", "PersistentVolume", None, "").await?;
    volumes.retain(|volume| volume::is_on_disk_of(volume, node));
    let mut claims = cluster.list(context, "v1", CLAIM, None, "").await?;
    claims.retain(|claim| {
        // Provisioners name a volume after the UID of its claim.
        let provisioned = format!("pvc-{}", claim["metadata"]["uid"].as_str().unwrap_or_default());
        claim["spec"]["volumeName"] == provisioned
            && volumes.iter().any(|one| one["metadata"]["name"] == provisioned)
    });
    Ok(claims.into())
}

/// Replaces `claims` with unbound ones. Their machine must be fenced. `applied` are the instance's recorded
/// objects. Idempotent: a claim that is already new stays.
pub(super) async fn recreate(
    cluster: &dyn Cluster,
    context: &CallContext,
    claims: &Value,
    applied: &[&Value],
) -> Result<(), Fault> {
    for old in items(claims) {
        let new = unbound(old);
        let name = name_of(&new)?;
        let live = cluster.get(context, &name).await?;
        if live.is_some_and(|live| live["metadata"]["uid"] == old["metadata"]["uid"]) {
            let uses_claim = |pod: &&Value| {
                items(&pod["spec"]["volumes"])
                    .any(|one| one["persistentVolumeClaim"]["claimName"] == name.name)
            };
            let pods = cluster.list(context, "v1", "Pod", name.namespace.as_deref(), "").await?;
            // They could run only on the fenced machine, and Kubernetes keeps a claim until they are gone.
            for pod in pods.iter().filter(uses_claim) {
                cluster.force_delete_pod(context, pod).await?;
            }
            cluster.delete(context, &name).await?;
        }
        if let Some(recorded) = applied.iter().find(|object| name_of(object).is_ok_and(|other| other == name))
        {
            cluster.apply(context, recorded, true).await?;
        } else if let Err(fault) = cluster.create(context, &new).await {
            // Its StatefulSet or operator may have been faster.
            cluster.get(context, &name).await?.ok_or(fault)?;
        }
    }
    Ok(())
}

/// Returns a copy of `claim` without what ties it to its volume and node.
fn unbound(claim: &Value) -> Value {
    let mut new =
        json!({ "apiVersion": "v1", "kind": CLAIM, "metadata": claim["metadata"], "spec": claim["spec"] });
    let mut retain = |pointer: &str, keeps: fn(&str) -> bool| {
        if let Some(fields) = new.pointer_mut(pointer).and_then(Value::as_object_mut) {
            fields.retain(|key, _| keeps(key));
        }
    };
    retain("/metadata", |key| {
        ["name", "namespace", "labels", "annotations", "ownerReferences"].contains(&key)
    });
    retain("/metadata/annotations", |key| !key.contains(".kubernetes.io/"));
    retain("/spec", |key| key != "volumeName");
    new
}
