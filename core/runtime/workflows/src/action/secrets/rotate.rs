//! `honey secrets rotate`: applies a new value to the active instance's workloads through an ordinary plan, and
//! restores the old one if they do not become healthy.
//!
//! The old value is stored until the new one is verified. The same command resumes an interrupted rotation at any
//! point: it reads the stored old value, and the digests in the state show what already has the new one.

use std::sync::Arc;

use honey_model::{Active, Address, Diagnostic, Origin, Secret, SecretName, codes};
use honey_plan::{Plan, Selection};
use honey_ports::store::Lock;

use super::{
    digest, origin,
    overlay::SecretOverlay,
    rotation_checks::{
        RotationValues, ensure_no_other_changes, is_generated, objects, resolve_values, rotation_error,
    },
};
use crate::{
    Env, FlowError, Session, Store,
    action::{
        apply::{self, Applied},
        health::{self, ChangeKind},
        plan::{Planned, plan as make},
        plan_options::PlanOptions,
        unfinished,
        verify::verify,
    },
    phase::secret::stored_secrets::{applied, backup_name},
};

/// A planned rotation that is not yet approved. Nothing has changed, and the new value is not stored.
pub struct Rotation {
    /// The plan: it changes the Secrets built from the secret, the workloads started with them, and the machines that
    /// pull images with it.
    pub planned: Planned,
    choice: RotationValues,
    options: PlanOptions,
}

/// How a rotation ended.
pub enum RotationOutcome {
    /// The workloads run with the new value, and all checks pass.
    Done {
        /// The result of the apply.
        applied: Box<Applied>,
        /// Standbys that have another value; `honey sync` updates them.
        outdated_standbys: Vec<String>,
        /// The source in which the operator must store a typed value: the next apply reads it from there.
        source_to_update: Option<Origin>,
    },
    /// The workloads run with the old value again.
    RolledBack {
        /// Why the new value failed; `None` if it failed in an earlier command.
        why: Option<Box<FlowError>>,
        /// The diagnostic for the operator.
        diagnostic: Diagnostic,
    },
}

/// Plans the rotation of a secret on the active instance, or resumes an unfinished one. The caller must hold the state
/// lock. A generated secret gets a fresh value; any other is read from its variable or file, and if that value is
/// already deployed, `prompt` may supply the new one.
///
/// # Errors
/// HNY0720, with the reason, if the secret cannot be rotated; HNY0115 if it does not exist; HNY0383 if another run is
/// unfinished; otherwise those of an ordinary plan.
pub async fn plan(
    session: &Session,
    instance: &str,
    name: &SecretName,
    prompt: impl AsyncFnOnce() -> Option<Secret>,
) -> Result<Rotation, FlowError> {
    let Session { env, store, .. } = session;
    let state = store.state().await?;
    let generated = is_generated(env, instance, name)?;
    if env.config.backup.as_ref().is_some_and(|backup| backup.password_secret() == Some(name.as_str())) {
        return Err(rotation_error(
            "a new password would not open the existing backups",
            "add it to each repository with `restic key add`, then change the secret and run `honey apply`",
        ));
    }
    if state.active == Active::NoInstance {
        return Err(rotation_error(
            "nothing to rotate: no instance is active yet",
            "run `honey apply` to build the first instance",
        ));
    }
    if !state.active.may_run_singletons(instance) {
        let text = format!("`{instance}` is not active; rotate the secret on the active instance first");
        return Err(rotation_error(text, "run `honey status` to see which instance is active"));
    }
    let objects = objects(&env.config, &state, instance, name)?;
    abandon_interrupted(env, store, &objects).await?;
    let state = store.state().await?;
    let choice = resolve_values(env, &state, &objects, name.clone(), generated, prompt).await?;
    let names = objects.iter().map(ToString::to_string);
    let options =
        PlanOptions { only: Some(Selection::new(names)), without_upgrades: true, ..PlanOptions::default() };
    if !choice.in_progress {
        let before = make(&with_secret(session, name, &choice.old), instance, &options).await?;
        ensure_no_other_changes(&before.plan, name)?;
    }
    let mut planned = make(&with_secret(session, name, &choice.new), instance, &options).await?;
    planned.plan.message = Some(format!("secrets rotate {name}"));
    planned.plan.rotates = Some(name.to_string());
    Ok(Rotation { planned, choice, options })
}

/// Abandons an unfinished run that changes only `objects`, which is an interrupted rotation. Its completed operations
/// are recorded.
async fn abandon_interrupted(env: &Env, store: &Store, objects: &[Address]) -> Result<(), FlowError> {
    let backend = store.backend.as_ref();
    let Some(run) = backend.unfinished_run().await? else { return Ok(()) };
    let plan = match backend.open_journal(&run).await {
        Ok((_, records)) => {
            honey_engine::resume::read(&records).ok().and_then(|ledger| ledger.plan().cloned())
        }
        Err(_) => None,
    };
    let is_rotation = |plan: &Plan| {
        plan.only.is_some() && plan.operations.iter().all(|operation| objects.contains(&operation.address))
    };
    match plan.as_ref().is_some_and(is_rotation) {
        true => unfinished::abandon(env, store, &run, "a rotation takes its place").await,
        false => Err(unfinished::blocking_error(backend, &run).await),
    }
}

