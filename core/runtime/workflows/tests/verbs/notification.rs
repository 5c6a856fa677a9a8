//! Tests of notifications about readiness and cutovers.

use std::time::Duration;

use honey_config::schema::Notify;
use honey_fakes::{ANY, Shop, permanent_fault, transient_fault};
use honey_model::{Active, Address, CheckResult, Outcome, Secret};
use honey_workflows::action::notification::{check_and_notify, webhook};
use serde_json::Value;

use crate::support::{assert_production_at, code, cut_over, cut_over_to, new_session};

/// Returns a shop with a webhook. Its standby is never ready, because its records differ from what an apply writes.
fn shop() -> Shop {
    let mut shop = Shop::new(1);
    shop.config.notify = Some(Notify { webhook: "chat".to_owned(), schedule: None });
    shop.world.secrets.insert("chat", Secret::new("https://chat.example/T0KEN"));
    shop
}

/// Runs `honey readiness --notify` and returns the check that reports the delivery.
async fn notification(shop: &Shop) -> CheckResult {
    let session = new_session(&shop.world, &shop.config);
    let webhook = webhook(&session.env.config).unwrap();
    check_and_notify(&session, &webhook, "south").await.unwrap().checks.pop().unwrap()
}

fn messages(shop: &Shop) -> Vec<String> {
    let text = |document: String| {
        let document: Value = serde_json::from_str(&document).unwrap();
        assert_eq!(document["text"], document["content"]);
        document["text"].as_str().unwrap().to_owned()
    };
    shop.world.notifier.posted().into_iter().map(text).collect()
}

#[tokio::test(start_paused = true)]
async fn notification_is_sent_once_and_retried_after_failure() {
    let shop = shop();
    shop.world.script.before("notifier", "post", ANY).fail(permanent_fault());
    let failed = notification(&shop).await;
    assert_eq!(failed.outcome, Outcome::Failed);
    assert!(failed.help.unwrap().contains("`chat`"));
    assert_eq!(messages(&shop).len(), 0);

    shop.world.script.before("notifier", "post", ANY).fail(transient_fault());
    assert_eq!(notification(&shop).await.text, "sent");
    assert_eq!(notification(&shop).await.text, "no change since the last notification");
    let messages = messages(&shop);
    assert_eq!(messages.len(), 1, "{messages:?}");
    assert!(messages[0].contains("`south` is NOT ready") && messages[0].contains("target is in step"));
}

#[tokio::test(start_paused = true)]
async fn standby_that_cannot_be_checked_triggers_notification() {
    let shop = shop();
    let mut state = shop.world.store.state();
    state.resources.remove(&Address::from_segments(&["south", "kube", "shop", "Deployment", "worker"]));
    shop.world.store.set_state(state);
    assert_eq!(notification(&shop).await.text, "sent");
    let messages = messages(&shop);
    assert!(messages[0].contains("`south` has no Deployment worker"), "{messages:?}");
}

#[tokio::test(start_paused = true)]
async fn only_stalled_cutover_triggers_notification() {
    let shop = shop();
    let mut state = shop.world.store.state();
    state.active = Active::Moving { from: "north".into(), to: "south".into(), epoch: 2, back: false };
    shop.world.store.set_state(state);
    let session = new_session(&shop.world, &shop.config);
    let lock = session.store.backend.lock("cutover").await.unwrap();
    assert_eq!(notification(&shop).await.outcome, Outcome::Undeclared);
    assert_eq!(messages(&shop).len(), 0, "a running cutover is not reported");
    lock.release().await.unwrap();
    assert_eq!(notification(&shop).await.text, "sent");
    assert!(messages(&shop)[0].contains("is in progress"), "{:?}", messages(&shop));
}

#[test]
fn notify_without_webhook_fails() {
    let shop = Shop::new(1);
    assert_eq!(code(webhook(&shop.config)), "HNY0105");
}

#[tokio::test(start_paused = true)]
async fn cutover_is_announced_and_does_not_depend_on_the_webhook() {
    let shop = shop();
    cut_over(&shop).await.unwrap();
    assert_eq!(messages(&shop), ["shop: cutover north → south: done"]);

    shop.world.script.before("notifier", "post", ANY).delay(Duration::from_hours(1));
    cut_over_to(&shop, "north").await.unwrap();
    assert_production_at(&shop, "north");
    assert_eq!(messages(&shop).len(), 1, "the attempt was given up");
}
