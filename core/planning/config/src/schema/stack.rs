//! The `[stack]` table.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The application stack: Kubernetes objects that are applied in order.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Stack {
    /// One of: a directory with manifests, a kustomization, a Helm chart or a `catalogue.toml`; a manifest
    /// file; `builtin:honeydue`; a stack in a registry, `oci://HOST/NAME:TAG@sha256:…`; or a chart in a
    /// repository, `https://HOST/PATH/CHART:VERSION@sha256:…`.
    pub source: String,
    /// Helm release name; for an installed chart, its existing name. Defaults to the project name.
    #[serde(default)]
    pub release: Option<String>,
    /// Namespace for secrets and for manifests that do not set one. In a `catalogue.toml` stack, such
    /// manifests go to `default` instead, as with kubectl. honey creates the namespace if no manifest does.
    pub namespace: String,
    /// Additional sources for this stack, by name, such as a chart or a second directory.
    #[serde(default)]
    pub components: BTreeMap<String, Component>,
    /// Singletons: workloads that run as a single copy and only on the active instance, such as `worker` or
    /// `CronJob/report`. Equivalent to the annotation `honey.dev/singleton: "true"`.
    #[serde(default)]
    pub singletons: Vec<String>,
    /// Jobs that change data shared by all instances, such as a chart's database migration hook:
    /// `Job/shop-migrate`, or `Job/shop-migrate-*` if the name varies. Equivalent to the annotation
    /// `honey.dev/active-only: "true"`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub migrations: Vec<String>,
    /// Volumes whose data may be lost, such as a cache: `StatefulSet/redis` or `PersistentVolumeClaim/cache`,
    /// optionally after a namespace and `/`. They are neither backed up nor moved. Without `[backup]`, any other
    /// volume of the stack stops a cutover or failover.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub disposable_volumes: Vec<String>,
    /// Make singletons exit if they lose connectivity, so that `honey failover` can take over from machines
    /// that cannot be powered off. Requires `[dns]` and enables its `start-fence`.
    #[serde(default)]
    pub lease: Option<Lease>,
    /// Run post-install and post-upgrade hooks together with the workloads, as Helm does unless it waits.
    /// Set this if the workloads become ready only after such a hook.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub early_post_hooks: bool,
    /// Catalogue parameters or Helm chart values.
    #[serde(default)]
    pub parameters: BTreeMap<String, serde_json::Value>,
    /// Image for each workload: `registry/owner/name:tag`. For your own manifests, the key is a container
    /// name or the image without its tag. The plan resolves these images to digests, as it does for every
    /// stack image whose host is in `registries`.
    #[serde(default)]
    pub images: BTreeMap<String, String>,
    /// Build settings for `honey build`, by key in `images`.
    #[serde(default)]
    pub build: BTreeMap<String, ImageBuild>,
    /// Kubernetes Secrets to create, by name.
    #[serde(default)]
    pub secrets: BTreeMap<String, KubeSecret>,
    /// How to handle fields that another field manager changed. `take-over` sets them to the desired values
    /// and shows the previous manager in the plan. `refuse` lists the fields and fails the plan.
    #[serde(default)]
    pub conflicts: Conflicts,
}

impl Stack {
    /// Returns the namespace of `secret`.
    pub fn namespace_of<'a>(&'a self, secret: &'a KubeSecret) -> &'a str {
        secret.namespace.as_deref().unwrap_or(&self.namespace)
    }
}

/// A lease that singletons hold while they run. Their containers repeatedly look up a DNS record in the zone
/// and exit if they get no response. An empty table enables the defaults.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Lease {
    /// Lease duration in seconds, from 30 to 3600. Without a response, a singleton keeps running for three
    /// quarters of this time. A failover that cannot power off the machines waits for this time plus one
    /// minute.
    #[serde(default = "five_minutes")]
    pub seconds: u64,
    /// Singletons that get a lease, such as `worker` or `CronJob/report`. Defaults to all. A failover can
    /// rely on leases only if every singleton has one.
    #[serde(default)]
    pub singletons: Vec<String>,
    /// Image that provides the lease program to pods, pinned by digest: `HOST/NAME@sha256:…`. Build it with
    /// `cargo xtask image`. It allows a cluster to mix CPU architectures. By default, the program comes from
    /// a `ConfigMap` and needs no registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,
}

fn five_minutes() -> u64 {
    300
}

/// An additional source for the stack. Its objects are applied, compared, rolled back and deleted together
/// with the others.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Component {
    /// A directory with manifests, a kustomization or a Helm chart; a manifest file; or a registry or
    /// repository address, as for the stack's source.
    pub source: String,
    /// Helm release name; for an installed chart, its existing name. Defaults to the component name.
    #[serde(default)]
    pub release: Option<String>,
    /// Namespace for manifests that do not set one. Defaults to the stack's namespace. honey creates it if no
    /// manifest does.
    #[serde(default)]
    pub namespace: Option<String>,
    /// Run post-install and post-upgrade hooks together with the workloads, as Helm does unless it waits.
    /// Set this if the workloads become ready only after such a hook.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub early_post_hooks: bool,
    /// Helm chart values.
    #[serde(default)]
    pub parameters: BTreeMap<String, serde_json::Value>,
}

/// Build settings for an image, with the same keys as `build` in a Compose file.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ImageBuild {
    /// Build context directory, relative to the configuration file.
    pub context: String,
    /// Path of the Dockerfile, relative to the context. If omitted, the builder uses its default.
    #[serde(default)]
    pub dockerfile: Option<String>,
    /// Dockerfile stage to build. Defaults to the last one.
    #[serde(default)]
    pub target: Option<String>,
    /// Build arguments. They remain readable in the image, so do not use them for secrets.
    #[serde(default)]
    pub args: BTreeMap<String, String>,
}

/// How to handle fields that another field manager changed.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Conflicts {
    /// Set them to the desired values and show the previous manager in the plan.
    #[default]
    TakeOver,
    /// List them and fail the plan.
    Refuse,
}

/// A Kubernetes Secret.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct KubeSecret {
    /// Namespace of the Secret, such as a component's. Defaults to the stack's namespace. honey creates it if
    /// no manifest does.
    #[serde(default)]
    pub namespace: Option<String>,
    /// Kubernetes Secret type.
    #[serde(default = "opaque", rename = "type")]
    pub secret_type: String,
    /// Keys and their values. `${secret:NAME}` and `${shared.NAME.OUTPUT}` are substituted in the values.
    #[serde(default)]
    pub data: BTreeMap<String, String>,
    /// Registry credentials for a pull secret, instead of `data`.
    #[serde(default)]
    pub registry: Option<PullSecret>,
}

fn opaque() -> String {
    "Opaque".to_owned()
}

/// Credentials for pulling images.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct PullSecret {
    /// Registry host.
    pub host: String,
    /// User name.
    pub username: String,
    /// Name of the configured or captured secret with the password.
    pub password: String,
}
