//! The passes that edit the planner's input and output. [`Stage::passes`] lists them in order.
//!
//! Two steps belong to the planner call itself: `object_reasons` annotates every plan, including that of a destroy, and
//! [`objects_in_use`] finds deletions to postpone, after which the planner runs again.

mod begun_creations;
mod bootstrap;
mod create_first;
mod deferred_machine_changes;
mod deleted_crd;
mod kept_objects;
pub mod lost_cluster;
pub mod lost_machine;
pub mod lost_volumes;
mod node_order;
pub(crate) mod object_reasons;
pub mod objects_in_use;
mod port_conflict;
pub mod power_off;
pub(crate) mod record_replacement;
mod removed_autoscaler;
mod removed_settings;
mod rollback_data;
pub mod scaled_claims;
mod server_order;
mod singleton_order;
mod unordered_jobs;

use server_order::Servers;

use crate::{
    context::{Context, Draft},
    facts::{Facts, Query},
};

/// One edit of the draft. It may add to [`Draft::diagnostics`].
pub enum Pass {
    /// A pass that needs no facts.
    Plain(fn(&Context<'_>, &mut Draft<'_>)),
    /// A pass that requests facts, which it must do before it changes anything.
    WithFacts(fn(&Context<'_>, &mut Draft<'_>, &Facts) -> Result<(), Query>),
}

impl Pass {
    /// Edits `draft`, or returns the query for a fact that the pass needs first.
    pub fn run(&self, context: &Context<'_>, draft: &mut Draft<'_>, facts: &Facts) -> Result<(), Query> {
        match self {
            Self::Plain(run) => run(context, draft),
            Self::WithFacts(run) => run(context, draft, facts)?,
        }
        Ok(())
    }
}

/// The points at which passes run, in order. Before the planner, the draft has `desired`, `observed`, `known` and `live`;
/// after it, also `operations`.
#[derive(Clone, Copy, Debug)]
pub enum Stage {
    /// After observation, before the checks: completes the observations and orders the changes.
    Order,
    /// After the checks, before the planner: makes the last changes to its input.
    Adjust,
    /// After the planner: protects data from the operations.
    Protect,
    /// After the operations have been checked: adds their consequences.
    Explain,
}

impl Stage {
    /// Returns the stage's passes in order.
    pub fn passes(self) -> &'static [Pass] {
        use Pass::{Plain, WithFacts};
        match self {
            Self::Order => &[
                Plain(|cx, d| {
                    let Draft { live, desired, known, observed, .. } = d;
                    singleton_order::add_unrecorded(live, cx.instance, desired, cx.part, known, observed);
                }),
                Plain(|cx, d| {
                    lost_machine::assume_from_records(&cx.schemas(), &d.desired, &mut d.observed, &d.known);
                }),
                Plain(|cx, d| {
                    lost_cluster::defer_obsolete(cx.instance, &d.desired, &mut d.observed, &d.known);
                }),
                Plain(unordered_jobs::order),
                Plain(|_, d| kept_objects::mark(&mut d.known, &d.desired, &d.observed)),
                Plain(|cx, d| singleton_order::order_after_removals(cx.instance, &mut d.desired, &d.known)),
                Plain(|cx, d| singleton_order::order_after_guard(cx.instance, &mut d.desired, &d.known)),
                Plain(|cx, d| {
                    let replaceable = [cx.options.replace.as_slice(), &cx.options.allow_destroy].concat();
                    let servers =
                        Servers::classify(cx.instance, &d.desired, &d.observed, cx.state, &replaceable);
                    servers.order(&mut d.desired, cx.state);
                }),
                Plain(|cx, d| node_order::order(cx.instance, &mut d.desired, &d.observed, &d.known)),
                Plain(|cx, d| node_order::keep_hostnames(cx.instance, &mut d.desired, &d.observed, cx.state)),
                Plain(|_, d| record_replacement::replace_obsolete(&mut d.desired, &mut d.observed, &d.known)),
                Plain(|cx, d| {
                    port_conflict::order_after_conflicts(
                        cx.instance,
                        &mut d.desired,
                        &d.known,
                        cx.disabled(),
                    );
                }),
                Plain(|cx, d| {
                    removed_autoscaler::order_after_autoscalers(cx.instance, &mut d.desired, &d.known);
                }),
                Plain(|cx, d| {
                    if cx.options.revision.is_some() {
                        rollback_data::exclude_data_objects(
                            &mut d.known,
                            &d.desired,
                            &d.observed,
                            &cx.options.allow_destroy,
                        );
                    }
                }),
                Plain(|cx, d| {
                    create_first::order(cx.instance, &mut d.desired, &d.observed, &d.known, cx.disabled());
                }),
                WithFacts(|cx, d, facts| {
                    lost_volumes::record_node_data(facts, cx.instance, &d.desired, &mut d.observed, &d.known)
                }),
            ],
            Self::Adjust => &[
                Plain(|cx, d| removed_settings::reset(&cx.schemas(), &mut d.desired, &d.observed, cx.state)),
                Plain(|cx, d| {
                    let Context { instance, state, options, .. } = *cx;
                    d.diagnostics.extend(deferred_machine_changes::keep_servers(
                        &cx.schemas(),
                        instance,
                        &mut d.desired,
                        &d.observed,
                        state,
                        options,
                    ));
                }),
                Plain(|cx, d| {
                    let errors =
                        deleted_crd::propagate(&d.desired, &mut d.observed, &d.known, &cx.options.replace);
                    d.diagnostics.extend(errors);
                }),
            ],
            Self::Protect => &[
                Plain(|_, d| kept_objects::annotate(&mut d.operations)),
                Plain(|cx, d| {
                    d.diagnostics.extend(scaled_claims::check(&mut d.operations, &cx.options.allow_destroy));
                }),
            ],
            Self::Explain => &[
                Plain(|cx, d| power_off::explain(cx, &mut d.operations)),
                WithFacts(|cx, d, facts| {
                    let is_gone = lost_cluster::is_cluster_lost(
                        cx.instance,
                        &d.desired,
                        &d.observed.resources,
                        cx.state,
                    );
                    lost_volumes::explain(facts, &mut d.operations, cx.state, is_gone)
                }),
                WithFacts(bootstrap::decide_node_actions),
                Plain(|cx, d| begun_creations::mark(&mut d.operations, cx.state)),
            ],
        }
    }
}
