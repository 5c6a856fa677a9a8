//! Builds the desired state for a partial plan (`--only`). It is complete, but registries and the edge are queried only
//! as far as the selected part depends on them. Read-only.

use std::collections::BTreeSet;

use honey_desired::spec::{FIREWALL, LEASE_PROGRAM};
use honey_k8s_objects::{
    active_only::{is_changed_migration, is_new_migration},
    images::image_fields,
};
use honey_model::{
    Active, Address, Desired, Diagnostic, Digest, MACHINE, Resource, State, address::IN_CLUSTER, codes,
    helm::Release, kube_object, value,
};
use honey_plan::{PlanScope, Selection};

use super::prepare::{self, DesiredBuild};
use crate::{
    FlowError, Session,
    image::placeholder::original,
    phase::desired::prepared::{Prepared, RenderCache},
};

const ALIASES: &[(&str, &str)] = &[("stack", IN_CLUSTER), ("machines", MACHINE)];
const MAX_SUGGESTIONS: usize = 3;

/// Builds a selection from the operator's arguments: addresses, address prefixes, `stack`, `dns` or `machines`.
pub fn selection(names: &[String], instance: &str) -> Selection {
    let expand = |name: &String| match ALIASES.iter().find(|(word, _)| word == name) {
        Some((_, kind)) => format!("{instance}/{kind}"),
        None => name.clone(),
    };
    Selection::new(names.iter().map(expand))
}

#[derive(Clone, Copy)]
pub(crate) struct BuildRequest<'a> {
    pub(crate) session: &'a Session,
    pub(crate) instance: &'a str,
    pub(crate) active: &'a Active,
    pub(crate) state: &'a State,
    pub(crate) ahead: bool,
    pub(crate) releases: &'a [Release],
}

/// Returns the desired state and the part to plan: the selection plus `also`.
///
/// This normally takes up to three passes: one with placeholders finds the part's images, one has their digests, and
/// one with different placeholders proves that the part depends on none. Sources are rendered again only if their
/// parameters change.
pub(crate) async fn build(
    request: BuildRequest<'_>,
    selection: &Selection,
    also: &BTreeSet<Address>,
) -> Result<(DesiredBuild, PlanScope), FlowError> {
    let session = request.session;
    let part = |build: &DesiredBuild| {
        let desired = &build.desired;
        let mut also: BTreeSet<Address> =
            also.iter().cloned().chain(required_firewalls(selection, desired)).collect();
        also.extend(required_hooks(desired, |record| also.contains(record) || selection.selects(record)));
        let named = PlanScope::resolve(selection, desired, request.state, &also, &dependencies);
        also.extend(required_lease_programs(&named, desired));
        also.extend(required_migrations(&named, desired, request.state));
        PlanScope::resolve(selection, desired, request.state, &also, &dependencies)
    };
    let mut images = BTreeSet::new();
    let render_cache = RenderCache::default();
    // Without a stack, the only lookup is the one that a firewall needs.
    while session.env.config.stack.is_some() {
        // The full rendering below reports errors in the stack.
        let Ok(first) = request.build_with_placeholders(&images, 2, &render_cache).await else { break };
        let first_part = part(&first);
        let needed = unresolved_images(&first.desired, &first_part);
        if !needed.is_empty() {
            images.extend(needed);
            continue;
        }
        if request.selects_undesired(selection, &first) {
            break;
        }
        let digest = digest_of(&first.desired, &first_part);
        // Holding two desired states would set the run's peak memory use.
        drop(first);
        let Ok(build) = request.build_with_placeholders(&images, 1, &render_cache).await else { break };
        let part = part(&build);
        if digest_of(&build.desired, &part) == digest {
            return Ok((build, part));
        }
        break;
    }
    let prepared = prepare::prepare(&session.env, &session.cache).await?.with_cache(&render_cache);
    let build = request.build(&prepared).await?;
    let scopes = &build.desired.scopes;
    let recorded =
        || request.state.resources.keys().filter(|one| scopes.iter().any(|scope| scope == one.scope()));
    let known = || build.desired.resources.keys().chain(recorded());
    let unknown = selection.unmatched_names(known());
    if !unknown.is_empty() {
        let diagnostic = |name: &&str| match name.split('/').next() {
            Some(other) if other != request.instance && session.env.config.instances.contains_key(other) => {
                wrong_instance_error(name, other, request.instance)
            }
            _ => unknown_name_error(name, known()),
        };
        return Err(FlowError::Diagnostics(unknown.iter().map(diagnostic).collect()));
    }
    let part = part(&build);
    Ok((build, part))
}

impl BuildRequest<'_> {
    async fn build(&self, prepared: &Prepared) -> Result<DesiredBuild, FlowError> {
        let prepared = &Prepared { releases: self.releases.to_vec(), ..prepared.clone() };
        prepare::build_any(self.session, prepared, self.instance, self.active, self.state, self.ahead).await
    }

    /// Builds the desired state with only `images` resolved and placeholders for all other lookups.
    async fn build_with_placeholders(
        &self,
        images: &BTreeSet<String>,
        variant: u8,
        render_cache: &RenderCache,
    ) -> Result<DesiredBuild, FlowError> {
        self.build(&Prepared::with_placeholders(images.clone(), variant).with_cache(render_cache)).await
    }

    /// Returns whether the selection names something that is not desired. Object names can depend on unresolved values,
    /// so this is certain only once everything is resolved.
    fn selects_undesired(&self, selection: &Selection, build: &DesiredBuild) -> bool {
        let desired = &build.desired.resources;
        let recorded = self.state.resources.keys().filter(|address| selection.selects(address));
        !selection.unmatched_names(desired.keys()).is_empty()
            || recorded.clone().any(|address| !desired.contains_key(address))
    }
}

