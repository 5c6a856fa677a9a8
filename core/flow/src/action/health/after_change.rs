//! What has to hold right after an apply, a rollback or a move: asked until it does.

use std::time::Duration;

use honey_model::{Check, State, codes};
use honey_reach::wait::pause;
use honey_rules::certificate::is_asked_for_by;

use super::{PATIENCE, names, own, running};
use crate::{FlowError, Session, action::rehearsal::steps::context, objects};

/// How long it may take where a controller of the cluster gets the certificate: its authority may ask by the public names, which
/// lead there only since the change, and resolvers remember for minutes that there were none.
const SIGNED_LIMIT: Duration = Duration::from_mins(10);
const POLL: Duration = Duration::from_secs(2);

/// The public names, as far as they are served at once. The store of the metrics learns of a change a minute later, and so does the
/// public DNS: of a name that is asked for too early resolvers go on saying for long that there is none.
async fn service_at_once(session: &Session, state: &State, instance: &str) -> Vec<Check> {
    match session.config.stack {
        Some(_) => Box::pin(names::ask(session, state, instance, false, Duration::ZERO)).await.0,
        None => Vec::new(),
    }
}

/// Whether an authority has yet to sign a certificate of the public names that a controller of the cluster asks it for. Nodes
/// are asked for it where it is not among what has `failed` already.
async fn waits_for_authority(session: &Session, state: &State, instance: &str, failed: &[Check]) -> bool {
    if !objects::recorded(state, instance).any(is_asked_for_by) {
        return false;
    }
    let is_unfit = |check: &Check| check.is_finding() && check.code == Some(codes::CERTIFICATE_UNFIT);
    if failed.iter().any(is_unfit) {
        return true;
    }
    let checks = service_at_once(session, state, instance).await;
    checks.iter().any(is_unfit)
}

/// What changed last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Changed {
    /// A whole instance, or who is active.
    Instance,
    /// A part: the rest may not be there yet.
    Part,
}

/// The checks after an apply or a move, asked until they hold: the operator's own, and of a whole instance its nodes and
/// singletons, and where it leads the public names with their certificates. What else `honey verify` looks at, an apply has
/// just waited for, or it takes longer. Whether a standby could serve the names is for `honey readiness` to say.
///
/// # Errors
/// `Unhealthy` with those that do not hold after two minutes; ten where a certificate is still to be signed.
pub async fn settled(session: &Session, instance: &str, changed: Changed) -> Result<(), FlowError> {
    healthy_for(session, instance, changed, Duration::ZERO).await
}

/// The same, asked again and again until `window` is over.
///
/// # Errors
/// `Unhealthy` where for two minutes not all of them held, with those that do not hold at the end; ten minutes where an
/// authority has yet to sign the certificate.
pub(in crate::action) async fn healthy_for(
    session: &Session,
    instance: &str,
    changed: Changed,
    window: Duration,
) -> Result<(), FlowError> {
    let state = session.state().await?;
    let session = &Box::new(session.as_of(&state));
    let leads = state.active.may_run_singletons(instance);
    // Nobody waits for a cluster that has nothing to run.
    let is_used = objects::recorded(&state, instance).next().is_some();
    let (started, mut failing_since) = (tokio::time::Instant::now(), None);
    let is_whole = is_used && changed == Changed::Instance;
    loop {
        let (own, running, served) = futures::join!(
            own(session, leads),
            async { if is_whole { running(session, &state, instance, leads).await } else { Vec::new() } },
            async {
                if is_whole && leads { service_at_once(session, &state, instance).await } else { Vec::new() }
            },
        );
        let mut failed = [own, running, served].concat();
        // Machines that let nobody in over ssh keep no cutover from its end.
        failed.retain(Check::is_finding);
        let elapsed = started.elapsed();
        failing_since = if failed.is_empty() { None } else { failing_since.or(Some(elapsed)) };
        let waits_for = match verdict(elapsed, failing_since, window) {
            Some(true) => return Ok(()),
            None => "waiting until the checks hold",
            Some(false) => {
                let is_early =
                    failing_since.is_some_and(|since| elapsed.saturating_sub(since) <= SIGNED_LIMIT);
                if !(leads && is_early && waits_for_authority(session, &state, instance, &failed).await) {
                    return Err(FlowError::Unhealthy(failed));
                }
                "waiting until an authority has signed the certificate of the public names"
            }
        };
        pause(&context(session, instance), waits_for, POLL).await?;
    }
}

/// Whether an instance is healthy; none while that is open. A check that fails for a moment says nothing.
fn verdict(elapsed: Duration, failing_since: Option<Duration>, window: Duration) -> Option<bool> {
    match failing_since {
        None => (elapsed >= window).then_some(true),
        Some(since) => (elapsed.saturating_sub(since) > PATIENCE).then_some(false),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::verdict;

    #[test]
    fn a_window_ends_well_or_with_what_fails_for_good() {
        let after = |elapsed: u64, failing_since: Option<u64>, window: u64| {
            let since = failing_since.map(Duration::from_secs);
            verdict(Duration::from_secs(elapsed), since, Duration::from_secs(window))
        };
        assert_eq!(after(0, None, 0), Some(true));
        assert_eq!((after(299, None, 300), after(300, None, 300)), (None, Some(true)));
        assert_eq!((after(290, Some(200), 300), after(321, Some(200), 300)), (None, Some(false)));
        assert_eq!(after(310, Some(299), 300), None, "it may be a moment, also at the end");
    }
}
