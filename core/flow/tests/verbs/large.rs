//! Stacks with many objects: what they cost grows as they do, and none of them waits for a turn that never comes.

use std::{collections::BTreeSet, fmt::Write as _, time::Duration};

use honey_fakes::named;
use honey_model::Address;

use crate::{
    secrets::{SecretStack, generated},
    support::process,
};

const CLUSTER: &str = "cluster north";
const ACCOUNT: &str = "apiVersion: v1\nkind: ServiceAccount\nmetadata: { name: NAME }\n";
const SETTINGS: &str = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: NAME }\n";
const WORKLOAD: &str = "\
apiVersion: apps/v1
kind: Deployment
metadata: { name: NAME, annotations: {} }
spec:
  selector: { matchLabels: { app: NAME } }
  template:
    metadata: { labels: { app: NAME } }
    spec: { containers: [{ name: app, image: \"registry.example/shop:1\" }] }
";

async fn with(count: usize, kinds: &[&str]) -> SecretStack {
    let stack = SecretStack::new(generated()).await;
    let mut text = String::new();
    for (kind, number) in kinds.iter().flat_map(|kind| (0..count).map(move |number| (kind, number))) {
        writeln!(text, "{}---", kind.replace("NAME", &format!("many-{number}"))).unwrap();
    }
    std::fs::write(stack.folder.path().join("many.yaml"), text).unwrap();
    stack
}

#[tokio::test(start_paused = true)]
async fn workloads_that_need_each_other_are_all_applied_while_the_first_ones_wait() {
    let stack = with(40, &[WORKLOAD]).await;
    let cluster = stack.shop.cluster("north");
    cluster.controllers_work(false);
    let all_are_there = async {
        while (0..40).any(|number| cluster.object(&named("Deployment", &format!("many-{number}"))).is_none())
        {
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
        cluster.controllers_work(true);
    };
    let (applied, ()) = tokio::join!(stack.apply(), all_are_there);
    applied.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_workload_may_say_that_nobody_waits_for_it() {
    let stack = with(1, &[&WORKLOAD.replace("{}", "{ honey.dev/wait: \"false\" }")]).await;
    stack.shop.world.script.clear();
    stack.apply().await.unwrap();
    assert!(stack.shop.cluster("north").object(&named("Deployment", "many-0")).is_some());
    assert_eq!(stack.shop.world.script.objects(CLUSTER, "wait-ready"), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_plan_lists_a_kind_and_still_finds_what_was_changed_or_cannot_be_listed() {
    let stack = with(40, &[SETTINGS]).await;
    stack.apply().await.unwrap();
    let script = &stack.shop.world.script;
    let session = process(&stack.shop.world, &stack.shop.config);
    let one_by_one = || script.objects(CLUSTER, "get").iter().filter(|one| one.contains("/many-")).count();
    script.clear();
    assert!(stack.plan(&session).await.unwrap().plan.is_empty());
    assert!(one_by_one() <= 2, "{}", one_by_one());

    std::fs::write(stack.folder.path().join("new.yaml"), SETTINGS.replace("NAME", "many-40")).unwrap();
    assert_eq!(stack.plan(&session).await.unwrap().plan.operations.len(), 1);
    stack.apply().await.unwrap();
    assert!(stack.plan(&session).await.unwrap().plan.is_empty(), "what was listed before does not count");

    script.clear();
    script.before(CLUSTER, "list", "ConfigMap").always().fail(honey_fakes::late());
    assert!(stack.plan(&session).await.unwrap().plan.is_empty());
    assert_eq!(one_by_one(), 41);
}

#[tokio::test(start_paused = true)]
async fn what_others_write_after_a_list_is_no_change_of_an_apply() {
    let stack = with(5, &[&format!("{SETTINGS}data: {{ a: wanted }}\n")]).await;
    stack.apply().await.unwrap();
    let address = Address::of(&["north", "kube", "shop", "ConfigMap", "many-2"]);
    let wanted = stack.shop.world.store.state().resources[&address].attributes["object"].clone();
    let mut other = wanted.clone();
    other["data"]["a"] = "other".into();
    let cluster = stack.shop.cluster("north");
    cluster.put(&other);
    stack.shop.world.script.clear();
    stack.shop.world.script.after(CLUSTER, "list", "ConfigMap").run(move || cluster.put(&wanted));
    let session = process(&stack.shop.world, &stack.shop.config);
    assert!(stack.plan(&session).await.unwrap().plan.is_empty());
}

#[tokio::test(start_paused = true)]
async fn large_phases_keep_their_order_without_each_object_naming_each() {
    let stack = with(100, &[ACCOUNT, SETTINGS, WORKLOAD]).await;
    let plan = stack.plan(&process(&stack.shop.world, &stack.shop.config)).await.unwrap().plan;
    let named: usize = plan.operations.iter().map(|operation| operation.dependencies.len()).sum();
    assert!(named < 10 * 300, "{named}");
    let waves = |kind: &str| -> BTreeSet<_> {
        let is_it = |address: &Address| address.as_str().contains(&format!("/{kind}/many-"));
        plan.operations.iter().filter(|one| is_it(&one.address)).map(|one| one.wave).collect()
    };
    let [accounts, settings, workloads] = ["ServiceAccount", "ConfigMap", "Deployment"].map(waves);
    assert!(accounts.last() < settings.first() && settings.last() < workloads.first());
    stack.apply().await.unwrap();
}
