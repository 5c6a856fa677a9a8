//! Migrations that would reach their database through a pooler which keeps no session: their tools need one. Which
//! addresses are such, the schema of the plugin that made the database says. Pure.

use honey_lowering::keys_used_by_pods;
use honey_model::{
    Address, Desired, Diagnostic, codes,
    revision::is_job,
    text::visible,
    value::{Reference, visit_references},
};
use honey_plan::{Action, Operation, Schemas};
use honey_rules::active_only;
use serde_json::Value;

/// An address of a database that a Job gets.
struct Endpoint {
    /// Where it gets it: `` `DATABASE_URL` of Secret/app ``
    place: String,
    output: Reference,
    keeps_session: bool,
}

/// A warning for each migration that these operations run through such a pooler. Says nothing of one that gets the direct
/// address too.
pub(crate) fn check(
    schemas: Schemas<'_>,
    instance: &str,
    desired: &Desired,
    operations: &[Operation],
) -> Vec<Diagnostic> {
    migrations(operations)
        .filter_map(|job| finding(schemas, desired, job, endpoints(schemas, instance, desired, job)))
        .collect()
}

/// The migrations that these operations run.
pub(super) fn migrations(operations: &[Operation]) -> impl Iterator<Item = &Value> {
    let runs = |operation: &&Operation| matches!(operation.action, Action::Create | Action::Replace);
    let objects = operations.iter().filter(runs).filter_map(|one| one.desired.as_ref()?.get("object"));
    objects.filter(|object| is_job(object) && active_only::is_marked(object))
}

fn finding(
    schemas: Schemas<'_>,
    desired: &Desired,
    job: &Value,
    endpoints: Vec<Endpoint>,
) -> Option<Diagnostic> {
    if endpoints.iter().any(|one| one.keeps_session) {
        return None;
    }
    let Endpoint { place, output, .. } = endpoints.into_iter().next()?;
    let database = desired.resources.get(&output.address)?;
    let schema = schemas(&database.driver, &database.kind)?;
    let outputs = schema.outputs["properties"].as_object().into_iter().flatten();
    let direct = outputs.map(|(name, _)| name).find(|name| schema.keeps_session(name) == Some(true));
    let direct = direct.map(|direct| format!(", `${{shared.{}.{direct}}}`", output.address.name()));
    Some(warning(job, &place, &direct.unwrap_or_default()))
}

/// About a Job that gets a pooler's address from a place; `direct` is the other one, where it is known.
pub(super) fn warning(job: &Value, place: &str, direct: &str) -> Diagnostic {
    let name = visible(job["metadata"]["name"].as_str().unwrap_or("?"), 100);
    let text = format!("Job/{name} gets its database's address from {place}: a pooler that keeps no session");
    Diagnostic::warning(codes::MIGRATION_THROUGH_POOLER, text)
        .with_help(format!("give it the direct address{direct}"))
        .at("stack")
}

/// What stands in the Job itself, and in the Secrets and `ConfigMap`s that it is started with.
fn endpoints(schemas: Schemas<'_>, instance: &str, desired: &Desired, job: &Value) -> Vec<Endpoint> {
    let mut found = Vec::new();
    let mut collect = |place: &str, value: &Value| {
        visit_references(value, &mut |output| {
            let database = desired.resources.get(&output.address);
            let schema = database.and_then(|one| schemas(&one.driver, &one.kind));
            let name = output.pointer.trim_start_matches('/');
            if let Some(keeps_session) = schema.and_then(|schema| schema.keeps_session(name)) {
                found.push(Endpoint { place: place.to_owned(), output, keeps_session });
            }
        });
    };
    collect("its manifest", job);
    for (place, value) in given(instance, desired, job) {
        collect(&place, value);
    }
    found
}

