//! In-memory clusters. They share one lock, so that singletons can be counted across all of them at any instant.

mod admission;
mod api;
mod budgets;
mod controllers;
mod objects;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
};

use async_trait::async_trait;
use honey_k8s_objects::singleton::is_marked;
use honey_model::{Code, Fault, FaultClass, Secret, codes};
use honey_ports::cluster::{Cluster, Clusters, ObjectName};
use serde_json::{Value, json};

use crate::{Script, script::lock};
use controllers::Terminations;
use objects::Objects;

pub use objects::named;

type DelayedWrite = Box<dyn FnOnce(&mut ClusterState) + Send>;

/// Returns the fault that delays a write. Scripted before the write, the write is held back; scripted after it, the
/// write is delivered a second time. The sender gets no response in either case.
/// [`FakeClusters::deliver_delayed_writes`] delivers them.
pub fn delayed_write() -> Fault {
    Fault::new(FaultClass::Timeout, Code::parse("fake::late"), "no answer in time")
}

#[derive(Default)]
struct ClusterState {
    /// Powered-off nodes. Their pods have stopped, although the API still lists them.
    off: BTreeSet<String>,
    objects: Objects,
    terminations: Terminations,
    is_unreachable: bool,
    has_unreachable_webhook: bool,
    /// Whether the controllers are paused: changes are stored but not reconciled.
    is_paused: bool,
    /// Jobs that never finish.
    hanging: Vec<ObjectName>,
}

impl ClusterState {
    fn reachable(&self) -> bool {
        let is_off = |(name, _): (&ObjectName, &Value)| self.off.contains(&name.name);
        !self.is_unreachable && (self.off.is_empty() || !self.objects.of_kind("Node").all(is_off))
    }
}

#[derive(Default)]
struct SharedState {
    /// Writes that are still in flight.
    delayed: Vec<(String, DelayedWrite)>,
    clusters: BTreeMap<String, ClusterState>,
    overlaps: Vec<String>,
}

impl SharedState {
    /// Records every singleton that has two pods in any clusters. Terminating pods count, because they may still run.
    fn record_overlaps(&mut self) {
        let mut pods: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (cluster, state) in &self.clusters {
            let is_off =
                |pod: &Value| pod["spec"]["nodeName"].as_str().is_some_and(|node| state.off.contains(node));
            let is_running = |pod: &Value| !is_off(pod) && !controllers::is_finished(pod);
            for (name, _) in state.objects.of_kind("Pod").filter(|(_, pod)| is_marked(pod) && is_running(pod))
            {
                let workload =
                    name.name.rsplit_once('-').map_or(name.name.as_str(), |(workload, _)| workload);
                pods.entry(workload.to_owned()).or_default().push(format!("{cluster}/{}", name.name));
            }
        }
        for (_, places) in pods.into_iter().filter(|(_, places)| places.len() > 1) {
            let overlap = places.join(" and ");
            if !self.overlaps.contains(&overlap) {
                self.overlaps.push(overlap);
            }
        }
    }
}

/// All fake clusters. Clones share their state.
#[derive(Clone)]
pub struct FakeClusters {
    script: Script,
    all: Arc<Mutex<SharedState>>,
}

impl FakeClusters {
    pub(crate) fn new(script: &Script) -> Self {
        Self { script: script.clone(), all: Arc::default() }
    }

    /// Returns the cluster with this name, creating it if necessary.
    pub fn cluster(&self, name: &str) -> FakeCluster {
        lock(&self.all).clusters.entry(name.to_owned()).or_default();
        FakeCluster { port: format!("cluster {name}"), name: name.to_owned(), clusters: self.clone() }
    }

    /// Returns a kubeconfig for a cluster.
    pub fn kubeconfig(&self, name: &str) -> Secret {
        let cluster = json!({ "name": name, "cluster": { "server": format!("https://{name}:6443") } });
        Secret::new(json!({ "current-context": name, "clusters": [cluster] }).to_string())
    }

    /// Delivers all delayed writes.
    pub fn deliver_delayed_writes(&self) {
        let delayed = std::mem::take(&mut lock(&self.all).delayed);
        for (cluster, message) in delayed {
            self.cluster(&cluster).change(message);
        }
    }

    /// Returns every overlap of two pods of one singleton across all clusters, such as
    /// `north/worker-3 and south/worker-2`.
    pub fn overlaps(&self) -> Vec<String> {
        lock(&self.all).overlaps.clone()
    }
}

#[async_trait]
impl Clusters for FakeClusters {
    async fn connect(&self, kubeconfig: &Secret) -> Result<Arc<dyn Cluster>, Fault> {
        let text = kubeconfig.expose_str().unwrap_or_default();
        let points_to = |name: &&String| text.contains(&format!("https://{name}:"));
        let name = lock(&self.all).clusters.keys().find(points_to).cloned();
        let nowhere = || {
            Fault::new(FaultClass::Transient, codes::API_UNREACHABLE, "no cluster answers at that address")
        };
        Ok(Arc::new(self.cluster(&name.ok_or_else(nowhere)?)))
    }
}

/// An in-memory Kubernetes cluster that implements the `Cluster` trait. Tests use its other methods to edit objects and
/// inject faults. Clones share the cluster.
#[derive(Clone)]
pub struct FakeCluster {
    port: String,
    name: String,
    clusters: FakeClusters,
}

