//! Helm's deletion policies: `hook-cleanup` implements `hook-succeeded`, and [`WithHooks`] the other two.

use std::sync::Arc;

use async_trait::async_trait;
use honey_cluster_ops::recorded::name_of;
use honey_connections::connect::Connections;
use honey_desired::spec::{self, Deferred, HOOK_CLEANUP};
use honey_model::{Fault, FaultClass, Found, KindSchema, Ownership, codes, helm, kube_object};
use honey_ports::{Applied, ApplyAction, ApplyRequest, CallContext, Target, cluster::ObjectName};
use serde_json::json;

use super::{Kind, locator, parse_desired};

/// Extends a kind of Kubernetes objects with what hooks need.
pub(super) struct WithHooks<K>(pub(super) K, pub(super) Arc<Connections>);

#[async_trait]
impl<K: Kind> Kind for WithHooks<K> {
    fn schema(&self) -> KindSchema {
        let mut schema = self.0.schema();
        schema.fields.extend([
            (helm::RELEASE.to_owned(), locator("The Helm release that it belongs to")),
            (helm::TRANSIENT.to_owned(), locator("A hook that need not exist after it has run")),
        ]);
        schema
    }

    fn begin_observation(&self) {
        self.0.begin_observation();
    }

    /// Reports a copy as absent, because the live object belongs to another address.
    async fn read(&self, context: &CallContext, target: &Target<'_>) -> Result<Option<Found>, Fault> {
        if helm::is_copy(&context.address) { Ok(None) } else { self.0.read(context, target).await }
    }

    async fn apply(&self, context: &CallContext, request: &ApplyRequest<'_>) -> Result<Applied, Fault> {
        let is_copy = helm::is_copy(&context.address);
        let Some(desired) = request.desired else {
            return if is_copy { Ok(None) } else { self.0.apply(context, request).await };
        };
        let object = kube_object::object_of(desired);
        let is_task = helm::is_task(object);
        // The plan cannot see what an earlier step or attempt leaves under this name.
        let recreates = is_copy && helm::is_recreated(object) || is_task && object["kind"] == "Pod";
        let action = if recreates { ApplyAction::Replace } else { request.action };
        let result = self.0.apply(context, &ApplyRequest { action, ..request.clone() }).await;
        let has_failed =
            |fault: &Fault| [codes::OBJECT_FAILED, codes::OBJECT_NOT_READY].contains(&fault.code);
        if is_task && helm::has_policy(object, "hook-failed") && result.as_ref().is_err_and(has_failed) {
            let spec::KubeObject { kubeconfig, .. } = parse_desired(Some(desired))?;
            // The hook's failure is the error to report. If the deletion fails too, the next run replaces the object.
            let _ = delete(&self.1, context, &kubeconfig, &[name_of(object)?]).await;
        }
        result
    }
}

/// `hook-cleanup`: a step that leaves nothing to observe or delete.
pub(super) struct HookCleanup(pub(super) Arc<Connections>);

#[async_trait]
impl Kind for HookCleanup {
    fn schema(&self) -> KindSchema {
        KindSchema {
            kind: HOOK_CLEANUP.to_owned(),
            version: 1,
            description: "The deletion of Helm hooks that have succeeded".to_owned(),
            fields: [("kubeconfig".to_owned(), locator("The kubeconfig of its cluster"))].into(),
            ..KindSchema::default()
        }
    }

    async fn read(&self, _context: &CallContext, _target: &Target<'_>) -> Result<Option<Found>, Fault> {
        Ok(None)
    }

    async fn apply(&self, context: &CallContext, request: &ApplyRequest<'_>) -> Result<Applied, Fault> {
        let Some(desired) = request.desired else { return Ok(None) };
        let spec::HookCleanup { kubeconfig, deletes } = parse_desired(Some(desired))?;
        delete(&self.0, context, &kubeconfig, &deletes).await?;
        Ok(Some(Found::new(context.address.as_str(), desired.clone(), json!({}), Ownership::Ours)))
    }
}

async fn delete(
    connections: &Connections,
    context: &CallContext,
    kubeconfig: &Deferred<String>,
    names: &[ObjectName],
) -> Result<(), Fault> {
    let unknown = || Fault::new(FaultClass::Internal, codes::INTERNAL, "the hook's kubeconfig is unknown");
    let cluster = connections.cluster(context, kubeconfig.known().ok_or_else(unknown)?).await?;
    for name in names {
        cluster.delete(context, name).await?;
    }
    Ok(())
}
