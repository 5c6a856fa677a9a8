//! `honey plan`: shows the pending changes and their reasons.

use std::path::PathBuf;

use clap::Args;
use honey_model::{Address, StandbyReadiness, codes};
use honey_ui::view::{
    apply::ProgressMode,
    plan::{Detail, Estimate, document, human, markdown},
};
use honey_workflows::action::{
    plan::{Planned, plan_from},
    plan_options::PlanOptions,
    readiness::check_during,
};

use crate::{
    context::Context,
    failure::{Exit, Failure},
    formatting::with_options,
    plan_file,
    wire::{Scope, Wired, with_session},
};

/// Show the changes that an apply would make.
///
/// Compares the vendors, hosts and cluster with the configuration and prints each action with its reasons.
/// Changes nothing. With -o, saves the plan; `honey apply FILE` executes exactly that plan, or fails if the
/// infrastructure has changed since.
///
/// The output ends with the readiness of each standby as reported by its cluster. `honey readiness` runs more
/// checks.
#[derive(Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Instance to plan for [default: the active instance; project.default before the first apply]
    #[arg(long, value_name = "NAME")]
    pub(crate) provider: Option<String>,
    /// Save the plan for `honey apply FILE`
    #[arg(short, long, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
    /// Exit with 3 if there are changes
    #[arg(long)]
    pub(crate) detailed_exitcode: bool,
    /// Explain the plan for one address: its reasons, dependencies and dependants
    #[arg(long, value_name = "ADDRESS", value_parser = crate::global::address)]
    pub(crate) why: Option<Address>,
    /// Plan only these parts, separated by commas: an address and everything below it, `stack`, `dns` or
    /// `machines`. Nothing outside the selection is deleted
    #[arg(long, value_name = "PART", value_delimiter = ',', value_parser = crate::global::part)]
    pub(crate) only: Vec<String>,
    /// Allow this protected resource to be deleted or replaced; may be repeated
    #[arg(long, value_name = "ADDRESS", value_parser = crate::global::address)]
    pub(crate) allow_destroy: Vec<Address>,
    /// Deploy the configured images to a standby even if the active instance runs different ones; migrations
    /// do not run on a standby
    #[arg(long)]
    pub(crate) ahead_of_active: bool,
    /// Build a standby while production runs outside honey: start no singletons, run no migrations and change
    /// no DNS records. Stays in effect until `honey state recover --active NAME`
    #[arg(long)]
    pub(crate) as_standby: bool,
    /// Confirm that this unreachable instance is permanently off, so that singletons may start elsewhere; may
    /// be repeated
    #[arg(long, value_name = "NAME")]
    pub(crate) confirm_off: Vec<String>,
    /// Show every object and field, changed Kubernetes objects as YAML, and unchanged resources
    #[arg(long)]
    pub(crate) full: bool,
    /// Print a summary for a pull request, with destructive changes first
    #[arg(long, conflicts_with_all = ["why", "json"])]
    pub(crate) markdown: bool,
}

const EXAMPLES: &str = "\
Examples:
  honey plan
  honey plan --provider ovh -o ovh.plan
  honey plan --why hetzner/machine/node-1
  honey plan --only hetzner/kube/honeydue/Deployment/api
  honey plan --detailed-exitcode --json > plan.json";

pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<Exit, Failure> {
    arguments.output.as_deref().map_or(Ok(()), plan_file::check_output_path)?;
    with_session(context, Scope::One(arguments.provider.as_deref()), ProgressMode::Events, async |wired| {
        wired.session.confirm_off(&arguments.confirm_off).await?;
        let instance = instance(wired)?;
        if arguments.as_standby {
            wired.session.as_standby(&instance).await?;
        }
        let warned = warn_if_unfinished(context, wired).await?;
        let options = PlanOptions {
            allow_destroy: arguments.allow_destroy.clone(),
            ahead_of_active: arguments.ahead_of_active,
            only: only(&arguments.only, &instance),
            ..PlanOptions::default()
        };
        let make = async |state| Box::pin(plan_from(&wired.session, &instance, &options, state)).await;
        let (planned, standbys) = match &arguments.why {
            Some(_) => (make(wired.session.store.state().await?).await?, Vec::new()),
            None => check_during(&wired.session, make).await?,
        };
        wired.view.clear();
        if !warned {
            // A run that started during planning may have changed what the plan observed.
            warn_if_unfinished(context, wired).await?;
        }
        match &arguments.why {
            Some(address) => {
                let text = honey_ui::view::plan::why(&planned.plan, &planned.desired, address)
                    .map_err(|diagnostic| Failure::Diagnostics(Exit::Usage, vec![diagnostic]))?;
                let document = serde_json::json!({ "address": address, "why": text });
                context.output.show(|_| text.clone(), &document)?;
            }
            None if arguments.markdown => {
                let warnings = context.output.unacknowledged(&planned.plan.diagnostics);
                let estimate = estimate_with_role(wired, &planned, standbys).await;
                context.output.data(&markdown(
                    &planned.plan,
                    &estimate,
                    detail(arguments.full),
                    &warnings,
                ))?;
            }
            None => show_with_standbys(context, wired, &planned, detail(arguments.full), standbys).await?,
        }
        if let Some(path) = &arguments.output {
            let plan = honey_plan::Plan { overrides: context.overrides(), ..planned.plan.clone() };
            plan_file::write(context, path, &plan)?;
        }
        let pending = arguments.detailed_exitcode && !planned.plan.is_empty();
        Ok(if pending { Exit::Pending } else { Exit::Done })
    })
}

