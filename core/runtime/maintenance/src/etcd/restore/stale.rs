//! Handles what a snapshot contains that has since been removed. Removed or replaced machines leave nodes that would
//! never be Ready, and node passwords that make k3s reject a new machine of the same name. The stack leaves objects
//! that an apply had deleted.

use honey_cluster_ops::node::{Api, is_node_of, remove_node};
use honey_connections::connect::secret_name;
use honey_desired::kubeconfig_secret;
use honey_model::Fault;
use honey_ports::cluster::ObjectName;
use honey_workflows::phase::{servers::Server, state::restored_objects::mark_for_deletion};
use serde_json::json;

use super::{RestoreRun, step::RestoreStep};

impl RestoreRun<'_> {
    /// Removes stale nodes and node passwords from the restored cluster before the other machines rejoin. Returns the
    /// stack objects that reappeared; the next apply plans their deletion.
    pub(super) async fn remove_stale(&mut self, chosen: &Server) -> Result<Vec<String>, Fault> {
        let (session, context) = (self.session, self.context(chosen));
        let secret = secret_name(&kubeconfig_secret(&self.plan.instance))?;
        let (instance, without) = (&self.plan.instance, &self.plan.without);
        let (abandoned, kept): (Vec<&Server>, Vec<&Server>) =
            self.nodes.iter().partition(|server| without.contains(&server.name));
        let work = async {
            let own = session.env.ports.secrets.get(&secret).await?;
            let through = std::slice::from_ref(&chosen.target);
            let (cluster, _tunnel) =
                session.env.own.connections.cluster_through(&context, &own, through).await?;
            let api = Api { cluster: cluster.as_ref(), context: &context };
            remove_nodes(api, &kept, &abandoned).await?;
            for server in kept.iter().filter(|server| server.name != chosen.name) {
                let node = server.read_facts(&session.env, &context).await?.k3s.node_name;
                api.cluster.delete(&context, &node_password_secret(&node)).await?;
            }
            mark_for_deletion(&session.store, &context, cluster.as_ref(), instance)
                .await
                .map(|returned| json!(returned))
        };
        let returned = self.procedure.step(RestoreStep::RemoveStale, work).await?;
        Ok(serde_json::from_value(returned).unwrap_or_default())
    }
}

/// Removes the nodes that are not in `kept`. A manually joined agent stays, because it may still work.
async fn remove_nodes(api: Api<'_>, kept: &[&Server], abandoned: &[&Server]) -> Result<(), Fault> {
    let agents = format!("{}-agent-", api.context.owner);
    for node in api.cluster.list(api.context, "v1", "Node", None, "").await? {
        let Some(name) = node["metadata"]["name"].as_str() else { continue };
        let is_one_of = |servers: &[&Server]| servers.iter().any(|one| is_node_of(&node, &one.machine));
        // The reset removed the etcd members of all servers but one.
        let was_server = node["metadata"]["labels"]["node-role.kubernetes.io/etcd"] == "true";
        let is_stale = was_server || is_one_of(abandoned) || name.starts_with(&agents);
        if is_stale && !is_one_of(kept) {
            remove_node(api, name).await?;
        }
    }
    Ok(())
}

/// Returns the name of the Secret in which k3s stores the password that `node` first joined with. Without it, k3s
/// accepts a new password.
pub(super) fn node_password_secret(node: &str) -> ObjectName {
    ObjectName {
        api_version: "v1".to_owned(),
        kind: "Secret".to_owned(),
        namespace: Some("kube-system".to_owned()),
        name: format!("{node}.node-password.k3s"),
    }
}

#[cfg(test)]
mod tests {
    use std::{path::PathBuf, sync::Arc};

    use honey_cluster_ops::node::Api;
    use honey_fakes::{Shop, named};
    use honey_model::Address;
    use honey_ports::{Progress, call::Cancel};
    use honey_workflows::{Session, phase::servers::nodes};
    use serde_json::json;

    use super::remove_nodes;

    #[tokio::test(start_paused = true)]
    async fn remove_nodes_keeps_only_existing_machines() {
        let shop = Shop::new(3);
        let north = shop.cluster("north");
        // Since the snapshot, one node was removed and one replaced by a machine with another address.
        north.join("node-4", "192.0.2.91");
        north.join("shop-north-node-2", "192.0.2.92");
        for (name, address) in [("shop-north-agent-1", "192.0.2.93"), ("joined-by-hand", "192.0.2.94")] {
            let status = json!({ "addresses": [{ "type": "InternalIP", "address": address }] });
            let metadata = json!({ "name": name });
            north.put(&json!({ "apiVersion": "v1", "kind": "Node", "metadata": metadata, "status": status }));
        }
        let (config, ports) = (Arc::new(shop.config.clone()), shop.world.ports());
        let session =
            Session::new(config, PathBuf::from("/"), "0.1.0", ports, Progress::silent(), Cancel::default());
        let all = nodes(&session.env, &session.store, "north").await.unwrap();
        let context = session.env.read_context(&Address::from_segments(&["north", "etcd", "node-1"]));
        let api = Api { cluster: &north, context: &context };
        remove_nodes(api, &[&all[0], &all[1]], &[&all[2]]).await.unwrap();
        for stays in ["node-1", "node-2", "joined-by-hand"] {
            assert!(north.object(&named("Node", stays)).is_some(), "{stays}");
        }
        for gone in ["node-3", "node-4", "shop-north-node-2", "shop-north-agent-1"] {
            assert!(north.object(&named("Node", gone)).is_none(), "{gone}");
        }
    }
}