impl FakeCluster {
    /// Changes the cluster's state and reconciles it under the same lock.
    fn change<T>(&self, work: impl FnOnce(&mut ClusterState) -> T) -> T {
        let mut all = lock(&self.clusters.all);
        let state = all.clusters.entry(self.name.clone()).or_default();
        let result = work(state);
        if std::mem::take(&mut state.objects.changed) && !state.is_paused {
            controllers::reconcile(&mut state.objects);
            state.objects.changed = false;
            all.record_overlaps();
        }
        result
    }

    /// Sets whether the API is reachable. Pods keep running either way.
    pub fn set_reachable(&self, reachable: bool) {
        self.change(|state| state.is_unreachable = !reachable);
    }

    /// Sets whether the webhooks are reachable during a check for field ownership conflicts.
    pub fn set_webhooks_reachable(&self, reachable: bool) {
        self.change(|state| state.has_unreachable_webhook = !reachable);
    }

    /// Sets the number of API calls for which a deleted pod keeps running; zero by default.
    pub fn set_termination_delay(&self, calls: usize) {
        self.change(|state| state.terminations.steps = calls);
    }

    /// Pauses or resumes the controllers. Resuming reconciles earlier changes immediately.
    pub fn set_controllers_running(&self, work: bool) {
        self.change(|state| {
            state.is_paused = !work;
            state.objects.changed = true;
        });
    }

    /// Makes these Jobs never finish. All others finish immediately.
    pub fn hang_jobs(&self, jobs: &[ObjectName]) {
        self.change(|state| state.hanging = jobs.to_vec());
    }

    /// Makes a workload's pods fail with this reason.
    pub fn fail_workload(&self, workload: &ObjectName, why: &str) {
        self.change(|state| state.objects.fail(workload, why));
    }

    /// Simulates the out-of-memory eviction of one of a workload's running pods, which remains as `Failed`.
    pub fn evict_one_pod(&self, workload: &ObjectName) {
        self.change(|state| {
            let pods = controllers::pods_of(&state.objects, workload);
            let (name, _) = pods
                .iter()
                .find(|(_, pod)| !controllers::is_finished(pod))
                .expect("the workload should have a running pod");
            let pod = state.objects.get_mut(name).expect("the pod should exist");
            pod["status"] = json!({ "phase": "Failed", "reason": "Evicted" });
        });
    }

    fn delay(&self, message: impl FnOnce(&mut ClusterState) + Send + 'static) {
        lock(&self.clusters.all).delayed.push((self.name.clone(), Box::new(message)));
    }

    /// Powers a node's machine off or on. Its pods run again as soon as it is on, regardless of other clusters.
    pub fn power(&self, node: &str, on: bool) {
        self.change(|state| {
            let _ = if on { state.off.remove(node) } else { state.off.insert(node.to_owned()) };
            state.objects.changed = true;
        });
    }

    /// Applies a valid object as another client.
    pub fn put(&self, object: &Value) {
        self.change(|state| state.objects.apply(object)).expect("the test object should be valid");
    }

    /// Returns the object's current state.
    pub fn object(&self, name: &ObjectName) -> Option<Value> {
        self.change(|state| state.objects.get(name).cloned())
    }

    /// Scales an existing workload, bypassing the guard.
    pub fn force_scale(&self, workload: &ObjectName, replicas: u32) {
        self.change(|state| {
            let object = state.objects.get_mut(workload).expect("the workload should exist");
            object["spec"]["replicas"] = json!(replicas);
        });
    }

    /// Marks an existing object as deleted but blocked, as by a finalizer.
    pub fn block_deletion(&self, name: &ObjectName) {
        self.change(|state| {
            let object = state.objects.get_mut(name).expect("the object should exist");
            object["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
        });
    }

    /// Scales a workload through the API as another client, and returns whether that was accepted.
    pub fn try_scale(&self, workload: &ObjectName, replicas: u32) -> bool {
        self.change(|state| {
            let Some(mut object) = state.objects.get(workload).cloned().filter(|_| state.reachable()) else {
                return false;
            };
            object["spec"]["replicas"] = json!(replicas);
            let passes = admission::admit(&state.objects, workload, &object).is_ok();
            if passes {
                state.objects.insert(workload.clone(), object);
            }
            passes
        })
    }

    /// Counts a workload's pods, including terminating ones.
    pub fn pods(&self, workload: &ObjectName) -> usize {
        self.all_pods(workload).len()
    }

    /// Returns a workload's pods, including terminating ones.
    pub fn all_pods(&self, workload: &ObjectName) -> Vec<Value> {
        let pods = self.change(|state| controllers::pods_of(&state.objects, workload));
        pods.into_iter().map(|(_, pod)| pod).collect()
    }

    /// Adds a node as a server and etcd member.
    pub fn join(&self, node: &str, address: &str) {
        self.put(&json!({
            "apiVersion": "v1", "kind": "Node",
            "metadata": { "name": node, "labels": { "node-role.kubernetes.io/etcd": "true" } },
            "status": {
                "addresses": [{ "type": "ExternalIP", "address": address }],
                "allocatable": { "cpu": "2", "memory": "4Gi", "pods": "110" },
            },
        }));
        self.set_node_ready(node, true);
    }

    /// Sets a node's Ready condition to `True` or `Unknown`.
    pub fn set_node_ready(&self, node: &str, ready: bool) {
        self.change(|state| {
            let node = state.objects.get_mut(&named("Node", node)).expect("the node should exist");
            let status = if ready { "True" } else { "Unknown" };
            node["status"]["conditions"] = json!([{ "type": "Ready", "status": status }]);
        });
    }
}
