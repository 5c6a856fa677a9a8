//! `honey plan`: compares the observed and desired state, and lists the operations. Changes nothing.

use std::{borrow::Cow, collections::BTreeSet, mem::take};

use honey_config::Config;
use honey_desired::{is_kept_on_removal, spec::DRIVER};
use honey_model::{Active, Address, Desired, Diagnostic, Digest, State, codes};
use honey_plan::{Plan, Purpose};
use honey_plan_rules::{
    Context, Draft, Sizes, checks,
    passes::{self, objects_in_use},
    plan_operations, releases,
};

use crate::{
    FencingState, FlowError, PlanCache, Session, epoch,
    phase::{
        cluster::access::renew_if_rejected,
        desired::prepared::Prepared,
        drift::outage,
        machine::size,
        observe::{ObservationResult, observe_part},
        partial_plan,
        plan_options::PlanOptions,
        prepare::{self, DesiredBuild},
        rules::{self, Fetcher, fail_on_errors},
        secret::{imported_secrets, released_secret, required_secrets},
        settings,
        singleton::running,
        state::{abandoned, schema_upgrade::upgrade_records},
    },
    revision,
    stack::empty_inputs,
};

/// A plan with its inputs.
pub struct Planned {
    /// The plan.
    pub plan: Plan,
    /// The normalised desired state.
    pub desired: Desired,
    /// The observed state.
    pub observed: honey_model::Observed,
    /// The recorded state that the plan is based on.
    pub state: State,
}

/// Plans an instance: builds the desired state, observes the actual one, and compares them. Changes nothing, except for
/// secrets that are generated on first use or imported from the active instance's cluster.
///
/// # Errors
/// All configuration errors and everything that a vendor cannot do, reported together; a diagnostic if another cluster
/// knows of a newer active instance.
pub async fn plan(session: &Session, instance: &str, options: &PlanOptions) -> Result<Planned, FlowError> {
    plan_from(session, instance, options, session.store.state().await?).await
}

/// Plans an instance from a `state` that the caller has just read.
///
/// # Errors
/// Those of [`plan`].
pub async fn plan_from(
    session: &Session,
    instance: &str,
    options: &PlanOptions,
    state: State,
) -> Result<Planned, FlowError> {
    let active = session.fencing.effective_active(&session.env.config, &state, instance);
    plan_as(session, instance, options, state, &active).await
}

/// Plans an instance, taking `active` as the active role.
pub(crate) async fn plan_as(
    session: &Session,
    instance: &str,
    options: &PlanOptions,
    state: State,
    active: &Active,
) -> Result<Planned, FlowError> {
    let Session { env, store, cache, fencing } = session;
    let context = rules::context(env, instance, &state, active, options);
    let early = rules::check(env, store, cache, &context, checks::Stage::State, &Draft::new(&state)).await?;
    let mut state = upgrade_records(env, with_keep_flags(state)).await?;
    if options.revision.is_some() {
        // A revision does not contain them, so they are deleted like everything else that is newer.
        let left = abandoned::records(&state, instance);
        state.resources.extend(left);
    }
    settings::check(env, instance, active, options).await?;
    imported_secrets::import(env, instance, &state).await?;
    imported_secrets::recover_lost(env, store, instance, &state, None, None).await?;
    if state.active == Active::NoInstance {
        // Report a lost state before any other error.
        fail_on_errors(
            epoch::first_activation_obstacles(env, store, fencing, &state, active, instance).await,
        )?;
    }
    let context = rules::context(env, instance, &state, active, options);
    let mut result = Box::pin(plan_selection(session, context)).await;
    if is_observation_failure(&result) && Box::pin(renew_if_rejected(env, store, instance)).await {
        result = Box::pin(plan_selection(session, context)).await;
    }
    let (mut plan, desired, observed) = result?;
    // With a lost state the cluster was unknown until now, and apply would regenerate the missing secrets.
    imported_secrets::recover_lost(env, store, instance, &state, Some(&desired), Some(&observed)).await?;
    let draft = Draft { desired, observed, operations: take(&mut plan.operations), ..Draft::new(&state) };
    // Concurrently, because an unreachable database is slow to fail.
    let (obstacles, found) = futures::join!(
        epoch::obstacles(env, store, fencing, &state, active, instance, &draft.operations),
        rules::check(env, store, cache, &context, checks::Stage::Final, &draft),
    );
    plan.diagnostics.extend([early, fail_on_errors(obstacles)?, found?].concat());
    hide_acknowledged(&env.config, &mut plan);
    let Draft { desired, observed, operations, .. } = draft;
    Ok(Planned { plan: Plan { operations, ..plan }, desired, observed, state })
}

/// Removes the warnings and notes that the configuration acknowledges from a finished plan.
pub(crate) fn hide_acknowledged(config: &Config, plan: &mut Plan) {
    plan.diagnostics.retain(|diagnostic| !config.diagnostics.acknowledges(diagnostic));
}

