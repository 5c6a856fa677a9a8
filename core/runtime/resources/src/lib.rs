//! The built-in resource kinds, one per file, behind the driver named `honey`. Each kind implements how it is observed,
//! applied and deleted; its static schema defines how it is compared.

mod certificate;
mod hook;
pub mod host;
pub(crate) mod host_firewall;
pub mod k3s_server;
mod kind;
pub mod kube_object;
mod kube_secret;
mod kubeconfig;
mod lease_program;
mod login_key;
mod node_label;
mod node_taint;
mod served_certificate;
pub mod start_gate;
mod value;

use std::sync::Arc;

use async_trait::async_trait;
use honey_connections::{Ports, connect::Connections};
use honey_model::{Fault, FaultClass, Found, KindSchema, codes};
use honey_ports::{Applied, ApplyRequest, CallContext, Checked, Driver, Target, host::K3sRole};
use serde_json::Value;

use kind::{Kind, locator, parse_desired};

/// The driver for the built-in kinds.
pub struct HoneyDriver {
    /// Connections shared by the kinds and by actions that have no plan.
    pub connections: Arc<Connections>,
    schemas: Vec<KindSchema>,
    kinds: Vec<Box<dyn Kind>>,
}

impl HoneyDriver {
    /// Creates the driver, with connections that last for the run.
    pub fn new(ports: &Ports) -> Self {
        let connections = Arc::new(Connections::new(ports));
        let kinds: Vec<Box<dyn Kind>> = vec![
            Box::new(value::PlainValue),
            Box::new(host::Baseline(connections.clone())),
            Box::new(host_firewall::HostFirewall(connections.clone())),
            Box::new(k3s_server::K3s::new(connections.clone(), K3sRole::Server)),
            Box::new(k3s_server::K3s::new(connections.clone(), K3sRole::Agent)),
            Box::new(kubeconfig::Kubeconfig(connections.clone())),
            Box::new(node_label::NodeLabel(connections.clone())),
            Box::new(node_taint::NodeTaint(connections.clone())),
            Box::new(hook::WithHooks(kube_object::KubeObject::new(connections.clone()), connections.clone())),
            Box::new(hook::WithHooks(kube_secret::KubeSecret(connections.clone()), connections.clone())),
            Box::new(hook::HookCleanup(connections.clone())),
            Box::new(lease_program::LeaseProgram {
                connections: connections.clone(),
                programs: ports.lease_programs.clone(),
            }),
            Box::new(certificate::Certificate::new(ports)),
            Box::new(served_certificate::ServedCertificate(connections.clone())),
        ];
        Self { connections, schemas: kinds.iter().map(|kind| kind.schema()).collect(), kinds }
    }

    fn kind(&self, name: &str) -> Result<&dyn Kind, Fault> {
        let index = self.schemas.iter().position(|schema| schema.kind == name);
        index.map(|index| self.kinds[index].as_ref()).ok_or_else(|| {
            Fault::new(FaultClass::Internal, codes::NO_DRIVER_FOR_KIND, format!("honey has no kind `{name}`"))
        })
    }
}

#[async_trait]
impl Driver for HoneyDriver {
    fn schemas(&self) -> &[KindSchema] {
        &self.schemas
    }

    fn begin_observation(&self) {
        self.kinds.iter().for_each(|kind| kind.begin_observation());
    }

    async fn check(&self, kind: &str, desired: &Value) -> Result<Checked, Fault> {
        let diagnostics = self.kind(kind)?.lint(desired);
        Ok(Checked { desired: desired.clone(), diagnostics })
    }

    async fn read(&self, context: &CallContext, target: Target<'_>) -> Result<Option<Found>, Fault> {
        self.kind(target.kind)?.read(context, &target).await
    }

    async fn apply(&self, context: &CallContext, request: ApplyRequest<'_>) -> Result<Applied, Fault> {
        self.kind(request.kind)?.apply(context, &request).await
    }
}
