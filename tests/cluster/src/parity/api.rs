//! An API to observe: by honey's own client, and by hand for what other clients do to it.

use std::{sync::Arc, time::Duration};

use honey_kube::KubeClusters;
use honey_model::{Address, Fault, Secret};
use honey_ports::{
    CallContext, Progress,
    call::{Cancel, NoCheckpoint},
    cluster::{Cluster, Clusters as _, ObjectName},
};
use reqwest::{Client, Method};
use serde_json::{Value, json};

use super::plain::plain;

/// How long anything may take before the suite gives up. Never a measure of speed.
const PATIENCE: Duration = Duration::from_mins(2);
/// Between two looks at what is waited for.
const PAUSE: Duration = Duration::from_millis(50);

/// A Kubernetes API, real or simulated.
pub struct Api {
    pub(super) cluster: Arc<dyn Cluster>,
    http: Client,
    server: String,
    token: String,
}

impl Api {
    /// Connects with a kubeconfig that holds a bearer token.
    ///
    /// # Panics
    /// When the kubeconfig is another one.
    pub async fn connect(kubeconfig: &Secret) -> Self {
        let cluster = KubeClusters.connect(kubeconfig).await.expect("a kubeconfig");
        let text = kubeconfig.expose_str().expect("text");
        let parsed: Value = serde_norway::from_str(text).expect("YAML");
        let word = |pointer: &str| parsed.pointer(pointer).and_then(Value::as_str).expect(pointer).to_owned();
        // honey's client has checked who answers there.
        let http = Client::builder().tls_danger_accept_invalid_certs(true).build().expect("a client");
        Self { cluster, http, server: word("/clusters/0/cluster/server"), token: word("/users/0/user/token") }
    }

    /// A namespace for one behaviour, ready for pods.
    pub(super) async fn namespace(&self, name: &str) -> String {
        let object = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}});
        self.cluster.apply(&context(), &object, false).await.expect("a namespace");
        let account = named("v1", "ServiceAccount", name, "default");
        until("a namespace has its account", async || self.get(&account).await).await;
        name.to_owned()
    }

    /// An object as it is.
    pub(super) async fn get(&self, name: &ObjectName) -> Option<Value> {
        self.cluster.get(&context(), name).await.expect("the API answers")
    }

    /// What honey's apply comes to.
    pub(super) async fn apply(&self, object: &Value) -> Value {
        outcome(self.cluster.apply(&context(), object, false).await)
    }

    /// Applies what has to be there for a behaviour.
    pub(super) async fn must(&self, object: &Value) -> Value {
        match self.cluster.apply(&context(), object, false).await {
            Ok(applied) => applied,
            Err(fault) => panic!("{object}: {fault}"),
        }
    }

    /// A request as another client sends it: its status and answer.
    pub(super) async fn send(&self, method: &str, path: &str, body: Option<&Value>) -> (u16, Value) {
        let method: Method = method.parse().expect("a method");
        let media = if method == Method::PATCH { "application/merge-patch+json" } else { "application/json" };
        let mut request =
            self.http.request(method, format!("{}{path}", self.server)).bearer_auth(&self.token);
        if let Some(body) = body {
            request = request.header("content-type", media).body(body.to_string());
        }
        let answer = request.send().await.expect("the API answers");
        let status = answer.status().as_u16();
        let text = answer.text().await.expect("an answer");
        (status, serde_json::from_str(&text).unwrap_or(Value::String(text)))
    }

    /// How a request of another client is answered: the refusal, or that there is none.
    pub(super) async fn answer(&self, method: &str, path: &str, body: Option<&Value>) -> Value {
        let (status, answer) = self.send(method, path, body).await;
        if status < 300 {
            return json!({ "status": status });
        }
        plain(&json!({ "status": status, "reason": answer["reason"], "says": answer["message"] }))
    }
}

/// A call of honey's.
///
/// # Panics
/// Never: its address is one.
pub fn context() -> CallContext {
    CallContext {
        operation_id: "parity".into(),
        owner: String::new(),
        address: Address::of(&["test", "kube", "parity"]),
        deadline: PATIENCE,
        cancel: Cancel::default(),
        progress: Progress::silent(),
        checkpoint: Arc::new(NoCheckpoint),
    }
}

/// Names an object; an empty namespace where it has none.
pub(super) fn named(api_version: &str, kind: &str, namespace: &str, name: &str) -> ObjectName {
    ObjectName {
        api_version: api_version.to_owned(),
        kind: kind.to_owned(),
        namespace: (!namespace.is_empty()).then(|| namespace.to_owned()),
        name: name.to_owned(),
    }
}

/// The name of an object.
pub(super) fn name_of(object: &Value) -> ObjectName {
    let text = |pointer: &str| object.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
    named(text("/apiVersion"), text("/kind"), text("/metadata/namespace"), text("/metadata/name"))
}

/// What a call of honey's comes to: the object, or what the operator is told.
pub(super) fn outcome(result: Result<Value, Fault>) -> Value {
    match result {
        Ok(object) => plain(&honey_kube::normalise(&object)),
        Err(fault) => {
            let mut described = json!({ "fault": fault.code, "class": fault.class });
            match fault.vendor {
                Some(vendor) => {
                    described["status"] = json!(vendor.status);
                    described["reason"] = json!(vendor.code);
                    described["says"] = json!(vendor.message);
                }
                None => described["says"] = json!(fault.message),
            }
            plain(&described)
        }
    }
}

/// Waits until something is there.
pub(super) async fn until<T>(what: &str, mut observe: impl AsyncFnMut() -> Option<T>) -> T {
    let started = std::time::Instant::now();
    loop {
        if let Some(found) = observe().await {
            return found;
        }
        assert!(started.elapsed() < PATIENCE, "waited in vain: {what}");
        tokio::time::sleep(PAUSE).await;
    }
}
