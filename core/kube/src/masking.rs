//! What is quoted of a cluster, without secrets: a pod may print whatever it was given.
//!
//! A pod gets its secrets from the Secrets of its namespace, whoever made them, so these say what is masked. So do the
//! project's own secrets, each of which may be any part of a value. Both are read only when there is something to quote.
//! Masking comes first: a secret that was cut or escaped is not recognised.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Mutex, MutexGuard, PoisonError},
};

use honey_model::{Digest, Fault, scrub::Scrubber};
use honey_ports::CallContext;
use serde_json::Value;

use crate::{access::Access, discovery::segment, secret_values, workload};

/// What stands for a text in which nobody can tell the secrets.
pub(crate) const WITHHELD: &str = "(not shown: the Secrets that it may quote cannot be read)";
/// So many quotes are remembered.
const REMEMBERED: usize = 256;

/// Quotes as they were masked, by the digest of what they were before: who waits is told the same again and again.
#[derive(Default)]
pub(crate) struct Masking(Mutex<BTreeMap<String, String>>);

impl Masking {
    /// What `describe` makes of an object whose messages are masked. Asks nobody where it takes nothing from them.
    pub(crate) async fn quote(
        &self,
        access: &Access,
        context: &CallContext,
        object: &Value,
        describe: impl Fn(&Value) -> String + Send + Sync,
    ) -> String {
        let plain = describe(object);
        let Some(namespace) = namespace_of(object) else { return plain };
        if plain == describe(&with_messages(object, &|_| String::new())) {
            return plain;
        }
        let key = Digest::of_bytes(format!("{namespace} {plain}").as_bytes()).to_string();
        let known = self.remembered().get(&key).cloned();
        if let Some(known) = known {
            return known;
        }
        let Ok(secrets) = secrets_of(access, context, namespace).await else {
            return describe(&with_messages(object, &|_| WITHHELD.to_owned()));
        };
        let quoted = describe(&with_messages(object, &|text| secrets.text(text)));
        let mut remembered = self.remembered();
        if remembered.len() >= REMEMBERED {
            remembered.clear();
        }
        remembered.insert(key, quoted.clone());
        quoted
    }

    fn remembered(&self) -> MutexGuard<'_, BTreeMap<String, String>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Objects with their messages masked; withheld in a namespace whose Secrets cannot be read.
pub(crate) async fn masked(access: &Access, context: &CallContext, mut objects: Vec<Value>) -> Vec<Value> {
    let namespaces: BTreeSet<String> = objects.iter().filter_map(namespace_of).map(str::to_owned).collect();
    for namespace in namespaces {
        let secrets = secrets_of(access, context, &namespace).await;
        let mask = |text: &str| secrets.as_ref().map_or_else(|_| WITHHELD.to_owned(), |all| all.text(text));
        for object in &mut objects {
            if namespace_of(object) == Some(namespace.as_str()) {
                *object = with_messages(object, &mask);
            }
        }
    }
    objects
}

/// What masks the Secrets of a namespace, as they are now, and the project's own secrets.
pub(crate) async fn secrets_of(
    access: &Access,
    context: &CallContext,
    namespace: &str,
) -> Result<Scrubber, Fault> {
    let path = format!("/api/v1/namespaces/{}/secrets", segment(namespace));
    let secrets = workload::list(access, context, &path, "").await?;
    Ok(secret_values::scrubber(&secrets, &access.own_secrets().await))
}

fn namespace_of(object: &Value) -> Option<&str> {
    object["metadata"]["namespace"].as_str().filter(|namespace| !namespace.is_empty())
}

/// An object with other messages: that of an event, and all of a status.
fn with_messages(object: &Value, change: &dyn Fn(&str) -> String) -> Value {
    let mut object = object.clone();
    for field in ["message", "status"] {
        if let Some(value) = object.get_mut(field) {
            rewrite(field, value, change);
        }
    }
    object
}

fn rewrite(field: &str, value: &mut Value, change: &dyn Fn(&str) -> String) {
    match value {
        Value::String(text) if field == "message" => *text = change(text),
        Value::Array(items) => {
            for item in items {
                rewrite(field, item, change);
            }
        }
        Value::Object(fields) => {
            for (name, inner) in fields {
                rewrite(name, inner, change);
            }
        }
        _ => {}
    }
}
