//! Field accessors for desired, observed or recorded resources of the kind
//! [`KUBE_OBJECT`](crate::kubernetes::KUBE_OBJECT). They copy nothing, and resources of other kinds have none of these
//! fields.
//!
//! The full type is `KubeObject` in `honey-desired`, where a test checks these field names. They are defined here
//! because plans, rules and views read them and do not depend on that crate.
//!
//! Also defines the notation of a source: an object that pods in its namespace refer to, written as `Secret/app` in
//! plans and states.

use serde_json::{Map, Value};

use crate::address::Address;

/// The field that holds the Kubernetes object.
pub const OBJECT: &str = "object";

/// The path prefix of changes to the object.
pub const OBJECT_PATH: &str = "/object";

/// The field that holds the sources that the object's pods start with.
pub const USES: &str = "uses";

/// The path prefix, in a plan, of changes to the Secrets and `ConfigMap`s that an object's pods start with.
pub const USES_PATH: &str = "/uses";

/// Returns the Kubernetes object, or `null` if there is none.
pub fn object_of(spec: &Value) -> &Value {
    &spec[OBJECT]
}

/// Returns the Kubernetes object, if any.
pub fn object_in(spec: &Value) -> Option<&Value> {
    spec.get(OBJECT)
}

/// Returns a mutable reference to the Kubernetes object.
pub fn object_mut(spec: &mut Value) -> &mut Value {
    &mut spec[OBJECT]
}

/// Returns whether the object runs only on the active instance, or `None` if unspecified.
pub fn singleton_of(spec: &Value) -> Option<bool> {
    spec["singleton"].as_bool()
}

/// Returns whether the object is marked to run only on the active instance.
pub fn is_singleton(spec: &Value) -> bool {
    singleton_of(spec) == Some(true)
}

/// Returns what the object's pods start with, keyed by source (`Secret/app`), or `None` if they use no sources.
pub fn uses_of(spec: &Value) -> Option<&Map<String, Value>> {
    spec[USES].as_object()
}

/// Formats a kind and name as a source.
pub fn source(kind: &str, name: &str) -> String {
    format!("{kind}/{name}")
}

/// Splits a source into kind and name.
pub fn source_parts(source: &str) -> Option<(&str, &str)> {
    source.split_once('/')
}

/// Formats a Secret's name as a source.
pub fn secret_source(name: &str) -> String {
    source("Secret", name)
}

/// Returns the source's name if it is a Secret.
pub fn secret_in(source: &str) -> Option<&str> {
    source_parts(source).filter(|(kind, _)| *kind == "Secret").map(|(_, name)| name)
}

/// Returns a source's address, or `None` if its name is not valid in an address.
pub fn source_address(instance: &str, namespace: &str, source: &str) -> Option<Address> {
    let (kind, name) = source_parts(source)?;
    Address::new_object(instance, namespace, kind, name).ok()
}

/// Returns the address of a source in the same instance and namespace as `user`, or `None` if `user` is not a
/// Kubernetes object.
pub fn source_in_same_namespace(user: &Address, source: &str) -> Option<Address> {
    source_address(user.scope(), user.object()?.namespace, source)
}

#[cfg(test)]
mod tests {
    use super::{Address, secret_in, secret_source, source, source_in_same_namespace};

    #[test]
    fn source_resolves_in_namespace_of_referring_object() {
        let (user, secret) =
            (Address::for_object("north", "shop", "Deployment", "api"), secret_source("app"));
        assert_eq!(source_in_same_namespace(&user, &secret).unwrap().as_str(), "north/kube/shop/Secret/app");
        assert_eq!(source_in_same_namespace(&user, &secret_source("no name")), None);
        assert_eq!(secret_in(&secret), Some("app"));
        assert_eq!(secret_in(&source("SecretStore", "app")), None);
    }
}
