//! honey's own kinds: their names, and the desired value of each as one type. Lowering fills it, the kind reads it,
//! and states, saved plans and journals hold its JSON.
//!
//! Of plugins' kinds it has those that lowering wants by itself, whatever the vendor: their plugins read them.
//!
//! A field that gets a value from another resource is [`Deferred`]. Fields that were added later have a default:
//! the records of older releases are read too.

mod certificate;
mod deferred;
mod firewall;
mod host;
mod host_firewall;
mod k3s;
mod kube_object;
mod kube_secret;
mod kubeconfig;
mod lease_program;
mod network;
mod node_label;
mod node_taint;
mod record_set;
mod restoring;
mod served_certificate;
mod ssh_key;
mod value;
mod zone_settings;

use honey_ports::host::K3sRole;

/// The kinds of [`KubeObject`] and [`KubeSecret`], which those below lowering know too.
pub use honey_model::kubernetes::{KUBE_OBJECT, KUBE_SECRET};

pub use certificate::{CERTIFICATE_KEY, Certificate, VALID};
pub use deferred::Deferred;
pub use firewall::{Direction, Firewall, FirewallRule, SourceNetwork};
pub use host::{Host, LoginKey, StartFence};
pub use host_firewall::{HostFirewall, Rule, SSH};
pub use k3s::{ConfigFile, K3s, K3sSettings, PlannedEntry, RegistryAccount};
pub use kube_object::KubeObject;
pub use kube_secret::KubeSecret;
pub use kubeconfig::Kubeconfig;
pub use lease_program::LeaseProgram;
pub use network::Network;
pub use node_label::NodeLabel;
pub use node_taint::NodeTaint;
pub use record_set::RecordSet;
pub use restoring::RestoringMachine;
pub use served_certificate::{EVERYWHERE, ServedCertificate};
pub use ssh_key::SshKey;
pub use value::PlainValue;
pub use zone_settings::{STRICT, ZoneSettings};

/// The name under which this driver stands in plans and state.
pub const DRIVER: &str = "honey";

/// The kind of [`PlainValue`].
pub const VALUE: &str = "value";
/// The kind of [`Host`].
pub const HOST: &str = "host";
/// The kind of [`HostFirewall`].
pub const HOST_FIREWALL: &str = "host-firewall";
/// The kind of servers, each a [`K3s`].
pub const SERVER: &str = "k3s-server";
/// The kind of agents, each a [`K3s`].
pub const AGENT: &str = "k3s-agent";
/// The kind of [`Kubeconfig`].
pub const KUBECONFIG: &str = "kubeconfig";
/// The kind of [`NodeLabel`].
pub const NODE_LABEL: &str = "node-label";
/// The kind of [`NodeTaint`].
pub const NODE_TAINT: &str = "node-taint";
/// The kind of [`LeaseProgram`].
pub const LEASE_PROGRAM: &str = "lease-program";
/// The kind of [`Certificate`].
pub const CERTIFICATE: &str = "certificate";
/// The kind of [`ServedCertificate`].
pub const SERVED_CERTIFICATE: &str = "served-certificate";

/// How the names of secrets begin that come with manifests. The value's keyed digest follows: such a name never stands
/// for another value.
pub const OF_MANIFESTS: &str = "manifest.";

/// A plugin's kind, each a [`RecordSet`].
pub const RECORD_SET: &str = "record-set";
/// A plugin's kind, each a [`ZoneSettings`].
pub const ZONE_SETTINGS: &str = "zone-settings";
/// A plugin's kind: what its vendor signs for a [`Certificate`]. Wanted with `zone`, `hostnames` and `csr`, which it tells
/// back; its outputs are `certificate` in PEM, and `expires_on`, which begins with the day as in `2040-01-31`.
pub const ORIGIN_CERTIFICATE: &str = "origin-certificate";
/// A plugin's kind, each a [`Firewall`].
pub const FIREWALL: &str = "firewall";
/// A plugin's kind, each a [`Network`].
pub const NETWORK: &str = "network";
/// A plugin's kind, each an [`SshKey`].
pub const SSH_KEY: &str = "ssh-key";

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

/// Whether resources of this kind say on which nodes pods run: whatever the stack has comes after them.
pub fn places_pods(kind: &str) -> bool {
    matches!(kind, NODE_LABEL | NODE_TAINT)
}
