//! Detects machines on which the lease program, which enforces start gates and leases, cannot run.

use honey_desired::objects;
use honey_k8s_objects::lease;
use honey_model::{Diagnostic, codes, text::sanitise};

use super::check::{Check, Outcome, report};
use crate::{
    architectures::processors,
    context::{Context, Draft},
    facts::Facts,
};

pub(super) const CHECK: Check = Check { codes: &[codes::NO_LEASE, codes::NO_START_GATE_PROGRAM], run: check };

/// Determines the machines' architectures only if a singleton needs the program.
fn check(context: &Context<'_>, draft: &Draft<'_>, facts: &Facts) -> Outcome {
    let users =
        || objects::desired(&draft.desired, context.instance).filter(|one| lease::needs_config_map(one));
    if users().next().is_none() {
        return Ok(Vec::new());
    }
    let Some(processors) = processors(context, draft, facts)? else { return Ok(Vec::new()) };
    let programs = facts.lease_architectures()?;
    let unsupported =
        lease::program_architecture(&processors, |name| programs.iter().any(|one| one == name)).err();
    report(unsupported.map(|why| finding(context.instance, &why, users().any(lease::has_lease))))
}

fn finding(instance: &str, why: &str, is_for_lease: bool) -> Diagnostic {
    if !is_for_lease {
        // The stack was rendered before these machines were observed.
        let text = format!("singletons of `{instance}` cannot keep their start gate: {}", sanitise(why, 200));
        let help = "run `honey apply` again after the machines have joined, which removes it; until then they may not start";
        return Diagnostic::warning(codes::NO_START_GATE_PROGRAM, text).with_help(help).at("stack");
    }
    let text = format!("singletons of `{instance}` cannot use a lease: {}", sanitise(why, 200));
    let help = "build a multi-architecture lease image with `cargo xtask image` and set it as `image` under `[stack.lease]`";
    Diagnostic::error(codes::NO_LEASE, text).with_help(help).at("stack.lease")
}
