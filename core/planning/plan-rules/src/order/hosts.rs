//! Extracts host names from the commands and environment variables of pods, and from the stack's `ConfigMap`s and
//! Secrets that they use. Pure.

use std::collections::{BTreeMap, BTreeSet};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use honey_config::schema::Stack;
use honey_desired::{keys_used_by_pods, pod_of};
use honey_model::{kube_object, kubernetes::is_object_name};
use serde_json::Value;

/// Suffixes of words that precede a host name: `--host db`, `PGHOST=db`.
const HOST_LABELS: [&str; 5] = ["host", "hostname", "addr", "address", "server"];

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Hosts {
    /// Hosts of databases, queues and similar services: `postgres://shop@db:5432/shop`, `redis:6379`.
    pub(super) services: BTreeSet<String>,
    /// Hosts of HTTP URLs: `http://web`. These are often only links.
    pub(super) web: BTreeSet<String>,
}

impl Hosts {
    fn read(&mut self, text: &str) {
        let is_gap = |letter: char| letter.is_whitespace() || ",;=|&()[]'\"`".contains(letter);
        let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        let [mut earlier, mut before] = [""; 2];
        for word in text.split(is_gap).filter(|word| !word.is_empty()) {
            let (scheme, rest) = word.split_once("://").unwrap_or(("", word));
            let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
            let (user, place) = authority.rsplit_once('@').unwrap_or(("", authority));
            let (host, port) = place.split_once(':').unwrap_or((place, ""));
            let label = before.trim_end_matches(':').to_ascii_lowercase();
            let is_labeled = label == "-h" || HOST_LABELS.iter().any(|end| label.ends_with(end));
            // `nc -z db 5432`
            let is_port = is_number(word) && (earlier == "nc" || earlier.starts_with('-'));
            let host = if is_port { before } else { host };
            let is_host = is_port || is_labeled || !scheme.is_empty() || !user.is_empty() || is_number(port);
            if is_host && is_object_name(host) {
                let found = if scheme.starts_with("http") { &mut self.web } else { &mut self.services };
                found.insert(host.to_owned());
            }
            (earlier, before) = (before, word);
        }
    }
}

/// The data of the stack's `ConfigMap`s and Secrets, by namespace and source (`Secret/app`).
pub(super) struct ConfigData(BTreeMap<(String, String), BTreeMap<String, String>>);

impl ConfigData {
    pub(super) fn collect(stack: &Stack, objects: &[&Value]) -> Self {
        let configured = stack.secrets.iter().map(|(name, secret)| {
            ((stack.namespace_of(secret).to_owned(), kube_object::secret_source(name)), secret.data.clone())
        });
        let written = objects.iter().filter_map(|object| {
            let text = |pointer: &str| object.pointer(pointer).and_then(Value::as_str);
            let kind = text("/kind").filter(|kind| matches!(*kind, "ConfigMap" | "Secret"))?;
            let source = format!("{kind}/{}", text("/metadata/name")?);
            let mut values = BTreeMap::new();
            for field in ["data", "stringData"] {
                for (key, value) in object[field].as_object().into_iter().flatten() {
                    let value = value.as_str().unwrap_or_default();
                    let is_encoded = kind == "Secret" && field == "data";
                    let bytes = is_encoded.then(|| STANDARD.decode(value)).and_then(Result::ok);
                    let decoded = bytes.and_then(|bytes| String::from_utf8(bytes).ok());
                    values.insert(key.clone(), decoded.unwrap_or_else(|| value.to_owned()));
                }
            }
            Some(((text("/metadata/namespace")?.to_owned(), source), values))
        });
        Self(configured.chain(written).collect())
    }

    /// Returns the hosts that the pods of `object` are configured with.
    pub(super) fn hosts(&self, object: &Value) -> Hosts {
        let mut hosts = Hosts::default();
        let items = |value: &Value| value.as_array().cloned().unwrap_or_default();
        let Some(pod) = pod_of(object) else { return hosts };
        for container in ["initContainers", "containers"].iter().flat_map(|list| items(&pod[*list])) {
            let args = [items(&container["command"]), items(&container["args"])].concat();
            let args: Vec<&str> = args.iter().filter_map(Value::as_str).collect();
            hosts.read(&args.join(" "));
            for variable in items(&container["env"]) {
                if let (Some(name), Some(value)) = (variable["name"].as_str(), variable["value"].as_str()) {
                    hosts.read(&format!("{name} {value}"));
                }
            }
        }
        let namespace = object["metadata"]["namespace"].as_str().unwrap_or_default();
        for (source, keys) in keys_used_by_pods(object) {
            let values = self.0.get(&(namespace.to_owned(), source)).into_iter().flatten();
            for (key, value) in values.filter(|(key, _)| keys.as_ref().is_none_or(|keys| keys.contains(*key)))
            {
                hosts.read(&format!("{key} {value}"));
            }
        }
        hosts
    }
}

#[cfg(test)]
mod tests {
    use honey_config::schema::Stack;
    use serde_json::{Value, json};

    use super::{ConfigData, Hosts};

    #[test]
    fn host_is_recognised_from_context() {
        let read = |text: &str| {
            let mut hosts = Hosts::default();
            hosts.read(text);
            (hosts.services.into_iter().collect::<Vec<_>>(), hosts.web.into_iter().collect::<Vec<_>>())
        };
        let (db, none) = (vec!["db".to_owned()], Vec::new());
        for text in [
            "DATABASE_URL postgres://shop:db@db:5432/shop?sslmode=disable",
            "DSN host=db user=shop",
            "DSN shop@(db:3306)/shop",
            "PGHOST db",
            "host: db",
            "CACHE db:6379",
            "sh -c until pg_isready -h db; do sleep 10; done",
            "nc -z db 5432",
        ] {
            assert_eq!(read(text), (db.clone(), none.clone()), "{text}");
        }
        assert_eq!(read("API http://web:8080/v1"), (none.clone(), vec!["web".to_owned()]));
        for text in ["ROLE web", "POSTGRES_DB shop", "PORT 5432", "migrate up", "URL ${secret:url}"] {
            assert_eq!(read(text), (none.clone(), none.clone()), "{text}");
        }
    }

    #[test]
    fn hosts_are_read_from_args_config_maps_and_secrets() {
        let data = json!({ "source": "k8s", "namespace": "shop",
            "secrets": { "app": { "data": { "URL": "postgres://${secret:pw}@one/shop", "OTHER": "x://unread" } } } });
        let stack: Stack = serde_json::from_value(data).unwrap();
        let source = |kind: &str, field: &str, value: &str| json!({ "kind": kind, "metadata": { "name": "s", "namespace": "shop" }, (field): { "HOST": value } });
        let sources = [source("ConfigMap", "data", "two"), source("Secret", "data", "dGhyZWU=")];
        let settings = ConfigData::collect(&stack, &sources.iter().collect::<Vec<&Value>>());
        let key = json!({ "name": "URL", "valueFrom": { "secretKeyRef": { "name": "app", "key": "URL" } } });
        let all = json!([{ "configMapRef": { "name": "s" } }, { "secretRef": { "name": "s" } }]);
        let pod = json!({ "containers": [{ "args": ["--host", "four"], "env": [key], "envFrom": all }] });
        let job = json!({ "kind": "Job", "metadata": { "name": "migrate", "namespace": "shop" },
            "spec": { "template": { "spec": pod } } });
        let served = settings.hosts(&job).services;
        assert_eq!(served.into_iter().collect::<Vec<_>>(), ["four", "one", "three", "two"]);
    }
}
