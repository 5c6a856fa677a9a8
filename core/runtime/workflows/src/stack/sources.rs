//! Renders the sources of a stack with what charts need from outside: their revisions and their secrets.

use honey_config::Part;
use honey_connections::connect::secret_name;
use honey_model::{
    Diagnostic, Fault, Secret, State, codes,
    helm::{self, Release, Status},
};
use honey_stack::RenderOutput;
use serde_json::json;

use super::{
    chart_secrets::ChartSecret,
    interrupt, releases,
    rendering::{self, Rendering},
};
use crate::{Env, FlowError, phase::desired::prepared::Prepared};

/// Returns whether a source with this output is a Helm release.
pub(super) fn is_release(source: &Rendering, output: &RenderOutput) -> bool {
    source.catalogue.is_chart() || output.objects.iter().any(|entry| helm::is_hook(&entry.object))
}

/// Renders `sources`, of which the first is the stack's own, and updates the `release` of each.
pub(super) async fn render(
    env: &Env,
    sources: &mut [&mut Rendering],
    prepared: &Prepared,
    state: &State,
    instance: &str,
) -> Result<Vec<RenderOutput>, FlowError> {
    let known = |release: &Release| {
        let planned = prepared.releases.iter().find(|one| one.component == release.component);
        planned.cloned().or_else(|| releases::recorded(release, state, instance))
    };
    for source in sources.iter_mut() {
        source.secrets = read_secrets(env, source).await?;
        if let Some(release) = known(&source.release) {
            source.release = release;
        }
    }
    let outputs = render_once(env, sources, prepared).await?;
    let mut is_final = true;
    for (source, output) in sources.iter_mut().zip(&outputs) {
        is_final &= !generate_needed(env, source, output).await?;
        if !is_release(source, output) || known(&source.release).is_some() || !state.is_built(instance) {
            continue;
        }
        if releases::predates_record(&output.objects, state, instance) {
            source.release.status = Status::Unrecorded;
        } else if let Some(release) = releases::in_cluster(env, &source.release, instance).await? {
            (source.release, is_final) = (release, false);
        } else if releases::was_taken_over(&output.objects, state, instance) {
            (source.release.revision, is_final) = (2, false);
        }
    }
    if is_final { Ok(outputs) } else { render_once(env, sources, prepared).await }
}

async fn render_once(
    env: &Env,
    sources: &[&mut Rendering],
    prepared: &Prepared,
) -> Result<Vec<RenderOutput>, FlowError> {
    let samples = |source: &Rendering| source.secrets.iter().filter(|secret| secret.is_sample).count();
    let inputs =
        sources.iter().map(|one| json!([one.parameters, one.release.revision, samples(one)])).collect();
    let outputs =
        prepared.render_cached(&inputs, || rendering::render(sources, &interrupt::for_session(env)));
    interrupt::check(env)?;
    let errors = match outputs {
        Ok(outputs) => return Ok(outputs),
        Err(errors) => errors,
    };
    // A chart that rejects the placeholder of a missing secret would hide the cause.
    for (_, name) in sources.iter().flat_map(|source| configured_secrets(env, source)).collect::<Vec<_>>() {
        env.ports.secrets.check(&secret_name(name)?, true).await?;
    }
    let has_samples = env.is_offline && sources.iter().any(|source| samples(source) > 0);
    let explain = |error: Diagnostic| match has_samples && error.code == codes::STACK_NOT_RENDERED {
        true => {
            let text =
                format!("the stack was not checked: with samples in place of its secrets, {}", error.summary);
            Diagnostic::warning(codes::CHART_NEEDS_SECRETS, text).with_help("run `honey plan`").at("stack")
        }
        false => error,
    };
    Err(FlowError::Diagnostics(errors.into_iter().map(explain).collect()))
}

/// Returns the placeholder and name of each secret of `[secrets]` in a chart's values. A secret that a vendor issues
/// stays a placeholder, because the same apply may issue it.
fn configured_secrets<'a>(env: &Env, source: &'a Rendering) -> Vec<(&'a String, &'a String)> {
    let references = source.references.iter().filter(|_| source.catalogue.is_chart());
    let secrets = references.filter_map(|(placeholder, part)| match part {
        Part::Secret { name } if env.config.secrets.contains_key(name) => Some((placeholder, name)),
        _ => None,
    });
    secrets.collect()
}

/// Reads a chart's secrets. It generates none: if the state was lost, their values may still be in the cluster.
async fn read_secrets(env: &Env, source: &Rendering) -> Result<Vec<ChartSecret>, Fault> {
    let (store, mut all) = (&env.ports.secrets, Vec::new());
    for (placeholder, name) in configured_secrets(env, source) {
        let key = secret_name(name)?;
        let is_sample = env.is_offline || !store.exists(&key).await;
        let value = match is_sample {
            true if env.is_offline => Some(Secret::new(format!("Sample{:x>26}", all.len()))),
            true => store.generate(&key).await?,
            false => Some(store.get(&key).await?),
        };
        if let Some(value) = value.filter(|value| value.expose_str().is_some()) {
            all.push(ChartSecret { name: name.clone(), placeholder: placeholder.clone(), value, is_sample });
        }
    }
    Ok(all)
}

/// Generates the secrets from whose samples the chart has computed something. Returns whether there were any.
async fn generate_needed(env: &Env, source: &mut Rendering, output: &RenderOutput) -> Result<bool, Fault> {
    let needed: Vec<&String> =
        output.objects.iter().flat_map(|entry| entry.derived.values().flatten()).collect();
    let mut has_generated = false;
    for secret in &mut source.secrets {
        if secret.is_sample && !env.is_offline && needed.contains(&&secret.name) {
            secret.value = env.ports.secrets.get(&secret_name(&secret.name)?).await?;
            (secret.is_sample, has_generated) = (false, true);
        }
    }
    Ok(has_generated)
}
