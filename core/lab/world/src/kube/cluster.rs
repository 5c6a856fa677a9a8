//! The handle through which the lab and its simulated hosts control a simulated cluster.

use std::{
    collections::BTreeMap,
    net::{IpAddr, SocketAddr},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use serde_json::{Value, json};
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;

use super::{
    bundled,
    certificates::{Authority, CertificateError},
    controllers,
    delivery::{Deliveries, Delivery},
    faults::{ApiFault, ContainerFault, JobFault, JobSelector},
    handle::handle,
    observer::SingletonRun,
    ownership::Writer,
    request::{ApiResponse, Call},
    serve::{self, Firewall, Frontend},
    store::{Key, NodeState, State, now_text},
};

/// Options for creating a cluster.
#[derive(Clone, Debug)]
pub struct ClusterOptions {
    /// Name in the event log.
    pub name: String,
    /// The short join token. If empty, it is derived from the seed.
    pub token: String,
    /// The version that `/version` and the nodes report, such as `v1.34.6+k3s1`.
    pub version: String,
    /// The seed for names and IDs.
    pub seed: u64,
    /// Simulated seconds per real second, for everything that takes time.
    pub pace: f64,
    /// An existing [`SimulatedCluster::authority`] that clients already trust. If `None`, a new one is generated.
    pub authority: Option<[String; 4]>,
}

impl Default for ClusterOptions {
    fn default() -> Self {
        Self {
            name: "lab".to_owned(),
            token: String::new(),
            version: "v1.34.6+k3s1".to_owned(),
            seed: 1,
            pace: 20.0,
            authority: None,
        }
    }
}

struct Shared {
    state: Arc<Mutex<State>>,
    deliveries: Arc<Deliveries>,
    authority: Authority,
    token: String,
    bearer: String,
    served: Mutex<BTreeMap<SocketAddr, watch::Sender<bool>>>,
}

/// A simulated cluster. Cheap to clone; the controllers end with the last clone.
#[derive(Clone)]
pub struct SimulatedCluster(Arc<Shared>);

impl SimulatedCluster {
    /// Creates a cluster without nodes or listeners. Must be called on a tokio runtime.
    ///
    /// # Errors
    /// Fails if the CA cannot be created.
    pub fn create(options: &ClusterOptions) -> Result<Self, CertificateError> {
        let authority = match &options.authority {
            Some(documents) => Authority::from_documents(&options.name, documents)?,
            None => Authority::new(&options.name)?,
        };
        let mut state = State::new(&options.name, &options.version, options.seed, options.pace);
        let token = if options.token.is_empty() { state.random(32) } else { options.token.clone() };
        let bearer = state.random(40);
        bundled::install(&mut state, authority.pem());
        let state = Arc::new(Mutex::new(state));
        tokio::spawn(controllers::run(Arc::downgrade(&state)));
        let (deliveries, served) = (Arc::default(), Mutex::default());
        Ok(Self(Arc::new(Shared { state, deliveries, authority, token, bearer, served })))
    }

    pub(super) fn state(&self) -> MutexGuard<'_, State> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn served(&self) -> MutexGuard<'_, BTreeMap<SocketAddr, watch::Sender<bool>>> {
        self.0.served.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Removes bundled components, as the `disable` option of k3s does.
    pub fn disable(&self, components: &[String]) {
        for component in components {
            bundled::disable(&mut self.state(), component);
        }
    }

    /// Returns the cluster's name in the event log.
    pub fn name(&self) -> String {
        self.state().name.clone()
    }

    /// Returns the full join token, as k3s writes it to its `token` file.
    pub fn token(&self) -> String {
        format!("K10{}::server:{}", self.0.authority.hash(), self.0.token)
    }

    /// Returns whether `token` is this cluster's full or short join token.
    pub fn accepts_token(&self, token: &str) -> bool {
        token == self.0.token || token == self.token()
    }

    /// Returns the certificates and keys of the CA and the administrator, for [`ClusterOptions`].
    pub fn authority(&self) -> [String; 4] {
        self.0.authority.documents()
    }

    /// Returns the administrator's kubeconfig for a server such as `https://127.0.0.1:6443`.
    pub fn kubeconfig_yaml(&self, server: &str) -> String {
        self.0.authority.kubeconfig(server)
    }

    /// Returns a kubeconfig for `server` that uses a bearer token.
    pub fn token_kubeconfig_yaml(&self, server: &str) -> String {
        self.0.authority.token_kubeconfig(server, &self.0.bearer)
    }

    /// Serves the API on `address` until `stop_serving`. Port 0 selects a free port. The certificate covers the address
    /// and `extra_addresses`.
    ///
    /// # Errors
    /// Fails if the address cannot be bound or the certificate cannot be created.
    pub async fn serve_on(
        &self,
        address: SocketAddr,
        extra_addresses: &[IpAddr],
    ) -> std::io::Result<SocketAddr> {
        self.serve_behind(Arc::new(|_| true), address, extra_addresses).await
    }

    /// Serves the API behind a firewall that is checked for each new connection.
    ///
    /// # Errors
    /// Fails like [`Self::serve_on`].
    pub async fn serve_behind(
        &self,
        firewall: Firewall,
        address: SocketAddr,
        extra_addresses: &[IpAddr],
    ) -> std::io::Result<SocketAddr> {
        let listener = serve::bind(address).await?;
        let bound = listener.local_addr()?;
        let mut names = vec![bound.ip(), IpAddr::from([127, 0, 0, 1])];
        names.extend_from_slice(extra_addresses);
        names.sort();
        names.dedup();
        let tls = self.0.authority.server(&names).map_err(std::io::Error::other)?;
        let front = Frontend {
            state: Arc::clone(&self.0.state),
            deliveries: Arc::clone(&self.0.deliveries),
            tls: TlsAcceptor::from(tls),
            bearer: self.0.bearer.clone(),
            firewall,
        };
        let (stop, stopped) = watch::channel(false);
        tokio::spawn(serve::accept(listener, Arc::new(front), stopped));
        self.served().insert(bound, stop);
        Ok(bound)
    }

    /// Stops serving on an address; open connections are cut.
    pub fn stop_serving(&self, address: SocketAddr) {
        if let Some(stop) = self.served().remove(&address) {
            stop.send_replace(true);
        }
    }

    /// Registers a server as a Ready node with a voting etcd member.
    pub fn add_node(&self, name: &str, addresses: &[IpAddr], labels: &[(String, String)]) {
        self.register(name, addresses, labels, None);
    }

    /// Registers an agent as a Ready node with its taints (`key=value:Effect`).
    pub fn add_agent(
        &self,
        name: &str,
        addresses: &[IpAddr],
        labels: &[(String, String)],
        taints: &[String],
    ) {
        self.register(name, addresses, labels, Some(taints));
    }

    /// Registers a node. `agent` holds an agent's taints, and is `None` for a server.
    fn register(
        &self,
        name: &str,
        addresses: &[IpAddr],
        labels: &[(String, String)],
        agent: Option<&[String]>,
    ) {
        let mut state = self.state();
        let uid_seed = state.random(12);
        let mut all = json!({
            "kubernetes.io/hostname": name, "kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64",
            "node.kubernetes.io/instance-type": "k3s",
        });
        let mut conditions = vec![json!({
            "type": "Ready", "status": "True", "reason": "KubeletReady", "message": "kubelet is posting ready status",
            "lastTransitionTime": now_text(), "lastHeartbeatTime": now_text(),
        })];
        if agent.is_none() {
            all["node-role.kubernetes.io/control-plane"] = json!("true");
            all["node-role.kubernetes.io/etcd"] = json!("true");
            conditions.push(json!({
                "type": "EtcdIsVoter", "status": "True", "reason": "MemberNotLearner",
                "message": "Node is a voting member of the etcd cluster", "lastTransitionTime": now_text(),
            }));
        }
        for (key, value) in labels {
            all[key] = json!(value);
        }
        let mut listed: Vec<Value> = Vec::new();
        for (index, address) in addresses.iter().enumerate() {
            listed.push(json!({"type": if index == 0 { "InternalIP" } else { "ExternalIP" }, "address": address.to_string()}));
        }
        listed.push(json!({"type": "Hostname", "address": name}));
        let version = state.kubernetes.clone();
        let mut spec =
            json!({"podCIDR": format!("10.42.{}.0/24", listed.len()), "providerID": format!("k3s://{name}")});
        let taints: Vec<Value> = agent.into_iter().flatten().filter_map(|text| taint(text)).collect();
        if !taints.is_empty() {
            spec["taints"] = json!(taints);
        }
        state.nodes.insert(name.to_owned(), NodeState::Up);
        state.create_as_controller(json!({
            "apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": all},
            "spec": spec,
            "status": {
                "addresses": listed,
                "capacity": {"cpu": "4", "memory": "7964Mi", "pods": "110"},
                "allocatable": {"cpu": "4", "memory": "7964Mi", "pods": "110"},
                "conditions": conditions,
                "nodeInfo": {
                    "kubeletVersion": version, "osImage": "Ubuntu 26.04 LTS", "kernelVersion": "7.0.0-14-generic",
                    "containerRuntimeVersion": "containerd://2.2.2-k3s1", "architecture": "amd64", "operatingSystem": "linux",
                    "machineID": uid_seed, "bootID": "", "systemUUID": "", "kubeProxyVersion": "",
                },
            },
        }));
    }

    /// Powers a node off. Its containers stop immediately, but the API still lists its pods.
    pub fn node_off(&self, name: &str) {
        let mut state = self.state();
        // Powering off must not re-add a node that has left the cluster.
        if let Some(known) = state.nodes.get_mut(name) {
            *known = NodeState::Off;
        }
        state.power_off(name);
        state.wake();
    }

    /// Partitions a node: it keeps running but is unreachable.
    pub fn node_partitioned(&self, name: &str) {
        let mut state = self.state();
        state.nodes.insert(name.to_owned(), NodeState::Partitioned);
        state.wake();
    }

    /// Marks a node as running and reachable again.
    pub fn node_up(&self, name: &str) {
        let mut state = self.state();
        if let Some(known) = state.nodes.get_mut(name) {
            *known = NodeState::Up;
        }
        state.wake();
    }

    /// Evicts a pod as under memory pressure: it stops, but stays listed.
    pub fn evict_pod(&self, namespace: &str, pod: &str) {
        let mut state = self.state();
        let key = Key::new("", "pods", namespace, pod);
        let Some(before) = state.copy(&key) else { return };
        state.stop_run(before["metadata"]["uid"].as_str().unwrap_or_default());
        state.change(&key, |pod| {
            pod["status"] = json!({
                "phase": "Failed", "reason": "Evicted", "message": "The node was low on resource: memory.",
            });
        });
    }

    /// Sets a node's kubelet version.
    pub fn set_node_version(&self, name: &str, version: &str) {
        let mut state = self.state();
        version.clone_into(&mut state.kubernetes);
        state.change(&Key::new("", "nodes", "", name), |node| {
            node["status"]["nodeInfo"]["kubeletVersion"] = json!(version);
        });
    }

    /// Returns the nodes' names.
    pub fn nodes(&self) -> Vec<String> {
        self.state().nodes.keys().cloned().collect()
    }

    /// Makes the next matching calls fail.
    pub fn script_api(&self, fault: ApiFault) {
        self.state().faults.api.push(fault);
    }

    /// Makes writes whose path contains `path` hang without being applied, as if an admission webhook hung.
    pub fn script_hang(&self, path: &str) {
        self.state().faults.hanging.push(path.to_owned());
    }

    /// Sets how the `nth` write from now on, counted from 1, is delivered. Reads and dry runs are not counted.
    pub fn script_delivery(&self, nth: u32, delivery: Delivery) {
        self.0.deliveries.schedule(nth, delivery);
    }

    /// Restores immediate delivery of writes, and delivers the delayed ones now, as they were sent.
    pub fn deliver_all(&self) {
        for call in self.0.deliveries.take_delayed() {
            handle(&mut self.state(), &call);
        }
    }

    /// Injects a fault into containers whose image contains `image`. The newest script wins.
    pub fn script_container(&self, image: &str, fault: ContainerFault) {
        self.state().faults.containers.insert(0, (image.to_owned(), fault));
    }

    /// Injects a fault into Jobs whose name starts with `name`. The newest script wins.
    pub fn script_job(&self, name: &str, fault: JobFault) {
        self.state().faults.jobs.insert(0, (JobSelector::NamePrefix(name.to_owned()), fault));
    }

    /// Injects a fault into Jobs with an image that contains `image`. The newest script wins.
    pub fn script_job_image(&self, image: &str, fault: JobFault) {
        self.state().faults.jobs.insert(0, (JobSelector::Image(image.to_owned()), fault));
    }

    /// Keeps objects of type `plural` whose name contains `name` stuck in deletion.
    pub fn hold_deletion(&self, plural: &str, name: &str) {
        self.state().faults.held.push((plural.to_owned(), name.to_owned()));
    }

    /// Removes all scripted faults.
    pub fn clear_scripts(&self) {
        let mut state = self.state();
        let generation = state.faults.watch_generation;
        state.faults = super::faults::Faults { watch_generation: generation, ..Default::default() };
        state.wake();
    }

    /// Returns all runs of singleton containers.
    pub fn singleton_runs(&self) -> Vec<SingletonRun> {
        self.state().observer.runs()
    }

    /// Registers a listener for every start and stop of a singleton container. It must not call back into the cluster.
    pub fn on_singleton(&self, listener: impl Fn(&SingletonRun) + Send + Sync + 'static) {
        self.state().observer.listen(Box::new(listener));
    }

    /// Returns all stored objects of a resource type, for tests and visualisations.
    pub fn objects(&self, group: &str, plural: &str) -> Vec<Value> {
        self.state().list(group, plural, None).map(|(_, object)| object.clone()).collect()
    }

    /// Writes an object as the field manager `manager`, simulating another client.
    ///
    /// # Errors
    /// Fails if the kind is unknown, or with the status as JSON if the API would reject the object.
    pub fn write_as(&self, manager: &str, object: &Value) -> Result<(), String> {
        let mut state = self.state();
        let (api_version, kind) = (object["apiVersion"].as_str(), object["kind"].as_str());
        let kind = state
            .types
            .iter()
            .find(|known| {
                Some(known.kind.as_str()) == kind && Some(known.api_version().as_str()) == api_version
            })
            .cloned()
            .ok_or("unknown kind")?;
        let text = |field: &str| object["metadata"][field].as_str().unwrap_or_default();
        let key = Key::new(&kind.group, &kind.plural, text("namespace"), text("name"));
        let mut after = state.copy(&key).unwrap_or_else(|| json!({}));
        json_patch::merge(&mut after, object);
        let time = now_text();
        let writer = Writer { manager, time: &time, subresource: None, schema: kind.schema.root() };
        super::write::write_as(&mut state, &kind, &key, after, &writer)
            .map_err(|error| error.body.to_string())
    }

    /// Deletes an object as an operator would, with the given delete options. Bypasses admission policies.
    pub fn delete(&self, group: &str, plural: &str, namespace: &str, name: &str, options: &Value) {
        let key = Key::new(group, plural, namespace, name);
        let mut state = self.state();
        if state.objects.contains_key(&key) {
            super::delete::mark_deleted(&mut state, &key, options);
        }
    }

    /// Handles a request as if it came over the network. The body of a `PATCH` is a merge patch.
    ///
    /// # Errors
    /// Returns the status as JSON if the API rejects the request.
    pub fn request(&self, method: &str, path: &str, body: &Value) -> Result<(), String> {
        let format = if method == "PATCH" { "merge-patch+json" } else { "json" };
        let call = Call {
            method: method.to_owned(),
            path: path.to_owned(),
            query: BTreeMap::new(),
            content_type: format!("application/{format}"),
            accept: String::new(),
            user_agent: "kubectl".to_owned(),
            body: body.to_string().into_bytes(),
            warnings: std::cell::RefCell::default(),
        };
        let response = handle(&mut self.state(), &call);
        match response {
            ApiResponse::Json(400.., status) => Err(status.to_string()),
            _ => Ok(()),
        }
    }

    /// Waits up to `limit` for a condition on all objects of a resource type. Returns whether it holds.
    pub async fn wait_until(
        &self,
        group: &str,
        plural: &str,
        limit: Duration,
        condition: impl Fn(&[Value]) -> bool + Send,
    ) -> bool {
        let mut changed = self.state().subscribe();
        let waiting = async {
            loop {
                changed.borrow_and_update();
                if condition(&self.objects(group, plural)) || changed.changed().await.is_err() {
                    return;
                }
            }
        };
        let _ = tokio::time::timeout(limit, waiting).await;
        condition(&self.objects(group, plural))
    }
}

/// Converts `key=value:Effect` to an API taint.
fn taint(text: &str) -> Option<Value> {
    let (key_value, effect) = text.rsplit_once(':')?;
    let (key, value) = key_value.split_once('=').unwrap_or((key_value, ""));
    let mut taint = json!({"key": key, "effect": effect});
    if !value.is_empty() {
        taint["value"] = json!(value);
    }
    Some(taint)
}
