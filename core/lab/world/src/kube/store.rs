//! The objects of one simulated cluster, their versions and the log that watches read.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Instant,
};

use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::sync::watch;

use super::{
    containers::Runtime,
    faults::Faults,
    observer::Observer,
    resource::{self, ResourceType},
};

/// The number of changes kept for watches.
const LOG_LENGTH: usize = 20_000;

/// An object's storage key, shared by all versions of its API group.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) group: String,
    pub(super) plural: String,
    pub(super) namespace: String,
    pub(super) name: String,
}

impl Key {
    /// Creates a key. `namespace` is empty for cluster-scoped kinds.
    pub(super) fn new(group: &str, plural: &str, namespace: &str, name: &str) -> Self {
        Self { group: group.into(), plural: plural.into(), namespace: namespace.into(), name: name.into() }
    }
}

#[derive(Clone)]
pub(super) struct Change {
    pub(super) version: u64,
    pub(super) key: Key,
    pub(super) before: Option<Arc<Value>>,
    pub(super) after: Option<Arc<Value>>,
    /// The last state of a deleted object, under the version of its deletion.
    pub(super) last: Option<Arc<Value>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NodeState {
    /// Running and reachable.
    Up,
    /// Powered off: nothing runs there.
    Off,
    /// Runs its containers but cannot be reached.
    Partitioned,
}

/// One simulated cluster.
pub(super) struct State {
    pub(super) name: String,
    pub(super) kubernetes: String,
    seed: u64,
    version: u64,
    ids: u64,
    addresses: u32,
    /// Objects are shared with the log and with readers, so each change stores a new document.
    pub(super) objects: BTreeMap<Key, Arc<Value>>,
    pub(super) log: VecDeque<Change>,
    pub(super) types: Vec<ResourceType>,
    pub(super) faults: Faults,
    pub(super) observer: Observer,
    pub(super) nodes: BTreeMap<String, NodeState>,
    pub(super) quorum: bool,
    /// Whether controllers and scheduler run.
    pub(super) controllers: bool,
    /// The namespaces in which a real container could have created a Secret. An empty name stands for all.
    pub(super) writable_namespaces: std::collections::BTreeSet<String>,
    /// Whether controllers and nodes had nothing to do or wait for, and nothing has changed since.
    pub(super) is_idle: bool,
    pub(super) pods: BTreeMap<String, Runtime>,
    /// When a controller first observed a condition, by a key of its choice, in simulated seconds.
    pub(super) timers: BTreeMap<String, f64>,
    started: Instant,
    pace: f64,
    changed: watch::Sender<u64>,
}

impl State {
    pub(super) fn new(name: &str, kubernetes: &str, seed: u64, pace: f64) -> Self {
        Self {
            name: name.to_owned(),
            kubernetes: kubernetes.to_owned(),
            seed,
            version: 1,
            ids: 0,
            addresses: 0,
            objects: BTreeMap::new(),
            log: VecDeque::new(),
            types: resource::built_in(),
            faults: Faults::default(),
            observer: Observer::default(),
            nodes: BTreeMap::new(),
            quorum: true,
            controllers: true,
            writable_namespaces: [].into(),
            is_idle: false,
            pods: BTreeMap::new(),
            timers: BTreeMap::new(),
            started: Instant::now(),
            pace,
            changed: watch::channel(1).0,
        }
    }

    /// Returns the simulated seconds since the cluster was created.
    pub(super) fn now(&self) -> f64 {
        self.started.elapsed().as_secs_f64() * self.pace
    }

    pub(super) fn version(&self) -> u64 {
        self.version
    }

    /// Subscribes to new resource versions.
    pub(super) fn subscribe(&self) -> watch::Receiver<u64> {
        self.changed.subscribe()
    }

    /// Wakes watches and controllers without a change.
    pub(super) fn wake(&mut self) {
        self.is_idle = false;
        self.changed.send_modify(|_| {});
    }

    /// Returns a pseudo-random string, determined by the seed and the order of calls.
    pub(super) fn random(&mut self, length: usize) -> String {
        self.ids += 1;
        let mut hash = Sha256::new();
        hash.update(self.seed.to_be_bytes());
        hash.update(self.name.as_bytes());
        hash.update(self.ids.to_be_bytes());
        hash.finalize().iter().cycle().take(length).map(|byte| letter(*byte)).collect()
    }

    pub(super) fn uid(&mut self) -> String {
        self.ids += 1;
        let mut hash = Sha256::new();
        hash.update(self.seed.to_be_bytes());
        hash.update(self.name.as_bytes());
        hash.update(b"uid");
        hash.update(self.ids.to_be_bytes());
        let text = hex::encode(&hash.finalize()[..16]);
        format!("{}-{}-4{}-a{}-{}", &text[..8], &text[8..12], &text[13..16], &text[17..20], &text[20..32])
    }

    pub(super) fn allocate_cluster_ip(&mut self) -> String {
        self.addresses += 1;
        let number = self.addresses + 9;
        format!("10.43.{}.{}", number / 250, number % 250 + 1)
    }

    /// Finds the kind for a request path.
    pub(super) fn find_type(&self, group: &str, version: &str, plural: &str) -> Option<&ResourceType> {
        self.types.iter().find(|kind| kind.group == group && kind.version == version && kind.plural == plural)
    }

    /// Iterates over a resource's objects, in one namespace or all.
    pub(super) fn list<'a>(
        &'a self,
        group: &'a str,
        plural: &'a str,
        namespace: Option<&'a str>,
    ) -> impl Iterator<Item = (&'a Key, &'a Value)> {
        self.list_shared(group, plural, namespace).map(|(key, object)| (key, object.as_ref()))
    }

