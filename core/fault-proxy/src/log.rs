//! The exchanges that passed.

use std::{
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use crate::{Reply, Request};

/// One request with its reply.
#[derive(Debug, Clone)]
pub struct Exchange {
    /// When the request had arrived.
    pub arrived: Instant,
    /// Until the reply was ready.
    pub took: Duration,
    /// The request.
    pub request: Request,
    /// The reply as the client got it, or would have got it; status 0 as long as there is none.
    pub reply: Reply,
    /// Whether the vendor saw the request.
    pub handled: bool,
    /// Whether the connection was cut instead of answered.
    pub cut: bool,
    /// Name of the fault that was injected.
    pub fault: Option<String>,
}

impl Exchange {
    pub(crate) fn begun(request: Request) -> Self {
        Self {
            arrived: Instant::now(),
            took: Duration::ZERO,
            request,
            reply: Reply::default(),
            handled: false,
            cut: false,
            fault: None,
        }
    }

    /// Status that the client saw; 0 where it saw none.
    pub fn status(&self) -> u16 {
        if self.cut { 0 } else { self.reply.status }
    }
}

/// Exchanges in the order in which their requests arrived.
#[derive(Debug, Default)]
pub struct CallLog {
    kept: Mutex<Vec<(usize, Exchange)>>,
    total: AtomicUsize,
}

impl CallLog {
    /// Every exchange since the log was cleared, also those without a reply yet.
    pub fn exchanges(&self) -> Vec<Exchange> {
        self.open().iter().map(|(_, exchange)| exchange.clone()).collect()
    }

    /// Empties the log: only calls that come later are in it.
    pub fn clear(&self) {
        self.open().clear();
    }

    /// How many there ever were.
    pub fn total(&self) -> usize {
        self.total.load(Ordering::Relaxed)
    }

    fn open(&self) -> MutexGuard<'_, Vec<(usize, Exchange)>> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn begin(&self, exchange: &Exchange) -> usize {
        let mut kept = self.open();
        let number = self.total.fetch_add(1, Ordering::Relaxed);
        kept.push((number, exchange.clone()));
        number
    }

    pub(crate) fn end(&self, number: usize, exchange: &Exchange) {
        if let Some((_, kept)) = self.open().iter_mut().find(|(kept, _)| *kept == number) {
            kept.clone_from(exchange);
        }
    }
}
