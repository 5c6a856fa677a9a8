//! The built-in kinds, one per file: the kind's name and the type of its desired value. The desired-state builder fills
//! the type in, the kind reads it, and states, saved plans and journals store its JSON. The function that adds a kind's
//! resources is in the same file, unless it belongs to something larger (cluster, stack, TLS). This file lists the
//! kinds and the order in which they are added.
//!
//! Plugin kinds appear here only if honey generates them itself, for any vendor.
//!
//! A field that takes its value from another resource is [`Deferred`]. Fields added later have a default, so that
//! records of older releases can be read.
//!
//! To read one field of the JSON, use the type's accessor (`K3s::version_of`), which a test checks against the type.
//! Accessors read nothing else, so other fields may be references or missing. Those of plugin kinds return JSON,
//! because a configuration may also declare these kinds, with a reference in any field. The accessors of [`KubeObject`]
//! are in [`honey_model::kube_object`].

mod certificate;
mod deferred;
mod firewall;
mod hook_cleanup;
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
pub mod object_attributes;
mod record_set;
mod restoring;
mod served_certificate;
mod ssh_key;
mod value;
mod zone_settings;

use crate::builder::Builder;

pub use crate::resource::DRIVER;

/// The kinds of [`KubeObject`] and [`KubeSecret`], which lower-level crates also use.
pub use honey_model::kubernetes::{KUBE_OBJECT, KUBE_SECRET};

pub use certificate::{CERTIFICATE, CERTIFICATE_KEY, Certificate, ORIGIN_CERTIFICATE, VALID};
pub use deferred::Deferred;
pub use firewall::{Direction, FIREWALL, Firewall, FirewallRule, SourceNetwork};
pub use hook_cleanup::{HOOK_CLEANUP, HookCleanup};
pub use host::{HOST, Host, LoginKey, StartGate};
pub use host_firewall::{HOST_FIREWALL, HostFirewall, Rule, SSH};
pub use k3s::{
    AGENT, BootstrapMode, ConfigFile, K3s, K3sSettings, RegistryAccount, SERVER, is_k3s, kind_of, node_name,
};
pub use kube_object::KubeObject;
pub use kube_secret::{KubeSecret, MANIFEST_SECRET_PREFIX};
pub use kubeconfig::{KUBECONFIG, Kubeconfig};
pub use lease_program::LeaseProgram;
pub use network::{NETWORK, Network};
pub use node_label::{NODE_LABEL, NodeLabel};
pub use node_taint::{NODE_TAINT, NodeTaint};
pub use record_set::{RECORD_SET, RecordSet};
pub use restoring::RestoringMachine;
pub use served_certificate::{SERVED_BY_ALL, SERVED_CERTIFICATE, ServedCertificate};
pub use ssh_key::{SSH_KEY, SshKey};
pub use value::{PlainValue, VALUE};
pub use zone_settings::{STRICT, ZONE_SETTINGS, ZoneSettings};

/// The kind of [`LeaseProgram`].
pub const LEASE_PROGRAM: &str = "lease-program";

/// Returns whether a kind affects pod placement. The whole stack depends on such resources.
pub fn affects_pod_placement(kind: &str) -> bool {
    matches!(kind, NODE_LABEL | NODE_TAINT)
}

/// Adds the resources that belong to no instance.
pub(crate) fn add_shared_resources(builder: &mut Builder<'_>) {
    builder.add_values();
    builder.add_shared();
}

/// Adds all resources of an instance. Each step sees the resources of earlier steps and may depend on them.
pub(crate) fn add_all_resources(builder: &mut Builder<'_>, is_active: bool) {
    add_shared_resources(builder);
    builder.add_certificate();
    builder.add_machines();
    builder.add_hosts();
    builder.add_cluster();
    builder.add_node_labels();
    builder.add_node_taints();
    builder.add_stack();
    builder.add_public_service();
    builder.add_lease_programs();
    builder.add_guard();
    builder.add_served_certificate();
    builder.add_notifier();
    if is_active {
        builder.add_dns_records();
        builder.add_strict_edge();
    }
}
