//! `kube-object`: any Kubernetes object, managed by server-side apply.
//!
//! Drift is what a server-side dry run would change, so defaults and other managers' fields cause no noise. Fields
//! changed by another manager are taken over only as shown in the plan. Objects that cannot change in place, and failed
//! Jobs, are replaced. A singleton starts only on the active instance; every code path checks this right before the
//! call.

mod claims;
pub mod deletion;
mod facts;
mod last_applied;
mod listings;
mod manual_edits;
mod no_op_apply;
mod pending_crd;
mod rejection;
mod replicas;
mod start_digests;
mod view;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use async_trait::async_trait;
use honey_cluster_ops::{
    epoch, guard, migration, pod_termination, recorded::name_of, schedule, settings_digests, singleton::start,
};
use honey_connections::connect::Connections;
use honey_desired::spec::{
    self, Deferred, KUBE_OBJECT,
    object_attributes::{MAY_BE_BUNDLED, TAKES_OVER},
};
use honey_k8s_objects::{
    active_only,
    guard::{is_open, is_policy, with_open},
    migration::{has_text, outputs, safe_outputs},
    singleton::{self, is_scaled_up},
    timeout,
};
use honey_model::{
    Address, Fault, FaultClass, Field, Found, KindSchema, Ownership, codes,
    kubernetes::{NO_NAMESPACE, ObjectIdentity, group_of, is_built_in_group, namespaced},
    value::{self, Reference, Resolved},
};
use honey_ports::{
    Applied, ApplyAction, ApplyRequest, CallContext, Target,
    cluster::{Cluster, FIELD_MANAGER, FieldOwner, GUARD_REJECTED, IMMUTABLE, ObjectName},
};
use serde_json::{Value, json};

use super::{Kind, locator, parse_desired};
use claims::ClaimOwners;
pub(crate) use facts::{applied_ownership, found_ownership, terminating_reason};
use last_applied::LastApplied;
use listings::{Listings, is_outdated};
use manual_edits::recorded_if_edited;
use no_op_apply::is_no_op_apply;
use pending_crd::{apply, apply_new, get};
pub(crate) use rejection::{conflicting_owners, validate_by_dry_run};
use rejection::{immutable_reason, is_defined_by_honey};

/// Readiness timeout, unless the manifest allows longer.
const READY_TIMEOUT: Duration = Duration::from_mins(15);
/// Extra wait beyond the manifest's deadline, so that Kubernetes reports the timeout itself.
const DEADLINE_MARGIN: Duration = Duration::from_mins(1);
/// Attribute that holds the last applied object, if it was since edited manually.
const EARLIER: &str = "earlier";
/// Attribute that holds the digests with which pods started, if these are not annotated.
const STARTED_WITH: &str = "started_with";

pub(super) struct KubeObject {
    connections: Arc<Connections>,
    last_applied: LastApplied,
    claim_owners: ClaimOwners,
    listings: Listings,
}

/// Removes list items that are not known yet, because the API rejects `null` items.
fn without_unknown_items(mut expected: Value, unknown: &[(String, Reference)]) -> Value {
    // Iterate in reverse so that the remaining indices stay valid.
    for (place, _) in unknown.iter().rev() {
        if let Some((list, item)) = place.rsplit_once('/')
            && let Some(Value::Array(items)) = expected.pointer_mut(list)
            && let Ok(item) = item.parse::<usize>()
            && item < items.len()
        {
            items.remove(item);
        }
    }
    expected
}

/// The object to send, derived from the desired and the live object.
struct EffectiveObject {
    object: Value,
    digests: Option<settings_digests::Digests>,
    /// The digests with which the live pods were started.
    started: settings_digests::Digests,
    /// An autoscaler controls the replica count, regardless of the manifest.
    autoscaled: bool,
}

