//! Checks declared objects that nothing waits for: policies, accounts, budgets, secrets, ingresses and services. A
//! cluster keeps running without them, so their absence goes unnoticed.

use honey_cluster_ops::recorded::name_of;
use honey_config::Config;
use honey_desired::spec::{KUBE_SECRET, KubeSecret};
use honey_model::{
    Address, CheckResult, Diagnostic, Fault, Observation, Outcome, Record, State, codes, kube_object,
    revision::RevisionName, text::format_list,
};
use honey_ports::cluster::ObjectName;

use super::occasion::Occasion;
use crate::{
    Env, Session,
    action::{plan::plan, plan_options::PlanOptions, records::records_in_scope, rehearsal::steps::context},
    revision,
};

const CONFIGURATION: &str = "configuration";
/// The subject of each check, with the kinds that it covers.
const EXPECTED: [(&str, &[&str]); 4] = [
    ("policies", &["NetworkPolicy", "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"]),
    ("accounts", &["ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"]),
    ("disruption budgets", &["PodDisruptionBudget"]),
    ("secrets", &["Secret"]),
];
/// The kinds that route traffic to pods. They only have to exist: an unapplied edit is not a fault of what runs.
const ROUTES: (&str, &[&str]) = ("ingresses and services", &["Ingress", "Service"]);
const MAX_LISTED: usize = 4;
const MAX_CONCURRENT: usize = 16;
const HELP: &str = "run `honey plan` to see the difference, or `honey apply` to restore the declared state";
const HELP_MISSING: &str =
    "run `honey apply` to recreate the missing objects; `honey plan` shows all changes first";

struct Presence {
    check: CheckResult,
    /// The missing objects; empty if the cluster could not be queried.
    missing: Vec<Address>,
}

/// Checks the declared objects against a new plan in `honey verify`, or against the plan that an apply has just made. A
/// status or a move checks only that applied objects exist, because a plan queries every vendor and machine, needs the
/// operator's secrets and reports unapplied changes.
pub(super) async fn checks(
    session: &Session,
    state: &State,
    instance: &str,
    occasion: Occasion<'_>,
) -> Vec<CheckResult> {
    let Session { env, .. } = session;
    let mut checks = match occasion {
        Occasion::Verify => compare_with_plan(session, state, instance).await,
        Occasion::Applied { unchanged, .. } => {
            add_existence_checks(
                env,
                state,
                instance,
                &[],
                checks_from_plan(&env.config, &[], &[], unchanged),
            )
            .await
        }
        Occasion::Status | Occasion::Moved => {
            let mut checks = vec![CheckResult::skipped(CONFIGURATION, "needs a plan; run `honey verify`")];
            if env.config.stack.is_some() {
                let requests =
                    EXPECTED.map(|(subject, kinds)| check_existence(env, state, instance, subject, kinds));
                checks.extend(futures::future::join_all(requests).await.into_iter().map(|found| found.check));
            }
            checks
        }
    };
    if env.config.stack.is_some() {
        let (subject, kinds) = ROUTES;
        checks.push(match occasion {
            Occasion::Applied { unchanged, .. } => evaluate(subject, kinds, &[], &[], unchanged),
            _ => Box::pin(check_existence(env, state, instance, subject, kinds)).await.check,
        });
    }
    checks
}

/// Compares an instance with its desired state: the configuration, or the revision that it runs since a rollback. Other
/// unapplied changes are not a fault of what runs.
async fn compare_with_plan(session: &Session, state: &State, instance: &str) -> Vec<CheckResult> {
    let Session { env, store, .. } = session;
    let revision = match state.rolled_back.get(instance) {
        Some(back_to) => {
            // A partial apply may have followed the rollback; the newest revision includes it.
            let newest = revision::running_newest(env, store, state, instance).await.ok().flatten();
            Some(RevisionName { instance: instance.to_owned(), number: newest.unwrap_or(*back_to) })
        }
        None => None,
    };
    let options = PlanOptions { revision, ..PlanOptions::default() };
    let (plan, observed) = match Box::pin(plan(session, instance, &options)).await {
        Ok(planned) => (planned.plan, planned.observed),
        Err(error) => {
            let text = format!("cannot compare the instance with its configuration: {error}");
            let diagnostic = Diagnostic::error(codes::NOT_CONVERGED, text);
            return vec![CheckResult::found(
                CONFIGURATION,
                diagnostic.with_help("run `honey plan` for details"),
            )];
        }
    };
    let differing: Vec<&Address> = plan.operations.iter().map(|operation| &operation.address).collect();
    let deleted: Vec<&Address> = differing
        .iter()
        .copied()
        .filter(|address| state.resources.contains_key(*address))
        .filter(|address| matches!(observed.resources.get(*address), Some(Observation::Absent)))
        .collect();
    let checks = checks_from_plan(&env.config, &differing, &deleted, &plan.unchanged);
    add_existence_checks(env, state, instance, &deleted, checks).await
}

