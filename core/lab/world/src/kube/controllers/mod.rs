//! The simulated controllers. Each runs one step whenever something changes or a timer is pending.

mod deployment;
mod disks;
mod garbage;
mod generated_secrets;
mod job;
mod kubelet;
mod misc;
mod namespace;
mod objects;
mod replicas;

use std::{
    sync::{Mutex, PoisonError, Weak},
    time::{Duration, Instant},
};

use super::store::{NodeState, State};
use objects::{
    condition, create_pod, delete_pod, is_deleting, is_pod_ready, name, owned_pods, owner, owner_reference,
    remove_condition, set_condition, uid, write,
};

/// The polling interval while a container is starting, working or stopping.
const TICK: Duration = Duration::from_millis(10);
/// The minimum interval at which all controllers run without a change, mainly for deadlines.
const TIMER_INTERVAL: Duration = Duration::from_millis(100);
/// The polling interval when nothing is in progress.
const IDLE_INTERVAL: Duration = Duration::from_millis(500);
/// The delay after a change, so that a burst of changes is handled together.
const DEBOUNCE: Duration = Duration::from_millis(3);

/// Runs until the cluster is dropped.
pub(super) async fn run(state: Weak<Mutex<State>>) {
    let Some(mut changed) =
        state.upgrade().map(|state| state.lock().unwrap_or_else(PoisonError::into_inner).subscribe())
    else {
        return;
    };
    let (mut is_new, mut stepped_at) = (true, Instant::now());
    let (mut busy, mut settled) = (false, None);
    loop {
        let Some(strong) = state.upgrade() else { return };
        let waiting = {
            let mut state = strong.lock().unwrap_or_else(PoisonError::into_inner);
            changed.borrow_and_update();
            if is_halted(&state) {
                busy = false;
            } else {
                let (before, late) = (state.version(), stepped_at.elapsed() >= TIMER_INTERVAL);
                let run_all = is_new || late || settled != Some(before);
                if run_all {
                    stepped_at = Instant::now();
                }
                if run_all || busy {
                    busy = step(&mut state, run_all);
                    settled = Some(before).filter(|before| *before == state.version());
                }
            }
            let waiting = busy | (!is_halted(&state) && kubelet::step(&mut state));
            state.is_idle = !waiting && !is_halted(&state) && settled == Some(state.version());
            waiting
        };
        drop(strong);
        is_new = tokio::select! {
            () = tokio::time::sleep(if waiting { TICK } else { IDLE_INTERVAL }) => false,
            changed = changed.changed() => {
                if changed.is_err() {
                    return;
                }
                tokio::time::sleep(DEBOUNCE).await;
                true
            }
        };
    }
}

/// Returns whether no controller can run: there is no quorum, the controllers are disabled, or all nodes are off.
fn is_halted(state: &State) -> bool {
    !state.quorum
        || !state.controllers
        || (!state.nodes.is_empty() && state.nodes.values().all(|node| *node == NodeState::Off))
}

/// Runs one step of all controllers except the kubelets; without `run_all`, only of the time-driven ones. Returns
/// whether any is still busy.
fn step(state: &mut State, run_all: bool) -> bool {
    let waiting = namespace::step(state) | garbage::step(state);
    if run_all {
        misc::step(state);
        deployment::step(state);
        replicas::step(state);
    }
    waiting | job::step(state)
}