#[async_trait]
impl Kind for KubeObject {
    fn schema(&self) -> KindSchema {
        let complete = Field { complete: true, ..Field::default() };
        let uses = Field { sensitive: true, ..Field::default() };
        KindSchema {
            kind: KUBE_OBJECT.to_owned(),
            version: 1,
            description: "A Kubernetes object".to_owned(),
            fields: [
                ("kubeconfig".to_owned(), locator("The kubeconfig of its cluster")),
                ("wait".to_owned(), locator("Whether dependents wait until it is ready")),
                ("instance".to_owned(), locator("The instance that it belongs to")),
                ("singleton".to_owned(), locator("Runs on the active instance only")),
                ("autoscaled".to_owned(), locator("An autoscaler in the stack controls its replica count")),
                (MAY_BE_BUNDLED.to_owned(), locator("Takes over the object if k3s has created it")),
                ("object".to_owned(), complete),
                ("uses".to_owned(), uses),
            ]
            .into(),
            ..KindSchema::default()
        }
    }

    fn begin_observation(&self) {
        self.listings.begin();
    }

    async fn read(&self, context: &CallContext, target: &Target<'_>) -> Result<Option<Found>, Fault> {
        let Some(expected) = target.desired else { return Ok(None) };
        let Resolved { value: raw, unknown } = value::resolve(expected, &|_| None);
        let desired: spec::KubeObject = parse_desired(Some(&without_unknown_items(raw.clone(), &unknown)))?;
        let Some(kubeconfig) = desired.kubeconfig.known() else { return Ok(None) };
        let name = name_of(&desired.object)?;
        let cluster = self.connections.cluster(context, kubeconfig).await?;
        let (live, is_listed) = match self.listings.get(context, cluster.as_ref(), kubeconfig, &name).await {
            // The object exists but its conversion webhook is unreachable. It is adopted once the webhook responds.
            Err(fault) if fault.code == codes::WEBHOOK_UNREACHABLE && target.id.is_none() => {
                let id = identity(context, cluster.as_ref(), &desired.object).await?;
                return Ok(Some(Found::new(id, raw.clone(), json!({}), Ownership::Unmarked)));
            }
            other => other?,
        };
        let Some(live) = live else {
            check_kind_served(context, cluster.as_ref(), &name).await?;
            // Validate only new, fully known objects: a previously applied one may no longer be desired.
            if target.id.is_none() && !unknown.iter().any(|(at, _)| at.starts_with("/object")) {
                validate_by_dry_run(context, cluster.as_ref(), &name, &desired.object).await?;
            }
            return Ok(None);
        };
        let mut effective =
            self.effective_object(context, cluster.as_ref(), &desired, Some(&live), None).await?;
        facts::keep_pull_secrets(&mut effective.object, &live);
        let mut attributes = raw.clone();
        let failure = failure_reason(context, cluster.as_ref(), &live).await;
        let mut replace =
            terminating_reason(&live).or(failure).or_else(|| facts::headless_reason(&live, &desired.object));
        let mut candidate = effective.object.clone();
        let earlier = recorded_if_edited(context, self.connections.store.as_ref(), &live).await?;
        let is_unchanged = is_no_op_apply(&candidate, &live)
            || self.last_applied.is_unchanged(kubeconfig, &name, &candidate, &live);
        let dry_run = match is_unchanged {
            true => Ok(Some(live.clone())),
            false => cluster.dry_run(context, &candidate, earlier.as_ref()).await,
        };
        if is_listed && matches!(&dry_run, Ok(Some(predicted)) if is_outdated(&live, predicted)) {
            // The second read bypasses the listing.
            return self.read(context, target).await;
        }
        // An unreachable webhook does not block the plan, which may itself restore it.
        let is_deferred = matches!(&dry_run, Err(fault) if fault.code == codes::WEBHOOK_UNREACHABLE)
            || matches!(&dry_run, Err(fault) if fault.code == codes::API_REJECTED_OBJECT)
                && is_defined_by_honey(context, cluster.as_ref(), &name).await?;
        let compared = match dry_run {
            Ok(Some(predicted)) => Some(view::normalised(predicted)),
            // The guard opens before this is applied, so compare everything except whether it runs.
            Err(fault) if fault.code == GUARD_REJECTED => {
                singleton::stop(&mut candidate);
                let predicted = cluster.dry_run(context, &candidate, earlier.as_ref()).await?;
                predicted.map(|predicted| {
                    view::normalised(singleton::with_desired_scale(predicted, &effective.object))
                })
            }
            Ok(None) => None,
            Err(fault) if is_deferred || fault.code == IMMUTABLE => {
                if !is_deferred {
                    let note = facts::volume_size_note(&live, &desired.object).unwrap_or_default();
                    replace = Some(immutable_reason(&fault) + note);
                }
                attributes["object"] = view::project(&view::normalised(live.clone()), &desired.object);
                None
            }
            Err(fault) => return Err(fault),
        };
        deletion::report_kept(&mut attributes, &live, &desired.object);
        deletion::report_lost_claims(&mut attributes, &live, compared.as_ref().unwrap_or(&live));
        let normalised = view::normalised(live.clone());
        if let Some(predicted) = compared.filter(|predicted| *predicted != normalised) {
            let mut object = view::view(&effective.object, &normalised, &predicted, &view::owned(&live));
            settings_digests::strip_annotations(&mut object, &desired.object);
            attributes["object"] = object;
            let owners = conflicting_owners(context, cluster.as_ref(), &candidate).await?;
            if !owners.is_empty() {
                attributes[TAKES_OVER] = json!(owners);
            }
            if let Some(earlier) = earlier {
                attributes[EARLIER] = earlier;
            }
        }
        if effective.autoscaled {
            // Removing `replicas` from the manifest is a change even though the count stays: honey releases the field.
            let declared = desired.object["spec"].get("replicas");
            replicas::set_count(
                &mut attributes["object"],
                declared.or(effective.object["spec"].get("replicas")),
            );
        } else if desired.singleton && is_scaled_up(&desired.object) && !is_scaled_up(&live) {
            // An apply starts the singleton, even if the manifest omits the field that was used to stop it.
            attributes["object"] = singleton::with_desired_scale(attributes["object"].take(), &live);
        }
        if live["kind"] == "Secret" {
            let key = self.connections.secrets.fingerprint_key().await?;
            facts::digest_values(&mut attributes["object"], &desired.object, &key);
        }
        if let Some(expected) = effective.digests.filter(|_| !desired.uses.is_empty()) {
            attributes["uses"] =
                settings_digests::observed_value(&desired.uses, &expected, &effective.started);
            if effective.started != settings_digests::read(&live) {
                attributes[STARTED_WITH] = json!(effective.started);
            }
        }
        let id = identity(context, cluster.as_ref(), &desired.object).await?;
        let data = match count_instances(context, cluster.as_ref(), &live).await {
            Ok(instances) => facts::describe_data(&live, instances),
            // For example, the conversion webhook is unreachable. Any number of objects may exist.
            Err(_) => Some("objects of this kind that the cluster cannot list".to_owned()),
        };
        let owns_volumes = data.is_none()
            && self.claim_owners.owns_claims(context, cluster.as_ref(), kubeconfig, &live).await?;
        let data = if owns_volumes { Some("the files of its volumes".to_owned()) } else { data };
        let ownership = found_ownership(&live, target.id.is_some());
        let found = Found::new(id, attributes, json!({}), ownership);
        Ok(Some(Found { replace, data, ..found }))
    }

