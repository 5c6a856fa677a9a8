//! Builds the desired state from a revision of the instance itself or of the one that it follows. The rules for a
//! rendered stack apply: active-only objects stay on the active instance, and a standby starts no singleton and follows
//! the active instance's images.

use std::collections::{BTreeMap, BTreeSet};

use honey_desired::{RollbackTarget, kubeconfig_address, rollback_target, start_gate_name};
use honey_k8s_objects::{active_only, images::image_fields, lease, singleton, start_gate};
use honey_model::{
    Active, Diagnostic, RecordedObject, Revision, Severity, State, codes,
    revision::{RevisionName, RevisionSummary, is_job},
};
use honey_plan::{PlanScope, Selection};
use honey_stack::RenderedObject;
use serde_json::Value;

use super::secrets::restorable_secrets;
use crate::{
    FlowError, Session,
    image::{
        follow::{Difference, RunningImages, follow, leader},
        stable_references::keep_references,
    },
    phase::{
        desired::machine_order::Sizes, prepare::DesiredBuild,
        singleton::singleton_status::is_singleton_anywhere,
    },
    stack::{self, lease::missing_name_error},
};

/// Returns a rollback's desired state, the part of the instance that it affects, and a summary of the revision.
///
/// # Errors
/// HNY0920 if the revision is not retained or there is no cluster to roll back; diagnostics if the revision is another
/// instance's and the stack, which determines the per-instance values, cannot be read; HNY0693 if its leases no longer
/// have a DNS name; HNY0827 if the command of an image that a singleton takes from the active instance cannot be
/// determined.
pub(crate) async fn build_desired(
    session: &Session,
    instance: &str,
    active: &Active,
    state: &State,
    name: &RevisionName,
) -> Result<(DesiredBuild, PlanScope, RevisionSummary), FlowError> {
    let Session { env, store, cache, fencing } = session;
    let number = name.number;
    let revision = super::load(store, &name.instance, number).await?;
    if !state.resources.contains_key(&kubeconfig_address(instance)) {
        let text = format!("`{instance}` has no cluster to deploy revision {number} to");
        let diagnostic = Diagnostic::error(codes::NO_SUCH_REVISION, text);
        return Err(FlowError::rejected(
            diagnostic.with_help("run `honey apply` to build it from the configuration"),
        ));
    }
    let summary = summary(&revision);
    let mut then = super::adapt_to_instance(env, revision.stack, &name.instance, instance).await?;
    if start_gate_name(&env.config, instance).is_none() {
        if then.objects.values().any(|one| lease::has_lease(&one.object)) {
            return Err(FlowError::rejected(missing_name_error()));
        }
        // Without the DNS name, a gated singleton would wait forever.
        then.objects.values_mut().for_each(|one| start_gate::remove(&mut one.object));
    }
    let secrets = restorable_secrets(env, &then).await;
    let recorded = then.objects.into_iter().filter(|(_, one)| !is_job(&one.object));
    let (mut places, mut objects) = (BTreeMap::new(), Vec::new());
    for (order, (address, RecordedObject { object, after, .. })) in recorded.enumerate() {
        places.insert(order, (address, after));
        objects.push(RenderedObject { order, ..RenderedObject::new(format!("revision {number}"), object) });
    }
    let named = env.config.stack.as_ref().map_or(&[][..], |stack| stack.singletons.as_slice());
    for entry in objects.iter_mut().filter(|entry| is_singleton_anywhere(state, named, &entry.object)) {
        make_singleton(&mut entry.object, &env.config.cluster.k3s.version);
    }
    let before: Vec<Value> = objects.iter().map(|entry| entry.object.clone()).collect();
    keep_references(&mut objects, &RunningImages::new(state, instance));
    active_only::filter_for_instance(&mut objects, instance, active, state);
    let mut diagnostics = Vec::new();
    if let Some(leader) = leader(active, instance) {
        let different = follow(&mut objects, &RunningImages::new(state, leader), false);
        diagnostics.extend(follows_images_note(instance, leader, &different));
    }
    let followed = Box::pin(stack::start_gate::follow_images(env, cache, &mut objects, &before, state)).await;
    followed.map_err(FlowError::rejected)?;
    let mut objects: Vec<_> = objects
        .into_iter()
        .filter_map(|entry| {
            let (address, after) = places.remove(&entry.order)?;
            Some((address, stack::object(entry, instance, active, state), after))
        })
        .collect();
    if !active.may_run_singletons(instance) {
        honey_backup::skip_waits(objects.iter_mut().map(|(_, object, _)| object).collect());
    }
    stack::register_singletons(fencing, objects.iter().map(|(_, object, _)| object)).await;
    let RollbackTarget { desired, changeable: open } =
        rollback_target(&env.config, instance, active, state, objects, &secrets);
    let open = Selection::new(open.iter().map(ToString::to_string));
    // All their dependencies are selected or recorded.
    let part = PlanScope::resolve(&open, &desired, state, &BTreeSet::new(), &|_| Vec::new());
    let wanted = DesiredBuild {
        desired,
        kept: BTreeSet::new(),
        new_jobs: Vec::new(),
        empty_inputs: crate::stack::EmptyInputs::new(),
        diagnostics,
        sizes: Sizes::default(),
    };
    Ok((wanted, part, summary))
}

fn summary(revision: &Revision) -> RevisionSummary {
    let objects = revision.stack.objects.values().map(|one| &one.object);
    let images = objects.filter(|object| !is_job(object)).flat_map(image_fields);
    let images: BTreeSet<String> = images.map(|place| honey_model::image::short(&place.text)).collect();
    let Revision { instance, at_ms, who, why, .. } = revision.clone();
    RevisionSummary { instance, at_ms, who, why, images: images.into_iter().collect() }
}

/// Makes an object a singleton because it is one today, regardless of its older manifest.
fn make_singleton(object: &mut Value, release: &str) {
    singleton::mark(object);
    singleton::prevent_overlap(object, release);
    if object.pointer("/spec/replicas").and_then(Value::as_u64).is_some_and(|replicas| replicas > 1) {
        singleton::start(object, 1);
    }
}

fn follows_images_note(instance: &str, leader: &str, different: &BTreeSet<Difference>) -> Option<Diagnostic> {
    if different.is_empty() {
        return None;
    }
    let text = format!(
        "`{instance}` keeps the images of the active instance `{leader}` instead of those in its revision"
    );
    let note = Diagnostic::new(Severity::Note, codes::STANDBY_FOLLOWS_IMAGES, text);
    Some(
        note.with_help(format!(
            "run `honey rollback --provider {leader}` first; the standby then follows it"
        )),
    )
}
