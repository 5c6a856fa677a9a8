//! Renders the application stack for one instance from the operator's parameters and those that honey supplies.

mod acme;
mod backups;
mod chart_capabilities;
mod chart_secrets;
mod components;
mod config_references;
mod derived_values;
pub(crate) mod empty_inputs;
mod fetch;
pub(crate) mod harmless_inputs;
mod image_overrides;
mod interrupt;
pub(crate) mod lease;
mod location;
pub mod proposal;
mod releases;
mod remote;
mod rendering;
mod secrets;
mod sources;
pub(crate) mod start_gate;
mod user_manifests;

use std::collections::{BTreeMap, BTreeSet};

use honey_config::{
    Config,
    schema::{Registry, Stack},
};
use honey_desired::{Placeholders, StackObject, StackObjects, cluster_label, pull_secret_name};
use honey_k8s_objects::{active_only, annotations, duplicates, images::image_fields, singleton};
use honey_model::{
    Active, Address, Diagnostic, ImageReference, Severity, State, codes,
    helm::{self, Release, Status},
    image::Host,
    kubernetes::{group_of, is_built_in_group},
    text::sanitise,
};
use honey_plan_rules::{Draft as CheckInput, checks::Stage, order, plan_options::PlanOptions};
use honey_ports::cluster::ObjectName;
use honey_stack::{Catalogue, RenderedObject};
use serde_json::{Value, json};

use components::PhasedObjects;
use fetch::fetch_sources;
use location::open;
use remote::restore_source_name;
use rendering::Rendering;

pub use fetch::unfetched_note;
pub use honey_plan_rules::EmptyInputs;

use crate::{
    Env, FencingState, FlowError, PlanCache, Session,
    epoch::EpochResponse,
    image::{
        cache::Resolved,
        follow, pin,
        placeholder::{self, ImageSelection},
        resolve, stable_references,
    },
    objects::recorded,
    phase::{
        desired::prepared::Prepared,
        rules,
        singleton::singleton_status::{name_of, singleton_instances},
    },
};

/// Kinds that are waited for until their pods are ready. Later phases wait for them only if their phase is a gate.
const WORKLOADS: &[&str] = &["Deployment", "StatefulSet", "DaemonSet"];
/// Kinds that later phases always wait for, even if their phase is not a gate.
const BLOCKING_KINDS: &[&str] = &["Job", "CustomResourceDefinition"];

/// The parameter that receives the instance's cluster label.
const LABEL_PARAMETER: &str = "cluster_label";

/// The inputs for rendering a stack.
pub struct RenderRequest<'a> {
    /// The looked-up inputs.
    pub prepared: &'a Prepared,
    /// The instance to render for.
    pub instance: &'a str,
    /// The active instance.
    pub active: &'a Active,
    /// The state of all instances.
    pub state: &'a State,
    /// Whether a standby gets the configured images instead of those that the active instance runs.
    pub ahead: bool,
}

/// A stack rendered for one instance.
#[derive(Clone, Debug, Default)]
pub struct Rendered {
    /// The objects by phase, or `None` if there is no stack.
    pub objects: Option<StackObjects>,
    /// Recorded objects that are not desired on this instance but are left alone.
    pub kept: BTreeSet<Address>,
    /// The names of Jobs that will run here because no completion is recorded.
    pub new_jobs: Vec<String>,
    /// The inputs that contribute no object.
    pub empty_inputs: EmptyInputs,
    /// Diagnostics that do not block the plan.
    pub diagnostics: Vec<Diagnostic>,
}