    async fn apply(&self, context: &CallContext, request: &ApplyRequest<'_>) -> Result<Applied, Fault> {
        self.listings.end();
        if request.action == ApplyAction::Delete {
            return self.remove(context, request).await;
        }
        let desired: spec::KubeObject = parse_desired(request.desired)?;
        let kubeconfig = desired.kubeconfig.known().ok_or_else(no_cluster_error)?;
        let name = name_of(&desired.object)?;
        let cluster = self.connections.cluster(context, kubeconfig).await?;
        let is_job = name.kind == "Job";
        if is_job && active_only::belongs_to_active(&desired.object) {
            migration::wait_for_others(context, cluster.as_ref(), Some(&name)).await?;
        }
        if (desired.singleton && is_scaled_up(&desired.object))
            || active_only::belongs_to_active(&desired.object)
        {
            let active = self.connections.store.load().await?.map(|state| state.active).unwrap_or_default();
            epoch::record_active(context, cluster.as_ref(), &active, &desired.instance).await?;
            if desired.singleton || singleton::is_singleton_job(&desired.object) {
                guard::wait_until_open(context, cluster.as_ref()).await?;
            }
        }
        // Also consider what an earlier attempt left behind: a failed Job never runs again.
        let adopts = request.action == ApplyAction::Adopt;
        // An autoscaler can also scale kinds that have no pod template.
        let has_pods =
            ["template", "replicas"].iter().any(|field| desired.object["spec"].get(field).is_some());
        let needs_live = adopts || is_job || desired.singleton || desired.autoscaled || has_pods;
        let live = if needs_live { get(context, cluster.as_ref(), &name).await? } else { None };
        let failed = live.as_ref().is_some_and(|live| facts::job_failure(live).is_some());
        if request.action == ApplyAction::Replace || failed {
            cluster.delete(context, &name).await?;
            if desired.singleton {
                pod_termination::wait_for_no_pods(cluster.as_ref(), context, &name).await?;
            }
        }
        // The sources that the pods use may have changed since planning.
        let planned = request.prior.map(|prior| prior[STARTED_WITH].clone()).unwrap_or_default();
        let planned = Some(serde_json::from_value(planned).unwrap_or_default());
        let mut effective =
            self.effective_object(context, cluster.as_ref(), &desired, live.as_ref(), planned).await?;
        if let Some(live) = live.as_ref().filter(|_| request.action != ApplyAction::Replace) {
            facts::keep_pull_secrets(&mut effective.object, live);
            if effective.autoscaled {
                replicas::release(context, cluster.as_ref(), &name, &mut effective.object).await?;
            }
        }
        let mut owners = planned_owners(request);
        if request.action == ApplyAction::Create
            && request.desired.is_some_and(|one| one[MAY_BE_BUNDLED] == true)
        {
            owners = cluster.conflicting_owners(context, &effective.object).await?;
        }
        if desired.singleton {
            // honey always takes over a singleton's replica count.
            let now = cluster.conflicting_owners(context, &effective.object).await?;
            owners.extend(now.into_iter().filter(|owner| owner.field == "spec.replicas"));
        }
        // Apply the guard closed and the singleton stopped, then start them as a cutover does, so that a late apply
        // starts nothing.
        let opens = is_policy(&effective.object) && is_open(&effective.object);
        let starts = desired.singleton
            && is_scaled_up(&effective.object)
            && live.as_ref().is_some_and(|live| !is_scaled_up(live))
            && request.action != ApplyAction::Replace;
        let mut object = effective.object;
        if opens {
            object = with_open(&object, false);
        }
        if starts {
            singleton::stop(&mut object);
        } else if desired.singleton && name.kind == "Deployment" && is_scaled_up(&object) {
            // The controller would start a pod while an old one is still terminating, if the Deployment was deleted or
            // an unfinished change is rolled back.
            pod_termination::wait_for_terminating_pods(cluster.as_ref(), context, &name).await?;
        }
        let earlier = request.prior.and_then(|prior| prior.get(EARLIER));
        deletion::check_claims(context, cluster.as_ref(), &object, earlier, live.as_ref(), request.prior)
            .await?;
        let response = match request.action == ApplyAction::Create && live.is_none() && owners.is_empty() {
            true => apply_new(context, cluster.as_ref(), &object).await?,
            false => apply(context, cluster.as_ref(), &object, earlier, &owners).await?,
        };
        self.last_applied.remember(kubeconfig, &name, &object, &response);
        if opens || starts {
            let active = self.connections.store.load().await?.map(|state| state.active).unwrap_or_default();
            epoch::record_active(context, cluster.as_ref(), &active, &desired.instance).await?;
            if opens {
                guard::set_open(context, cluster.as_ref(), true, active.epoch()).await?;
            } else {
                if name.kind == "CronJob" {
                    // While it was suspended here, its schedule was handled by another instance.
                    let now = schedule::last_schedule_time(None);
                    schedule::skip_runs_until(context, cluster.as_ref(), &name, &now).await?;
                }
                start(context, cluster.as_ref(), &name, 1, active.epoch()).await?;
            }
        }
        if desired.wait {
            context.checkpoint.mark_waiting();
            let given = timeout::from_manifest(&desired.object).unwrap_or_default();
            cluster.wait_ready(context, &name, READY_TIMEOUT.max(given + DEADLINE_MARGIN)).await?;
        }
        let outputs = match is_job && desired.wait {
            true => self.job_outputs(context, cluster.as_ref(), &name).await?,
            false => json!({}),
        };
        let id = identity(context, cluster.as_ref(), &desired.object).await?;
        let attributes = request.desired.cloned().unwrap_or(Value::Null);
        // Always own a singleton, so that it never keeps running untracked.
        let ownership = match desired.singleton {
            true => Ownership::Ours,
            false => applied_ownership(request.action, live.as_ref()),
        };
        Ok(Some(Found::new(id, attributes, outputs, ownership)))
    }
}

