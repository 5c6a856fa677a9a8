//! The identity of a Kubernetes object: group, kind, effective namespace and name. The API version and the manifest's
//! notation do not affect it.
//!
//! This is the only definition of that rule. This module knows whether built-in kinds are namespaced; for other kinds,
//! the cluster must be queried.

use std::fmt;

use serde_json::Value;

/// The namespace of namespaced objects that specify none.
pub const DEFAULT_NAMESPACE: &str = "default";
/// The placeholder for "no namespace" in addresses and ids.
pub const NO_NAMESPACE: &str = "_";
/// The resource kind of a single Kubernetes object.
pub const KUBE_OBJECT: &str = "kube-object";
/// The resource kind of a single `Secret` whose values honey stores.
pub const KUBE_SECRET: &str = "kube-secret";
/// The field manager that Kubernetes assigns to fields written before an object's first server-side apply.
pub const BEFORE_FIRST_APPLY: &str = "before-first-apply";

/// The built-in cluster-scoped kinds, with their groups.
const CLUSTER_SCOPED: &[(&str, &str)] = &[
    ("", "ComponentStatus"),
    ("", "Namespace"),
    ("", "Node"),
    ("", "PersistentVolume"),
    ("admissionregistration.k8s.io", "MutatingAdmissionPolicy"),
    ("admissionregistration.k8s.io", "MutatingAdmissionPolicyBinding"),
    ("admissionregistration.k8s.io", "MutatingWebhookConfiguration"),
    ("admissionregistration.k8s.io", "ValidatingAdmissionPolicy"),
    ("admissionregistration.k8s.io", "ValidatingAdmissionPolicyBinding"),
    ("admissionregistration.k8s.io", "ValidatingWebhookConfiguration"),
    ("apiextensions.k8s.io", "CustomResourceDefinition"),
    ("apiregistration.k8s.io", "APIService"),
    ("certificates.k8s.io", "CertificateSigningRequest"),
    ("certificates.k8s.io", "ClusterTrustBundle"),
    ("flowcontrol.apiserver.k8s.io", "FlowSchema"),
    ("flowcontrol.apiserver.k8s.io", "PriorityLevelConfiguration"),
    ("networking.k8s.io", "IPAddress"),
    ("networking.k8s.io", "IngressClass"),
    ("networking.k8s.io", "ServiceCIDR"),
    ("node.k8s.io", "RuntimeClass"),
    ("rbac.authorization.k8s.io", "ClusterRole"),
    ("rbac.authorization.k8s.io", "ClusterRoleBinding"),
    ("resource.k8s.io", "DeviceClass"),
    ("resource.k8s.io", "ResourceSlice"),
    ("scheduling.k8s.io", "PriorityClass"),
    ("storage.k8s.io", "CSIDriver"),
    ("storage.k8s.io", "CSINode"),
    ("storage.k8s.io", "StorageClass"),
    ("storage.k8s.io", "VolumeAttachment"),
    ("storage.k8s.io", "VolumeAttributesClass"),
];

/// Groups that the Kubernetes API server itself serves, all their kinds known.
const BUILT_IN_GROUPS: &[&str] = &[
    "",
    "admissionregistration.k8s.io",
    "apiextensions.k8s.io",
    "apiregistration.k8s.io",
    "apps",
    "autoscaling",
    "batch",
    "certificates.k8s.io",
    "coordination.k8s.io",
    "discovery.k8s.io",
    "events.k8s.io",
    // Removed in Kubernetes 1.22 and cannot be re-enabled.
    "extensions",
    "flowcontrol.apiserver.k8s.io",
    "networking.k8s.io",
    "node.k8s.io",
    "policy",
    "rbac.authorization.k8s.io",
    "resource.k8s.io",
    "scheduling.k8s.io",
    "storage.k8s.io",
];

/// Returns whether `name` is valid for a node and most objects (RFC 1123): dot-separated labels of lower-case letters,
/// digits and `-`, at most 253 characters in total.
pub fn is_object_name(name: &str) -> bool {
    let is_part = |part: &str| {
        let plain =
            part.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-');
        plain && !part.is_empty() && !part.starts_with('-') && !part.ends_with('-')
    };
    name.len() <= 253 && name.split('.').all(is_part)
}

/// Returns whether `name` is a valid container or volume name: an object name without dots, of at most 63 characters.
pub fn is_dns_label(name: &str) -> bool {
    is_object_name(name) && name.len() <= 63 && !name.contains('.')
}

/// Returns whether `key` is a valid label or taint key, such as `gpu` or `example.com/gpu`.
pub fn is_label_key(key: &str) -> bool {
    match key.split_once('/') {
        Some((domain, name)) => is_object_name(domain) && is_label_name(name),
        None => is_label_name(key),
    }
}

/// Returns whether `value` is a valid label or taint value. It may be empty.
pub fn is_label_value(value: &str) -> bool {
    value.is_empty() || is_label_name(value)
}

fn is_label_name(text: &str) -> bool {
    let ends = |c: char| c.is_ascii_alphanumeric();
    let fits = |c: char| ends(c) || "-_.".contains(c);
    text.len() <= 63 && text.chars().all(fits) && text.starts_with(ends) && text.ends_with(ends)
}

