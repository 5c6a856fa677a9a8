//! Migrations whose database no plugin made: whether their address is that of a pooler which keeps no session, the server
//! is asked.

use futures::future::join_all;
use honey_model::{Desired, Diagnostic, codes};
use honey_plan::Operation;
use serde_json::Value;

use super::pooled::{given, migrations, warning};
use crate::Session;

/// How addresses of `PostgreSQL` begin.
const SCHEME: &str = "postgres";

/// A warning for each migration that these operations run through such a pooler. Says nothing of one that gets another
/// database's address too, or one that this machine does not reach. Asks nobody where the warning is acknowledged.
pub(crate) async fn check(
    session: &Session,
    instance: &str,
    desired: &Desired,
    operations: &[Operation],
) -> Vec<Diagnostic> {
    let acknowledged = &session.config.diagnostics.acknowledge;
    if acknowledged.iter().any(|code| code.eq_ignore_ascii_case(codes::MIGRATION_THROUGH_POOLER.as_str())) {
        return Vec::new();
    }
    let asked = migrations(operations).map(|job| async move {
        let place = pooler(session, given(instance, desired, job)).await?;
        Some(warning(job, &place, ""))
    });
    join_all(asked).await.into_iter().flatten().collect()
}

/// Where the first of these addresses stands, if each of them is such a pooler's.
async fn pooler(session: &Session, given: Vec<(String, &Value)>) -> Option<String> {
    let mut first = None;
    for (place, value) in given {
        let known = session.own.connections.secret_value(value).await.ok().flatten();
        let Some(address) = known else {
            // What a plugin tells of its database is judged by the plugin's schema.
            if value["$concat"][0].as_str().is_some_and(|text| text.starts_with(SCHEME)) {
                return None;
            }
            continue;
        };
        if !address.expose().starts_with(SCHEME.as_bytes()) {
            continue;
        }
        if session.ports.probe.shares_sessions(&address).await != Some(true) {
            return None;
        }
        first.get_or_insert(place);
    }
    first
}