impl KubeObject {
    pub(super) fn new(connections: Arc<Connections>) -> Self {
        let (last_applied, claim_owners, listings) = Default::default();
        Self { connections, last_applied, claim_owners, listings }
    }

    /// Builds the object to send. `planned` holds the live pods' start digests from the plan being applied; if `None`,
    /// queries the cluster.
    async fn effective_object(
        &self,
        context: &CallContext,
        cluster: &dyn Cluster,
        desired: &spec::KubeObject,
        live: Option<&Value>,
        planned: Option<settings_digests::Digests>,
    ) -> Result<EffectiveObject, Fault> {
        let mut object = desired.object.clone();
        let mut digests = settings_digests::digests(&self.connections, &desired.uses).await?;
        if let (Some(digests), Some(live)) = (&mut digests, live) {
            settings_digests::keep_live_digests(digests, &desired.uses, live);
        }
        let is_planned = planned.is_some();
        let mut started = planned.unwrap_or_default();
        started.extend(live.map(settings_digests::read).unwrap_or_default());
        if let (Some(digests), Some(_), false) = (&digests, live, is_planned) {
            start_digests::infer(context, &self.connections, cluster, desired, digests, &mut started).await?;
        }
        match (&digests, live) {
            (Some(digests), _) => settings_digests::annotate(&mut object, digests, live, &started),
            // The digests are not known yet: keep the live ones, so that no spurious change appears.
            (None, Some(live)) => settings_digests::copy_annotations(&mut object, live),
            (None, None) => {}
        }
        let store = self.connections.store.as_ref();
        let autoscaled = replicas::is_autoscaled(context, store, cluster, desired, live).await?;
        if let Some(live) = live.filter(|_| autoscaled) {
            replicas::keep_live_count(&mut object, live);
        }
        Ok(EffectiveObject { object, digests, started, autoscaled })
    }

