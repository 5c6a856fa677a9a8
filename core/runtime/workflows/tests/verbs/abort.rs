//! Tests of `honey cutover --abort` from every step: the data survives and exactly one worker runs.

use std::pin::Pin;

use honey_fakes::{ANY, Shop, context, named, permanent_fault};
use honey_model::Address;
use honey_ports::{capability::Capabilities as _, cluster::Cluster as _, store::StateStore as _};
use honey_workflows::action::{
    apply,
    cutover::{self, CutoverPlan, HandoffStep},
};
use serde_json::json;

use crate::support::{
    abort, assert_production_at, code, cut_over, cut_over_to, new_session, record, resume, worker_node,
    workers,
};

/// Starts a cutover and kills the process just before it scales the worker on `instance`.
async fn kill_before_worker_starts(shop: &Shop, instance: &str) {
    let port = format!("cluster {instance}");
    shop.world.script.before(&port, "merge-patch", "Deployment/worker").kill();
    assert!(shop.world.script.process(cut_over(shop)).await.is_none());
}

#[tokio::test(start_paused = true)]
async fn abort_after_dns_swap_restores_source() {
    let shop = Shop::new(1);
    shop.world.script.after("plugin names", "swap", ANY).kill();
    assert!(shop.world.script.process(cut_over(&shop)).await.is_none());
    assert_eq!(shop.dns_target(), Some("south"));
    assert_eq!(abort(&shop).await.unwrap().active, "north");
    assert_production_at(&shop, "north");
    assert_eq!(code(resume(&shop).await), "HNY0821", "no run is left to resume");
}

#[tokio::test(start_paused = true)]
async fn abort_before_worker_stops_restores_source() {
    let shop = Shop::new(1);
    kill_before_worker_starts(&shop, "north").await;
    assert_eq!(abort(&shop).await.unwrap().active, "north");
    assert_production_at(&shop, "north");
}

#[tokio::test(start_paused = true)]
async fn abort_after_target_is_active_moves_back() {
    let shop = Shop::new(1);
    shop.cluster("south").set_termination_delay(3);
    kill_before_worker_starts(&shop, "south").await;
    assert_eq!(abort(&shop).await.unwrap().active, "north");
    assert_production_at(&shop, "north");
    assert_eq!(code(resume(&shop).await), "HNY0821", "no run is left to resume");
}

#[tokio::test(start_paused = true)]
async fn failed_reverse_cutover_is_reported() {
    let shop = Shop::new(1);
    kill_before_worker_starts(&shop, "south").await;
    shop.world.script.before("plugin names", "swap", ANY).fail(permanent_fault());
    let outcome = abort(&shop).await.unwrap();
    assert_eq!((outcome.from.as_str(), outcome.to.as_str()), ("south", "north"));
    assert_eq!((outcome.active.as_str(), outcome.failed), ("south", Some(HandoffStep::Swap)));
    assert_production_at(&shop, "south");
}

#[tokio::test(start_paused = true)]
async fn abort_with_unreachable_source_fails() {
    let shop = Shop::new(1);
    kill_before_worker_starts(&shop, "south").await;
    shop.cluster("north").set_reachable(false);
    assert_eq!(code(abort(&shop).await), "HNY0820");
    shop.cluster("north").set_reachable(true);
    assert_eq!(resume(&shop).await.unwrap().active, "south");
    assert_production_at(&shop, "south");
}

/// Returns the history entries, newest first.
async fn history(shop: &Shop) -> Vec<String> {
    let entries = shop.world.store.history(9).await.unwrap();
    entries
        .iter()
        .map(|one| format!("{} {} {}: {}", one.what, one.instance, one.result, one.detail))
        .collect()
}

#[tokio::test(start_paused = true)]
async fn history_records_abandoned_cutover() {
    let shop = Shop::new(1);
    kill_before_worker_starts(&shop, "south").await;
    let fresh = new_session(&shop.world, &shop.config);
    let run = apply::abandon(&fresh.env, &fresh.store).await.unwrap();
    let how = "reached step thaw; abandoned with `honey apply --abandon`";
    assert_eq!(history(&shop).await, [format!("cutover north → south abandoned: {how}; run {run}")]);
}

