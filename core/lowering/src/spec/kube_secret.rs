//! `kube-secret`: a Kubernetes Secret that is made from named secrets.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Deferred;

/// How the names of secrets begin that come with manifests. The value's keyed digest follows: such a name never stands
/// for another value.
pub const OF_MANIFESTS: &str = "manifest.";

/// One Secret of a cluster. Holds the names of secrets, never their values.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct KubeSecret {
    /// Name of the secret that holds the kubeconfig.
    pub kubeconfig: Deferred<String>,
    /// Namespace.
    pub namespace: String,
    /// Name.
    pub name: String,
    /// Kubernetes type, e.g. `Opaque`.
    #[serde(rename = "type")]
    pub secret_type: String,
    /// Labels.
    #[serde(default)]
    pub labels: BTreeMap<String, String>,
    /// Its annotations: one that honey set and that is not among them goes. None: they are not compared.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub annotations: Option<BTreeMap<String, String>>,
    /// Its values never change; another Secret takes its place.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub immutable: bool,
    /// Key to text with secrets (`$secret`, `$concat`), or to the credentials of a registry (`$registry`).
    pub data: BTreeMap<String, Value>,
}