/// Renders the stack, removes what this instance must not run, and pins images to digests. Each image is resolved once
/// per run.
///
/// # Errors
/// Diagnostics, with file and line, for an invalid stack, secret or image; a fault of a registry.
pub async fn render(session: &Session, request: &RenderRequest<'_>) -> Result<Rendered, FlowError> {
    let Session { env, store, cache, fencing } = session;
    let Some(written) = &env.config.stack else { return Ok(Rendered::default()) };
    let stack = &fetch_sources(env, written).await?;
    let RenderRequest { instance, active, state, ahead, .. } = *request;
    let needed = &request.prepared.images;
    let named = |diagnostic| restore_source_name(diagnostic, &stack.source, &written.source);
    let catalogue = open(&stack.source, &env.base)
        .map_err(|found| FlowError::Diagnostics(found.into_iter().map(named).collect()))?;
    let catalogue = with_release_info(&env.config, stack, catalogue);
    let missing = missing_secrets(stack, &catalogue);
    if !missing.is_empty() {
        return Err(FlowError::Diagnostics(missing));
    }
    let Draft { ordered, hidden, named, releases, records, hooks, empty_inputs } =
        match Box::pin(draft(env, cache, stack, &catalogue, request)).await {
            Err(FlowError::Diagnostics(found))
                if found.iter().all(|one| one.code == codes::CHART_NEEDS_SECRETS) =>
            {
                return Ok(Rendered { diagnostics: found, ..Rendered::default() });
            }
            other => other?,
        };
    let PhasedObjects { mut phases, secrets_phase, objects: mut rendered, .. } = ordered;
    for entry in &mut rendered {
        duplicates::remove_from(&mut entry.object);
    }
    let options = PlanOptions::default();
    let context = rules::context(env, instance, state, active, &options);
    let placeholders = hidden.keys().map(String::as_str).collect();
    let checked = CheckInput { manifests: &rendered, placeholders, ..CheckInput::new(state) };
    let mut unknown = rules::check(env, store, cache, &context, Stage::Manifests, &checked).await?;
    user_manifests::mark_singletons(&mut rendered, &stack.singletons).map_err(FlowError::Diagnostics)?;
    let checked = CheckInput { manifests: &rendered, ..CheckInput::new(state) };
    unknown.extend(rules::check(env, store, cache, &context, Stage::Annotations, &checked).await?);
    let prefix = if catalogue.is_plain() { "" } else { components::PHASE_PREFIX };
    let input = order::Input { stack, prefix, releases: &releases, instance, state };
    let order_warnings = order::arrange(&mut rendered, &mut phases, &input);
    rendered.extend(records);
    // From here on the lease image is treated like any other: resolved, followed by standbys and pulled with its
    // registry's credentials.
    lease::add_program_image(&mut rendered, &env.config);
    let texts = pin::references(&rendered);
    let mut resolved = resolve::resolve(env, cache, needed, texts.iter().map(String::as_str)).await?;
    resolved.extend(named);
    pin::pin(&mut rendered, &resolved);
    if *needed == ImageSelection::All {
        // Images that already run need no registry lookup.
        let applied = env.config.instances.keys().flat_map(|name| recorded(state, name));
        let applied: BTreeSet<String> = applied.flat_map(image_fields).map(|place| place.text).collect();
        let new = texts.difference(&applied).map(String::as_str);
        resolved.extend(resolve::lookup_digests(env, cache, new).await);
    }
    stable_references::keep_references(&mut rendered, &follow::RunningImages::new(state, instance));
    // Completed Jobs are recorded with their digests, so this comes after pinning.
    let active_only::FilterOutcome { kept, new } =
        active_only::filter_for_instance(&mut rendered, instance, active, state);
    let new_jobs: Vec<String> = new.into_iter().filter(|job| !placeholder::occurs_in(job)).collect();
    let mut diagnostics: Vec<Diagnostic> =
        order_warnings.into_iter().filter(|_| active.may_run_singletons(instance)).chain(hooks).collect();
    if !active.may_run_singletons(instance) {
        diagnostics.extend(releases::standby_warning(&rendered, &releases, instance));
    }
    if let Some(leader) = follow::leader(active, instance) {
        let active_images = follow::RunningImages::new(state, leader);
        let mut different = follow::follow(&mut rendered, &active_images, ahead);
        different.retain(|one| !placeholder::occurs_in(&one.configured));
        diagnostics.extend(follow::report(instance, &active_images, &different, ahead));
        if !ahead {
            let runs = different.iter().map(|one| one.runs.as_str()).collect();
            diagnostics.extend(follow::missing_images_warning(
                instance,
                &active_images,
                &resolve::find_missing(env, cache, runs).await,
            ));
        }
    }
    secrets::store_values(env.ports.secrets.as_ref(), &env.config, &mut rendered, &hidden).await?;
    let (errors, warnings): (Vec<_>, Vec<_>) = pin::check(&rendered, &resolved, &stack.images)
        .into_iter()
        .partition(|diagnostic| diagnostic.severity == Severity::Error);
    if !errors.is_empty() {
        return Err(FlowError::Diagnostics(errors));
    }
    // The lease wraps the commands of the final images.
    let means = lease::lease_inputs(env, cache, &rendered).await;
    let is_parameter = |name: &str| catalogue.declaration().parameters.contains_key(name);
    lease::add_leases(&mut rendered, &env.config, instance, &means, is_parameter)
        .map_err(FlowError::Diagnostics)?;
    let gate_warnings = Box::pin(start_gate::add_gates(env, cache, &mut rendered, instance, state)).await;
    diagnostics.extend(gate_warnings.map_err(FlowError::rejected)?);
    diagnostics.extend(warnings);
    diagnostics.extend(unknown);
    if !state.is_built(instance) {
        let parameters = parameters(&env.config, stack, &catalogue, &BTreeMap::new(), request);
        diagnostics.extend(optional_secrets_note(stack, &catalogue, &parameters));
    }
    let has_singletons = rendered.iter().any(|entry| is_singleton(&entry.object, instance, active, state));
    let checked = CheckInput { manifests: &rendered, has_singletons, ..CheckInput::new(state) };
    diagnostics.extend(rules::check(env, store, cache, &context, Stage::Stack, &checked).await?);
    let places: Vec<String> = rendered.iter().map(RenderedObject::location).collect();
    let homes = rendered
        .iter()
        .enumerate()
        .filter_map(|(at, entry)| Some((at, entry.fallback_namespace.clone()?)))
        .collect();
    let hooks = rendered.iter().enumerate().filter_map(|(at, entry)| Some((at, entry.hook?))).collect();
    let components = rendered.iter().enumerate();
    let components = components.filter_map(|(at, entry)| Some((at, entry.component.clone()?))).collect();
    let mut objects: Vec<StackObject> =
        rendered.into_iter().map(|entry| object(entry, instance, active, state)).collect();
    if !active.may_run_singletons(instance) {
        honey_backup::skip_waits(objects.iter_mut().collect());
    }
    let mut lost = Box::pin(config_references::check_removed(env, stack, &objects, state, instance)).await;
    lost.extend(config_references::missing_keys(stack, &objects, &places));
    if !lost.is_empty() {
        return Err(FlowError::Diagnostics(lost));
    }
    register_singletons(fencing, &objects).await;
    let objects = StackObjects {
        phases,
        secrets_phase,
        objects,
        default_namespaces: homes,
        components,
        placeholders: hidden,
        releases,
        hooks,
        unordered_phase: Some(format!("{prefix}{}", honey_stack::WORKLOADS)),
    };
    Ok(Rendered { objects: Some(objects), kept, new_jobs, empty_inputs, diagnostics })
}

