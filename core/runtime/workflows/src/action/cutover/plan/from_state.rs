//! Derives the source and the singletons of a move from the state.

use honey_backup::Volume;
use honey_config::Config;
use honey_k8s_objects::singleton;
use honey_model::{Active, Code, Diagnostic, State, codes, kube_object};

use super::{CUTOVER_VERSION, CutoverPlan, Singleton};
use crate::{
    FlowError, Store,
    action::{
        cutover::{Source, dns::records::dns_move},
        records::workload,
    },
    objects::recorded,
    phase::backup::moved_volumes,
};

/// Returns the active instance, if a cutover from it to `to` is possible.
///
/// # Errors
/// HNY0180 if `to` does not exist; HNY0810 to HNY0813 if there is no valid source or target.
pub(crate) fn source(config: &Config, state: &State, to: &str) -> Result<String, FlowError> {
    let reject = |code: Code, text: String, help: &str| {
        Err(FlowError::rejected(Diagnostic::error(code, text).with_help(help)))
    };
    if !config.instances.contains_key(to) {
        return reject(
            codes::NO_SUCH_INSTANCE,
            format!("there is no instance `{to}`"),
            "see [instances] in the configuration",
        );
    }
    let built = state.is_built(to);
    match &state.active {
        // For example, the active instance was destroyed. `to` can take over without building another.
        Active::NoInstance if built => reject(
            codes::NO_ACTIVE_INSTANCE,
            "no instance is active: there is nothing to move".to_owned(),
            &format!(
                "run `honey state recover --active {to}` to make `{to}` active, then `honey apply --provider \
                 {to}` to start its singletons and set the DNS records"
            ),
        ),
        Active::NoInstance => reject(
            codes::NO_ACTIVE_INSTANCE,
            "no instance is active yet".to_owned(),
            "build one first: `honey apply`",
        ),
        Active::Elsewhere => reject(
            codes::NO_ACTIVE_INSTANCE,
            "production runs outside honey, so honey cannot stop its singletons".to_owned(),
            &format!(
                "stop them there, then run `honey state recover --active {to}` to record that and `honey apply \
                 --provider {to}` to start them and move the DNS records"
            ),
        ),
        Active::Moving { from, to, .. } => reject(
            codes::CUTOVER_IN_PROGRESS,
            format!("a cutover from `{from}` to `{to}` is in progress"),
            "resume it with `honey cutover --resume`, or roll it back with `honey cutover --abort`",
        ),
        Active::Instance { name, .. } if name == to => {
            reject(codes::ACTIVE_ALREADY, format!("`{to}` is already the active instance"), "nothing to do")
        }
        Active::Instance { .. } if !built => reject(
            codes::TARGET_NOT_BUILT,
            format!("`{to}` has not been built"),
            &format!("build it as a standby first: `honey apply --provider {to}`"),
        ),
        Active::Instance { name, .. } => Ok(name.clone()),
    }
}

/// Returns the source's recorded singletons with their counterparts on the target. Includes workloads that are
/// singletons only on the target, which would otherwise run twice.
pub(crate) fn singletons(state: &State, from: &str, to: &str) -> Result<Vec<Singleton>, FlowError> {
    let mut found = Vec::new();
    for (address, record) in state.resources.iter().filter(|(address, _)| address.scope() == from) {
        let Some((name, is_singleton)) = workload(address, record) else { continue };
        let twin = address.with_scope(to).ok().and_then(|twin| state.resources.get(&twin));
        let Some(twin) = twin else {
            if !is_singleton {
                continue;
            }
            let text = format!("`{to}` has no {} {}", name.kind, name.name);
            let help = format!("sync it first with `honey sync --to {to}`");
            return Err(FlowError::rejected(
                Diagnostic::error(codes::TARGET_LACKS_SINGLETON, text).with_help(help),
            ));
        };
        if !is_singleton && !kube_object::is_singleton(&twin.attributes) {
            continue;
        }
        let source = kube_object::object_of(&record.attributes).clone();
        // A workload that its manifest pauses stays paused.
        let replicas = u64::from(singleton::is_scaled_up(&source));
        found.push(Singleton {
            name,
            replicas,
            source,
            target: kube_object::object_of(&twin.attributes).clone(),
        });
    }
    Ok(found)
}

/// Returns the volumes that move: those that the source backs up, unless they have been declared disposable since.
pub(crate) fn volumes(config: &Config, state: &State, from: &str) -> Vec<Volume> {
    let disposable = config.stack.as_ref().map_or(&[][..], |stack| &stack.disposable_volumes);
    let declared = recorded(state, from).filter(|object| honey_backup::is_listed(object, disposable));
    let declared: Vec<Volume> = declared.flat_map(Volume::defined_by).collect();
    moved_volumes(state, from).into_iter().filter(|volume| !declared.contains(volume)).collect()
}

/// Rebuilds the plan of the cutover in progress from the state, which keeps the pre-cutover records until the target is
/// activated.
pub(crate) async fn from_state(config: &Config, store: &Store) -> Result<Option<CutoverPlan>, FlowError> {
    let state = store.state().await?;
    let Active::Moving { from, to, epoch, .. } = &state.active else { return Ok(None) };
    Ok(Some(CutoverPlan {
        version: CUTOVER_VERSION,
        from: from.clone(),
        to: to.clone(),
        epoch: *epoch,
        lineage: state.lineage.clone(),
        singletons: singletons(&state, from, to)?,
        volumes: volumes(config, &state, from),
        dns: dns_move(config, &state, from, to)?,
        source: Source::Answers,
        because: None,
        confirmed_off: None,
    }))
}

#[cfg(test)]
mod tests {
    use honey_model::{Address, Found, Ownership, Record, State};
    use serde_json::json;

    use super::singletons;

    /// Returns the replica count that a cutover gives the worker on the target, or `None` if it is not moved. Both
    /// arrays list the source, then the target.
    fn moved_replicas(desired: [u64; 2], is_singleton: [bool; 2]) -> Option<u64> {
        let mut state = State::empty("l");
        for ((instance, replicas), singleton) in ["a", "b"].into_iter().zip(desired).zip(is_singleton) {
            let object =
                json!({ "apiVersion": "apps/v1", "kind": "Deployment", "spec": { "replicas": replicas } });
            let attributes = json!({ "object": object, "singleton": singleton });
            let found = Found::new("id", attributes, json!({}), Ownership::Ours);
            let record = Record::from_found("kube-object", "honey", &found, Vec::new());
            state
                .resources
                .insert(Address::from_segments(&[instance, "kube", "n", "Deployment", "worker"]), record);
        }
        singletons(&state, "a", "b").unwrap().first().map(|one| one.replicas)
    }

    #[test]
    fn singleton_keeps_desired_replicas_of_source() {
        assert_eq!(moved_replicas([1, 0], [true, true]), Some(1));
        assert_eq!(moved_replicas([0, 0], [true, true]), Some(0), "its manifest pauses it");
    }

    #[test]
    fn workload_that_is_singleton_on_one_side_moves_as_singleton() {
        assert_eq!(moved_replicas([1, 0], [false, true]), Some(1));
        assert_eq!(moved_replicas([2, 0], [false, true]), Some(1), "a singleton has one replica");
        assert_eq!(moved_replicas([1, 1], [false, false]), None);
    }
}