#[tokio::test(start_paused = true)]
async fn history_records_both_moves_of_late_abort() {
    let shop = Shop::new(1);
    kill_before_worker_starts(&shop, "south").await;
    abort(&shop).await.unwrap();
    let both = [
        "cutover south → north done: reverse cutover of `honey cutover --abort`",
        "cutover north → south aborted: `south` was already active; rolled back with `honey cutover --abort`",
    ];
    assert_eq!(history(&shop).await, both);
}

#[tokio::test(start_paused = true)]
async fn history_records_last_step_of_aborted_cutover() {
    let shop = Shop::new(1);
    shop.world.script.after("plugin names", "swap", ANY).kill();
    assert!(shop.world.script.process(cut_over(&shop)).await.is_none());
    abort(&shop).await.unwrap();
    let line = "cutover north → south returned: reached step swap; rolled back with `honey cutover --abort`";
    assert_eq!(history(&shop).await, [line]);
}

/// The node is partitioned, its worker keeps running, and the pod was force-deleted.
#[tokio::test(start_paused = true)]
async fn abort_fails_if_lost_node_may_still_run_worker() {
    let shop = Shop::new(3);
    let (north, (home, number)) = (shop.cluster("north"), worker_node(&shop));
    shop.world.script.after("cluster north", "merge-patch", "Deployment/worker").kill();
    assert!(shop.world.script.process(cut_over(&shop)).await.is_none());
    shop.crash_server("north", number);
    let call = context(&["north", "machine", &home]);
    for pod in north.all_pods(&Shop::worker()) {
        north.force_delete_pod(&call, &pod).await.unwrap();
    }
    assert_eq!(code(abort(&shop).await), "HNY0826");
    assert_eq!(workers(&shop), (0, 0));
    shop.machines.set_power(&call, &format!("north-{home}"), false).await.unwrap();
    assert_eq!(resume(&shop).await.unwrap().active, "north");
    assert_production_at(&shop, "north");
}

/// Returns a shop in which each instance has a claim bound to its own volume.
fn with_data() -> Shop {
    let mut shop = Shop::new(1);
    shop.config.diagnostics.acknowledge.push("HNY0828".to_owned());
    for instance in ["north", "south"] {
        shop.cluster(instance).set_termination_delay(3);
        let mut claim = json!({
            "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": { "name": "files", "namespace": "shop" },
        });
        record(&shop, instance, &claim);
        claim["spec"] = json!({ "volumeName": format!("files-of-{instance}") });
        shop.cluster(instance).put(&claim);
    }
    shop
}

/// Asserts that `instance` is active and that neither instance lost its volume or pods.
fn assert_intact_at(shop: &Shop, instance: &str) {
    assert_production_at(shop, instance);
    let state = shop.world.store.state();
    for side in ["north", "south"] {
        let cluster = shop.cluster(side);
        let claim = cluster.object(&named("PersistentVolumeClaim", "files")).expect("the claim exists");
        assert_eq!(
            claim["spec"]["volumeName"],
            format!("files-of-{side}"),
            "a re-created claim would be empty"
        );
        let address = Address::from_segments(&[side, "kube", "shop", "PersistentVolumeClaim", "files"]);
        assert!(state.resources.contains_key(&address), "{address} is recorded");
        assert_eq!(cluster.pods(&Shop::api()), 2);
    }
}

fn record_count(shop: &Shop) -> usize {
    shop.world.script.objects("store", "append").len()
}

/// Returns the number of records that an uninterrupted cutover writes, including the final seal.
async fn full_cutover_record_count() -> usize {
    let reference = Shop::new(1);
    cut_over(&reference).await.unwrap();
    record_count(&reference)
}