fn with_release_info(config: &Config, stack: &Stack, catalogue: Catalogue) -> Catalogue {
    let name = stack.release.as_ref().unwrap_or(&config.project.name);
    chart_capabilities::add_to(catalogue.with_release(name, &stack.namespace), &config.cluster.k3s)
}

/// The stack as rendered from the manifests and the configuration.
struct Draft {
    ordered: PhasedObjects,
    /// The placeholders that represent references from the parameters.
    hidden: Placeholders,
    /// The resolved images of the configuration.
    named: BTreeMap<String, Resolved>,
    releases: Vec<Release>,
    /// The records of `releases`.
    records: Vec<RenderedObject>,
    hooks: Option<Diagnostic>,
    empty_inputs: EmptyInputs,
}

async fn draft(
    env: &Env,
    cache: &PlanCache,
    stack: &Stack,
    catalogue: &Catalogue,
    request: &RenderRequest<'_>,
) -> Result<Draft, FlowError> {
    // Resolve digests before rendering, because templates use them in object names.
    let images = stack.images.values().map(String::as_str);
    let named = resolve::resolve(env, cache, &request.prepared.images, images).await?;
    let parameters = parameters(&env.config, stack, catalogue, &named, request);
    let mut main = Rendering::new(catalogue.clone(), parameters, None);
    let mut components =
        components::open_all(stack, &env.base, &env.config.cluster.k3s).map_err(FlowError::Diagnostics)?;
    let mut all: Vec<&mut Rendering> =
        std::iter::once(&mut main).chain(components.iter_mut().map(|one| &mut one.rendering)).collect();
    let renditions =
        sources::render(env, &mut all, request.prepared, request.state, request.instance).await?;
    let sources: Vec<&Rendering> =
        std::iter::once(&main).chain(components.iter().map(|component| &component.rendering)).collect();
    let (mut releases, mut records) = (Vec::new(), Vec::new());
    for (source, output) in
        sources.iter().zip(&renditions).filter(|(one, output)| sources::is_release(one, output))
    {
        if source.release.status != Status::Unrecorded {
            // A catalogue's output also changes with a cutover, which is not an upgrade.
            let objects = if source.catalogue.is_plain() { &output.objects[..] } else { &[] };
            records.push(releases::record(&source.release, objects));
        }
        releases.push(source.release.clone());
    }
    // Fetched sources are named as configured: their cache directory differs between machines.
    let empty_inputs = empty_inputs::collect(env.config.stack.as_ref().unwrap_or(stack), &renditions);
    let hooks = rendering::skipped_hooks_note(&renditions);
    let mut renditions = renditions.into_iter().map(|one| one.objects);
    let mut hidden: Placeholders = sources.iter().flat_map(|source| source.references.clone()).collect();
    let objects = renditions.next().unwrap_or_default();
    let images = image_overrides::unconsumed(&stack.images, catalogue, &main.parameters, &objects);
    let mut own = PhasedObjects::new(catalogue.declaration(), catalogue.is_plain(), objects);
    let components = components.iter().zip(renditions).map(|(component, objects)| component.ordered(objects));
    let acme = acme::component(&env.config, stack).map_err(FlowError::Diagnostics)?;
    let mut components: Vec<PhasedObjects> = components.chain(acme).collect();
    let others = components.iter_mut().flat_map(|component| &mut component.objects);
    image_overrides::apply_overrides(&mut own.objects, others, &images).map_err(FlowError::Diagnostics)?;
    let mut ordered = own.merge(components).map_err(FlowError::Diagnostics)?;
    let in_other_mode = || {
        let charts = sources.iter().filter(|source| source.catalogue.is_chart());
        let revision = |chart: &Rendering| if chart.release.is_upgrade() { 1 } else { 2 };
        charts
            .flat_map(|chart| chart.inspect(revision(chart), &interrupt::for_session(env)).objects)
            .collect()
    };
    user_manifests::mark_migrations(&mut ordered.objects, &stack.migrations, in_other_mode)
        .map_err(FlowError::Diagnostics)?;
    hidden.extend(
        backups::add(&env.config, stack, &mut ordered, request.instance).map_err(FlowError::Diagnostics)?,
    );
    let component_namespaces = stack.components.values().filter_map(|component| component.namespace.as_ref());
    let secret_namespaces = stack.secrets.values().filter_map(|secret| secret.namespace.as_ref());
    for namespace in [&stack.namespace].into_iter().chain(component_namespaces).chain(secret_namespaces) {
        user_manifests::add_namespace(&mut ordered.objects, namespace);
    }
    Ok(Draft { ordered, hidden, named, releases, records, hooks, empty_inputs })
}

