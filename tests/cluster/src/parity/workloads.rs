//! Workloads at work: their pods, disks and budgets, and what honey takes for ready.

use honey_ports::cluster::Eviction;
use serde_json::{Map, Value, json};

use super::{
    api::{Api, context, name_of, named, outcome, until},
    objects,
    plain::plain,
};

/// What running workloads say of themselves.
pub(super) async fn ready(api: &Api) -> Value {
    let space = api.namespace("ready").await;
    let mut daemon = objects::deployment(&space, "daemon", 1);
    daemon["kind"] = json!("DaemonSet");
    daemon["spec"].as_object_mut().expect("a map").remove("replicas");
    let mut set = objects::stateful(&space, "set", 2);
    let spec = set["spec"].as_object_mut().expect("a map");
    spec.remove("volumeClaimTemplates");
    spec["template"]["spec"]["containers"][0]["volumeMounts"] = json!([]);
    let mut results = Map::new();
    for object in [objects::deployment(&space, "web", 2), daemon, set, objects::job(&space, "job")] {
        let name = name_of(&object);
        api.must(&object).await;
        let ready = api.cluster.wait_ready(&context(), &name, context().deadline).await;
        let status = api.get(&name).await.map(|live| status(&live["status"]));
        let pods = api.cluster.pods_of(&context(), &name).await.expect("pods").len();
        let observed = json!({"ready": outcome(ready.map(|()| Value::Null)), "status": status, "pods": pods});
        results.insert(name.kind.clone(), observed);
    }
    results.into()
}

/// A status without what names a revision; its conditions by type.
fn status(status: &Value) -> Value {
    let mut kept = plain(status);
    let Some(map) = kept.as_object_mut() else { return kept };
    map.retain(|field, _| !field.ends_with("Revision"));
    let conditions = status["conditions"].as_array().into_iter().flatten();
    let by_type: Map<String, Value> = conditions
        .map(|one| {
            (one["type"].as_str().unwrap_or_default().to_owned(), json!([one["status"], one["reason"]]))
        })
        .collect();
    map.insert("conditions".to_owned(), by_type.into());
    kept
}

/// Each pod of a set gets the disks of its templates, under names that stay.
pub(super) async fn disks(api: &Api) -> Value {
    let space = api.namespace("disks").await;
    let set = objects::stateful(&space, "store", 1);
    let applied = api.apply(&set).await;
    let claim = named("v1", "PersistentVolumeClaim", &space, "data-store-0");
    let pod = named("v1", "Pod", &space, "store-0");
    let (mut claim, pod) =
        until("the first pod and its disk", async || Some((api.get(&claim).await?, api.get(&pod).await?)))
            .await;
    // Behind the real API nobody makes volumes here.
    claim["spec"]["volumeName"] = Value::Null;
    let volumes = pod["spec"]["volumes"].as_array().into_iter().flatten();
    let own: Vec<&Value> = volumes.filter(|volume| volume["name"] == "data").collect();
    api.cluster.scale(&context(), &name_of(&set), 0).await.expect("a scale");
    until("its pod goes", async || api.get(&name_of(&pod)).await.is_none().then_some(())).await;
    json!({
        "applied": applied["spec"]["volumeClaimTemplates"], "volumes": own,
        "claim": {"labels": claim["metadata"]["labels"], "spec": claim["spec"], "owners": claim["metadata"]["ownerReferences"]},
        "kept without the pod": api.get(&name_of(&claim)).await.is_some(),
    })
}

/// Replicas through the subresource that autoscalers and `kubectl scale` use.
pub(super) async fn scale(api: &Api) -> Value {
    let space = api.namespace("scale").await;
    let web = objects::deployment(&space, "web", 1);
    api.must(&web).await;
    let path = format!("/apis/apps/v1/namespaces/{space}/deployments/web/scale");
    until("its pod is counted", async || {
        (api.send("GET", &path, None).await.1["status"]["replicas"] == 1).then_some(())
    })
    .await;
    let scale_object = plain(&api.send("GET", &path, None).await.1);
    let map = objects::map(&space, "map");
    api.must(&map).await;
    let wrong = json!({"spec": {"replicas": "one"}});
    json!({
        "shown": scale_object,
        "less than nothing": api.answer("PATCH", &path, Some(&json!({"spec": {"replicas": -1}}))).await,
        "a text": api.answer("PATCH", &path, Some(&wrong)).await["status"],
        "a kind without": outcome(api.cluster.scale(&context(), &name_of(&map), 1).await.map(|()| Value::Null)),
    })
}

/// A disruption budget lets pods go as long as enough are left.
pub(super) async fn evictions(api: &Api) -> Value {
    let space = api.namespace("evictions").await;
    let web = objects::deployment(&space, "web", 2);
    let name = name_of(&web);
    api.must(&web).await;
    api.cluster.wait_ready(&context(), &name, context().deadline).await.expect("it runs");
    let path = named("policy/v1", "PodDisruptionBudget", &space, "web");
    let mut answers = Vec::new();
    let mut pods = api.cluster.pods_of(&context(), &name).await.expect("pods");
    pods.sort_by_key(|pod| pod["metadata"]["name"].to_string());
    for least in [2, 1] {
        api.must(&objects::budget(&space, "web", least)).await;
        let status = until("the budget is counted", async || {
            let budget = api.get(&path).await?;
            let status = &budget["status"];
            let is_counted = status["observedGeneration"] == budget["metadata"]["generation"]
                && status["currentHealthy"] == 2;
            is_counted.then(|| status.clone())
        })
        .await;
        let evicted = api.cluster.evict(&context(), &pods[0]).await.expect("an answer");
        let eviction = match evicted {
            Eviction::Begun => "begun".to_owned(),
            Eviction::Gone => "gone".to_owned(),
            Eviction::Blocked { why } => why,
        };
        answers.push(json!({ "allowed": status["disruptionsAllowed"], "told": eviction }));
    }
    let first = name_of(&pods[0]);
    until("the pod goes", async || api.get(&first).await.is_none().then_some(())).await;
    let again = api.cluster.evict(&context(), &pods[0]).await.expect("an answer");
    json!({ "asked": answers, "once it is gone": again == Eviction::Gone })
}

/// Pods whose account is missing are not made, and the workload says why.
pub(super) async fn accounts(api: &Api) -> Value {
    let space = api.namespace("accounts").await;
    let mut web = objects::deployment(&space, "web", 1);
    web["spec"]["template"]["spec"]["serviceAccountName"] = json!("web");
    let name = name_of(&web);
    api.must(&web).await;
    let why = until("the workload says why", async || {
        let live = api.get(&name).await?;
        let conditions = live["status"]["conditions"].as_array()?;
        conditions.iter().find(|one| one["type"] == "ReplicaFailure").cloned()
    })
    .await;
    let says = why["message"].as_str().unwrap_or_default();
    // The name of the pod is drawn.
    let says = says.split_once("is forbidden").map_or(says, |(_, rest)| rest);
    json!({"status": why["status"], "reason": why["reason"], "says": says})
}