/// Warns if a run is unfinished, and returns whether one is. What it created is not in the state yet, so a plan may
/// treat that as foreign.
async fn warn_if_unfinished(context: &Context, wired: &Wired) -> Result<bool, Failure> {
    let store = &wired.session.store.backend;
    let Some(run) = store.unfinished_run().await? else { return Ok(false) };
    let warning = |status: &str| {
        honey_model::Diagnostic::warning(
            codes::UNFINISHED_RUN,
            format!("the run `{run}` {status}; this plan may not reflect what it created"),
        )
    };
    let warning = match store.live_lock_holder().await? {
        Some(_) => warning("is in progress").with_help("plan again after it has finished"),
        None => {
            let ending = honey_workflows::action::unfinished::next_step(store.as_ref(), &run).await;
            warning("is unfinished").with_help(with_options(&ending.describe(), &context.options()))
        }
    };
    context.output.warnings(&[warning], &Context::source_reader());
    Ok(true)
}

/// Returns the selected instance. A configuration with only values and shared resources has none, and gets an empty
/// name.
pub(crate) fn instance(wired: &Wired) -> Result<String, Failure> {
    if wired.loaded.config.instances.is_empty() {
        return Ok(String::new());
    }
    Context::selected_instance(&wired.loaded)
}

/// Converts `--only` to a selection; `None` selects everything.
pub(crate) fn only(names: &[String], instance: &str) -> Option<honey_plan::Selection> {
    (!names.is_empty()).then(|| honey_workflows::phase::partial_plan::selection(names, instance))
}

pub(crate) fn detail(full: bool) -> Detail {
    Detail { all_fields: full, unchanged: full }
}

pub(crate) async fn show(
    context: &Context,
    wired: &Wired,
    planned: &Planned,
    detail: Detail,
) -> Result<(), Failure> {
    show_with_standbys(context, wired, planned, detail, Vec::new()).await
}

/// Shows a plan that is about to be applied. With `--json`, the single document reports the apply's result, and
/// includes only the plan's warnings, which are also printed on standard error.
pub(crate) async fn show_before_apply(
    context: &Context,
    wired: &Wired,
    planned: &Planned,
    detail: Detail,
) -> Result<(), Failure> {
    wired.view.record_warnings(&planned.plan.diagnostics);
    if context.output.json {
        context.output.warnings(&planned.plan.diagnostics, &Context::source_reader());
        return Ok(());
    }
    show(context, wired, planned, detail).await
}

/// Shows a plan together with the readiness of each standby.
async fn show_with_standbys(
    context: &Context,
    wired: &Wired,
    planned: &Planned,
    detail: Detail,
    standbys: Vec<StandbyReadiness>,
) -> Result<(), Failure> {
    let estimate = estimate_with_role(wired, planned, standbys).await;
    if context.output.json {
        let mut json = document(&planned.plan, &estimate);
        json.lookup_cost = Some(serde_json::json!({ "vendor_calls": wired.vendor_calls() }));
        context.output.document(&json)?;
        return Ok(());
    }
    context.output.warnings(&planned.plan.diagnostics, &Context::source_reader());
    context.output.data(&human(&planned.plan, &estimate, detail, &context.output.stdout))?;
    Ok(())
}

async fn estimate_with_role(wired: &Wired, planned: &Planned, standbys: Vec<StandbyReadiness>) -> Estimate {
    let mut estimate = Estimate { standbys, ..estimate(wired, planned).await };
    if planned.plan.purpose == honey_plan::Purpose::Apply {
        let session = &wired.session;
        estimate.effective = Some(session.fencing.effective_active(
            &session.env.config,
            &planned.state,
            &planned.plan.instance,
        ));
    }
    estimate
}

/// Estimates the cost of the resources that the plan creates, if their vendors report prices.
pub(crate) async fn estimate(wired: &Wired, planned: &Planned) -> Estimate {
    let costs = honey_workflows::phase::machine::estimate::costs(&wired.session.env, &planned.plan).await;
    let line = |cost: &honey_workflows::phase::machine::estimate::Cost| {
        let note = honey_model::text::sanitise(&cost.price.note, 200);
        let note = if note.is_empty() { String::new() } else { format!(" ({note})") };
        format!("{} x {}: {}{note}", cost.count, cost.what, cost.price.times(cost.count))
    };
    Estimate { prices: costs.iter().map(line).collect(), ..Estimate::default() }
}
