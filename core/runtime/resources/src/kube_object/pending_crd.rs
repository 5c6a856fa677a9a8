//! Retries for objects whose CRD and controller are installed by another component and may not be ready yet.

use std::time::Duration;

use honey_connections::wait::pause;
use honey_model::{
    Code, Fault, FaultClass, codes,
    kubernetes::{group_of, is_built_in_group},
};
use honey_ports::{
    CallContext,
    cluster::{Cluster, FIELD_MANAGER, FieldOwner, ObjectName},
};
use serde_json::Value;

const KIND_TIMEOUT: Duration = Duration::from_mins(3);
const KIND_POLL: Duration = Duration::from_secs(1);
/// Errors that mean a kind is not available yet: it is unknown, or the service behind it is unreachable.
const NOT_READY_CODES: [Code; 3] =
    [codes::API_UNKNOWN_KIND, codes::API_SERVER_ERROR, codes::WEBHOOK_UNREACHABLE];

/// Applies an object once its kind is available ([`Cluster::apply_taking_over`]). Returns the API server's response.
pub(super) async fn apply(
    context: &CallContext,
    cluster: &dyn Cluster,
    object: &Value,
    earlier: Option<&Value>,
    owners: &[FieldOwner],
) -> Result<Value, Fault> {
    let retry = KindRetry::new(object["apiVersion"].as_str().unwrap_or_default());
    loop {
        match cluster.apply_taking_over(context, object, earlier, owners).await {
            Err(fault) => retry.wait_or_fail(context, fault).await?,
            applied => return applied,
        }
    }
}

/// Applies an object that did not exist at planning time, once its kind is available. Takes one request unless another
/// client has created it since.
pub(super) async fn apply_new(
    context: &CallContext,
    cluster: &dyn Cluster,
    object: &Value,
) -> Result<Value, Fault> {
    let has_other_manager = |response: &Value| {
        let mut owners = response["metadata"]["managedFields"].as_array().into_iter().flatten();
        owners.any(|owner| owner["manager"] != FIELD_MANAGER)
    };
    let retry = KindRetry::new(object["apiVersion"].as_str().unwrap_or_default());
    loop {
        match cluster.apply(context, object, false).await {
            Ok(response) if has_other_manager(&response) => {
                return apply(context, cluster, object, None, &[]).await;
            }
            Err(fault) => retry.wait_or_fail(context, fault).await?,
            applied => return applied,
        }
    }
}

/// Reads an object, waiting until its kind's version conversion is available.
pub(super) async fn get(
    context: &CallContext,
    cluster: &dyn Cluster,
    name: &ObjectName,
) -> Result<Option<Value>, Fault> {
    let retry = KindRetry::new(&name.api_version);
    loop {
        match cluster.get(context, name).await {
            Err(fault) => retry.wait_or_fail(context, fault).await?,
            found => return found,
        }
    }
}

/// Waits up to three minutes for a custom kind to be registered and served. k3s installs some shortly after it starts,
/// and operators in the stack may install others.
struct KindRetry {
    started: tokio::time::Instant,
    is_custom: bool,
}

impl KindRetry {
    fn new(api_version: &str) -> Self {
        Self { started: tokio::time::Instant::now(), is_custom: !is_built_in_group(group_of(api_version)) }
    }

    /// Sleeps briefly after a possibly transient error. Returns any other error.
    async fn wait_or_fail(&self, context: &CallContext, fault: Fault) -> Result<(), Fault> {
        // A webhook that is still starting can also block a built-in kind.
        let may_pass = self.is_custom || fault.code == codes::WEBHOOK_UNREACHABLE;
        if !may_pass || !NOT_READY_CODES.contains(&fault.code) {
            return Err(fault);
        }
        if self.started.elapsed() >= KIND_TIMEOUT {
            // Make it non-retriable: an immediate retry would wait just as long again.
            let class = if fault.class.is_retriable() { FaultClass::Conflict } else { fault.class };
            return Err(Fault { class, ..fault });
        }
        pause(context, "waiting for the cluster to serve this kind", KIND_POLL).await
    }
}