fn is_observation_failure<T>(result: &Result<T, FlowError>) -> bool {
    matches!(result, Err(FlowError::Diagnostics(found)) if found.iter().any(|one| one.code == codes::NOT_OBSERVABLE))
}

/// Plans everything, or the selected part and its dependencies. Repeats that until the part and the revisions of the
/// Helm releases are settled.
async fn plan_selection(
    session: &Session,
    context: Context<'_>,
) -> Result<(Plan, Desired, honey_model::Observed), FlowError> {
    let Context { instance, options, state, active, .. } = context;
    let ahead = options.ahead_of_active;
    if let Some(name) = &options.revision {
        let (prepared_state, part, revision) =
            revision::build_desired(session, instance, active, state, name).await?;
        let (plan, desired, observed) =
            compare(session, &Context { part: Some(&part), ..context }, prepared_state).await?;
        return Ok((Plan { revision: Some(revision), ..plan }, desired, observed));
    }
    let mut also: BTreeSet<Address> = options.changed.iter().cloned().collect();
    let mut releases = Vec::new();
    loop {
        let (build, part) = match &options.only {
            Some(selection) => {
                let request = partial_plan::BuildRequest {
                    session,
                    instance,
                    active,
                    state,
                    ahead,
                    releases: &releases,
                };
                partial_plan::build(request, selection, &also)
                    .await
                    .map(|(build, part)| (build, Some(part)))?
            }
            None => {
                let prepared = prepare::prepare(&session.env, &session.cache).await?;
                let prepared = Prepared { releases: releases.clone(), ..prepared };
                (prepare::build_any(session, &prepared, instance, active, state, ahead).await?, None)
            }
        };
        if let Some(next) = releases::advance_edited(&build.desired, state, part.as_ref()) {
            releases = next;
            continue;
        }
        let (plan, desired, observed) =
            compare(session, &Context { part: part.as_ref(), ..context }, build).await?;
        let next = releases::advance(&desired, &plan.operations, state).filter(|_| !options.without_upgrades);
        // If a resource that was only read needs a change, plan again with its dependencies observed too.
        let mut grown = BTreeSet::new();
        if let Some(part) = &part {
            grown = part.additional_changes(&plan);
            let records = releases::changed_records(&desired, &plan.operations).into_iter();
            grown.extend(records.filter(|one| !also.contains(one) && !part.selection().selects(one)));
        }
        if next.is_none() && grown.is_empty() {
            return Ok((plan, desired, observed));
        }
        releases = next.unwrap_or(releases);
        also.extend(grown);
    }
}

/// Observes the desired resources and plans the difference, phase by phase.
async fn compare(
    session: &Session,
    context: &Context<'_>,
    prepared_state: DesiredBuild,
) -> Result<(Plan, Desired, honey_model::Observed), FlowError> {
    let Session { env, store, cache, fencing } = session;
    let Context { config, instance, state, part, .. } = *context;
    let DesiredBuild { desired, kept, new_jobs, empty_inputs, diagnostics: rendering, sizes } =
        prepared_state;
    let digest = Digest::from_value(&desired.resources);

    // The records that the plan is responsible for.
    let known = with_abandoned_creates(without(state, &kept), instance, &desired);
    let known = released_secret::mark_released(known, config, instance, &desired);

    // Check and restore secrets first, because observing a Secret generates its missing values.
    if let Some(part) = part {
        Box::pin(required_secrets::check_part(env, instance, &desired, part, &known)).await?;
    }
    Box::pin(imported_secrets::recover_lost(env, store, instance, state, Some(&desired), None)).await?;

    // Observe.
    let ObservationResult { observed, desired, mut diagnostics } =
        Box::pin(observe(session, context, desired, &known, &sizes)).await?;
    diagnostics.extend(rendering);
    let live = running::live(env, instance, &known, &observed).await;
    let mut draft = Box::new(Draft {
        desired,
        observed,
        known,
        live,
        sizes,
        new_jobs,
        empty_inputs,
        diagnostics,
        ..Draft::new(state)
    });

    // Prepare the planner's input.
    rules::edit(env, store, cache, context, passes::Stage::Order, &mut draft).await?;
    let found = rules::check(env, store, cache, context, checks::Stage::Observed, &draft).await?;
    draft.diagnostics.extend(found);
    rules::edit(env, store, cache, context, passes::Stage::Adjust, &mut draft).await?;

    // The operations, and what follows from them.
    let diagnostics = take(&mut draft.diagnostics);
    let mut plan = Box::pin(plan_apply(session, context, &draft, diagnostics)).await?;
    draft.operations = take(&mut plan.operations);
    rules::edit(env, store, cache, context, passes::Stage::Protect, &mut draft).await?;
    plan.diagnostics.extend(fail_on_errors(take(&mut draft.diagnostics))?);
    draft.harmless_inputs = empty_inputs::harmless(store, cache, instance, &draft).await?;
    plan.diagnostics
        .extend(rules::check(env, store, cache, context, checks::Stage::Operations, &draft).await?);
    rules::edit(env, store, cache, context, passes::Stage::Explain, &mut draft).await?;

    let Draft { desired, observed, operations, sizes, diagnostics, .. } = *draft;
    plan.diagnostics.extend(fail_on_errors(diagnostics)?);
    let plan = with_inputs(cache, fencing, context.options, Plan { operations, ..plan }, sizes, digest).await;
    Ok((plan, desired, observed))
}

