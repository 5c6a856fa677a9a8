//! Replicas of a workload and the pods that belong to it.

use std::collections::BTreeMap;

use honey_model::{Fault, FaultClass};
use honey_ports::{CallContext, cluster::ObjectName};
use serde_json::{Value, json};

use crate::{
    FIELD_MANAGER,
    access::{Access, Call},
    apply::show,
    discovery::{Discovery, segment},
    fault,
};

/// So many objects are asked for at a time.
const PAGE: usize = 500;
/// So much is read of one list, in pages, objects and bytes. Kubernetes is made for 150 000 pods at most.
const MOST_PAGES: usize = 1000;
const MOST_ITEMS: usize = MOST_PAGES * PAGE;
const LARGEST_LIST: usize = 1 << 30;

/// Sets the replicas through the scale subresource.
pub(crate) async fn scale(
    access: &Access,
    discovery: &Discovery,
    context: &CallContext,
    name: &ObjectName,
    replicas: u32,
) -> Result<(), Fault> {
    let place = discovery.known(access, context, &name.api_version, &name.kind).await?;
    if !place.scalable {
        return Err(Fault::new(
            FaultClass::Unsupported,
            fault::REFUSED,
            format!("{} cannot be scaled", show(name)),
        ));
    }
    let path = format!("{}/scale?fieldManager={FIELD_MANAGER}", place.object(name));
    let body = json!({"spec": {"replicas": replicas}});
    let what = format!("cannot scale {} to {replicas}", show(name));
    access.json(context, &Call::merge(what, &path, &body)).await?;
    Ok(())
}

/// All pods of a workload, those in deletion included: what its selector finds
/// and what its `ReplicaSets` or itself own by name, so that the pods of a
/// workload that was just deleted are not taken for none. Pods that somebody else
/// looks after are that one's, whatever their labels are. Those of a schedule are
/// what its Jobs made, also one that somebody made from it by hand.
pub(crate) async fn pods_of(
    access: &Access,
    discovery: &Discovery,
    context: &CallContext,
    name: &ObjectName,
) -> Result<Vec<Value>, Fault> {
    let place = discovery.known(access, context, &name.api_version, &name.kind).await?;
    let path = place.object(name);
    let workload = access.found(context, &Call::get(format!("cannot read {}", show(name)), &path)).await?;
    let namespace = name.namespace.as_deref().unwrap_or("default");
    let pods = list(access, context, &format!("/api/v1/namespaces/{}/pods", segment(namespace)), "").await?;
    let selector = workload.as_ref().map(|workload| &workload["spec"]["selector"]);
    let runs = if name.kind == "CronJob" { runs(access, context, name).await? } else { BTreeMap::new() };
    let mut sets: BTreeMap<String, bool> = BTreeMap::new();
    let mut own = Vec::new();
    for pod in pods {
        let is_selected = selector.is_some_and(|selector| selects(selector, &pod["metadata"]["labels"]));
        let is_own = match controller(&pod) {
            Some(("Job", job)) if runs.contains_key(job) => runs[job],
            _ if owned_by_name(&pod, name) => true,
            _ if !is_selected => false,
            None => true,
            Some(("ReplicaSet", set)) if name.kind == "Deployment" => {
                let is_its = match sets.get(set) {
                    Some(known) => *known,
                    None => is_set_of(access, context, name, set).await?,
                };
                sets.insert(set.to_owned(), is_its);
                is_its
            }
            // Charts give Jobs the labels of what they are for.
            Some(_) => false,
        };
        if is_own {
            own.push(pod);
        }
    }
    Ok(own)
}

/// Of each Job beside a schedule whether it is a run of it: by its name alone nobody can tell.
async fn runs(
    access: &Access,
    context: &CallContext,
    schedule: &ObjectName,
) -> Result<BTreeMap<String, bool>, Fault> {
    let namespace = schedule.namespace.as_deref().unwrap_or("default");
    let path = format!("/apis/batch/v1/namespaces/{}/jobs", segment(namespace));
    let all = list(access, context, &path, "").await?;
    let named = all.iter().filter_map(|job| {
        Some((job["metadata"]["name"].as_str()?.to_owned(), is_run_of(job, &schedule.name)))
    });
    Ok(named.collect())
}

/// Whether a Job is a run of a schedule. One that outlived its schedule (`--cascade=orphan`) has no owner and works on: it is
/// known by the time in its name.
fn is_run_of(job: &Value, schedule: &str) -> bool {
    let metadata = &job["metadata"];
    if let Some(owners) = metadata["ownerReferences"].as_array().filter(|owners| !owners.is_empty()) {
        return owners.iter().any(|owner| owner["kind"] == "CronJob" && owner["name"] == schedule);
    }
    let time = metadata["name"].as_str().and_then(|name| name.strip_prefix(schedule)?.strip_prefix('-'));
    time.is_some_and(|time| !time.is_empty() && time.bytes().all(|byte| byte.is_ascii_digit()))
}

/// Whether a `ReplicaSet` with another name than a Deployment gives is its all the same: it has adopted it. One that is gone does
/// not tell whose it was, and its pods count.
async fn is_set_of(
    access: &Access,
    context: &CallContext,
    deployment: &ObjectName,
    set: &str,
) -> Result<bool, Fault> {
    let namespace = deployment.namespace.as_deref().unwrap_or("default");
    let path = format!("/apis/apps/v1/namespaces/{}/replicasets/{}", segment(namespace), segment(set));
    let set = access.found(context, &Call::get("cannot read a ReplicaSet", &path)).await?;
    let owner = set.as_ref().and_then(controller);
    Ok(owner.is_none_or(|owner| owner == ("Deployment", deployment.name.as_str())))
}

