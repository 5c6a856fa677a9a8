//! Prepares Helm hooks as they are read, before any check: most rules for ordinary objects do not apply to them.

use honey_model::helm;
use serde_json::Value;

/// Describes the events of an object that honey never runs, such as `Job/clean (pre-delete)`.
pub(crate) fn describe_unsupported(object: &Value) -> Option<String> {
    let events: Vec<&str> = helm::events(object).filter(|event| !helm::is_supported(event)).collect();
    let text = |pointer| object.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
    (!events.is_empty())
        .then(|| format!("{}/{} ({})", text("/kind"), text("/metadata/name"), events.join(", ")))
}

/// Gives a fixed name to a hook that has only `generateName`.
pub(crate) fn set_name(object: &mut Value) {
    let metadata = &object["metadata"];
    if helm::events(object).next().is_some()
        && metadata["name"].is_null()
        && let Some(prefix) = metadata["generateName"].as_str()
    {
        object["metadata"]["name"] = format!("{prefix}hook").into();
    }
}