/// Returns whether the stack's objects carry their instance's label. It is the only difference between instances, apart
/// from lease and start gate names and active-only objects.
///
/// # Errors
/// Diagnostics if the stack cannot be read.
pub(crate) async fn has_label(env: &Env) -> Result<bool, FlowError> {
    let Some(stack) =
        env.config.stack.as_ref().filter(|stack| !stack.parameters.contains_key(LABEL_PARAMETER))
    else {
        return Ok(false);
    };
    let stack = fetch_sources(env, stack).await?;
    let catalogue = open(&stack.source, &env.base).map_err(FlowError::Diagnostics)?;
    Ok(catalogue.declaration().parameters.contains_key(LABEL_PARAMETER))
}

/// Returns the volumes that the stack's catalogue lets a cutover leave behind. Empty if the stack cannot be read.
pub(crate) async fn disposable_volumes(env: &Env) -> Vec<String> {
    let Some(stack) = &env.config.stack else { return Vec::new() };
    let source =
        fetch_sources(env, stack).await.map_or_else(|_| stack.source.clone(), |one| one.source.clone());
    open(&source, &env.base).map(|one| one.declaration().disposable_volumes.clone()).unwrap_or_default()
}

/// Returns the operator's parameters combined with those that honey supplies.
fn parameters(
    config: &Config,
    stack: &Stack,
    catalogue: &Catalogue,
    named: &BTreeMap<String, Resolved>,
    request: &RenderRequest<'_>,
) -> BTreeMap<String, Value> {
    let declared = &catalogue.declaration().parameters;
    let mut parameters: BTreeMap<String, Value> =
        stack.parameters.iter().map(|(name, value)| (name.clone(), value.clone())).collect();
    for (name, value) in builtin_parameters(config, stack, named, request) {
        if declared.contains_key(name) {
            parameters.entry(name.to_owned()).or_insert(value);
        }
    }
    // The operator cannot override this: it follows from which instance is active.
    if declared.contains_key("singleton_replicas") {
        let replicas = u32::from(request.active.may_run_singletons(request.instance));
        parameters.insert("singleton_replicas".to_owned(), json!(replicas));
    }
    parameters
}