/// Returns whether `key` is a valid `ConfigMap` or Secret key. Pods see each key as a file name.
pub fn is_data_key(key: &str) -> bool {
    let fits = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    !key.is_empty() && key.len() <= 253 && key.chars().all(fits) && key != "." && !key.starts_with("..")
}

/// Returns whether a manifest line declares a `Secret`. Used on displayed text, which may not parse as a manifest.
pub fn declares_secret(line: &str) -> bool {
    const KIND_SECRET: &str = "kind:Secret";
    let plain: String = line.chars().filter(|c| !c.is_whitespace() && !matches!(c, '"' | '\'')).collect();
    plain.match_indices(KIND_SECRET).any(|(at, _)| {
        let rest = &plain[at + KIND_SECRET.len()..];
        !rest.strip_prefix("List").unwrap_or(rest).starts_with(|c: char| c.is_ascii_alphanumeric())
    })
}

/// Returns the group of an `apiVersion`; empty for the core group.
pub fn group_of(api_version: &str) -> &str {
    api_version.rsplit_once('/').map_or("", |(group, _)| group)
}

/// Whether a group is one that every cluster serves.
pub fn is_built_in_group(group: &str) -> bool {
    BUILT_IN_GROUPS.contains(&group)
}

/// Returns whether a kind is namespaced, or `None` if it is not built in.
pub fn namespaced(group: &str, kind: &str) -> Option<bool> {
    is_built_in_group(group).then(|| !CLUSTER_SCOPED.contains(&(group, kind)))
}

/// Returns whether a pod has succeeded or failed, so that none of its containers will run again.
pub fn has_ended(pod: &Value) -> bool {
    matches!(pod["status"]["phase"].as_str(), Some("Succeeded" | "Failed"))
}

/// Returns whether a `managedFields` entry belongs to a manually run tool that does not reconcile the object
/// afterwards.
pub fn is_manual_manager(owner: &Value) -> bool {
    let manager = owner["manager"].as_str().unwrap_or_default();
    // Replicas are set through a subresource, and may belong to an autoscaler.
    owner["subresource"].as_str().is_none_or(str::is_empty)
        && (manager.starts_with("kubectl") || matches!(manager, "helm" | BEFORE_FIRST_APPLY))
}

/// Returns whether a `managedFields` path element, such as `k:{"name":"api"}` or `v:"api"`, selects this list item.
pub fn matches_list_item(item: &Value, step: &str) -> bool {
    let Some((form, text)) = step.split_once(':') else { return false };
    match (form, serde_json::from_str::<Value>(text)) {
        ("v", Ok(member)) => *item == member,
        // A manifest may leave out a part of the key that the API fills in: the protocol of a port.
        ("k", Ok(Value::Object(keys))) => {
            keys.iter().any(|(name, value)| item.get(name) == Some(value))
                && keys.iter().all(|(name, value)| item.get(name).is_none_or(|actual| actual == value))
        }
        _ => false,
    }
}

/// The identity of an object, independent of its manifest's notation.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ObjectIdentity {
    /// API group; empty for the core group.
    pub group: String,
    /// Kind.
    pub kind: String,
    /// The effective namespace; `None` for cluster-scoped objects.
    pub namespace: Option<String>,
    /// Name.
    pub name: String,
}

impl ObjectIdentity {
    /// Returns an object's identity, or `None` if the value is not a Kubernetes object. `scope` reports whether a
    /// custom kind is namespaced; if it returns `None`, the namespace is used as written.
    pub fn from_object(object: &Value, scope: &dyn Fn(&str, &str) -> Option<bool>) -> Option<Self> {
        let text =
            |pointer: &str| object.pointer(pointer).and_then(Value::as_str).filter(|text| !text.is_empty());
        let group = group_of(text("/apiVersion")?);
        let kind = text("/kind")?;
        let written = text("/metadata/namespace");
        let namespace = match namespaced(group, kind).or_else(|| scope(group, kind)) {
            Some(true) => Some(written.unwrap_or(DEFAULT_NAMESPACE)),
            Some(false) => None,
            None => written,
        };
        Some(Self {
            group: group.to_owned(),
            kind: kind.to_owned(),
            namespace: namespace.map(str::to_owned),
            name: text("/metadata/name")?.to_owned(),
        })
    }

    /// Parses an id, including ids from earlier releases that contain an API version.
    pub fn from_id(id: &str) -> Option<Self> {
        let mut parts = id.rsplitn(4, '/');
        let (name, namespace, kind) = (parts.next()?, parts.next()?, parts.next()?);
        let group = match parts.next()? {
            "core" | "v1" => "",
            other => group_of_id(other),
        };
        let owned = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        Some(Self {
            group: group.to_owned(),
            kind: owned(kind)?,
            namespace: owned(namespace).filter(|namespace| namespace != NO_NAMESPACE),
            name: owned(name)?,
        })
    }
}

