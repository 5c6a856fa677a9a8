//! When honey itself fails: where, never with what. A message could hold a
//! value that nobody may see, so only the place in the source is reported; then the
//! command that ends the run which was left unfinished, where there is one.

use std::{
    io::Write as _,
    panic::{AssertUnwindSafe, catch_unwind, set_hook},
};

use crate::{context::Context, wire};

/// Installs the hook.
pub(crate) fn install() {
    set_hook(Box::new(|info| {
        let place = info.location().map(|at| format!(" at {}:{}", at.file(), at.line())).unwrap_or_default();
        let _ = writeln!(
            std::io::stderr().lock(),
            "HNY0001: honey itself failed{place} (version {})\n  `honey explain HNY0001` says more.",
            env!("CARGO_PKG_VERSION"),
        );
    }));
}

/// After a command ended so: what it, or one before it, left unfinished.
pub(crate) fn report_unfinished(context: &Context) {
    // The same may fail again on the way, and is reported already.
    set_hook(Box::new(|_| {}));
    if let Ok(Some((run, ending))) = catch_unwind(AssertUnwindSafe(|| wire::unfinished(context))) {
        context.output.message(&format!("  help: the run {run} was not finished; {}", ending.describe()));
    }
}
