//! Looks up the desired state's inputs other than the configuration: the edge's IP ranges, key files, and the rendered
//! stack with its images pinned to digests. Read-only.

use std::collections::BTreeSet;

use honey_config::schema::WebAccess;
use honey_desired as lower;
use honey_desired::spec::Network;
use honey_model::{Active, Address, Desired, Diagnostic, Fault, MACHINE, Resource, State};
use honey_ports::capability::EdgeRanges;
use serde_json::Value;

use crate::{
    Env, FlowError, PlanCache, Session, Store,
    image::{self, placeholder::ImageSelection},
    phase::{
        capability::capability,
        desired::{
            build::{Lookups, build_desired, operator_key},
            k3s_lists,
            kind_scopes::scopes,
            machine_order::Sizes,
            prepared::Prepared,
        },
        failover::{fenced_instance::is_fenced, start_gate},
        machine::size,
    },
    stack,
};

/// An instance's desired state and the by-products of building it.
#[derive(Clone, Debug)]
pub struct DesiredBuild {
    /// The desired state.
    pub desired: Desired,
    /// Recorded resources that are not desired but are left alone instead of being treated as orphans.
    pub kept: BTreeSet<Address>,
    /// The names of Jobs that will run because no completion is recorded.
    pub new_jobs: Vec<String>,
    /// The inputs of the stack that contribute no object.
    pub empty_inputs: stack::EmptyInputs,
    /// Diagnostics that do not block the plan.
    pub diagnostics: Vec<Diagnostic>,
    /// The chosen sizes of machines that have no configured size.
    pub sizes: Sizes,
}

/// Performs the lookups once per run. `image::resolve` caches the images.
///
/// # Errors
/// A fault of the plugin that provides the edge's IP ranges.
pub async fn prepare(env: &Env, cache: &PlanCache) -> Result<Prepared, FlowError> {
    cache.prepared.get_or_try_init(|| gather(env, cache)).await.cloned()
}

async fn gather(env: &Env, cache: &PlanCache) -> Result<Prepared, FlowError> {
    // Configured images are known before rendering, so both lookups run concurrently.
    let named = env.config.stack.iter().flat_map(|stack| stack.images.values().map(String::as_str));
    let (edge, _) =
        futures::try_join!(edge(env), image::resolve::resolve(env, cache, &ImageSelection::All, named))?;
    Ok(Prepared { edge, images: ImageSelection::All, ..Prepared::default() })
}

/// Builds the desired state, even if no instance is configured: shared resources and values need none.
pub(crate) async fn build_any(
    session: &Session,
    prepared: &Prepared,
    instance: &str,
    active: &Active,
    state: &State,
    ahead: bool,
) -> Result<DesiredBuild, FlowError> {
    if session.env.config.instances.is_empty() {
        let desired = lower::build_shared(&session.env.config).map_err(FlowError::Diagnostics)?;
        return Ok(DesiredBuild {
            desired,
            kept: BTreeSet::new(),
            new_jobs: Vec::new(),
            empty_inputs: stack::EmptyInputs::new(),
            diagnostics: Vec::new(),
            sizes: Sizes::default(),
        });
    }
    desired(session, prepared, instance, active, state, ahead).await
}

/// Builds the desired state of an instance. A standby follows what `state` records for the active instance, unless
/// `ahead` is set.
///
/// # Errors
/// Diagnostics for an invalid configuration, stack or size; a fault of a vendor or registry.
pub async fn desired(
    session: &Session,
    prepared: &Prepared,
    instance: &str,
    active: &Active,
    state: &State,
    ahead: bool,
) -> Result<DesiredBuild, FlowError> {
    let Session { env, store, cache, .. } = session;
    let key = operator_key(env).await?;
    let request = stack::RenderRequest { prepared, instance, active, state, ahead };
    let stack::Rendered { objects, mut kept, new_jobs, empty_inputs, mut diagnostics } =
        stack::render(session, &request).await?;
    diagnostics.extend(Box::pin(image::at_risk::check(env, store, cache, state)).await);
    let scopes = scopes(env, instance, state, objects.as_ref()).await;
    let sizes = size::choose(env, store, cache, instance, state).await?;
    let lookups = Lookups {
        ssh_public_key: key.as_deref(),
        edge: prepared.edge.as_ref(),
        stack: objects.as_ref(),
        scopes: Some(&scopes),
        sizes: Some(&sizes),
        fenced: is_fenced(state, instance) && start_gate::is_closed(state, instance),
    };
    let mut desired = build_desired(env, instance, active, lookups)?;
    k3s_lists::keep_order(&mut desired, state);
    kept.extend(honey_plan_rules::releases::finished_hooks(&desired, state, instance));
    kept.extend(networks_in_use(&desired, state));
    Ok(DesiredBuild { desired, kept, new_jobs, empty_inputs, diagnostics, sizes })
}

/// Returns the networks that honey created and that the configuration now refers to by name or id instead of requesting
/// one. The machines still use them.
fn networks_in_use(desired: &Desired, state: &State) -> Vec<Address> {
    let named =
        desired.resources.values().filter(|one| one.kind == MACHINE).map(|one| &one.desired["network"]);
    let named: BTreeSet<&str> = named.filter_map(Value::as_str).collect();
    let is_named = |record: &honey_model::Record| {
        named.contains(record.id.as_str())
            || Network::name_of(&record.attributes).as_str().is_some_and(|name| named.contains(name))
    };
    let created =
        state.resources.iter().filter(|(_, record)| record.kind == lower::spec::NETWORK && is_named(record));
    created
        .filter(|(address, _)| !desired.resources.contains_key(*address))
        .map(|(address, _)| address.clone())
        .collect()
}

/// Returns an instance's machines as they would be ordered, which suffices to price them.
pub(crate) async fn machines(
    env: &Env,
    store: &Store,
    cache: &PlanCache,
    instance: &str,
    state: &State,
) -> Result<Vec<Resource>, FlowError> {
    let sizes = size::choose(env, store, cache, instance, state).await?;
    let lookups = Lookups { sizes: Some(&sizes), ..Lookups::default() };
    let desired = build_desired(env, instance, &Active::NoInstance, lookups)?;
    Ok(desired.resources.into_values().filter(|resource| resource.kind == MACHINE).collect())
}

async fn edge(env: &Env) -> Result<Option<EdgeRanges>, Fault> {
    let is_edge_only = env.config.cluster.firewall.web == WebAccess::Edge;
    let plugin = env.config.dns.as_ref().map(|dns| dns.plugin.as_str());
    let Some(plugin) = plugin else { return Ok(None) };
    let plugin = capability(env, plugin)?;
    if !plugin.supports("edge-ranges") {
        return Ok(None);
    }
    let needed = is_edge_only || env.config.stack.is_some();
    if !needed {
        return Ok(None);
    }
    let address = Address::from_segments(&["dns", "edge-ranges"]);
    let mut ranges = plugin.edge_ranges(&env.read_context(&address)).await?;
    ranges.ipv4.sort();
    ranges.ipv6.sort();
    Ok(Some(ranges))
}
