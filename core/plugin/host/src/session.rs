//! One call into a guest: a fresh instance, configured, dropped afterwards.

use std::{sync::Arc, time::Duration};

use honey_model::{Address, Fault};
use honey_ports::{
    CallContext, Progress,
    call::{Cancel, NoCheckpoint},
};
use tokio::time::Instant;
use wasmtime::{
    Store,
    component::{Instance, Resource},
};

use crate::{
    PluginError,
    call::CallState,
    convert,
    error::Problem,
    limits::{OutOfCpu, count_ticks},
    operation::Operation,
    plugin::Plugin,
    purpose::Purpose,
    shared::Core,
};

/// Returns a context for read-only calls that belong to no operation.
pub(crate) fn pure_context(plugin: &Core, progress: Progress) -> CallContext {
    CallContext {
        operation_id: String::new(),
        owner: String::new(),
        address: Address::from_segments(&["plugin", &plugin.manifest.id]),
        deadline: Duration::from_secs(30),
        cancel: Cancel::default(),
        progress,
        checkpoint: Arc::new(NoCheckpoint),
    }
}

/// A store with an instance, configured and ready for one call.
pub(crate) struct Session<'p> {
    pub(crate) store: Store<CallState>,
    pub(crate) instance: Instance,
    plugin: &'p Plugin,
    allowed: Duration,
}

impl<'p> Session<'p> {
    /// Instantiates the guest and passes it its settings. `deadline` is the operation's.
    pub(crate) async fn open(
        plugin: &'p Plugin,
        context: &CallContext,
        purpose: Purpose,
        deadline: Instant,
    ) -> Result<Self, Fault> {
        let core = &plugin.core;
        let allowed = context.deadline.min(core.permissions.timeout);
        core.runtime.start_ticker();
        let state = CallState::new(core.clone(), context.clone(), purpose, deadline);
        let mut store = Store::new(&core.runtime.engine, state);
        store.limiter(|state| &mut state.limits);
        store.set_epoch_deadline(1);
        store.epoch_deadline_callback(count_ticks(core.services.cpu_budget));
        let instantiated = tokio::time::timeout_at(deadline, plugin.pre.instantiate_async(&mut store)).await;
        let instance = match instantiated {
            Ok(Ok(instance)) => instance,
            Ok(Err(error)) => return Err(runtime_fault(core, store.data(), &error)),
            Err(_) => return Err(plugin_fault(core, store.data(), Problem::Timeout(allowed))),
        };
        let mut session = Self { store, instance, plugin, allowed };
        let guest = session.load(&plugin.lifecycle)?;
        let settings = &plugin.settings;
        let outcome =
            tokio::time::timeout_at(deadline, guest.call_configure(&mut session.store, settings)).await;
        if let Err(fault) = session.finish_call(outcome)? {
            let fault = convert::fault(core, fault);
            let problem = Problem::Settings(fault.to_string());
            let mut rejection = Fault::from(plugin_error(core, session.store.data(), problem));
            rejection.class = fault.class;
            rejection.vendor = fault.vendor;
            rejection.diagnostics = fault.diagnostics;
            rejection.help = fault.help.or(rejection.help);
            return Err(rejection);
        }
        Ok(session)
    }

    /// Returns one of this instance's exported interfaces.
    pub(crate) fn load<I: Indices>(&mut self, indices: &I) -> Result<I::Guest, Fault> {
        indices.guest(&mut self.store, &self.instance).map_err(|error| {
            let problem = Problem::Load(honey_model::text::sanitise(&format!("{error:#}"), 300));
            plugin_fault(&self.plugin.core, self.store.data(), problem)
        })
    }

    /// Creates the guest's handle for the operation.
    pub(crate) fn operation(&mut self) -> Result<Resource<Operation>, Fault> {
        self.store.data_mut().table.push(Operation).map_err(|error| {
            plugin_fault(&self.plugin.core, self.store.data(), Problem::Load(error.to_string()))
        })
    }

    /// Returns a call's result, converting a trap or timeout into a fault.
    pub(crate) fn finish_call<T>(
        &self,
        outcome: Result<wasmtime::Result<T>, tokio::time::error::Elapsed>,
    ) -> Result<T, Fault> {
        let core = &self.plugin.core;
        match outcome {
            Ok(Ok(result)) => Ok(result),
            Ok(Err(error)) => Err(runtime_fault(core, self.store.data(), &error)),
            Err(_) => Err(plugin_fault(core, self.store.data(), Problem::Timeout(self.allowed))),
        }
    }
}

/// Resolves a guest's interface from indices that are looked up once per plugin.
pub(crate) trait Indices {
    type Guest;
    fn guest(&self, store: &mut Store<CallState>, instance: &Instance) -> wasmtime::Result<Self::Guest>;
}

macro_rules! indices {
    ($($interface:ident),*) => {$(
        impl Indices for crate::bindings::exports::honey::plugin::$interface::GuestIndices {
            type Guest = crate::bindings::exports::honey::plugin::$interface::Guest;
            fn guest(&self, store: &mut Store<CallState>, instance: &Instance) -> wasmtime::Result<Self::Guest> {
                self.load(store, instance)
            }
        }
    )*};
}
indices!(
    lifecycle,
    power,
    reinstall,
    record_swap,
    edge_ranges,
    image_resolver,
    image_keeper,
    artifacts,
    prices,
    sizes,
    login
);

fn plugin_error(core: &Core, state: &CallState, problem: Problem) -> PluginError {
    PluginError { plugin: core.origin.clone(), problem, detail: state.last_error.clone() }
}

fn plugin_fault(core: &Core, state: &CallState, problem: Problem) -> Fault {
    Fault::from(plugin_error(core, state, problem))
}

/// Converts a runtime error into a fault that explains why the guest stopped.
fn runtime_fault(core: &Core, state: &CallState, error: &wasmtime::Error) -> Fault {
    let problem = if let Some(limit) = &state.limits.exceeded {
        Problem::Memory(limit.clone())
    } else if error.downcast_ref::<OutOfCpu>().is_some() {
        Problem::Cpu(core.services.cpu_budget)
    } else {
        // The root cause has the message; the rest is a backtrace of addresses.
        Problem::Trap(honey_model::text::sanitise(&error.root_cause().to_string(), 300))
    };
    plugin_fault(core, state, problem)
}