/// Reads the existing resources, and fixes the machine sizes accordingly.
async fn observe(
    session: &Session,
    context: &Context<'_>,
    desired: Desired,
    known: &State,
    sizes: &Sizes,
) -> Result<ObservationResult, FlowError> {
    let Session { env, store, cache, .. } = session;
    let Context { instance, options, part, state, .. } = *context;
    let unobserved = [options.replace.as_slice(), &options.assume_empty].concat();
    let mut found = observe_part(env, store, desired, known, &unobserved, part).await;
    Box::pin(outage::advise(env, instance, &mut found.observed, state)).await;
    size::explain(instance, sizes.servers.as_ref(), &mut found.diagnostics);
    Box::pin(size::keep_manual_size(env, store, cache, instance, sizes, &mut found.desired, &found.observed))
        .await?;
    Ok(found)
}

/// Computes the operations, leaving out the deletion of objects that are still in use.
///
/// # Errors
/// Those of [`plan_operations`]; a fault if the cluster cannot list Jobs or pods.
async fn plan_apply(
    session: &Session,
    context: &Context<'_>,
    draft: &Draft<'_>,
    diagnostics: Vec<Diagnostic>,
) -> Result<Plan, FlowError> {
    let (options, Draft { desired, observed, known, .. }) = (context.options, draft);
    let plan_without = |postponed: &BTreeSet<Address>, diagnostics: Vec<Diagnostic>| {
        plan_operations(context, Purpose::Apply, desired, observed, &without(known, postponed), diagnostics)
            .map_err(FlowError::Diagnostics)
    };
    let is_obsolete = |address: &&Address| !desired.resources.contains_key(*address);
    let mut postponed: BTreeSet<Address> = options.postponed.iter().filter(is_obsolete).cloned().collect();
    let mut plan = plan_without(&postponed, diagnostics.clone())?;
    let mut fetcher =
        Fetcher::new(&session.env, &session.store, &session.cache, context.instance, context.state);
    let in_use = fetcher.run(|facts| objects_in_use::find(&plan, facts)).await?;
    if !in_use.is_empty() {
        postponed.extend(in_use.keys().cloned());
        plan = plan_without(&postponed, diagnostics.into_iter().chain(in_use.into_values()).collect())?;
    }
    Ok(plan)
}

/// Sets `keep` on records of objects that are marked to be kept, which older releases did not record, so that this
/// alone causes no change.
fn with_keep_flags(mut state: State) -> State {
    for record in state.resources.values_mut() {
        record.keep |= is_kept_on_removal(record);
    }
    state
}

/// Adds its inputs to the plan, so that a saved plan can be checked before it is applied.
async fn with_inputs(
    cache: &PlanCache,
    fencing: &FencingState,
    options: &PlanOptions,
    plan: Plan,
    sizes: Sizes,
    digest: Digest,
) -> Plan {
    let images = cache.images.resolved_tags().await;
    let Sizes { servers: machine, agents: agent } = sizes;
    Plan {
        ahead_of_active: options.ahead_of_active,
        as_standby: fencing.elsewhere.get().is_some(),
        images,
        machine,
        agent,
        wanted: Some(digest),
        rollback: options.revision.as_ref().map(|name| name.number),
        // A rollback's scope follows from its revision.
        only: plan.only.filter(|_| options.revision.is_none()),
        ..plan
    }
}

/// Returns the state without the `kept` records, which the planner would otherwise delete as orphans because they are
/// not desired.
fn without<'a>(state: &'a State, kept: &BTreeSet<Address>) -> Cow<'a, State> {
    if kept.is_empty() {
        return Cow::Borrowed(state);
    }
    let mut state = state.clone();
    state.resources.retain(|address, _| !kept.contains(address));
    Cow::Owned(state)
}

/// Adds to the state the resources, at a vendor or in the cluster, that an abandoned run had begun to create and that
/// are no longer desired. They are observed and deleted like other orphans. Desired ones are found by ownership labels
/// or name, or resumed.
fn with_abandoned_creates<'a>(state: Cow<'a, State>, instance: &str, desired: &Desired) -> Cow<'a, State> {
    let at_vendors = state.begun_records().filter(|(_, record)| record.driver != DRIVER);
    let all = at_vendors.chain(abandoned::records(&state, instance));
    let left: Vec<_> = all.filter(|(address, _)| !desired.resources.contains_key(address)).collect();
    if left.is_empty() {
        return state;
    }
    let mut state = state.into_owned();
    state.resources.extend(left);
    Cow::Owned(state)
}