/// Runs `work` and kills the process after its `nth` journal record.
async fn kill_after<T>(shop: &Shop, nth: usize, work: Pin<Box<impl Future<Output = T>>>) {
    shop.world.script.after("store", "append", ANY).nth(nth).kill();
    assert!(shop.world.script.process(work).await.is_none(), "record {nth}");
}

/// Returns the shop and plan of a cutover that was killed after its `nth` journal record.
async fn stopped_after(nth: usize) -> (Shop, CutoverPlan) {
    let shop = with_data();
    let session = new_session(&shop.world, &shop.config);
    let (plan, _) = Box::pin(cutover::prepare(&session, "south")).await.unwrap();
    kill_after(&shop, nth, Box::pin(cutover::run(&session, &plan, "cutover-1"))).await;
    (shop, plan)
}

/// The cutover process was only frozen and had already read the state. Found by seeds 286 and 1166 of the lab's cutover
/// tests.
#[tokio::test(start_paused = true)]
async fn late_state_write_after_abort_is_rejected() {
    let (shop, _) = stopped_after(2).await;
    let mut read_before = shop.world.store.state();
    assert!(
        read_before.active.may_run_singletons("north"),
        "the cutover has not claimed the active role yet"
    );
    abort(&shop).await.unwrap();
    assert_eq!(shop.world.store.save(&mut read_before).await.unwrap_err().code, "HNY0703");
    assert_intact_at(&shop, "north");
}

/// The write would leave the state with no active instance and no run to resume.
#[tokio::test(start_paused = true)]
async fn late_state_write_after_abandon_is_rejected() {
    let (shop, _) = stopped_after(2).await;
    let mut read_before = shop.world.store.state();
    let fresh = new_session(&shop.world, &shop.config);
    apply::abandon(&fresh.env, &fresh.store).await.unwrap();
    assert_eq!(shop.world.store.save(&mut read_before).await.unwrap_err().code, "HNY0703");
    assert_production_at(&shop, "north");
}

async fn stopped_after_each_record() -> Vec<(Shop, CutoverPlan)> {
    let mut all = Vec::new();
    for nth in 1..Box::pin(full_cutover_record_count()).await {
        all.push(Box::pin(stopped_after(nth)).await);
    }
    all
}

async fn rerun_stale_plan(shop: &Shop, plan: &CutoverPlan) -> String {
    code(Box::pin(cutover::run(&new_session(&shop.world, &shop.config), plan, "cutover-2")).await)
}

/// In ramen#1473 an abort in the middle of a move lost the application and its data on both sides.
#[tokio::test(start_paused = true)]
async fn failback_after_abort_keeps_data_ramen_1473() {
    for (shop, _) in stopped_after_each_record().await {
        assert_eq!(abort(&shop).await.unwrap().active, "north");
        assert_intact_at(&shop, "north");
        assert_eq!(code(abort(&shop).await), "HNY0821", "a second abort has nothing to roll back");
        assert_intact_at(&shop, "north");
        for to in ["south", "north"] {
            assert_eq!(cut_over_to(&shop, to).await.unwrap().active, to);
            assert_intact_at(&shop, to);
        }
    }
}

