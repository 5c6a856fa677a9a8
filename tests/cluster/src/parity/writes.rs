//! What an apply leaves, and who owns it.

use honey_ports::cluster::FieldOwner;
use serde_json::{Map, Value, json};

use super::{
    api::{Api, context, name_of, outcome, until},
    objects,
    plain::plain,
};

/// What the API fills in, kind by kind, and that the same apply changes nothing afterwards.
pub(super) async fn defaults(api: &Api) -> Value {
    let space = api.namespace("defaults").await;
    let mut results = Map::new();
    for object in objects::one_of_each(&space) {
        let name = name_of(&object);
        let applied = api.apply(&object).await;
        let next =
            outcome(api.cluster.dry_run(&context(), &object, None).await.map(Option::unwrap_or_default));
        let live = api.get(&name).await.map(|live| plain(&honey_kube::normalise(&live)));
        let is_empty = live.as_ref() == Some(&next);
        results.insert(
            format!("{} {}", name.kind, name.name),
            json!({ "applied": applied, "a second apply changes nothing": is_empty }),
        );
    }
    results.into()
}

/// A dry run leaves nothing, and says of what is not there yet that it cannot compare.
pub(super) async fn dry_run(api: &Api) -> Value {
    let space = api.namespace("dry-run").await;
    let object = objects::deployment(&space, "web", 1);
    let ran = api.cluster.dry_run(&context(), &object, None).await;
    let elsewhere = objects::map("nowhere", "map");
    json!({
        "of a new object": outcome(ran.map(Option::unwrap_or_default)),
        "left": api.get(&name_of(&object)).await,
        "in a namespace that is missing": api.cluster.dry_run(&context(), &elsewhere, None).await.expect("an answer"),
    })
}

/// Who owns which fields: somebody else's writes are in the way, honey's own are not.
pub(super) async fn owners(api: &Api) -> Value {
    let space = api.namespace("owners").await;
    let mut object = objects::deployment(&space, "web", 0);
    object["metadata"]["labels"] = json!({"kept": "1", "dropped": "1"});
    let name = name_of(&object);
    let path = format!("/apis/apps/v1/namespaces/{space}/deployments/web");
    api.must(&object).await;
    let change =
        json!({"spec": {"paused": true, "minReadySeconds": 7}, "metadata": {"labels": {"theirs": "1"}}});
    let edited = api.answer("PATCH", &format!("{path}?fieldManager=kubectl-edit"), Some(&change)).await;
    let scale = json!({"spec": {"replicas": 3}});
    api.answer("PATCH", &format!("{path}/scale?fieldManager=kubectl"), Some(&scale)).await;
    let before = managers(api, &object).await;

    object["spec"]["minReadySeconds"] = json!(1);
    let refused = api.apply(&object).await;
    let in_the_way = api.cluster.owners_in_the_way(&context(), &object).await.expect("an answer");
    let some: Vec<FieldOwner> = in_the_way.iter().take(1).cloned().collect();
    let taking = async |owners: &[FieldOwner]| {
        outcome(api.cluster.apply_taking_over(&context(), &object, None, owners).await)
    };
    let (partly, wholly) = (taking(&some).await, taking(&in_the_way).await);
    let after = managers(api, &object).await;

    api.cluster.scale(&context(), &name, 0).await.expect("a scale");
    let own = api.apply(&object).await;
    object["metadata"]["labels"] = json!({"kept": "1"});
    json!({
        "edited": edited, "fields before": before, "refused": refused, "in the way": in_the_way,
        "taking over some": partly, "taking over all": wholly["spec"], "fields after": after,
        "after honey's own scale": own["spec"]["replicas"],
        "labels, one of them no more applied": api.apply(&object).await["metadata"]["labels"],
    })
}

/// A change of a status leaves everything else alone, and holds for the object as it was read.
pub(super) async fn status(api: &Api) -> Value {
    let space = api.namespace("status").await;
    let schedule = objects::cron_job(&space, "digest", true);
    let (name, made) = (name_of(&schedule), api.must(&schedule).await);
    let patch = json!({
        "metadata": { "resourceVersion": made["metadata"]["resourceVersion"] },
        "spec": { "suspend": false }, "status": { "lastScheduleTime": "2026-01-01T08:00:00Z" },
    });
    let first = api.cluster.patch_status(&context(), &name, &patch).await;
    let late = api.cluster.patch_status(&context(), &name, &patch).await;
    let live = api.get(&name).await.expect("it is there");
    json!({
        "changed": first.is_ok(), "changed as it was before": late.is_ok(),
        "last run": live["status"]["lastScheduleTime"] == patch["status"]["lastScheduleTime"],
        "at rest": live["spec"]["suspend"],
    })
}

/// The managers of an object but for its controller, and their fields.
async fn managers(api: &Api, object: &Value) -> Value {
    let live = api.get(&name_of(object)).await.expect("it is there");
    let list = live["metadata"]["managedFields"].as_array().cloned().unwrap_or_default();
    let mut found: Vec<Value> = list
        .iter()
        .filter(|entry| entry["subresource"] != "status")
        .map(|entry| json!([entry["manager"], entry["operation"], entry["subresource"], entry["fieldsV1"]]))
        .collect();
    found.sort_by_key(ToString::to_string);
    found.into()
}

/// Generations count changes of what is wanted, and controllers say how far they have seen them.
pub(super) async fn generations(api: &Api) -> Value {
    let space = api.namespace("generations").await;
    let mut object = objects::deployment(&space, "web", 0);
    let name = name_of(&object);
    let mut results = Map::new();
    let mut note = |what: &str, applied: &Value| {
        results.insert(what.to_owned(), applied["metadata"]["generation"].clone());
    };
    note("made", &api.must(&object).await);
    until("the controller has seen it", async || {
        let live = api.get(&name).await?;
        (live["status"]["observedGeneration"] == live["metadata"]["generation"]).then_some(())
    })
    .await;
    let before = api.get(&name).await.expect("it is there");
    let same = api.must(&object).await;
    note("applied again", &same);
    object["metadata"]["labels"] = json!({"a": "b"});
    note("a label", &api.must(&object).await);
    object["spec"]["minReadySeconds"] = json!(1);
    note("a field", &api.must(&object).await);
    api.cluster.scale(&context(), &name, 1).await.expect("a scale");
    note("scaled", &api.get(&name).await.expect("it is there"));
    let is_same = before["metadata"]["resourceVersion"] == same["metadata"]["resourceVersion"];
    json!({ "generation": results, "an apply without a change leaves the version": is_same })
}
