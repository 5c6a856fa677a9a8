//! What the configuration declares and nothing waits for: policies, accounts, budgets, secrets. A cluster without them runs
//! on, and nobody notices.

use honey_model::{Address, Check, Diagnostic, State, codes, revision::RevisionName, text::listed};

use crate::{
    Session,
    action::{plan::plan, plan_options::PlanOptions},
    revision,
};

/// What is declared, by the kinds of its objects.
const EXPECTED: [(&str, &[&str]); 4] = [
    ("policies", &["NetworkPolicy", "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"]),
    ("accounts", &["ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding"]),
    ("disruption budgets", &["PodDisruptionBudget"]),
    ("secrets", &["Secret"]),
];
/// Objects that one line names.
const NAMED: usize = 4;
const HELP: &str = "`honey plan` shows the difference, `honey apply` takes it away";

/// Compares an instance with what is declared for it: the configuration, or the revision that it runs since a rollback. Another
/// change that is not applied yet is no fault of what runs.
pub(super) async fn checks(session: &Session, state: &State, instance: &str) -> Vec<Check> {
    let subject = "configuration";
    let revision = match state.rolled_back.get(instance) {
        Some(back_to) => {
            // A part of the stack may have been applied since: then the newest revision has that, too.
            let newest = revision::newest_run(session, state, instance).await.ok().flatten();
            Some(RevisionName { instance: instance.to_owned(), number: newest.unwrap_or(*back_to) })
        }
        None => None,
    };
    let options = PlanOptions { revision, ..PlanOptions::default() };
    let plan = match Box::pin(plan(session, instance, &options)).await {
        Ok(planned) => planned.plan,
        Err(error) => {
            let text = format!("nobody can tell whether all is there that is declared: {error}");
            let finding = Diagnostic::error(codes::NOT_CONVERGED, text);
            return vec![Check::found(subject, finding.with_help("`honey plan` says more"))];
        }
    };
    let whole = match plan.operations.len() {
        0 => Check::ok(subject, format!("{} resources are as configured", plan.unchanged.len())),
        count => {
            let finding =
                Diagnostic::warning(codes::NOT_CONVERGED, format!("{count} resources differ from it"));
            Check::found(subject, finding.with_help("`honey plan` shows the difference"))
        }
    };
    let mut checks = vec![whole];
    if session.config.stack.is_some() {
        let differing: Vec<&Address> = plan.operations.iter().map(|operation| &operation.address).collect();
        checks.extend(EXPECTED.map(|(subject, kinds)| judge(subject, kinds, &differing, &plan.unchanged)));
    }
    checks
}

fn judge(subject: &str, kinds: &[&str], differing: &[&Address], unchanged: &[Address]) -> Check {
    let is_meant = |address: &Address| address.object_kind().is_some_and(|kind| kinds.contains(&kind));
    let wrong: Vec<String> = differing
        .iter()
        .filter(|address| is_meant(address))
        .filter_map(|address| Some(format!("{}/{}", address.object_kind()?, address.name())))
        .collect();
    match unchanged.iter().filter(|address| is_meant(address)).count() {
        _ if !wrong.is_empty() => {
            let text = format!("not as declared: {}", listed(&wrong, NAMED));
            Check::found(subject, Diagnostic::error(codes::NOT_CONVERGED, text).with_help(HELP))
        }
        0 => Check::undeclared(subject, "the stack has none"),
        count => Check::ok(subject, format!("{count} are as declared")),
    }
}

#[cfg(test)]
mod tests {
    use honey_model::{Address, Outcome};

    use super::judge;

    #[test]
    fn what_differs_fails_and_what_nobody_declared_neither_holds_nor_fails() {
        let policy = |name: &str| Address::of(&["a", "kube", "shop", "NetworkPolicy", name]);
        let (api, web) = (policy("api"), policy("web"));
        let others =
            [Address::of(&["a", "kube", "shop", "Secret", "app"]), Address::of(&["a", "machine", "node-1"])];
        let judged = |differing: &[&Address], unchanged: &[Address]| {
            let check = judge("policies", &["NetworkPolicy"], differing, unchanged);
            (check.outcome, check.text)
        };
        assert_eq!(judged(&[&others[0]], &[api.clone(), web]), (Outcome::Ok, "2 are as declared".to_owned()));
        assert_eq!(judged(&[], &others).0, Outcome::Undeclared);
        let missing = judged(&[&api], &others);
        assert_eq!(missing, (Outcome::Failed, "not as declared: NetworkPolicy/api".to_owned()));
    }
}