fn builtin_parameters<'a>(
    config: &Config,
    stack: &Stack,
    resolved: &BTreeMap<String, Resolved>,
    request: &RenderRequest<'_>,
) -> Vec<(&'a str, Value)> {
    let pinned = |reference: &String| match resolved.get(reference) {
        Some(Resolved::Pinned { image, .. }) => image.clone(),
        _ => reference.clone(),
    };
    let images: BTreeMap<&String, String> =
        stack.images.iter().map(|(workload, reference)| (workload, pinned(reference))).collect();
    let secrets: Vec<&String> = stack.secrets.keys().collect();
    let mut known = vec![
        ("namespace", json!(stack.namespace)),
        ("given_secrets", json!(secrets)),
        (LABEL_PARAMETER, json!(cluster_label(config, request.instance))),
        (image_overrides::PARAMETER, json!(images)),
    ];
    if let Some(dns) = &config.dns {
        known.push(("domain", json!(dns.zone)));
        known.push(("proxied", json!(dns.proxied)));
    }
    if let Some(tls) = &config.tls {
        known.push(("tls_secret", json!(tls.secret)));
    }
    let pulls = pull_secret(config, stack);
    known.extend(pulls.map(|name| ("pull_secret", json!(name))));
    if let Some(edge) = &request.prepared.edge {
        let ranges: Vec<&String> = edge.ipv4.iter().chain(&edge.ipv6).collect();
        known.push(("edge_ranges", json!(ranges)));
    }
    known
}

/// Returns the name of the pull secret for the registry of the stack's own images, or `None` if it has no credentials.
fn pull_secret(config: &Config, stack: &Stack) -> Option<String> {
    let images = stack.images.values().filter_map(|image| ImageReference::parse(image).ok());
    let hosts: BTreeSet<Host> = images.map(|image| image.host().clone()).collect();
    let hosts_images =
        |registry: &Registry| Host::parse(&registry.host).is_ok_and(|host| hosts.contains(&host));
    let mut accounts = config.registries.iter().filter(|(_, registry)| registry.account().is_some());
    accounts.find(|(_, registry)| hosts_images(registry)).map(|(name, _)| pull_secret_name(name))
}

/// Converts a rendered object for `instance`. A singleton is stopped on a standby regardless of the catalogue, and so
/// is a former singleton until the active instance has applied that change.
pub(crate) fn object(entry: RenderedObject, instance: &str, active: &Active, state: &State) -> StackObject {
    let mut object = entry.object;
    let singleton = is_singleton(&object, instance, active, state);
    if singleton && !active.may_run_singletons(instance) {
        singleton::stop(&mut object);
    }
    let kind = object["kind"].as_str().unwrap_or_default();
    let is_workload = WORKLOADS.contains(&kind);
    let is_slow = is_workload || entry.gate && takes_time(&object);
    let wait = BLOCKING_KINDS.contains(&kind)
        || helm::is_task(&object)
        || is_slow && (singleton || !annotations::skips_readiness_wait(&object));
    StackObject { phase: entry.phase, wait, gate: entry.gate || !is_workload, singleton, object }
}

/// Returns whether a non-workload object may take time to become ready: a claim needs a volume, a load balancer needs
/// an address, and a custom resource reports conditions.
fn takes_time(object: &Value) -> bool {
    let text = |field: &str| object[field].as_str().unwrap_or_default();
    match text("kind") {
        "Pod" | "PersistentVolumeClaim" => true,
        "Service" => object["spec"]["type"] == "LoadBalancer",
        // Its ACME challenge may need the public DNS records, which come later and never point to a standby.
        "Certificate" => false,
        _ => !is_built_in_group(group_of(text("apiVersion"))),
    }
}

/// Returns whether `instance` treats the object as a singleton.
fn is_singleton(object: &Value, instance: &str, active: &Active, state: &State) -> bool {
    singleton::is_movable(object) || is_singleton_on_active(object, instance, active, state)
}

/// Returns whether the active instance runs the object as a singleton and it is not explicitly allowed to run twice.
fn is_singleton_on_active(object: &Value, instance: &str, active: &Active, state: &State) -> bool {
    let Active::Instance { name: leader, .. } = active else { return false };
    leader != instance
        && !singleton::is_opted_out(object)
        && singleton_instances(state, object).any(|instance| instance == leader)
}

