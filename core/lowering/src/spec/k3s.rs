//! `k3s-server` and `k3s-agent`: k3s on a machine.

use std::collections::BTreeMap;

use honey_config::schema::{K3sServers, Taint};
use honey_ports::host::{K3sBinary, K3sRole};
use honey_reach::connect::{Machine, SshSettings};
use serde::{Deserialize, Serialize};

use super::Deferred;

/// The kind of servers, each a [`K3s`].
pub const SERVER: &str = "k3s-server";
/// The kind of agents, each a [`K3s`].
pub const AGENT: &str = "k3s-agent";

/// One server or agent of a cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct K3s {
    /// Outputs of its machine.
    pub machine: Deferred<Machine>,
    /// How machines are reached.
    #[serde(default)]
    pub ssh: SshSettings,
    /// Server or agent.
    #[serde(default = "server", skip_serializing_if = "is_server")]
    pub role: K3sRole,
    /// Outputs of all servers' machines, its own included, in order.
    pub servers: Vec<Deferred<Machine>>,
    /// Its place among those of its role, from 0.
    pub index: usize,
    /// Release, as `v1.34.6+k3s1`.
    pub version: String,
    /// Where k3s comes from.
    pub source: K3sBinary,
    /// Settings of the cluster.
    #[serde(default)]
    pub settings: K3sSettings,
    /// Taints with which an agent's node registers. None for servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub taints: Option<Vec<Taint>>,
    /// Where the machine asks for images first, by the host of their registry. None where that is not honey's to say.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub mirrors: Option<BTreeMap<String, Vec<String>>>,
    /// The accounts with which it asks registries and mirrors, by their hosts.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub accounts: BTreeMap<String, RegistryAccount>,
    /// Name of the secret that holds the join token.
    pub token: String,
    /// Name of the secret that holds the kubeconfig, once there is one.
    pub kubeconfig: Option<String>,
    /// Hosts get names of their own before k3s is installed.
    #[serde(default)]
    pub hosts_named: bool,
    /// The machine stays when the cluster is destroyed.
    #[serde(default)]
    pub machine_stays: bool,
    /// How the configuration file on the host compares.
    #[serde(default)]
    pub config: ConfigFile,
    /// Whether the node is Ready, and a server's etcd member votes.
    #[serde(default)]
    pub ready: bool,
    /// How a plan has it come into the cluster. None for one that is in, and in plans of older releases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub entry: Option<PlannedEntry>,
}

/// An account of a registry, as machines have it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegistryAccount {
    /// Its name.
    pub username: String,
    /// Name of the secret with its password.
    pub password: String,
}

/// How a server or agent comes into its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PlannedEntry {
    /// It makes the cluster.
    Initialises,
    /// Through any server that works: which one makes no difference.
    Joins,
}

/// Settings of k3s that the machines of a cluster share.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct K3sSettings {
    /// The machines talk over the private network that all of them are in.
    #[serde(default)]
    pub private_network: bool,
    /// None for agents: the servers tell them.
    #[serde(flatten, with = "recorded")]
    pub server: Option<K3sServers>,
}

/// The configuration's settings as states have them: `flannel_backend` is `flannel-backend` there.
mod recorded {
    use honey_config::schema::K3sServers;
    use serde::{
        Deserialize as _, Deserializer, Serialize as _, Serializer, de::Error as _, ser::Error as _,
    };
    use serde_json::{Map, Value};

    #[expect(clippy::ref_option, reason = "serde passes a reference")]
    pub(super) fn serialize<S: Serializer>(
        settings: &Option<K3sServers>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let Some(settings) = settings else { return serializer.serialize_none() };
        let written = serde_json::to_value(settings).map_err(S::Error::custom)?;
        let named = written.as_object().into_iter().flatten();
        named
            .map(|(name, value)| (name.replace('-', "_"), value.clone()))
            .collect::<Map<_, _>>()
            .serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<K3sServers>, D::Error> {
        let named = Map::deserialize(deserializer)?;
        if named.is_empty() {
            return Ok(None);
        }
        let written: Map<_, _> =
            named.into_iter().map(|(name, value)| (name.replace('_', "-"), value)).collect();
        serde_json::from_value(Value::Object(written)).map(Some).map_err(D::Error::custom)
    }
}

/// The k3s configuration file of a host, compared with the wanted one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ConfigFile {
    /// It is the same.
    #[default]
    #[serde(rename = "as described")]
    Same,
    /// It is another one.
    #[serde(rename = "differs on the host")]
    Differs,
}

impl K3s {
    /// Whether it is a server: control plane and etcd member.
    pub fn is_server(&self) -> bool {
        is_server(&self.role)
    }

    /// Whether it is the server that initialises the cluster.
    pub fn is_first(&self) -> bool {
        self.is_server() && self.index == 0
    }

    /// What honey calls the node, by its role and number: `node-1`, `agent-1`.
    pub fn name(&self) -> String {
        node_name(self.role, self.index)
    }
}

impl K3sSettings {
    /// The address by which a machine is known inside the cluster; none while it has no such address.
    pub fn inner_address<'a>(&self, machine: &'a Machine) -> Option<&'a str> {
        let address = if self.private_network { &machine.private_ipv4 } else { &machine.ipv4 };
        address.as_deref()
    }
}

/// The kind of what k3s is on a machine.
pub fn kind_of(role: K3sRole) -> &'static str {
    match role {
        K3sRole::Server => SERVER,
        K3sRole::Agent => AGENT,
    }
}

/// Whether records of this kind are k3s on a machine.
pub fn is_k3s(kind: &str) -> bool {
    matches!(kind, SERVER | AGENT)
}

/// `node-1` for the first server, `agent-1` for the first agent.
pub fn node_name(role: K3sRole, index: usize) -> String {
    let word = match role {
        K3sRole::Server => "node",
        K3sRole::Agent => "agent",
    };
    format!("{word}-{}", index + 1)
}

fn server() -> K3sRole {
    K3sRole::Server
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_server(role: &K3sRole) -> bool {
    *role == K3sRole::Server
}