/// Adds existence checks to `checks` if the instance is rolled back, because a revision's plan omits what no rollback
/// changes, such as the configuration's Secrets.
async fn add_existence_checks(
    env: &Env,
    state: &State,
    instance: &str,
    deleted: &[&Address],
    mut checks: Vec<CheckResult>,
) -> Vec<CheckResult> {
    if state.rolled_back.contains_key(instance) {
        for (subject, kinds) in EXPECTED {
            if let Some(check) = checks.iter_mut().find(|check| check.subject == subject) {
                let found = Box::pin(check_existence(env, state, instance, subject, kinds)).await;
                *check = merge_checks(check.clone(), deleted, found);
            }
        }
    }
    checks
}

/// Merges a check from a partial plan with an existence check. `deleted` holds the objects that the plan found missing.
fn merge_checks(by_plan: CheckResult, deleted: &[&Address], presence: Presence) -> CheckResult {
    let Presence { check: found, missing } = presence;
    let is_reported = !missing.is_empty() && missing.iter().all(|address| deleted.contains(&address));
    match (by_plan.outcome, found.outcome) {
        (Outcome::Failed, Outcome::Failed) if is_reported => by_plan,
        (Outcome::Failed, Outcome::Failed) => {
            CheckResult { text: format!("{}; {}", by_plan.text, found.text), ..by_plan }
        }
        (Outcome::Undeclared, _) | (_, Outcome::Failed) => found,
        _ => by_plan,
    }
}

fn checks_from_plan(
    config: &Config,
    differing: &[&Address],
    deleted: &[&Address],
    unchanged: &[Address],
) -> Vec<CheckResult> {
    let whole = match differing.len() {
        0 => CheckResult::ok(CONFIGURATION, format!("{} resources match the configuration", unchanged.len())),
        count => {
            let diagnostic = Diagnostic::warning(
                codes::NOT_CONVERGED,
                format!("{count} resources differ from the configuration"),
            );
            CheckResult::found(CONFIGURATION, diagnostic.with_help("run `honey plan` to see the difference"))
        }
    };
    let mut checks = vec![whole];
    if config.stack.is_some() {
        checks
            .extend(EXPECTED.map(|(subject, kinds)| evaluate(subject, kinds, differing, deleted, unchanged)));
    }
    checks
}

async fn check_existence(
    env: &Env,
    state: &State,
    instance: &str,
    subject: &str,
    kinds: &[&str],
) -> Presence {
    let (addresses, names): (Vec<&Address>, Vec<ObjectName>) = records_in_scope(state, instance)
        .filter(|(_, record)| !honey_model::helm::is_transient(&record.attributes))
        .filter_map(|(address, record)| Some((address, object_of(record)?)))
        .filter(|(_, name)| kinds.contains(&name.kind.as_str()))
        .unzip();
    let only = |check: CheckResult| Presence { check, missing: Vec::new() };
    if names.is_empty() {
        return only(CheckResult::undeclared(subject, "the stack has none"));
    }
    match find_missing(env, instance, &names).await {
        Ok(missing) if missing.is_empty() => {
            only(CheckResult::ok(subject, format!("{} present", names.len())))
        }
        Ok(missing) => {
            let missing_names: Vec<String> =
                missing.iter().map(|at| format!("{}/{}", names[*at].kind, names[*at].name)).collect();
            let text = format!("applied but missing: {}", format_list(&missing_names, MAX_LISTED));
            let diagnostic = Diagnostic::error(codes::NOT_CONVERGED, text).with_help(HELP_MISSING);
            let missing = missing.iter().map(|at| addresses[*at].clone()).collect();
            Presence { check: CheckResult::found(subject, diagnostic), missing }
        }
        Err(fault) => {
            only(CheckResult::from_result(subject, codes::CHECK_NOT_PERFORMED, Err(fault.to_string())))
        }
    }
}

fn object_of(record: &Record) -> Option<ObjectName> {
    if record.kind != KUBE_SECRET {
        return name_of(kube_object::object_in(&record.attributes)?).ok();
    }
    let namespace = KubeSecret::namespace_of(&record.attributes).map(str::to_owned);
    let name = KubeSecret::name_of(&record.attributes)?.to_owned();
    let (api_version, kind) = ("v1".to_owned(), "Secret".to_owned());
    Some(ObjectName { api_version, kind, namespace, name })
}

