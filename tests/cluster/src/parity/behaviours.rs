//! The list of behaviours, and what the real API server did.

use futures::future::{LocalBoxFuture, join_all};
use serde_json::Value;

use super::{api::Api, definitions, endings, guard, lists, refusals, workloads, writes};

/// What the real API server answered when `UPDATE=1` was last set for the test `parity`.
///
/// # Panics
/// When the file is no JSON.
pub fn recorded() -> Value {
    serde_json::from_str(include_str!("real.json")).expect("JSON")
}

/// Observes every behaviour, side by side, each in a namespace of its own. The API has nodes named `node-1` to `node-3`.
pub async fn observe(api: &Api) -> Value {
    let behaviours: Vec<(&str, LocalBoxFuture<'_, Value>)> = vec![
        ("defaults", Box::pin(writes::defaults(api))),
        ("dry run", Box::pin(writes::dry_run(api))),
        ("field owners", Box::pin(writes::owners(api))),
        ("generations", Box::pin(writes::generations(api))),
        ("a status", Box::pin(writes::status(api))),
        ("immutable fields", Box::pin(refusals::immutable(api))),
        ("invalid objects", Box::pin(refusals::invalid(api))),
        ("what is missing", Box::pin(refusals::missing(api))),
        ("stale writes", Box::pin(refusals::stale(api))),
        ("finalizers", Box::pin(endings::finalizers(api))),
        ("what is owned", Box::pin(endings::owned(api))),
        ("a namespace that ends", Box::pin(endings::namespace(api))),
        ("definitions", Box::pin(definitions::established(api))),
        ("readiness", Box::pin(workloads::ready(api))),
        ("disks of a set", Box::pin(workloads::disks(api))),
        ("scale", Box::pin(workloads::scale(api))),
        ("evictions", Box::pin(workloads::evictions(api))),
        ("accounts", Box::pin(workloads::accounts(api))),
        ("lists", Box::pin(lists::pages(api))),
        ("nodes", Box::pin(lists::nodes(api))),
        ("the guard of singletons", Box::pin(guard::singletons(api))),
    ];
    let observed =
        behaviours.into_iter().map(|(name, observation)| async move { (name.to_owned(), observation.await) });
    Value::Object(join_all(observed).await.into_iter().collect())
}
