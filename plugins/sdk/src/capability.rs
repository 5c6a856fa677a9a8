//! Optional abilities. A plugin implements the trait and writes the macro of
//! the same name; only then its component exports the interface.

use serde_json::Value;

use crate::{
    Context, Exported, Fault, Plugin,
    bindings::{self, honey::plugin::operation},
    current, tree,
};

pub use bindings::{
    edge_ranges::exports::honey::plugin::edge_ranges::Ranges,
    image_resolver::exports::honey::plugin::image_resolver::Resolved,
    login::exports::honey::plugin::login::Started,
    power::exports::honey::plugin::power::PowerState,
    prices::exports::honey::plugin::prices::Cost,
    record_swap::exports::honey::plugin::record_swap::{RecordSet, Replacement, SwapError},
    sizes::exports::honey::plugin::sizes::{Monthly, Place, Size},
};

/// Power of a machine.
pub trait Power: Plugin {
    /// Whether the machine with this id is on, off or between the two, as the vendor reports it. Changes nothing.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn get(&self, ctx: Context, id: &str) -> Result<PowerState, Fault>;
    /// Switches the machine on or off, and returns when the vendor confirms that state. Idempotent.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn set(&self, ctx: Context, id: &str, on: bool) -> Result<PowerState, Fault>;
    /// Has the vendor restart the machine, also one whose system does not answer any more. Returns when the vendor has
    /// done it; the system may still be starting. Not idempotent: each call is a restart.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn reboot(&self, ctx: Context, id: &str) -> Result<(), Fault>;
}

/// A fresh operating system on a machine that stays ours.
pub trait Reinstall: Plugin {
    /// Puts a fresh operating system on the machine, and returns when the vendor has done it. `options` are fields of
    /// the machine's kind, such as its image and ssh key. Not idempotent: each call wipes the disk.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn reinstall(&self, ctx: Context, id: &str, options: Value) -> Result<(), Fault>;
}

/// Changes several record sets of one zone at once, or none of them.
pub trait RecordSwap: Plugin {
    /// Current sets for the names and types, in that order.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn current(&self, ctx: Context, zone: &str, wanted: &[(String, String)])
    -> Result<Vec<RecordSet>, Fault>;
    /// One transaction. Already as wanted counts as done.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn swap(&self, ctx: Context, zone: &str, swaps: &[Replacement]) -> Result<Vec<RecordSet>, SwapError>;
}

impl From<Fault> for SwapError {
    fn from(fault: Fault) -> Self {
        Self::Failed(fault)
    }
}

/// Address ranges from which the vendor's edge connects.
pub trait EdgeRanges: Plugin {
    /// Every IPv4 and IPv6 network from which the vendor's edge connects to origins. Changes nothing.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn edge_ranges(&self, ctx: Context) -> Result<Ranges, Fault>;
}

/// Image reference to digest.
pub trait ImageResolver: Plugin {
    /// Asks the registry which digest `reference` (`host/owner/name:tag`) has now, and for which platforms the image
    /// is. Changes nothing.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn resolve(&self, ctx: Context, reference: &str) -> Result<Resolved, Fault>;
}

/// Images that stay in their registry.
pub trait ImageKeeper: Plugin {
    /// In the repository `host/owner/name` each of these digests has a tag of the context's owner afterwards, and no
    /// other digest has one. Idempotent. Returns the digests that are gone already.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn keep(&self, ctx: Context, repository: &str, digests: &[String]) -> Result<Vec<String>, Fault>;
}

/// What a registry keeps beside images: charts, folders of manifests.
pub trait Artifacts: Plugin {
    /// The manifest of `host/owner/name:tag`, or of the digest where `reference` has one: byte for byte.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn manifest(&self, ctx: Context, reference: &str) -> Result<Vec<u8>, Fault>;
    /// What the manifest names by this digest.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn blob(&self, ctx: Context, reference: &str, digest: &str) -> Result<Vec<u8>, Fault>;
}

/// What a desired object costs.
pub trait Prices: Plugin {
    /// `None` where the vendor publishes nothing.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn price(&self, ctx: Context, kind: &str, desired: Value) -> Result<Option<Cost>, Fault>;
}

/// Machines that can be ordered. [`crate::Schema::sized`] of the kind `machine` says where the chosen
/// one is written.
pub trait Sizes: Plugin {
    /// Everything that is sold, where, and for how much a month.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn sizes(&self, ctx: Context) -> Result<Vec<Size>, Fault>;
}