/// Returns the group of an id, such as `apps` for both `apps/v1` and `apps`.
fn group_of_id(text: &str) -> &str {
    text.split_once('/').map_or(text, |(group, _)| group)
}

/// The id: `apps/Deployment/shop/api`, `core/Namespace/_/shop`.
impl fmt::Display for ObjectIdentity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let group = if self.group.is_empty() { "core" } else { &self.group };
        let namespace = self.namespace.as_deref().unwrap_or(NO_NAMESPACE);
        write!(f, "{group}/{}/{namespace}/{}", self.kind, self.name)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{
        ObjectIdentity, declares_secret, is_data_key, is_dns_label, is_label_key, is_label_value,
        matches_list_item,
    };

    #[test]
    fn secret_is_detected_by_its_kind_line() {
        for line in
            ["kind: Secret", "- kind:  'Secret' # of the shop", "{\"kind\":\"Secret\",", "kind: SecretList"]
        {
            assert!(declares_secret(line), "{line}");
        }
        for line in ["kind: SecretStore", "kind: ExternalSecret", "secretName: app", ""] {
            assert!(!declares_secret(line), "{line}");
        }
    }

    #[test]
    fn label_container_and_data_key_names_follow_kubernetes_rules() {
        let long = "x".repeat(64);
        for key in ["gpu", "example.com/gpu", "node-role.kubernetes.io/db", "A_b.c"] {
            assert!(is_label_key(key), "{key}");
        }
        for key in ["", "a b", "/a", "a/", "a/b/c", "Example.com/a", "ex_ample/a", "-a", "a.", &long] {
            assert!(!is_label_key(key), "{key}");
        }
        assert!(is_label_value("") && is_label_value("ssd"));
        assert!(!is_label_value("a/b") && !is_label_value(&long) && !is_label_value("1.4.0+build7"));
        assert!(is_dns_label("shop-api") && !is_dns_label("shop_api") && !is_dns_label("shop.api"));
        assert!(!is_dns_label("") && !is_dns_label(&long));
        assert!(is_data_key(".env") && is_data_key("LOG_LEVEL") && is_data_key(&long));
        for key in ["", ".", "..a", "conf.d/app.conf", "a b"] {
            assert!(!is_data_key(key), "{key}");
        }
    }

    #[test]
    fn managed_fields_key_matches_item_on_shared_fields() {
        let port = r#"k:{"containerPort":53,"protocol":"UDP"}"#;
        assert!(matches_list_item(&json!({"containerPort": 53, "protocol": "UDP", "name": "dns"}), port));
        assert!(matches_list_item(&json!({"containerPort": 53}), port));
        assert!(!matches_list_item(&json!({"containerPort": 53, "protocol": "TCP"}), port));
        assert!(!matches_list_item(&json!({"name": "dns"}), port));
        assert!(matches_list_item(&json!("a"), "v:\"a\"") && !matches_list_item(&json!("a"), "f:a"));
    }

    fn id(api_version: &str, kind: &str, namespace: Option<&str>) -> String {
        let mut object = json!({"apiVersion": api_version, "kind": kind, "metadata": {"name": "n"}});
        if let Some(namespace) = namespace {
            object["metadata"]["namespace"] = json!(namespace);
        }
        let scope = |group: &str, kind: &str| match (group, kind) {
            ("acme.example", "Tenant") => Some(false),
            ("acme.example", "Queue") => Some(true),
            _ => None,
        };
        ObjectIdentity::from_object(&object, &scope).unwrap().to_string()
    }

    #[test]
    fn identity_ignores_api_version_and_namespace_notation() {
        let claim = id("v1", "PersistentVolumeClaim", None);
        assert_eq!(claim, "core/PersistentVolumeClaim/default/n");
        assert_eq!(id("v1", "PersistentVolumeClaim", Some("default")), claim);
        let role = id("rbac.authorization.k8s.io/v1", "ClusterRole", None);
        assert_eq!(id("rbac.authorization.k8s.io/v1", "ClusterRole", Some("app")), role);
        assert_eq!(id("acme.example/v1", "Tenant", Some("app")), id("acme.example/v2", "Tenant", None));
        assert_eq!(id("acme.example/v1", "Queue", None), "acme.example/Queue/default/n");
        assert_eq!(id("other.example/v1", "Thing", None), "other.example/Thing/_/n");
        assert_ne!(id("networking.k8s.io/v1", "Ingress", None), id("acme.example/v1", "Ingress", None));
    }

    #[test]
    fn ids_of_earlier_releases_are_read() {
        for (old, new) in [
            ("v1/Secret/shop/s", "core/Secret/shop/s"),
            ("apps/v1/Deployment/shop/api", "apps/Deployment/shop/api"),
            ("rbac.authorization.k8s.io/v1/ClusterRole/_/r", "rbac.authorization.k8s.io/ClusterRole/_/r"),
            ("core/Namespace/_/shop", "core/Namespace/_/shop"),
        ] {
            assert_eq!(ObjectIdentity::from_id(old).unwrap().to_string(), new);
        }
        assert_eq!(ObjectIdentity::from_id("nonsense"), None);
    }
}