/// Returns the indices of the `names` that do not exist in the cluster.
async fn find_missing(env: &Env, instance: &str, names: &[ObjectName]) -> Result<Vec<usize>, Fault> {
    let (cluster, context) = (env.cluster(instance).await?, context(env, instance));
    let mut is_missing: Vec<bool> = Vec::new();
    for some in names.chunks(MAX_CONCURRENT) {
        let requests: Vec<_> = some.iter().map(|name| cluster.get(&context, name)).collect();
        let found = futures::future::try_join_all(requests).await?;
        is_missing.extend(found.iter().map(Option::is_none));
    }
    Ok((0..names.len()).filter(|at| is_missing[*at]).collect())
}

/// Builds the check for `kinds` from a plan's results. `deleted` is the subset of `differing` that was applied and no
/// longer exists.
fn evaluate(
    subject: &str,
    kinds: &[&str],
    differing: &[&Address],
    deleted: &[&Address],
    unchanged: &[Address],
) -> CheckResult {
    let is_covered = |address: &Address| address.object_kind().is_some_and(|kind| kinds.contains(&kind));
    let describe = |label: &str, is_deleted: bool| {
        let names: Vec<String> = differing
            .iter()
            .filter(|address| is_covered(address) && deleted.contains(address) == is_deleted)
            .filter_map(|address| Some(format!("{}/{}", address.object_kind()?, address.name())))
            .collect();
        (!names.is_empty()).then(|| format!("{label}: {}", format_list(&names, MAX_LISTED)))
    };
    let other = describe("not as declared", false);
    let help = if other.is_some() { HELP } else { HELP_MISSING };
    let problems: Vec<String> = other.into_iter().chain(describe("applied but missing", true)).collect();
    match unchanged.iter().filter(|address| is_covered(address)).count() {
        _ if !problems.is_empty() => CheckResult::found(
            subject,
            Diagnostic::error(codes::NOT_CONVERGED, problems.join("; ")).with_help(help),
        ),
        0 => CheckResult::undeclared(subject, "the stack has none"),
        count => CheckResult::ok(subject, format!("{count} as declared")),
    }
}

#[cfg(test)]
mod tests {
    use honey_model::{Address, Outcome};

    use super::{Presence, evaluate, merge_checks};

    #[test]
    fn differing_object_fails_and_unused_kind_is_undeclared() {
        let policy = |name: &str| Address::from_segments(&["a", "kube", "shop", "NetworkPolicy", name]);
        let (api, web) = (policy("api"), policy("web"));
        let others = [
            Address::from_segments(&["a", "kube", "shop", "Secret", "app"]),
            Address::from_segments(&["a", "machine", "node-1"]),
        ];
        let outcome_of = |differing: &[&Address], unchanged: &[Address]| {
            let check = evaluate("policies", &["NetworkPolicy"], differing, &[], unchanged);
            (check.outcome, check.text)
        };
        assert_eq!(
            outcome_of(&[&others[0]], &[api.clone(), web.clone()]),
            (Outcome::Ok, "2 as declared".to_owned())
        );
        assert_eq!(outcome_of(&[], &others).0, Outcome::Undeclared);
        let missing = outcome_of(&[&api], &others);
        assert_eq!(missing, (Outcome::Failed, "not as declared: NetworkPolicy/api".to_owned()));
        let both = evaluate("policies", &["NetworkPolicy"], &[&api, &web], &[&web], &[]);
        assert_eq!(both.text, "not as declared: NetworkPolicy/api; applied but missing: NetworkPolicy/web");
    }

    #[test]
    fn deleted_object_is_listed_once_despite_similar_names() {
        let secret = |name: &str| Address::from_segments(&["a", "kube", "shop", "Secret", name]);
        let (app, longer) = (secret("app"), secret("app-mail"));
        let deleted_check = |address: &Address| evaluate("secrets", &["Secret"], &[address], &[address], &[]);
        let summary = |by_plan: &Address, found: &Address| {
            let presence = Presence { check: deleted_check(found), missing: vec![found.clone()] };
            merge_checks(deleted_check(by_plan), &[by_plan], presence).text
        };
        assert_eq!(summary(&app, &app), "applied but missing: Secret/app");
        assert_eq!(
            summary(&longer, &app),
            "applied but missing: Secret/app-mail; applied but missing: Secret/app"
        );
    }
}