    /// Iterates over a resource's objects as `Arc`s, which can be kept while the cluster changes.
    pub(super) fn list_shared<'a>(
        &'a self,
        group: &'a str,
        plural: &'a str,
        namespace: Option<&'a str>,
    ) -> impl Iterator<Item = (&'a Key, &'a Arc<Value>)> {
        // Keys are sorted by their fields in this order.
        let first = Key::new(group, plural, namespace.unwrap_or_default(), "");
        self.objects.range(first..).take_while(move |(key, _)| {
            key.group == group
                && key.plural == plural
                && namespace.is_none_or(|requested| key.namespace == requested)
        })
    }

    /// Returns a snapshot of all objects of a resource.
    pub(super) fn snapshot(&self, group: &str, plural: &str) -> Vec<(Key, Arc<Value>)> {
        self.list_shared(group, plural, None).map(|(key, object)| (key.clone(), object.clone())).collect()
    }

    pub(super) fn get(&self, group: &str, plural: &str, namespace: &str, name: &str) -> Option<&Value> {
        self.objects.get(&Key::new(group, plural, namespace, name)).map(Arc::as_ref)
    }

    pub(super) fn copy(&self, key: &Key) -> Option<Value> {
        self.objects.get(key).map(|object| Value::clone(object))
    }

    /// Stores an object under a new resource version.
    pub(super) fn put(&mut self, key: &Key, mut object: Value) -> Arc<Value> {
        self.version += 1;
        object["metadata"]["resourceVersion"] = json!(self.version.to_string());
        let object = Arc::new(object);
        let before = self.objects.insert(key.clone(), object.clone());
        let changes_crd = key.plural == "customresourcedefinitions"
            && before.as_ref().is_none_or(|before| before["spec"] != object["spec"]);
        self.record(Change {
            version: self.version,
            key: key.clone(),
            before,
            after: Some(object.clone()),
            last: None,
        });
        if changes_crd {
            self.reload_types();
        }
        object
    }

    /// Applies `edit` to an object and stores the result if it differs.
    pub(super) fn change(&mut self, key: &Key, edit: impl FnOnce(&mut Value)) {
        let Some(before) = self.objects.get(key) else { return };
        let mut object = Value::clone(before);
        edit(&mut object);
        if object != **before {
            self.put(key, object);
        }
    }

    /// Applies `edit` to an object's status and stores the result if it differs. Only the status is passed to `edit`
    /// and copied for the comparison, because controllers call this on every step.
    pub(super) fn change_status(&mut self, key: &Key, edit: impl FnOnce(&mut Value)) {
        let Some(before) = self.objects.get(key) else { return };
        let mut part = json!({});
        part["status"] = before["status"].clone();
        edit(&mut part);
        if part["status"] != before["status"] {
            let mut object = Value::clone(before);
            object["status"] = part["status"].take();
            self.put(key, object);
        }
    }

    /// Removes an object permanently.
    pub(super) fn remove(&mut self, key: &Key) {
        let Some(before) = self.objects.remove(key) else { return };
        self.version += 1;
        let mut last = Value::clone(&before);
        last["metadata"]["resourceVersion"] = json!(self.version.to_string());
        self.record(Change {
            version: self.version,
            key: key.clone(),
            before: Some(before),
            after: None,
            last: Some(Arc::new(last)),
        });
        if key.plural == "customresourcedefinitions" {
            self.reload_types();
        }
        if key.plural == "nodes" {
            self.node_removed(&key.name);
        }
    }

    /// Removes the pods bound to a deleted node, except those that a policy protects.
    fn node_removed(&mut self, name: &str) {
        self.nodes.remove(name);
        self.power_off(name);
        let bound: Vec<Key> = self
            .list("", "pods", None)
            .filter(|(key, pod)| pod["spec"]["nodeName"] == json!(name) && self.may_collect(key))
            .map(|(key, _)| key.clone())
            .collect();
        for key in &bound {
            self.remove(key);
        }
    }

    /// Stops a node's containers immediately, as on power loss.
    pub(super) fn power_off(&mut self, node: &str) {
        let here = self.pods.iter().filter(|(_, runtime)| runtime.node == node);
        for uid in here.map(|(uid, _)| uid.clone()).collect::<Vec<_>>() {
            self.stop_run(&uid);
            if let Some(runtime) = self.pods.get_mut(&uid) {
                runtime.started = None;
            }
        }
    }

    /// Records in the singleton log that a pod's container ended.
    pub(super) fn stop_run(&mut self, pod_uid: &str) {
        if let Some(run) = self.pods.get_mut(pod_uid).and_then(|runtime| runtime.run.take()) {
            self.observer.record_stop(run);
        }
    }

    fn record(&mut self, change: Change) {
        self.log.push_back(change);
        if self.log.len() > LOG_LENGTH {
            self.log.pop_front();
        }
        self.is_idle = false;
        let version = self.version;
        self.changed.send_modify(|latest| *latest = version);
    }

    /// Rebuilds the served kinds from the current CRDs.
    fn reload_types(&mut self) {
        let mut types = resource::built_in();
        for (_, definition) in self.list("apiextensions.k8s.io", "customresourcedefinitions", None) {
            types.extend(resource::defined_by_crd(definition));
        }
        self.types = types;
    }
}

fn letter(byte: u8) -> char {
    const LETTERS: &[u8] = b"bcdfghjklmnpqrstvwxz2456789";
    char::from(LETTERS[usize::from(byte) % LETTERS.len()])
}

/// Returns the current time in the API's format.
pub(super) fn now_text() -> String {
    jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}