/// Hashes the desired form of every resource that `part` observes.
fn digest_of(desired: &Desired, part: &PlanScope) -> Digest {
    let observed = part.observed().iter().map(|address| (address, desired.resources.get(address)));
    Digest::from_value(&observed.collect::<Vec<_>>())
}

/// Returns the vendor firewalls whose machines are all selected, so that those are not left unprotected.
fn required_firewalls(selection: &Selection, desired: &Desired) -> Vec<Address> {
    let firewalls = desired.resources.values().filter(|one| one.kind == FIREWALL);
    let named = |firewall: &&Resource| {
        let machines = dependencies(firewall);
        !machines.is_empty() && machines.iter().all(|machine| selection.selects(machine))
    };
    firewalls.filter(named).map(|firewall| firewall.address.clone()).collect()
}

/// Returns everything that the install or upgrade of a release must apply if its record `is_planned`.
fn required_hooks(desired: &Desired, is_planned: impl Fn(&Address) -> bool) -> Vec<Address> {
    let releases = desired.releases.iter().filter(|one| one.record.iter().any(&is_planned));
    let is_forced =
        |address: &&Address| desired.resources.get(*address).is_some_and(|one| one.lifecycle.run.is_forced());
    releases.flat_map(|one| one.hooks.iter().chain(&one.objects)).filter(is_forced).cloned().collect()
}

/// Returns the lease programs that the part's singletons start with. One installed by an earlier honey release may lack
/// features that they use.
fn required_lease_programs(part: &PlanScope, desired: &Desired) -> Vec<Address> {
    let before = part
        .observed()
        .iter()
        .filter_map(|address| desired.resources.get(address))
        .flat_map(|one| &one.after);
    let is_program =
        |address: &&Address| desired.resources.get(*address).is_some_and(|one| one.kind == LEASE_PROGRAM);
    before.filter(is_program).cloned().collect()
}

/// Returns the new or changed migrations that the selected objects and the part's pods depend on, transitively: new
/// code must not meet the old schema. A migration with a placeholder image is included until that image is resolved.
fn required_migrations(part: &PlanScope, desired: &Desired, state: &State) -> Vec<Address> {
    let mut waiting: Vec<&Resource> =
        part.observed().iter().filter_map(|address| desired.resources.get(address)).collect();
    waiting.retain(|one| {
        let object = kube_object::object_in(&one.desired);
        object
            .is_some_and(|object| part.selection().selects(&one.address) || !image_fields(object).is_empty())
    });
    let mut visited: BTreeSet<&Address> = BTreeSet::new();
    let mut due = Vec::new();
    while let Some(resource) = waiting.pop() {
        for before in resource.after.iter().filter_map(|address| desired.resources.get(address)) {
            if visited.insert(&before.address) {
                waiting.push(before);
                let (address, object) = (&before.address, kube_object::object_of(&before.desired));
                if is_new_migration(state, address, object) || is_changed_migration(state, address, object) {
                    due.push(address.clone());
                }
            }
        }
    }
    due
}

/// Returns a resource's dependencies: its references, and the objects that a workload's pods use.
fn dependencies(resource: &Resource) -> Vec<Address> {
    let mut all = Vec::new();
    // Skip a used Secret's own inputs: if the Secret is up to date, they are as recorded.
    let own =
        resource.desired.as_object().into_iter().flatten().filter(|(name, _)| *name != kube_object::USES);
    for (_, value) in own {
        value::visit_references(value, &mut |reference| all.push(reference.address));
    }
    if let Some(uses) = kube_object::uses_of(&resource.desired) {
        all.extend(
            uses.keys().filter_map(|source| kube_object::source_in_same_namespace(&resource.address, source)),
        );
    }
    all
}

fn unresolved_images(desired: &Desired, part: &PlanScope) -> BTreeSet<String> {
    let objects = part
        .observed()
        .iter()
        .filter_map(|address| kube_object::object_in(&desired.resources.get(address)?.desired));
    let images = objects.flat_map(image_fields).filter_map(|place| original(&place.text).map(str::to_owned));
    images.collect()
}

fn wrong_instance_error(name: &str, other: &str, instance: &str) -> Diagnostic {
    let display_name = honey_model::text::sanitise(name, 120);
    let text =
        format!("`--only {display_name}` selects resources of `{other}`, but this plan is for `{instance}`");
    Diagnostic::error(codes::UNKNOWN_ADDRESS, text).with_help(format!("add `--provider {other}`"))
}

fn unknown_name_error<'a>(name: &str, known: impl Iterator<Item = &'a Address>) -> Diagnostic {
    let display_name = honey_model::text::sanitise(name, 120);
    let diagnostic = Diagnostic::error(
        codes::UNKNOWN_ADDRESS,
        format!("`--only {display_name}` matches no desired or recorded resource"),
    );
    let all: BTreeSet<&str> = known.map(Address::as_str).collect();
    let ends = format!("/{name}");
    let mut near: Vec<&str> = all.iter().copied().filter(|address| address.ends_with(&ends)).collect();
    if near.is_empty() {
        near.extend(honey_config::nearest(name, all));
    }
    near.truncate(MAX_SUGGESTIONS);
    diagnostic.with_help(match near.is_empty() {
        true => "run `honey plan --full` to list addresses; `stack`, `dns` and `machines` are valid too"
            .to_owned(),
        false => format!(
            "did you mean {}?",
            near.iter().map(|one| format!("`{one}`")).collect::<Vec<_>>().join(" or ")
        ),
    })
}