/// A credential that an operator confirms on a page.
pub trait Login: Plugin {
    /// Begins; secrets of the reply are captured.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn start(&self, ctx: Context) -> Result<Started, Fault>;
    /// True once the credential works.
    ///
    /// # Errors
    /// A fault of the vendor.
    fn finished(&self, ctx: Context) -> Result<bool, Fault>;
}

fn parse(text: &str) -> Result<Value, Fault> {
    tree::parse(text.as_bytes()).ok_or_else(|| Fault::internal("a value from the host is not JSON"))
}

impl<P: Power> bindings::power::exports::honey::plugin::power::Guest for Exported<P> {
    fn get(ctx: &operation::Context, id: String) -> Result<PowerState, Fault> {
        current::<P>()?.get(Context(ctx), &id)
    }
    fn set(ctx: &operation::Context, id: String, on: bool) -> Result<PowerState, Fault> {
        current::<P>()?.set(Context(ctx), &id, on)
    }
    fn reboot(ctx: &operation::Context, id: String) -> Result<(), Fault> {
        current::<P>()?.reboot(Context(ctx), &id)
    }
}

impl<P: Reinstall> bindings::reinstall::exports::honey::plugin::reinstall::Guest for Exported<P> {
    fn reinstall(ctx: &operation::Context, id: String, options: String) -> Result<(), Fault> {
        current::<P>()?.reinstall(Context(ctx), &id, parse(&options)?)
    }
}

impl<P: RecordSwap> bindings::record_swap::exports::honey::plugin::record_swap::Guest for Exported<P> {
    fn current(
        ctx: &operation::Context,
        zone: String,
        wanted: Vec<(String, String)>,
    ) -> Result<Vec<RecordSet>, Fault> {
        current::<P>()?.current(Context(ctx), &zone, &wanted)
    }
    fn swap(
        ctx: &operation::Context,
        zone: String,
        swaps: Vec<Replacement>,
    ) -> Result<Vec<RecordSet>, SwapError> {
        current::<P>()?.swap(Context(ctx), &zone, &swaps)
    }
}

impl<P: EdgeRanges> bindings::edge_ranges::exports::honey::plugin::edge_ranges::Guest for Exported<P> {
    fn edge_ranges(ctx: &operation::Context) -> Result<Ranges, Fault> {
        current::<P>()?.edge_ranges(Context(ctx))
    }
}

impl<P: ImageResolver> bindings::image_resolver::exports::honey::plugin::image_resolver::Guest
    for Exported<P>
{
    fn resolve(ctx: &operation::Context, reference: String) -> Result<Resolved, Fault> {
        current::<P>()?.resolve(Context(ctx), &reference)
    }
}

impl<P: ImageKeeper> bindings::image_keeper::exports::honey::plugin::image_keeper::Guest for Exported<P> {
    fn keep(
        ctx: &operation::Context,
        repository: String,
        digests: Vec<String>,
    ) -> Result<Vec<String>, Fault> {
        current::<P>()?.keep(Context(ctx), &repository, &digests)
    }
}

impl<P: Artifacts> bindings::artifacts::exports::honey::plugin::artifacts::Guest for Exported<P> {
    fn manifest(ctx: &operation::Context, reference: String) -> Result<Vec<u8>, Fault> {
        current::<P>()?.manifest(Context(ctx), &reference)
    }
    fn blob(ctx: &operation::Context, reference: String, digest: String) -> Result<Vec<u8>, Fault> {
        current::<P>()?.blob(Context(ctx), &reference, &digest)
    }
}

impl<P: Prices> bindings::prices::exports::honey::plugin::prices::Guest for Exported<P> {
    fn price(ctx: &operation::Context, kind: String, desired: String) -> Result<Option<Cost>, Fault> {
        current::<P>()?.price(Context(ctx), &kind, parse(&desired)?)
    }
}

impl<P: Sizes> bindings::sizes::exports::honey::plugin::sizes::Guest for Exported<P> {
    fn sizes(ctx: &operation::Context) -> Result<Vec<Size>, Fault> {
        current::<P>()?.sizes(Context(ctx))
    }
}

impl<P: Login> bindings::login::exports::honey::plugin::login::Guest for Exported<P> {
    fn start(ctx: &operation::Context) -> Result<Started, Fault> {
        current::<P>()?.start(Context(ctx))
    }
    fn finished(ctx: &operation::Context) -> Result<bool, Fault> {
        current::<P>()?.finished(Context(ctx))
    }
}
