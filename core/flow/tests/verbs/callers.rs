//! What a plan has Traefik know of who calls.

use honey_flow::action::plan::Planned;

use crate::{
    secrets::{SecretStack, generated},
    support::process,
};

const ALLOW_LIST: &str = "\
apiVersion: traefik.io/v1alpha1
kind: Middleware
metadata: { name: office }
spec: { ipAllowList: { sourceRange: [192.0.2.0/24] } }
";
const SETTINGS: &str = "\
apiVersion: helm.cattle.io/v1
kind: HelmChartConfig
metadata: { name: traefik, namespace: kube-system }
spec:
  valuesContent: |
    service: { spec: { externalTrafficPolicy: Local } }
";

/// The plan, once the stack has this file too.
async fn planned_with(stack: &SecretStack, file: &str, text: &str) -> Planned {
    std::fs::write(stack.folder.path().join(file), text).unwrap();
    stack.plan(&process(&stack.shop.world, &stack.shop.config)).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn an_allow_list_is_warned_of_until_traefik_sees_who_calls() {
    let stack = SecretStack::new(generated()).await;
    let told = |planned: Planned| planned.plan.diagnostics.into_iter().find(|one| one.code == "HNY0679");
    let warning = told(planned_with(&stack, "office.yaml", ALLOW_LIST).await).unwrap();
    assert!(warning.summary.ends_with("Middleware/office"), "{warning:?}");
    assert!(told(planned_with(&stack, "traefik.yaml", SETTINGS).await).is_none());
}