/// The values of Secrets and `ConfigMap`s that a Job is started with, each with its place: `` `DATABASE_URL` of Secret/app ``
pub(super) fn given<'a>(instance: &str, desired: &'a Desired, job: &Value) -> Vec<(String, &'a Value)> {
    let mut found = Vec::new();
    let namespace = job["metadata"]["namespace"].as_str().unwrap_or_default();
    for (source, keys) in keys_used_by_pods(job) {
        let made = Address::new(&format!("{instance}/kube/{namespace}/{source}")).ok();
        let Some(made) = made.and_then(|address| desired.resources.get(&address)) else { continue };
        let data = made.desired.get("data").or_else(|| made.desired.pointer("/object/data"));
        for (key, value) in data.and_then(Value::as_object).into_iter().flatten() {
            if keys.as_ref().is_none_or(|keys| keys.contains(key)) {
                found.push((format!("`{}` of {}", visible(key, 100), visible(&source, 200)), value));
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use honey_model::{Address, Desired, KindSchema, Lifecycle, Resource, value::reference};
    use honey_plan::{Action, Operation};
    use serde_json::{Value, json};

    use super::check;

    fn resource(address: &Address, kind: &str, desired: Value) -> Resource {
        Resource {
            address: address.clone(),
            kind: kind.to_owned(),
            driver: "vendor".to_owned(),
            desired,
            after: Vec::new(),
            instead_of: Vec::new(),
            lifecycle: Lifecycle::default(),
            origin: String::new(),
        }
    }

    /// What is said of a Job whose container has these fields, `URL` being the pooler's address and `DIRECT` the other one.
    fn summaries(container: &Value, mark: &str, action: Action) -> Vec<String> {
        let schema: KindSchema = serde_json::from_value(json!({
            "kind": "database", "version": 1, "outputs": { "properties": {
                "host": { "keeps-session": true }, "pooled": { "keeps-session": false }, "role": {},
            } },
        }))
        .unwrap();
        let database = Address::of(&["shared", "database", "orders"]);
        let url = |host: &str| json!({ "$concat": ["postgres://", reference(&database, "/role"), "@", reference(&database, host)] });
        let data =
            json!({ "URL": url("/pooled"), "DIRECT": url("/host"), "ROLE": reference(&database, "/role") });
        let secret = Address::of(&["a", "kube", "n", "Secret", "app"]);
        let mut desired = Desired::default();
        desired.add(resource(&database, "database", json!({}))).unwrap();
        desired.add(resource(&secret, "kube-secret", json!({ "data": data }))).unwrap();
        let job = json!({
            "apiVersion": "batch/v1", "kind": "Job",
            "metadata": { "name": "migrate", "namespace": "n", "annotations": { "honey.dev/active-only": mark } },
            "spec": { "template": { "spec": { "containers": [container] } } },
        });
        let address = Address::of(&["a", "kube", "n", "Job", "migrate"]);
        let operation = Operation::new(address, "kube-object", "honey", action);
        let operations = [Operation { desired: Some(json!({ "object": job })), ..operation }];
        let found = check(&|_, _| Some(&schema), "a", &desired, &operations);
        found.into_iter().map(|one| format!("{}; {}", one.summary, one.help.unwrap_or_default())).collect()
    }

    fn variable(key: &str) -> Value {
        json!({ "env": [{ "valueFrom": { "secretKeyRef": { "name": "app", "key": key } } }] })
    }

    #[test]
    fn a_migration_that_gets_the_poolers_address_alone_is_reported() {
        let summaries = summaries(&variable("URL"), "true", Action::Create);
        assert_eq!(summaries.len(), 1, "{summaries:?}");
        for word in ["Job/migrate", "`URL` of Secret/app", "`${shared.orders.host}`"] {
            assert!(summaries[0].contains(word), "{word}: {summaries:?}");
        }
    }

    #[test]
    fn nothing_is_said_where_no_migration_runs_or_it_has_the_direct_address() {
        for key in ["DIRECT", "ROLE"] {
            assert_eq!(summaries(&variable(key), "true", Action::Replace), [""; 0], "{key}");
        }
        let all = json!({ "envFrom": [{ "secretRef": { "name": "app" } }] });
        assert_eq!(summaries(&all, "true", Action::Create), [""; 0], "it takes the one that it needs");
        assert_eq!(summaries(&variable("URL"), "false", Action::Create), [""; 0], "it is no migration");
        assert_eq!(summaries(&variable("URL"), "true", Action::Update), [""; 0], "it does not run again");
    }
}
