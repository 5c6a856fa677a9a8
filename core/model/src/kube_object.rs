//! Single fields of a resource of the kind [`KUBE_OBJECT`](crate::kubernetes::KUBE_OBJECT), as it is wanted, found or
//! recorded. Nothing is copied, and a resource of another kind has none of them.
//!
//! Its type is `KubeObject` of lowering, whose test holds these names to it. They are here because plans, rules and views
//! read them too, and do not know lowering.

use serde_json::{Map, Value};

/// The field with the object.
pub const OBJECT: &str = "object";

/// Where the object is, as the path of a change begins.
pub const OBJECT_PATH: &str = "/object";

/// The field with what its pods are started with.
pub const USES: &str = "uses";

/// Where that is, as the path of a change begins.
pub const USES_PATH: &str = "/uses";

/// The object of the cluster; `null` where there is none.
pub fn object_of(spec: &Value) -> &Value {
    &spec[OBJECT]
}

/// The object of the cluster, where there is one.
pub fn object_in(spec: &Value) -> Option<&Value> {
    spec.get(OBJECT)
}

/// The object of the cluster, to be changed.
pub fn object_mut(spec: &mut Value) -> &mut Value {
    &mut spec[OBJECT]
}

/// Whether it runs on the active instance only; none where it does not say.
pub fn singleton_of(spec: &Value) -> Option<bool> {
    spec["singleton"].as_bool()
}

/// Whether it says that it runs on the active instance only.
pub fn is_singleton(spec: &Value) -> bool {
    singleton_of(spec) == Some(true)
}

/// What its pods are started with, by source (`Secret/app`); none where they use nothing.
pub fn uses_of(spec: &Value) -> Option<&Map<String, Value>> {
    spec[USES].as_object()
}
