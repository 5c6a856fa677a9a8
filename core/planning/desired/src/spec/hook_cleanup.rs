//! `hook-cleanup`: the deletion of hooks with the policy `hook-succeeded`.

use honey_ports::cluster::ObjectName;
use serde::{Deserialize, Serialize};

use super::Deferred;

/// The kind of [`HookCleanup`].
pub const HOOK_CLEANUP: &str = "hook-cleanup";

/// The step that follows the last hook of an event. It is a separate operation, so that a hook's success is journalled
/// before its Job disappears.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct HookCleanup {
    /// Name of the secret that holds the kubeconfig.
    pub kubeconfig: Deferred<String>,
    /// The objects to delete, in order.
    pub deletes: Vec<ObjectName>,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::HookCleanup;

    #[test]
    fn stored_json_round_trips() {
        let job = json!({ "api_version": "batch/v1", "kind": "Job", "namespace": "shop", "name": "seed" });
        let stored = json!({ "kubeconfig": "honey.a.kubeconfig", "deletes": [job] });
        assert_eq!(json!(serde_json::from_value::<HookCleanup>(stored.clone()).unwrap()), stored);
    }
}
