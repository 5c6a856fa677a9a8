//! Starts only the restored API server and holds back singletons that may not run here. Connects through SSH, because
//! the API may be firewalled and only the reset server is valid.

use std::time::Duration;

use honey_connections::{connect::secret_name, kubeconfig, wait::wait};
use honey_desired::{cluster_label, kubeconfig_secret};
use honey_model::{Fault, FaultClass, codes};
use honey_ports::{
    CallContext,
    cluster::{Cluster, ObjectName},
    etcd::EtcdStep,
    host::HostTarget,
};
use honey_workflows::phase::servers::Server;
use serde_json::json;

use super::{READY_TIMEOUT, RestoreRun, stale::node_password_secret, step::RestoreStep};
use crate::etcd::singletons;

impl RestoreRun<'_> {
    /// Starts the API server without anything that acts on it, and returns the singletons that were scaled to zero.
    pub(super) async fn hold_singletons(&mut self, chosen: &Server) -> Result<Vec<String>, Fault> {
        let start = EtcdStep::Start { quarantined: true };
        self.run_etcd_step(chosen, RestoreStep::StartApi(&chosen.name), start).await?;
        let (session, context) = (self.session, self.context(chosen));
        let (instance, label) =
            (self.plan.instance.clone(), cluster_label(&self.session.env.config, &self.plan.instance));
        let servers = || self.nodes.iter().filter(|one| one.is_server());
        let urls: Vec<String> = servers()
            .filter_map(|one| {
                one.machine.ipv4.as_ref().map(|ip| format!("https://{ip}:{}", kubeconfig::API_PORT))
            })
            .collect();
        let targets: Vec<HostTarget> = match session.env.config.cluster.firewall.api {
            honey_config::schema::ApiAccess::Tunnel => servers().map(|one| one.target.clone()).collect(),
            honey_config::schema::ApiAccess::Direct => Vec::new(),
        };
        let is_new_machine = self.plan.replaces_identity;
        let work = async {
            let host = session.env.own.connections.host(&context, &chosen.target).await?;
            let pulled = host.read(&context, kubeconfig::PATH, 64 * 1024).await?.ok_or_else(|| {
                Fault::new(
                    FaultClass::NotFound,
                    codes::NO_KUBECONFIG_ON_SERVER,
                    format!("{} has no kubeconfig", chosen.name),
                )
            })?;
            // The snapshot may use a different CA from the one that honey knows.
            let access = kubeconfig::ApiAccess { name: &label, urls: &urls, tunnel: &targets };
            let rewritten = kubeconfig::rewrite(&pulled, &access)?;
            session.env.ports.secrets.put(&secret_name(&kubeconfig_secret(&instance))?, &rewritten).await?;
            let (cluster, _tunnel) = session
                .env
                .own
                .connections
                .cluster_through(&context, &rewritten, std::slice::from_ref(&chosen.target))
                .await?;
            wait(&context, READY_TIMEOUT, "the restored API", async || {
                match cluster.version(&context).await {
                    Ok(_) => Ok(None),
                    Err(fault) if fault.class.is_retriable() => Ok(Some(fault.to_string())),
                    Err(fault) => Err(fault),
                }
            })
            .await?;
            if is_new_machine {
                let node = chosen.read_facts(&session.env, &context).await?.k3s.node_name;
                delete_without_controllers(&context, cluster.as_ref(), &node_password_secret(&node)).await?;
            }
            singletons::hold(session, &context, cluster.as_ref(), &instance).await.map(|held| json!(held))
        };
        let held = self.procedure.step(RestoreStep::HoldSingletons, work).await?;
        Ok(serde_json::from_value(held).unwrap_or_default())
    }
}

/// Deletes an object that has no dependents. No garbage collector runs yet to remove the deletion's finalizer.
async fn delete_without_controllers(
    context: &CallContext,
    cluster: &dyn Cluster,
    name: &ObjectName,
) -> Result<(), Fault> {
    let brief = CallContext { deadline: Duration::from_secs(2), ..context.clone() };
    wait(context, READY_TIMEOUT, &name.name, async || {
        let Err(fault) = cluster.delete(&brief, name).await else { return Ok(None) };
        cluster.merge_patch(context, name, &json!({ "metadata": { "finalizers": null } })).await?;
        Ok(Some(fault.to_string()))
    })
    .await
}