fn with_secret(session: &Session, name: &SecretName, value: &Secret) -> Session {
    let all = session.env.ports.secrets.clone();
    session.with_secrets(Arc::new(SecretOverlay { inner: all, name: name.clone(), value: value.clone() }))
}

/// Applies an approved rotation under the lock that it was planned under, then waits for the workloads and verifies
/// them like any apply. If that fails, applies the old value again and waits for it.
///
/// # Errors
/// `Interrupted` or `Suspended` if the run was stopped; the underlying error if the old value could not be restored
/// either. The same command resumes after each.
pub async fn run(
    session: &Session,
    lock: &dyn Lock,
    rotation: Rotation,
) -> Result<RotationOutcome, FlowError> {
    let Rotation { planned, choice, options } = rotation;
    let RotationValues { name, generated, typed, old, new, .. } = &choice;
    let (secrets, instance) = (session.env.ports.secrets.clone(), planned.plan.instance.clone());
    let backup = backup_name(name)?;
    // Store the old value first, so that neither value is ever lost.
    secrets.put(&backup, old).await?;
    if *generated {
        secrets.put(name, new).await?;
    }
    let is_rollback = old.expose() == new.expose();
    let attempted = match typed {
        true => apply_or_verify(&with_secret(session, name, new), lock, planned, &options).await,
        false => apply_or_verify(session, lock, planned, &options).await,
    };
    match attempted {
        Ok(_) if is_rollback => {
            secrets.forget(&backup).await?;
            Ok(RotationOutcome::RolledBack { why: None, diagnostic: rollback_diagnostic(&choice, &instance) })
        }
        Ok(applied) => {
            secrets.forget(&backup).await?;
            let behind = outdated_standbys(&session.env, &session.store, &instance, &choice).await?;
            let source_to_update = typed.then(|| origin(&session.env.config, name));
            Ok(RotationOutcome::Done {
                applied: Box::new(applied),
                outdated_standbys: behind,
                source_to_update,
            })
        }
        Err(error @ (FlowError::Interrupted | FlowError::Suspended(_))) => Err(error),
        Err(error) if is_rollback => Err(error),
        Err(why) => {
            Box::pin(roll_back(session, lock, &instance, &choice, &options)).await?;
            let diagnostic = rollback_diagnostic(&choice, &instance);
            Ok(RotationOutcome::RolledBack { why: Some(Box::new(why)), diagnostic })
        }
    }
}

async fn apply_or_verify(
    session: &Session,
    lock: &dyn Lock,
    planned: Planned,
    options: &PlanOptions,
) -> Result<Applied, FlowError> {
    if !planned.plan.is_empty() {
        return apply::run(session, lock, planned.plan, &planned.observed).await;
    }
    let instance = planned.plan.instance;
    let verified = Some(verify(session, &instance, options).await?);
    let checks = health::wait_until_healthy(session, &instance, ChangeKind::Part).await?;
    Ok(Applied { instance, verified, checks, ..Applied::default() })
}

async fn roll_back(
    session: &Session,
    lock: &dyn Lock,
    instance: &str,
    choice: &RotationValues,
    options: &PlanOptions,
) -> Result<(), FlowError> {
    let secrets = &session.env.ports.secrets;
    if choice.generated {
        secrets.put(&choice.name, &choice.old).await?;
    }
    if let Some(run) = session.store.backend.unfinished_run().await? {
        unfinished::abandon(&session.env, &session.store, &run, "the secret gets its old value again")
            .await?;
    }
    let session = with_secret(session, &choice.name, &choice.old);
    let mut planned = make(&session, instance, options).await?;
    planned.plan.message = Some(format!("secrets rotate {}: the old value again", choice.name));
    planned.plan.rotates = Some(choice.name.to_string());
    match apply_or_verify(&session, lock, planned, options).await {
        // The old value is restored. Checks that fail with it too are reported with the original failure.
        Ok(_) | Err(FlowError::Unhealthy(_)) => {}
        Err(other) => return Err(other),
    }
    // A variable or file may still hold the failed value; then the old one is kept until another works.
    if choice.generated || choice.typed {
        secrets.forget(&backup_name(&choice.name)?).await?;
    }
    Ok(())
}

fn rollback_diagnostic(choice: &RotationValues, instance: &str) -> Diagnostic {
    let name = &choice.name;
    let text = format!("`{instance}` was rolled back to the old value of `{name}`");
    let help = match choice.generated {
        true => format!("fix the failure, then run `honey secrets rotate {name}` to generate another value"),
        false if choice.typed => {
            format!("fix the failure, then run `honey secrets rotate {name}` and enter the value again")
        }
        false => {
            "restore the old value at its source, or `honey apply` will deploy the failed one".to_owned()
        }
    };
    Diagnostic::error(codes::ROTATION_ROLLED_BACK, text).with_help(help)
}

/// Returns the other instances whose clusters have a different value.
async fn outdated_standbys(
    env: &Env,
    store: &Store,
    instance: &str,
    choice: &RotationValues,
) -> Result<Vec<String>, FlowError> {
    let (state, now) = (store.state().await?, digest(env, &choice.new).await?);
    let places = applied(&state).remove(choice.name.as_str()).unwrap_or_default();
    let others = places.into_iter().filter(|(address, digests)| {
        address.scope() != instance && digests.iter().any(|digest| *digest != now)
    });
    let mut names: Vec<String> = others.map(|(address, _)| address.scope().to_owned()).collect();
    names.dedup();
    Ok(names)
}
