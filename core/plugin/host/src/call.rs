//! The host state available to a guest during one call.

use std::{sync::Arc, time::Duration};

use honey_ports::{CallContext, Event};
use tokio::time::Instant;
use wasmtime::component::ResourceTable;
use wasmtime_wasi::{WasiCtx, WasiCtxBuilder, WasiCtxView, WasiView};

use crate::{guest_cache::PendingKeys, limits::Limiter, purpose::Purpose, shared::Core, wasi_usage};

const LOG_LINES: u32 = 200;

/// Everything that a running guest can access.
pub(crate) struct CallState {
    pub(crate) plugin: Arc<Core>,
    pub(crate) context: CallContext,
    pub(crate) purpose: Purpose,
    pub(crate) deadline: Instant,
    pub(crate) limits: Limiter,
    pub(crate) table: ResourceTable,
    /// Keys of the cache that this call is expected to fill.
    pub(crate) pending_keys: PendingKeys,
    pub(crate) checkpoint_id: Option<String>,
    wasi: Option<WasiCtx>,
    logged: u32,
    pub(crate) last_error: Option<String>,
}

impl CallState {
    pub(crate) fn new(plugin: Arc<Core>, context: CallContext, purpose: Purpose, deadline: Instant) -> Self {
        Self {
            context,
            purpose: purpose.enforced_for(&plugin.manifest),
            deadline,
            limits: Limiter::new(plugin.permissions.memory_mib),
            table: ResourceTable::new(),
            pending_keys: PendingKeys::new(plugin.cache.clone()),
            checkpoint_id: None,
            wasi: None,
            logged: 0,
            last_error: None,
            plugin,
        }
    }

    pub(crate) fn remaining(&self) -> Duration {
        self.deadline.saturating_duration_since(self.plugin.services.clock.now())
    }

    /// Sleeps for `duration`, or until the deadline or cancellation.
    pub(crate) async fn pause(&mut self, duration: Duration) {
        let wait = duration.min(self.remaining());
        let clock = &self.plugin.services.clock;
        tokio::select! {
            () = clock.sleep(wait) => {}
            () = self.context.cancel.canceled() => {}
        }
    }

    /// Forwards a log line, escaped and truncated. Drops lines beyond the limit.
    pub(crate) fn log(&mut self, level: &str, message: &str) {
        let message = honey_model::text::sanitise(message, 2000);
        if level == "error" {
            self.last_error = Some(honey_model::text::sanitise(&message, 500));
        }
        self.logged += 1;
        if self.logged > LOG_LINES + 1 {
            return;
        }
        let flooded = self.logged > LOG_LINES;
        let message =
            if flooded { "further log lines from this call are omitted".to_owned() } else { message };
        tracing::debug!(target: "plugin", plugin = %self.plugin.origin, level, "{message}");
        self.context.progress.report(Event::Log {
            origin: self.plugin.origin.clone(),
            level: if flooded { "warn" } else { level }.to_owned(),
            message,
        });
    }
}

impl WasiView for CallState {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        // Grant nothing: no environment, files or sockets, and discard output.
        let reached = self.plugin.services.wasi_usage.as_ref();
        let ctx = self.wasi.get_or_insert_with(|| {
            let mut empty = WasiCtxBuilder::new();
            empty.allow_tcp(false).allow_udp(false).allow_ip_name_lookup(false);
            if let Some(reached) = reached {
                wasi_usage::record_usage(&mut empty, reached);
            }
            empty.build()
        });
        WasiCtxView { ctx, table: &mut self.table }
    }
}