    /// Returns a completed Job's outputs, which are stored in the state. The Job counts as complete even if they cannot
    /// be read.
    async fn job_outputs(
        &self,
        context: &CallContext,
        cluster: &dyn Cluster,
        name: &ObjectName,
    ) -> Result<Value, Fault> {
        let pods = cluster.pods_of(context, name).await.unwrap_or_default();
        let found = outputs(&pods);
        if !has_text(&found) {
            return Ok(found);
        }
        let masked = outputs(&cluster.mask_secrets(context, pods).await);
        Ok(safe_outputs(&found, &masked, &self.connections.secrets.fingerprint_key().await?))
    }

    async fn remove(&self, context: &CallContext, request: &ApplyRequest<'_>) -> Result<Applied, Fault> {
        let Some(prior) = request.prior else { return Ok(None) };
        let prior: spec::KubeObject = parse_desired(Some(prior))?;
        let kubeconfig = prior.kubeconfig.known().ok_or_else(no_cluster_error)?;
        let cluster = self.connections.cluster(context, kubeconfig).await?;
        let name = name_of(&prior.object)?;
        deletion::wait_until_prunable(context, cluster.as_ref(), &name, request).await?;
        cluster.delete(context, &name).await?;
        if prior.singleton && is_scaled_up(&prior.object) {
            // Another singleton may start as soon as this operation completes.
            pod_termination::wait_for_no_pods(cluster.as_ref(), context, &name).await?;
        }
        Ok(None)
    }
}

