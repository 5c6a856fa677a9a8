//! Attributes that observation adds to a Kubernetes object, and that planning reads or sets.

use serde_json::Value;

/// Attribute that is true if the live object has a keep annotation that its manifest lacks.
pub const KEPT: &str = "kept";
/// Attribute with the names of the volume claims that applying the desired object deletes.
pub const DELETES_CLAIMS: &str = "deletes_claims";
/// Attribute that a plan sets to true if it deletes the object permanently, as opposed to replacing it.
pub const PRUNED: &str = "pruned";
/// Attribute that lists the managers whose fields are taken over.
pub const TAKES_OVER: &str = "takes_over";

/// Returns the claims that the observed `attributes` list under [`DELETES_CLAIMS`].
pub fn lost_claims(attributes: Option<&Value>) -> Vec<String> {
    let claims = attributes.and_then(|attributes| attributes.get(DELETES_CLAIMS));
    claims.and_then(|claims| serde_json::from_value(claims.clone()).ok()).unwrap_or_default()
}

/// In a desired object: k3s may create it after the plan, in which case its creation takes it over.
pub const MAY_BE_BUNDLED: &str = "may_be_bundled";
