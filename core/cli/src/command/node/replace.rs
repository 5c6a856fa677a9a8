//! `honey node replace`.

use clap::Args;
use honey_maintenance::node::replace::{self, Preview};
use honey_model::{Address, Diagnostic, codes};
use honey_plan::Plan;
use honey_ui::view::{
    apply::ProgressMode,
    plan::Detail,
    replacement::{Removal, Replacement},
};
use honey_workflows::{
    FlowError,
    action::{
        apply::{lock, run as apply_plan},
        plan::plan as make,
        plan_options::PlanOptions,
    },
};

use crate::{
    command::{apply, plan::estimate},
    context::Context,
    failure::{Exit, Failure},
    wire::{Scope, Wired, with_session},
};

/// Replace a dead server or agent with a new machine.
///
/// Shows the steps and the plan, and prompts for the node's name. Then it fences the machine (makes sure that nothing
/// runs there), removes the node and its etcd member, and applies the plan that creates the new machine and joins it.
/// Healthy servers restart only after the new one has joined. A prepaid or self-managed machine is not deleted: it is
/// wiped or reinstalled.
#[derive(Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// The nodes to replace, each as `node-2`, its Kubernetes node name or its IP address
    #[arg(value_name = "NODE", required = true)]
    pub(crate) nodes: Vec<String>,
    /// The instance [default: the active instance; project.default before the first apply]
    #[arg(long, value_name = "NAME")]
    pub(crate) provider: Option<String>,
    /// Show the steps and the plan without changing anything
    #[arg(long)]
    pub(crate) plan_only: bool,
    /// Replace the node even if it is Ready
    #[arg(long)]
    pub(crate) alive: bool,
    /// Confirm that the machine is off, if honey cannot verify that
    #[arg(long)]
    pub(crate) machine_is_off: bool,
    /// Start the volumes on the node's disk empty, even if their data exists nowhere else
    #[arg(long)]
    pub(crate) delete_volumes: bool,
    /// Confirm without a prompt by repeating the nodes' names (node-2,node-3)
    #[arg(long, value_name = "NODES")]
    pub(crate) confirm: Option<String>,
}

const EXAMPLES: &str = "\
Examples:
  honey node replace node-2 --plan-only
  honey node replace node-2
  honey node replace node-2 --confirm node-2
  honey node replace node-2 node-3 --confirm node-2,node-3
  honey node replace node-3 --provider home --machine-is-off";

pub(crate) fn run(context: &Context, arguments: &Arguments) -> Result<Exit, Failure> {
    with_session(context, Scope::One(arguments.provider.as_deref()), ProgressMode::Events, async |wired| {
        let instance = Context::selected_instance(&wired.loaded)?;
        let Arguments { alive, machine_is_off, delete_volumes, plan_only, .. } = *arguments;
        let options = replace::Options { alive, machine_is_off, delete_volumes };
        let mut previews = Vec::new();
        for node in &arguments.nodes {
            previews.push(replace::prepare(&wired.session, &instance, node, options).await?);
        }
        let previewed = match plan_only || !context.output.json {
            true => Box::pin(show_preview(context, wired, &instance, &previews, plan_only)).await?,
            false => None,
        };
        if plan_only {
            return Ok(Exit::Done);
        }
        let names: Vec<String> = previews.iter().map(|preview| preview.node.clone()).collect();
        let names = names.join(",");
        let question = format!("This permanently removes `{names}` from the cluster.");
        context.confirm_name(&question, &names, arguments.confirm.as_deref()).await?;
        let mut to_recreate = Vec::new();
        for preview in &previews {
            let removed = replace::remove(&wired.session, &instance, &preview.node, options).await?;
            wired.view.clear();
            if !context.output.json {
                context
                    .output
                    .message(&format!("{} was removed from the cluster: {}", removed.node, removed.fenced));
            }
            match removed.replace {
                Some(machine) => to_recreate.push(machine),
                None if removed.is_another_named || removed.is_left_out => {}
                None => drop(
                    replace::reinstall(&wired.session.env, &wired.session.store, &instance, &removed.node)
                        .await?,
                ),
            }
        }
        let is_approved = |plan: &Plan| {
            arguments.confirm.is_some()
                || previewed.as_ref().is_some_and(|previewed| replace::is_covered_by(plan, previewed))
        };
        Box::pin(apply_replacement(context, wired, &instance, to_recreate, is_approved)).await
    })
}

/// Shows the removals and the plan that follows them. Returns that plan, or `None` if it cannot be computed yet, which does
/// not block the repair.
async fn show_preview(
    context: &Context,
    wired: &Wired,
    instance: &str,
    previews: &[Preview],
    plan_only: bool,
) -> Result<Option<Plan>, Failure> {
    let planned = replace::preview_plan(&wired.session, instance, previews).await;
    if context.cancel.is_canceled() {
        let stopped = Diagnostic::error(codes::STOPPED_BY_OPERATOR, "interrupted; nothing was changed");
        return Err(Failure::Diagnostics(Exit::Stopped, vec![stopped]));
    }
    let plan = match &planned {
        Ok(planned) => Ok((&planned.plan, estimate(wired, planned).await)),
        Err(error) => Err(FlowError::with_next_step(error)),
    };
    wired.view.clear();
    if let Ok((plan, _)) = &plan {
        context.output.warnings(&plan.diagnostics, &Context::source_reader());
    }
    let nodes = previews.iter().map(|one| Removal { node: one.node.clone(), steps: one.steps() }).collect();
    let view = Replacement { instance, nodes, plan };
    match plan_only {
        true => context.output.show(|theme| view.human(theme), &view.document())?,
        false => context.output.message(&view.human(&context.output.stderr)),
    }
    Ok(planned.ok().map(|planned| planned.plan))
}

/// Plans the new machines and their joins, and applies that plan. Prompts again unless it `is_approved`.
async fn apply_replacement(
    context: &Context,
    wired: &Wired,
    instance: &str,
    replace: Vec<Address>,
    is_approved: impl Fn(&Plan) -> bool,
) -> Result<Exit, Failure> {
    let lock = lock(&wired.session.store, "node replace").await?;
    let result = async {
        let options = PlanOptions { replace, ..PlanOptions::default() };
        let planned = make(&wired.session, instance, &options).await?;
        wired.view.clear();
        // The plan is short and no flag could expand it, so show all fields.
        let detail = Detail { all_fields: true, unchanged: false };
        crate::command::plan::show_before_apply(context, wired, &planned, detail).await?;
        let question = "This plan has operations that the preview did not show. Apply it?";
        context.confirm(question, is_approved(&planned.plan)).await.map_err(|_| {
            let text = "not confirmed: the nodes have left the cluster, but no replacement has joined";
            let help = "run the same command again to finish the replacement";
            Failure::Diagnostics(
                Exit::Failed,
                vec![Diagnostic::error(codes::NOT_CONFIRMED, text).with_help(help)],
            )
        })?;
        let result = apply_plan(&wired.session, lock.as_ref(), planned.plan, &planned.observed).await;
        apply::report_result(context, wired, result).await
    }
    .await;
    lock.release().await?;
    result
}