/// Rejects a kind in a built-in API group that the cluster does not serve, since no CRD will define it later.
async fn check_kind_served(
    context: &CallContext,
    cluster: &dyn Cluster,
    name: &ObjectName,
) -> Result<(), Fault> {
    let group = group_of(&name.api_version);
    if !is_built_in_group(group)
        || cluster.namespaced(context, &name.api_version, &name.kind).await?.is_some()
    {
        return Ok(());
    }
    let text = format!(
        "the cluster does not serve kind {} in {}",
        honey_model::text::sanitise(&name.kind, 80),
        honey_model::text::sanitise(&name.api_version, 80)
    );
    Err(Fault::new(FaultClass::Invalid, codes::API_UNKNOWN_KIND, text).with_help(
        "correct `kind` and `apiVersion` in the manifest; `honey kubectl api-resources` lists the served kinds",
    ))
}

/// Returns the address and observed state of a live singleton that the plan does not know. `None` if honey did not
/// apply it.
pub fn applied_by_honey(live: &Value, instance: &str, kubeconfig: &str) -> Option<(Address, Found)> {
    let managers = live.pointer("/metadata/managedFields")?.as_array()?;
    if !managers.iter().any(|entry| entry["manager"] == FIELD_MANAGER) {
        return None;
    }
    let identity = ObjectIdentity::from_object(live, &|_, _| Some(true))?;
    let text = |pointer: &str| live.pointer(pointer).and_then(Value::as_str);
    let (kind, name) = (text("/kind")?, text("/metadata/name")?);
    let address = Address::for_object(instance, text("/metadata/namespace")?, kind, name);
    let attributes = spec::KubeObject {
        kubeconfig: Deferred::Known(kubeconfig.to_owned()),
        object: view::normalised(live.clone()),
        wait: false,
        singleton: true,
        autoscaled: false,
        instance: instance.to_owned(),
        uses: BTreeMap::new(),
    };
    let found = Found::new(identity.to_string(), json!(attributes), json!({}), Ownership::Ours);
    Some((address, Found { data: facts::describe_data(live, 0), ..found }))
}

/// Returns the managers whose fields the plan takes over.
pub(crate) fn planned_owners(request: &ApplyRequest<'_>) -> Vec<FieldOwner> {
    let planned = request.prior.and_then(|prior| prior.get(TAKES_OVER));
    planned.and_then(|owners| serde_json::from_value(owners.clone()).ok()).unwrap_or_default()
}

/// Counts a CRD's objects. Returns 0 for any other kind.
async fn count_instances(context: &CallContext, cluster: &dyn Cluster, live: &Value) -> Result<usize, Fault> {
    match facts::defined_kind(live) {
        Some((api_version, kind)) => Ok(cluster.list(context, &api_version, &kind, None, "").await?.len()),
        None => Ok(0),
    }
}

/// Returns the object's ID. Queries the cluster only for custom kinds.
async fn identity(context: &CallContext, cluster: &dyn Cluster, object: &Value) -> Result<String, Fault> {
    let name = name_of(object)?;
    let group = group_of(&name.api_version);
    let is_namespaced = match namespaced(group, &name.kind) {
        Some(known) => Some(known),
        None => cluster.namespaced(context, &name.api_version, &name.kind).await?,
    };
    let identity = ObjectIdentity::from_object(object, &|_, _| is_namespaced);
    Ok(identity
        .map_or_else(|| format!("{group}/{}/{NO_NAMESPACE}/{}", name.kind, name.name), |id| id.to_string()))
}

fn no_cluster_error() -> Fault {
    Fault::new(FaultClass::Internal, codes::INTERNAL, "the object's kubeconfig is unknown")
}

/// Returns why a Job failed permanently, with secrets masked. Queries the cluster only for a failed Job.
async fn failure_reason(context: &CallContext, cluster: &dyn Cluster, live: &Value) -> Option<String> {
    facts::job_failure(live)?;
    let masked = cluster.mask_secrets(context, vec![live.clone()]).await;
    Some(masked.first().and_then(facts::job_failure).unwrap_or_else(|| "it failed".to_owned()))
}