/// Interrupts the abort after each of its records, for each point at which the cutover was interrupted.
#[tokio::test(start_paused = true)]
async fn repeated_abort_after_any_record_keeps_data_ramen_1473() {
    for (forward, (reference, _)) in (1..).zip(stopped_after_each_record().await) {
        // After the point of no return, the first abort is itself a cutover, which the second abort rolls back.
        let is_committed = reference.world.store.state().active.may_run_singletons("south");
        let home = if is_committed { "south" } else { "north" };
        let before = record_count(&reference);
        abort(&reference).await.unwrap();
        let written = record_count(&reference) - before;
        assert!(written > 1, "record {forward}: the abort can be interrupted");
        for back in 1..written {
            let (shop, _) = Box::pin(stopped_after(forward)).await;
            kill_after(&shop, back, Box::pin(abort(&shop))).await;
            assert_eq!(abort(&shop).await.unwrap().active, home, "records {forward} and {back}");
            assert_intact_at(&shop, home);
            assert_eq!(shop.world.store.unfinished_run().await.unwrap(), None);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn aborted_failback_keeps_data_ramen_1473() {
    for nth in 1..Box::pin(full_cutover_record_count()).await {
        let shop = with_data();
        assert_eq!(cut_over(&shop).await.unwrap().active, "south");
        kill_after(&shop, nth, Box::pin(cut_over_to(&shop, "north"))).await;
        assert_eq!(abort(&shop).await.unwrap().active, "south", "record {nth}");
        assert_intact_at(&shop, "south");
    }
}

/// In cnpg#9273 an incorrectly started failback left both sides writable.
#[tokio::test(start_paused = true)]
async fn failback_with_forward_plan_is_rejected_cnpg_9273() {
    for (shop, plan) in stopped_after_each_record().await {
        assert_eq!(resume(&shop).await.unwrap().active, "south");
        assert_eq!(rerun_stale_plan(&shop, &plan).await, "HNY0817");
        assert!(
            !shop.cluster("north").try_scale(&Shop::worker(), 1),
            "the guard also rejects a manual start"
        );
        assert_intact_at(&shop, "south");
        assert_eq!(cut_over_to(&shop, "north").await.unwrap().active, "north");
        assert_eq!(rerun_stale_plan(&shop, &plan).await, "HNY0817");
        assert!(!shop.cluster("south").try_scale(&Shop::worker(), 1));
        assert_intact_at(&shop, "north");
    }
}

/// In documentdb#375 a stale token left no side writable.
#[tokio::test(start_paused = true)]
async fn stale_plan_mid_cutover_still_allows_abort_documentdb_375() {
    for (shop, plan) in stopped_after_each_record().await {
        let before = workers(&shop);
        assert!(["HNY0383", "HNY0817"].contains(&rerun_stale_plan(&shop, &plan).await.as_str()));
        assert_eq!(workers(&shop), before, "it changes nothing");
        assert_eq!(abort(&shop).await.unwrap().active, "north");
        assert_intact_at(&shop, "north");
    }
}

#[tokio::test(start_paused = true)]
async fn abort_plan_lists_the_remaining_steps_and_changes_nothing() {
    let shop = Shop::new(1);
    let session = new_session(&shop.world, &shop.config);
    assert_eq!(code(cutover::plan_abort(&session.env, &session.store).await), "HNY0821");
    shop.world.script.after("plugin names", "swap", ANY).kill();
    assert!(shop.world.script.process(cut_over(&shop)).await.is_none());
    let (session, before) = (new_session(&shop.world, &shop.config), shop.world.store.state());
    let plan = cutover::plan_abort(&session.env, &session.store).await.unwrap().unwrap();
    assert!(plan.reverse.is_none() && plan.steps.last() == Some(&HandoffStep::SwapBack), "{plan:?}");
    assert_eq!((shop.world.store.state(), shop.dns_target()), (before, Some("south")));
    cutover::abort_as_planned(&session, Some(&plan)).await.unwrap();
    assert_production_at(&shop, "north");
}

#[tokio::test(start_paused = true)]
async fn abort_fails_if_the_cutover_progressed_after_the_confirmation() {
    let shop = Shop::new(1);
    shop.world.script.after("plugin names", "swap", ANY).kill();
    assert!(shop.world.script.process(cut_over(&shop)).await.is_none());
    let fresh = new_session(&shop.world, &shop.config);
    let approved = cutover::plan_abort(&fresh.env, &fresh.store).await.unwrap();
    shop.world.script.before("cluster south", "merge-patch", "Deployment/worker").kill();
    assert!(shop.world.script.process(resume(&shop)).await.is_none());
    let session = new_session(&shop.world, &shop.config);
    assert_eq!(code(cutover::abort_as_planned(&session, approved.as_ref()).await), "HNY0817");
    let now = cutover::plan_abort(&session.env, &session.store).await.unwrap().unwrap();
    assert_eq!(now.reverse.unwrap().to, "north");
}
