//! Connections to hosts and clusters, shared by all resource kinds during a run.

use std::{collections::HashMap, sync::Arc, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use honey_model::{Fault, FaultClass, Secret, SecretName, codes};
use honey_ports::{
    CallContext, Secrets,
    cluster::{Cluster, Clusters},
    host::{Facts, Host, HostTarget, Hosts, K3sBinary, PodQuery, Step, Tunnel, WebQuery, WebResponse},
    store::StateStore,
};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use crate::{
    HostFacts, Ports, kubeconfig, resolve_path,
    secret_quotes::escape_in_quotes,
    secret_url::{encoded, safe_url_chars},
};

pub use crate::host_files::{
    CONFIG_PATH, JAIL_PATH, REGISTRIES_PATH, SERVER_MARKER_PATH, SSHD_PATH, START_GATE_PATH,
    START_GATE_UNITS, SYSCTL_PATH, UPGRADES_PATH,
};

const HTTP_PROBE_TIMEOUT: Duration = Duration::from_mins(1);

struct OpenCluster {
    /// Digest of the kubeconfig that the client was created from.
    digest: String,
    client: Arc<dyn Cluster>,
    /// The client's SSH tunnel, if the API is not directly reachable.
    _tunnel: Option<Tunnel>,
}

/// Open connections, shared by all kinds of a run.
pub struct Connections {
    hosts: Arc<dyn Hosts>,
    clusters: Arc<dyn Clusters>,
    /// The secret store.
    pub secrets: Arc<dyn Secrets>,
    /// The state store, which records the active instance.
    pub store: Arc<dyn StateStore>,
    facts: Arc<HostFacts>,
    /// Cluster connections by kubeconfig name. Each has its own lock, so a slow cluster does not block the others.
    open: Mutex<HashMap<String, Arc<Mutex<Option<OpenCluster>>>>>,
    /// Ensures that only one server at a time restarts, powers off, joins or leaves.
    pub server_change_lock: Mutex<()>,
}

impl Connections {
    /// Creates a connection pool over `ports`. Hosts and clusters are connected on first use.
    pub fn new(ports: &Ports) -> Self {
        Self {
            hosts: ports.hosts.clone(),
            clusters: ports.clusters.clone(),
            secrets: ports.secrets.clone(),
            store: ports.store.clone(),
            facts: ports.facts.clone(),
            open: Mutex::default(),
            server_change_lock: Mutex::default(),
        }
    }

    /// Returns the connection to a host, opening it on first use.
    ///
    /// # Errors
    /// Fails if SSH cannot connect or authenticate.
    pub async fn host(&self, context: &CallContext, target: &HostTarget) -> Result<Arc<dyn Host>, Fault> {
        self.hosts.connect(context, &self.facts.resolve_identity(target)).await
    }

    /// Discards the connection, facts and host key of a machine that was deleted, created or reinstalled. Idempotent.
    ///
    /// # Errors
    /// Fails if the recorded host keys cannot be written.
    pub async fn forget(&self, target: &HostTarget) -> Result<(), Fault> {
        self.facts.forget(target).await;
        self.hosts.forget(&self.facts.resolve_identity(target)).await
    }

    /// Returns the host's facts, cached for the run so that all callers share one round trip.
    ///
    /// # Errors
    /// Those of [`Self::host`]. Fails if the response is malformed.
    pub async fn facts(&self, context: &CallContext, target: &HostTarget) -> Result<Facts, Fault> {
        self.facts.facts(context, target).await
    }

    /// Returns the host's cached facts, if any, without contacting it.
    pub async fn cached_facts(&self, target: &HostTarget) -> Option<Facts> {
        self.facts.cached(target).await
    }

    /// Reads the host's facts again, bypassing the cache.
    ///
    /// # Errors
    /// Those of [`Self::facts`].
    pub async fn fresh_facts(&self, context: &CallContext, target: &HostTarget) -> Result<Facts, Fault> {
        self.facts.forget(target).await;
        self.facts(context, target).await
    }

    /// Counts the pods in a host's container runtime that match any of `queries`.
    ///
    /// # Errors
    /// Fails if the host or its container runtime is unreachable.
    pub async fn running_pods(
        &self,
        context: &CallContext,
        target: &HostTarget,
        queries: &[PodQuery],
    ) -> Result<usize, Fault> {
        self.host(context, target).await?.running_pods(context, queries).await
    }

    /// Returns a machine's response to each HTTP query, in order. Times out after a minute.
    ///
    /// # Errors
    /// Fails if the host is unreachable.
    pub async fn probe_http(
        &self,
        context: &CallContext,
        target: &HostTarget,
        queries: &[WebQuery],
    ) -> Result<Vec<WebResponse>, Fault> {
        let quick = CallContext { deadline: HTTP_PROBE_TIMEOUT, ..context.clone() };
        self.host(&quick, target).await?.send_web_requests(&quick, queries).await
    }

    /// Runs `steps` on a host in order, then discards its cached facts.
    ///
    /// # Errors
    /// The error of the first step that fails; later steps are not started.
    pub async fn run(&self, context: &CallContext, target: &HostTarget, steps: &[Step]) -> Result<(), Fault> {
        let host = self.host(context, target).await?;
        let local = |step: &Step| match step {
            Step::K3s { version, binary: K3sBinary::Local { path, sha256 }, role } => {
                let path = resolve_path(self.facts.base(), path).to_string_lossy().into_owned();
                let binary = K3sBinary::Local { path, sha256: sha256.clone() };
                Step::K3s { version: version.clone(), binary, role: *role }
            }
            other => other.clone(),
        };
        let steps: Vec<Step> = steps.iter().map(local).collect();
        let outcome = host.run(context, &steps).await;
        self.facts.forget(target).await;
        outcome.map(|_| ())
    }

    /// Returns the secret called `name`.
    ///
    /// # Errors
    /// HNY0780 if `name` is invalid. Fails if the secret does not exist.
    pub async fn secret(&self, name: &str) -> Result<Secret, Fault> {
        self.secrets.get(&secret_name(name)?).await
    }

    /// Returns a client for the stored kubeconfig named `kubeconfig`, through an SSH tunnel if it specifies one. The
    /// client is cached for the run.
    ///
    /// # Errors
    /// Fails if the secret is missing or not a kubeconfig, or if no host accepts the tunnel. An unreachable API only
    /// shows on the first call.
    pub async fn cluster(&self, context: &CallContext, kubeconfig: &str) -> Result<Arc<dyn Cluster>, Fault> {
        let text = self.secret(kubeconfig).await?;
        let digest = honey_model::Digest::from_bytes(text.expose()).to_string();
        let slot = self.open.lock().await.entry(kubeconfig.to_owned()).or_default().clone();
        let mut open = slot.lock().await;
        if let Some(known) = open.as_ref().filter(|known| known.digest == digest) {
            return Ok(known.client.clone());
        }
        let targets = kubeconfig::tunnel(&text);
        let (client, tunnel) = if targets.is_empty() {
            (self.clusters.connect(&text).await?, None)
        } else {
            self.cluster_through(context, &text, &targets).await.map(|(client, way)| (client, Some(way)))?
        };
        *open = Some(OpenCluster { digest, client: client.clone(), _tunnel: tunnel });
        Ok(client)
    }

    /// Returns a client for `kubeconfig` that is tunnelled over SSH through one of `targets`.
    ///
    /// # Errors
    /// Those of [`Self::tunnel`]. Fails if the kubeconfig is unusable.
    pub async fn cluster_through(
        &self,
        context: &CallContext,
        kubeconfig: &Secret,
        targets: &[HostTarget],
    ) -> Result<(Arc<dyn Cluster>, Tunnel), Fault> {
        let tunnel = self.tunnel(context, targets, 0).await?;
        let text = kubeconfig::with_server(kubeconfig, &format!("https://{}", tunnel.address))?;
        Ok((self.clusters.connect(&text).await?, tunnel))
    }

    /// Opens a tunnel from loopback port `listen` to the Kubernetes API on the first reachable host. Port 0 picks a
    /// free port. The tunnel closes when dropped.
    ///
    /// # Errors
    /// Returns one host's fault if none accepts the connection.
    pub async fn tunnel(
        &self,
        context: &CallContext,
        targets: &[HostTarget],
        listen: u16,
    ) -> Result<Tunnel, Fault> {
        let targets: Vec<HostTarget> =
            targets.iter().map(|target| self.facts.resolve_identity(target)).collect();
        self.hosts.tunnel(context, &targets, listen, kubeconfig::API_PORT).await
    }

    /// Resolves a desired value to bytes: either text containing secrets or an image pull Secret's document. Returns
    /// `None` if part of it is still unknown.
    ///
    /// # Errors
    /// Fails if a secret is missing; HNY0122 if a registry password is not text.
    pub async fn secret_value(&self, value: &Value) -> Result<Option<Secret>, Fault> {
        let Some(registry) = value.get("$registry") else { return self.reveal(value).await };
        let text = |key: &str| registry.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
        let Some(password) = self.reveal(&registry["password"]).await? else { return Ok(None) };
        let password = password.expose_str().ok_or_else(|| {
            let text = "the registry password is not valid UTF-8";
            Fault::new(FaultClass::Invalid, codes::SECRET_NOT_TEXT, text)
                .with_help("use a secret with a text value as the password")
        })?;
        let user = text("username");
        let basic = STANDARD.encode(format!("{user}:{password}"));
        let document =
            json!({ "auths": { text("host"): { "username": user, "password": password, "auth": basic } } });
        Ok(Some(Secret::new(document.to_string())))
    }

    /// Resolves desired text containing secrets to bytes. Returns `None` if part of it is still unknown.
    pub(crate) async fn reveal(&self, value: &Value) -> Result<Option<Secret>, Fault> {
        let value = value.get(honey_model::value::DERIVED).unwrap_or(value);
        if let Some(name) = honey_model::value::as_secret(value) {
            return self.secret(name).await.map(Some);
        }
        match value {
            Value::String(text) => Ok(Some(Secret::new(text.as_bytes()))),
            Value::Object(object) => {
                let Some(parts) = object.get("$concat").and_then(Value::as_array) else { return Ok(None) };
                Ok(self.resolve_parts(parts).await?.map(|pieces| concat_secrets(&pieces)))
            }
            _ => Ok(None),
        }
    }

    /// Resolves the parts of a text. Secrets are percent-encoded in URLs and escaped inside JSON or YAML quotes.
    /// Returns `None` if a part is still unknown.
    ///
    /// # Errors
    /// Fails if a secret is missing.
    pub async fn resolve_parts(&self, parts: &[Value]) -> Result<Option<Vec<Secret>>, Fault> {
        let mut pieces = Vec::with_capacity(parts.len());
        for (at, part) in parts.iter().enumerate() {
            let Some(piece) = Box::pin(self.reveal(part)).await? else { return Ok(None) };
            let piece = match safe_url_chars(parts, at) {
                Some(signs) => encoded(&piece, signs),
                None => piece,
            };
            pieces.push(escape_in_quotes(&piece, parts, at));
        }
        Ok(Some(pieces))
    }
}

/// Concatenates `pieces` into one secret.
pub fn concat_secrets(pieces: &[Secret]) -> Secret {
    // Preallocate: reallocation would leave copies that are never wiped.
    let mut joined = Vec::with_capacity(pieces.iter().map(|piece| piece.expose().len()).sum());
    for piece in pieces {
        joined.extend_from_slice(piece.expose());
    }
    Secret::new(joined)
}

/// Parses a secret name that honey generated.
///
/// # Errors
/// HNY0780 if the name is invalid.
pub fn secret_name(name: &str) -> Result<SecretName, Fault> {
    SecretName::new(name)
        .map_err(|error| Fault::new(FaultClass::Invalid, codes::NOT_A_SECRET_NAME, error.to_string()))
}
