//! Numbered revisions of an instance's applied stack, and rollback to an older one.

mod desired;
mod difference;
mod missing_secrets;
mod secrets;
mod target;
mod warnings;

use honey_desired::{cluster_label, recorded_stack, start_gate_name};
use honey_k8s_objects::lease;
use honey_model::{
    Active, Diagnostic, Fault, RecordedObject, RecordedStack, Revision, State, codes, revision::RevisionName,
};
use serde_json::Value;

use crate::{Env, FlowError, PlanCache, Store, phase::state::abandoned, stack::has_label};

pub(crate) use desired::build_desired;
pub use difference::difference;
pub(crate) use missing_secrets::check_missing_secrets;
pub(crate) use secrets::unrestorable_secrets;
pub(crate) use warnings::rollback_warnings;

/// Returns an instance's stack as the state records it.
pub(crate) async fn current(env: &Env, state: &State, instance: &str) -> Result<RecordedStack, Fault> {
    let key = env.ports.secrets.fingerprint_key().await?;
    Ok(recorded_stack(state, instance, &key))
}

/// Saves an instance's current stack as a revision and returns its number, unless it equals the newest. `restores` is
/// the revision that a rollback restored. The caller must hold the state lock, with no run unfinished.
///
/// # Errors
/// Fails if the state backend cannot be read or written.
pub async fn save(
    env: &Env,
    store: &Store,
    cache: &PlanCache,
    instance: &str,
    why: &str,
    restores: Option<u64>,
) -> Result<Option<u64>, Fault> {
    let state = store.shared_state().await?;
    if !state.is_built(instance) {
        return Ok(None);
    }
    let stack = current(env, &state, instance).await?;
    let backend = store.backend.as_ref();
    let last = backend.revisions(instance).await?.first().copied();
    let newest = match last {
        Some(number) => backend.revision(instance, number).await?,
        None => None,
    };
    let is_new = newest.map_or(!stack.is_empty(), |newest| !newest.stack.is_same(&stack));
    if !is_new {
        return Ok(None);
    }
    let number = last.unwrap_or_default() + 1;
    let (instance, why) = (instance.to_owned(), why.to_owned());
    let (honey, empty_inputs) = (env.honey.clone(), cache.harmless_inputs.get(&instance));
    backend
        .save_revision(Revision {
            instance,
            number,
            honey,
            why,
            restores,
            stack,
            empty_inputs,
            ..Revision::default()
        })
        .await?;
    Ok(Some(number))
}

/// Loads a revision of an instance.
///
/// # Errors
/// HNY0920 if it is not retained.
pub(crate) async fn load(store: &Store, instance: &str, number: u64) -> Result<Revision, FlowError> {
    let backend = &store.backend;
    match backend.revision(instance, number).await? {
        Some(revision) => Ok(revision),
        None => Err(no_revision_error(
            format!("`{instance}` has no revision {number}"),
            &backend.revisions(instance).await?,
        )),
    }
}

/// Returns the default rollback target: the revision before the one that the instance runs.
///
/// # Errors
/// HNY0920 if there is none.
pub(crate) async fn before_current(env: &Env, store: &Store, instance: &str) -> Result<u64, FlowError> {
    let state = store.state().await?;
    let now = current(env, &state, instance).await?;
    let kept = load_all(store, instance).await?;
    target::earlier(&kept, &now, state.rolled_back.get(instance).copied()).ok_or_else(|| {
        let numbers: Vec<u64> = kept.iter().map(|revision| revision.number).collect();
        no_revision_error(format!("`{instance}` has no revision before the one that it runs"), &numbers)
    })
}

/// Returns the revision that ran before an abandoned apply whose changes are unrecorded, so that the revision still
/// appears to run. Returns `None` if no such changes can exist.
///
/// # Errors
/// Fails if the state backend cannot be read.
pub(crate) async fn before_abandoned(env: &Env, store: &Store, instance: &str) -> Result<Option<u64>, Fault> {
    let state = store.state().await?;
    // An abandoned rollback is completed instead.
    if state.rolled_back.contains_key(instance) || !abandoned::has_objects(&state, instance) {
        return Ok(None);
    }
    let now = current(env, &state, instance).await?;
    let newest = load_all(store, instance).await?.into_iter().next();
    Ok(newest.filter(|newest| newest.stack.is_satisfied_by(&now)).map(|newest| newest.number))
}

/// Returns the revision before `number`, or `None` if it is the oldest. A rollback's revision counts as the one that it
/// restored.
///
/// # Errors
/// Fails if the state backend cannot be read.
pub(crate) async fn before(store: &Store, instance: &str, number: u64) -> Result<Option<u64>, Fault> {
    let kept = load_all(store, instance).await?;
    let first = target::original_number(&kept, number);
    Ok(kept.iter().map(|revision| revision.number).find(|earlier| *earlier < first))
}

/// Loads all retained revisions of an instance, newest first.
async fn load_all(store: &Store, instance: &str) -> Result<Vec<Revision>, Fault> {
    let backend = &store.backend;
    let mut kept = Vec::new();
    for number in backend.revisions(instance).await? {
        kept.extend(backend.revision(instance, number).await?);
    }
    Ok(kept)
}