/// Kind and name of who looks after an object.
fn controller(object: &Value) -> Option<(&str, &str)> {
    let mut owners = object["metadata"]["ownerReferences"].as_array()?.iter();
    let owner = owners.find(|owner| owner["controller"] == true)?;
    Some((owner["kind"].as_str()?, owner["name"].as_str()?))
}

/// Whether a pod's controlling owner is the workload, or a `ReplicaSet` or `Job` named after it.
fn owned_by_name(pod: &Value, name: &ObjectName) -> bool {
    pod["metadata"]["ownerReferences"].as_array().into_iter().flatten().any(|owner| {
        let (kind, owner) =
            (owner["kind"].as_str().unwrap_or_default(), owner["name"].as_str().unwrap_or_default());
        match kind {
            "ReplicaSet" if name.kind == "Deployment" => {
                owner.rsplit_once('-').is_some_and(|(deployment, _)| deployment == name.name)
            }
            "Job" if name.kind == "CronJob" => {
                owner.rsplit_once('-').is_some_and(|(schedule, _)| schedule == name.name)
            }
            _ => kind == name.kind && owner == name.name,
        }
    })
}

/// Whether labels match a `spec.selector`. An empty selector matches nothing here.
pub(crate) fn selects(selector: &Value, labels: &Value) -> bool {
    let plain = selector["matchLabels"].as_object();
    let expressions = selector["matchExpressions"].as_array();
    if plain.is_none_or(serde_json::Map::is_empty) && expressions.is_none_or(Vec::is_empty) {
        return false;
    }
    plain.into_iter().flatten().all(|(key, value)| labels.get(key) == Some(value))
        && expressions.into_iter().flatten().all(|expression| {
            let found = expression["key"].as_str().and_then(|key| labels.get(key));
            let values = expression["values"].as_array();
            let listed = found.is_some_and(|label| values.is_some_and(|values| values.contains(label)));
            match expression["operator"].as_str() {
                Some("In") => listed,
                Some("NotIn") => !listed,
                Some("Exists") => found.is_some(),
                Some("DoesNotExist") => found.is_none(),
                _ => false,
            }
        })
}

/// Every object of a list, page by page. One that is too long is a fault, never a part of it.
pub(crate) async fn list(
    access: &Access,
    context: &CallContext,
    path: &str,
    selector: &str,
) -> Result<Vec<Value>, Fault> {
    let what = format!("cannot list {}", fault::printable(path));
    let mut items = Vec::new();
    let mut token = String::new();
    let mut bytes = 0_usize;
    for _ in 0..MOST_PAGES {
        let mut full = format!("{path}?limit={PAGE}");
        if !selector.is_empty() {
            full.push_str(&format!("&labelSelector={}", segment(selector)));
        }
        if !token.is_empty() {
            full.push_str(&format!("&continue={}", segment(&token)));
        }
        let call = Call::get(what.as_str(), &full);
        let text = access.text(context, &call).await?;
        let mut page = call.parsed(&text)?;
        let (api_version, kind) = (page["apiVersion"].clone(), page["kind"].as_str().unwrap_or_default());
        let kind = kind.strip_suffix("List").unwrap_or(kind).to_owned();
        // Taken, not copied: a page may be megabytes.
        let mut listed = page.get_mut("items").map(Value::take).unwrap_or_default();
        let count = listed.as_array().map_or(0, Vec::len);
        if items.len() + count > MOST_ITEMS {
            return Err(fault::too_large(&what, &format!("{MOST_ITEMS} objects")));
        }
        let types = count.saturating_mul(api_version.to_string().len() + kind.len());
        bytes = bytes.saturating_add(text.len()).saturating_add(types);
        if bytes > LARGEST_LIST {
            return Err(fault::too_large(&what, &format!("{} MiB", LARGEST_LIST >> 20)));
        }
        for item in listed.as_array_mut().into_iter().flatten() {
            let mut item = item.take();
            // Items of a list come without their type.
            if let Some(map) = item.as_object_mut() {
                map.entry("apiVersion").or_insert(api_version.clone());
                map.entry("kind").or_insert(json!(kind));
            }
            items.push(item);
        }
        page["metadata"]["continue"].as_str().unwrap_or_default().clone_into(&mut token);
        if token.is_empty() {
            return Ok(items);
        }
    }
    Err(fault::too_large(&what, &format!("{MOST_PAGES} pages")))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::is_run_of;

    #[test]
    fn a_run_that_outlived_its_schedule_is_still_its() {
        let is_its = |name: &str, owners: Value| {
            is_run_of(&json!({"metadata": {"name": name, "ownerReferences": owners}}), "report")
        };
        let by = |name: &str| json!([{"kind": "CronJob", "name": name}]);
        assert!(is_its("try", by("report")) && is_its("report-29123456", by("report")));
        assert!(is_its("report-29123456", Value::Null), "somebody deleted the schedule alone");
        assert!(!is_its("report-29123456", by("other")) && !is_its("report-init", Value::Null));
    }
}
