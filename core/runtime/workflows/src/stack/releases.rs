//! Finds the revision at which each Helm release of the stack is deployed on an instance.

use std::collections::BTreeSet;

use honey_desired::{AFTER_RELEASE, kubeconfig_address, pod_of};
use honey_k8s_objects::active_only::identity;
use honey_model::{
    Diagnostic, Digest, Record, State, codes,
    helm::{self, Release, Status},
    kube_object,
    text::{format_list, sanitise},
};
use honey_ports::cluster::ObjectName;
use honey_stack::RenderedObject;
use serde_json::{Value, json};

use crate::{Env, FlowError};

/// Returns `release` at the revision that the state records, if it does.
pub(super) fn recorded(release: &Release, state: &State, instance: &str) -> Option<Release> {
    let record = state.resources.get(&release.record_address(instance)?)?;
    let revision = helm::revision_of(kube_object::object_of(&record.attributes))?;
    Some(Release { revision, status: Status::Deployed, ..release.clone() })
}

/// Looks in the cluster for a release that the state does not record: for honey's record, which outlives a lost state,
/// and then for Helm's. An unreachable cluster is reported later, when its objects are read.
///
/// # Errors
/// HNY0624 if Helm has an unfinished operation on it.
pub(super) async fn in_cluster(
    env: &Env,
    release: &Release,
    instance: &str,
) -> Result<Option<Release>, FlowError> {
    let Ok(cluster) = env.cluster(instance).await else { return Ok(None) };
    let context = env.read_context(&kubeconfig_address(instance));
    let record = ObjectName {
        api_version: "v1".to_owned(),
        kind: "ConfigMap".to_owned(),
        namespace: Some(helm::RECORD_NAMESPACE.to_owned()),
        name: release.record_name(),
    };
    let Ok(record) = cluster.get(&context, &record).await else { return Ok(None) };
    if let Some(revision) = record.as_ref().and_then(helm::revision_of) {
        return Ok(Some(Release { revision, status: Status::Deployed, ..release.clone() }));
    }
    let selector = format!("owner=helm,name={},status!=superseded", release.name);
    let secrets = cluster.list(&context, "v1", "Secret", Some(&release.namespace), &selector).await?;
    after_helm(release, &secrets).map_err(FlowError::rejected)
}

/// Returns the upgrade that follows the newest of Helm's own records.
fn after_helm(release: &Release, secrets: &[Value]) -> Result<Option<Release>, Diagnostic> {
    let numbered = secrets.iter().map(|secret| &secret["metadata"]["labels"]).filter_map(|labels| {
        Some((labels["version"].as_str()?.parse::<u32>().ok()?, labels["status"].as_str()?))
    });
    let Release { name, namespace, .. } = release;
    match numbered.max() {
        None | Some((_, "uninstalled")) => Ok(None),
        Some((revision, "deployed" | "failed")) => {
            Ok(Some(Release { revision: u64::from(revision) + 1, ..release.clone() }))
        }
        Some((revision, status)) => {
            let text =
                format!("cannot take over the release `{name}`: Helm left it `{}`", sanitise(status, 40));
            let help = format!(
                "if Helm is no longer running, run `helm rollback {name} --namespace {namespace}`, or delete the Secret \
                 `sh.helm.release.v1.{name}.v{revision}`"
            );
            Err(Diagnostic::error(codes::RELEASE_PENDING, text).with_help(help).at("stack"))
        }
    }
}

/// Returns whether one of `objects` was applied before its source counted as a release.
pub(super) fn predates_record(objects: &[RenderedObject], state: &State, instance: &str) -> bool {
    has_record(objects, state, instance, |record| record.attributes[helm::RELEASE].is_null())
}

/// Returns whether an unfinished apply took over a workload among `objects` from another tool.
pub(super) fn was_taken_over(objects: &[RenderedObject], state: &State, instance: &str) -> bool {
    let is_workload = |record: &Record| pod_of(kube_object::object_of(&record.attributes)).is_some();
    has_record(objects, state, instance, |record| record.adopted && is_workload(record))
}

fn has_record(
    objects: &[RenderedObject],
    state: &State,
    instance: &str,
    matches: impl Fn(&Record) -> bool,
) -> bool {
    let is_own = |object: &&Value| !helm::is_hook(object) && !object["metadata"]["namespace"].is_null();
    let own: BTreeSet<_> =
        objects.iter().map(|entry| &entry.object).filter(is_own).filter_map(identity).collect();
    state.resources.iter().filter(|(address, _)| address.scope() == instance).any(|(_, record)| {
        let object = kube_object::object_of(&record.attributes);
        matches(record) && identity(object).is_some_and(|identity| own.contains(&identity))
    })
}

/// Builds the record of a release that consists of `objects`. Its digest makes every edit an upgrade, also one that only
/// removes an object or changes a hook. It leaves out secret values and whatever may vary between renderings.
pub(super) fn record(release: &Release, objects: &[RenderedObject]) -> RenderedObject {
    let stable = |entry: &RenderedObject| match &entry.object {
        secret if secret["kind"] == "Secret" => Digest::from_json(&json!(entry.identity())),
        task if helm::is_task(task) => Digest::from_value(&pod_of(task)),
        object => Digest::from_json(object),
    };
    let digests: BTreeSet<String> =
        objects.iter().filter(|entry| !entry.is_volatile).map(|entry| stable(entry).to_string()).collect();
    RenderedObject {
        phase: AFTER_RELEASE.to_owned(),
        component: release.component.clone(),
        ..RenderedObject::new("honey.toml", release.record(&Digest::from_value(&digests)))
    }
}

/// Warns about the Jobs that the install of a release runs on a standby.
pub(super) fn standby_warning(
    objects: &[RenderedObject],
    releases: &[Release],
    instance: &str,
) -> Option<Diagnostic> {
    let runs = |entry: &&RenderedObject| {
        helm::is_task(&entry.object)
            && entry.hook.is_some_and(|step| step.run.is_forced())
            && releases.iter().any(|release| release.component == entry.component && !release.is_upgrade())
    };
    let title =
        |entry: &RenderedObject| sanitise(&format!("{}/{}", entry.identity().1, entry.identity().3), 120);
    let jobs: Vec<String> = objects.iter().filter(runs).map(title).collect();
    let text =
        format!("these install hooks will run on the standby `{instance}`: {}", format_list(&jobs, 12));
    let help = "if one changes data that production uses, list it under `migrations` in [stack]";
    (!jobs.is_empty())
        .then(|| Diagnostic::warning(codes::INSTALL_HOOK_ON_STANDBY, text).with_help(help).at("stack"))
}