/// Adapts a revision's stack from the instance `source` to `instance`: its addresses, cluster label and lease names.
///
/// # Errors
/// Diagnostics if the stack's source, which determines whether objects have a label, cannot be read.
pub(crate) async fn adapt_to_instance(
    env: &Env,
    stack: RecordedStack,
    source: &str,
    instance: &str,
) -> Result<RecordedStack, FlowError> {
    if source == instance {
        return Ok(stack);
    }
    let mut stack = stack.with_scope(instance);
    if let Some(name) = start_gate_name(&env.config, instance) {
        stack.objects.values_mut().for_each(|recorded| lease::set_dns_name(&mut recorded.object, &name));
    }
    stack
        .objects
        .values_mut()
        .for_each(|recorded| honey_backup::set_instance(&mut recorded.object, instance));
    if has_label(env).await? {
        let label = |instance| cluster_label(&env.config, instance);
        let (theirs, ours) = (label(source), label(instance));
        let is_name = |recorded: &RecordedObject| {
            ["name", "namespace"].iter().any(|field| recorded.object["metadata"][*field] == theirs.as_str())
        };
        if stack.objects.values().any(is_name) {
            let text = format!(
                "`{theirs}` is ambiguous: it is both the cluster label of `{source}` and the name of an object or namespace"
            );
            let help =
                format!("set a distinct `cluster-label` under [instances.{source}] and run `honey apply`");
            return Err(FlowError::rejected(
                Diagnostic::error(codes::STACK_ROLLED_BACK, text).with_help(help),
            ));
        }
        stack.objects.values_mut().for_each(|recorded| relabel(&mut recorded.object, &theirs, &ours));
    }
    Ok(stack)
}

/// Replaces one instance's label with another's in all strings, as a whole word only.
fn relabel(value: &mut Value, theirs: &str, ours: &str) {
    match value {
        Value::String(text) => *text = replace_word(text, theirs, ours),
        Value::Array(items) => items.iter_mut().for_each(|item| relabel(item, theirs, ours)),
        Value::Object(fields) => fields.values_mut().for_each(|inner| relabel(inner, theirs, ours)),
        _ => {}
    }
}

pub(crate) fn replace_word(text: &str, theirs: &str, ours: &str) -> String {
    let is_word_char =
        |next: Option<char>| next.is_some_and(|next| next.is_alphanumeric() || "-_.".contains(next));
    let (mut whole, mut from) = (String::with_capacity(text.len()), 0);
    for (at, found) in text.match_indices(theirs) {
        let is_word = !is_word_char(text[..at].chars().next_back())
            && !is_word_char(text[at + found.len()..].chars().next());
        whole.push_str(&text[from..at]);
        whole.push_str(if is_word { ours } else { found });
        from = at + found.len();
    }
    whole + &text[from..]
}

/// Returns the revision that standbys follow if the active instance was rolled back, leaving the configuration ahead of
/// production. Returns `None` otherwise, or if `instance` is the active one.
///
/// # Errors
/// HNY0663 if an abandoned rollback left the active instance between revisions.
pub async fn to_follow(env: &Env, store: &Store, instance: &str) -> Result<Option<RevisionName>, FlowError> {
    let state = store.state().await?;
    let Active::Instance { name, .. } = &state.active else { return Ok(None) };
    if name == instance || !state.rolled_back.contains_key(name) {
        return Ok(None);
    }
    if let Some(number) = running_newest(env, store, &state, name).await? {
        return Ok(Some(RevisionName { instance: name.clone(), number }));
    }
    let text = format!("a rollback of `{name}` was abandoned midway, so it matches no revision");
    let help = format!("finish it with `honey rollback --provider {name}`; the standby can then follow");
    Err(FlowError::rejected(Diagnostic::error(codes::STACK_ROLLED_BACK, text).with_help(help)))
}

/// Returns an instance's newest revision if it runs exactly that; `None` after a partly applied, abandoned run.
///
/// # Errors
/// HNY0920 if the revision cannot be read.
pub(crate) async fn running_newest(
    env: &Env,
    store: &Store,
    state: &State,
    instance: &str,
) -> Result<Option<u64>, FlowError> {
    let newest = store.backend.revisions(instance).await?.first().copied();
    let Some(number) = newest else { return Ok(None) };
    let now = current(env, state, instance).await?;
    let runs = load(store, instance, number).await?.stack.is_satisfied_by(&now);
    Ok(runs.then_some(number))
}

/// Returns the instance's own older revision that it runs again after following another instance's.
///
/// # Errors
/// Fails if the state backend cannot be read.
pub(crate) async fn find_running(env: &Env, store: &Store, instance: &str) -> Result<Option<u64>, Fault> {
    let now = current(env, &store.state().await?, instance).await?;
    let kept = load_all(store, instance).await?;
    Ok(kept.iter().find(|revision| revision.stack.is_satisfied_by(&now)).map(|revision| revision.number))
}

fn no_revision_error(text: String, kept: &[u64]) -> FlowError {
    let help = match kept {
        [] => "the first `honey apply` that changes its stack creates one".to_owned(),
        [only] => format!("only revision {only} exists; see `honey history`"),
        [newest, .., oldest] => {
            format!("revisions {oldest} to {newest} exist; see `honey history`")
        }
    };
    FlowError::rejected(Diagnostic::error(codes::NO_SUCH_REVISION, text).with_help(help))
}

#[cfg(test)]
mod tests {
    #[test]
    fn label_is_replaced_only_as_a_whole_word() {
        let put = |text| super::replace_word(text, "shop", "spare");
        assert_eq!(
            put("cluster: \"shop\"\nurl: shop-api.shop.svc"),
            "cluster: \"spare\"\nurl: shop-api.shop.svc"
        );
        assert_eq!(put("workshop shop"), "workshop spare");
    }
}