/// Registers the stack's singletons so that later cluster queries include them, even if honey did not start them.
pub(crate) async fn register_singletons(
    fencing: &FencingState,
    objects: impl IntoIterator<Item = &StackObject>,
) {
    let singletons = objects.into_iter().filter(|one| one.singleton);
    let names: BTreeSet<ObjectName> = singletons.filter_map(|one| name_of(&one.object)).collect();
    if !names.is_empty() && fencing.singletons.set(names).is_ok() {
        fencing
            .heard
            .lock()
            .await
            .retain(|_, (_, response)| !matches!(response, EpochResponse::Reported { .. }));
    }
}

/// Reports secrets that the stack requires and the configuration lacks or, if there are none, missing keys that pods
/// read. Queries no cluster, and a registry only for a source that has not been fetched yet.
///
/// # Errors
/// Diagnostics if the stack cannot be read or rendered.
pub(crate) async fn check_secrets(
    env: &Env,
    cache: &PlanCache,
    instance: &str,
) -> Result<Vec<Diagnostic>, FlowError> {
    let Some(stack) = &env.config.stack else { return Ok(Vec::new()) };
    let stack = &fetch_sources(env, stack).await?;
    let catalogue = open(&stack.source, &env.base).map_err(FlowError::Diagnostics)?;
    let catalogue = with_release_info(&env.config, stack, catalogue);
    let missing = missing_secrets(stack, &catalogue);
    if !missing.is_empty() || env.config.instances.is_empty() {
        return Ok(missing);
    }
    let (prepared, state) = (Prepared::with_placeholders(BTreeSet::new(), 1), State::empty(""));
    let active = &Active::NoInstance;
    let request = RenderRequest { prepared: &prepared, instance, active, state: &state, ahead: false };
    let rendered = draft(env, cache, stack, &catalogue, &request).await?.ordered.objects;
    let places: Vec<String> = rendered.iter().map(RenderedObject::location).collect();
    let objects: Vec<StackObject> =
        rendered.into_iter().map(|entry| object(entry, instance, active, &state)).collect();
    Ok(config_references::missing_keys(stack, &objects, &places))
}

/// Reports missing required secrets and keys, without which a workload would crash-loop.
fn missing_secrets(stack: &Stack, catalogue: &Catalogue) -> Vec<Diagnostic> {
    let expected = catalogue.declaration().secrets.iter().filter(|secret| !secret.optional);
    let mut missing = Vec::new();
    for secret in expected {
        let at = format!("stack.secrets.{}", secret.name);
        let Some(given) = stack.secrets.get(&secret.name) else {
            let text = format!("the stack needs the secret `{}`: {}", secret.name, secret.description);
            missing.push(
                Diagnostic::error(codes::STACK_LACKS_SECRET, text)
                    .with_help(format!("add `[{at}]`"))
                    .at("stack.secrets"),
            );
            continue;
        };
        for key in secret.keys.iter().filter(|key| !given.data.contains_key(*key)) {
            let text = format!("the secret `{}` lacks the key `{key}`", secret.name);
            missing.push(
                Diagnostic::error(codes::STACK_LACKS_SECRET, text)
                    .with_help(format!("add it to `[{at}.data]`"))
                    .at(at.clone()),
            );
        }
    }
    missing
}

/// Returns a note that lists the optional secrets that are not configured. It is shown only once, since this is not a
/// problem.
fn optional_secrets_note(
    stack: &Stack,
    catalogue: &Catalogue,
    parameters: &BTreeMap<String, Value>,
) -> Option<Diagnostic> {
    let optional = catalogue.declaration().secrets.iter().filter(|secret| secret.optional);
    let left = optional.filter(|secret| {
        let used = secret.parameter.as_ref().and_then(|name| parameters.get(name));
        let is_other = used.is_some_and(|used| *used != "" && *used != secret.name);
        !is_other && !stack.secrets.contains_key(&secret.name)
    });
    let left: Vec<String> =
        left.map(|secret| format!("`{}` ({})", secret.name, secret.description)).collect();
    let text = format!(
        "the stack is deployed without these optional secrets, which are not configured: {}",
        left.join(", ")
    );
    let warning = Diagnostic::warning(codes::STACK_PART_OMITTED, sanitise(&text, 800)).at("stack.secrets");
    (!left.is_empty()).then_some(Diagnostic { severity: Severity::Note, ..warning })
}
