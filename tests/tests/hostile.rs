//! Misbehaving plugins: each causes an error that names the plugin, and the host keeps running.

mod http;
mod promises;
mod support;

use std::sync::Arc;

use honey_model::{Digest, Fault, FaultClass, Severity};
use honey_plugin_host::{Grant, Plugin, PluginSource, PluginSpec};
use honey_ports::{ApplyAction, ApplyRequest, Driver, Target, capability::Capabilities};
use serde_json::{Value, json};
use support::{CheckpointRecorder, World, artifact, manifest};

fn target() -> Target<'static> {
    Target { kind: "thing", id: None, desired: None, recorded: None }
}

async fn check(plugin: &Plugin) -> Result<Value, Fault> {
    plugin.check("thing", &json!({"name": "one"})).await.map(|checked| checked.desired)
}

/// Asserts the fault's code and class, and that it names the plugin and its version.
fn assert_fault(fault: &Fault, code: &str, class: FaultClass) {
    assert_eq!((fault.code.as_str(), fault.class), (code, class), "{fault}");
    assert!(fault.message.contains("hostile@6.6.6"), "{fault}");
    assert!(fault.code.has_page(), "{code} has a documentation page");
}

#[tokio::test(flavor = "multi_thread")]
async fn misbehaving_guest_is_stopped_without_affecting_others() {
    let world = World::new();
    let good = world.load_with_behaviour("well").await;
    for (what, code, class, word) in [
        ("loop", "HNY0412", FaultClass::Internal, "CPU budget"),
        ("memory", "HNY0413", FaultClass::Internal, "80 MiB"),
        ("trap", "HNY0415", FaultClass::Internal, "about to fall"),
        ("malformed", "HNY0416", FaultClass::Malformed, "invalid JSON"),
        ("not-an-object", "HNY0416", FaultClass::Malformed, "object"),
        ("deep", "HNY0416", FaultClass::Malformed, "recursion"),
        ("huge", "HNY0417", FaultClass::Malformed, "4194304"),
    ] {
        let bad = world.load_with_behaviour(what).await;
        let (bad, well) = tokio::join!(check(&bad), check(&good));
        let fault = bad.unwrap_err();
        assert_fault(&fault, code, class);
        assert!(fault.message.contains(word), "{fault}");
        assert!(!fault.message.contains('\u{1b}'), "{fault:?}");
        assert_eq!(well.unwrap(), json!({"name": "one"}), "concurrently with {what}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sleeping_guest_times_out() {
    let world = World::new();
    let grant = Grant { settings: json!({"do": "sleep"}), timeout_seconds: Some(1), ..Grant::default() };
    let plugin = world.load_bytes(artifact(&manifest(""), "0.1"), grant).await.unwrap();
    assert_fault(&check(&plugin).await.unwrap_err(), "HNY0414", FaultClass::Timeout);
}

#[tokio::test(flavor = "multi_thread")]
async fn cancellation_aborts_a_read() {
    let world = World::new();
    let plugin = world.load_with_behaviour("well").await;
    let context = world.context();
    context.cancel.cancel();
    assert_fault(&plugin.read(&context, target()).await.unwrap_err(), "HNY0421", FaultClass::Canceled);
}

#[tokio::test(flavor = "multi_thread")]
async fn log_flood_is_truncated() {
    let world = World::new();
    check(&*world.load_with_behaviour("flood").await).await.unwrap();
    let lines = world.events.lock().unwrap().iter().filter(|line| line.contains("hostile@6.6.6")).count();
    assert!((100..300).contains(&lines), "{lines}");
    assert!(world.events().contains("are omitted"));
}

#[tokio::test(flavor = "multi_thread")]
async fn guest_cannot_forge_honey_diagnostic_codes() {
    let world = World::new();
    let fault = check(&*world.load_with_behaviour("impostor").await).await.unwrap_err();
    assert_eq!((fault.code.as_str(), fault.class), ("hostile::HNY0001", FaultClass::Internal));
    assert_eq!(fault.origin, "hostile@6.6.6");
    assert!(fault.message.len() < 10_000 && !fault.message.contains('\u{1b}'));
}

#[tokio::test(flavor = "multi_thread")]
async fn rejected_settings_are_reported_with_the_guests_message() {
    let world = World::new();
    let fault = check(&*world.load_with_behaviour("refuse").await).await.unwrap_err();
    assert_fault(&fault, "HNY0418", FaultClass::Invalid);
    assert!(fault.message.contains("`endpoint` is no URL"), "{fault}");
}

#[tokio::test(flavor = "multi_thread")]
async fn calls_share_state_only_through_the_plugins_cache() {
    let world = World::new();
    let plugin = world.load_with_behaviour("count").await;
    assert_eq!(check(&plugin).await.unwrap(), json!({"count": 1}));
    assert_eq!(check(&plugin).await.unwrap(), json!({"count": 2}));
    assert_eq!(
        check(&*world.load_with_behaviour("count").await).await.unwrap(),
        json!({"count": 1}),
        "each plugin has its own cache"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn desired_values_are_validated_before_calling_the_guest() {
    let world = World::new();
    let plugin = world.load_with_behaviour("loop").await;
    let checked = plugin.check("thing", &json!({"sise": "big"})).await.unwrap();
    let messages: Vec<String> =
        checked.diagnostics.iter().map(|one| format!("{} {:?}", one.summary, one.help)).collect();
    assert!(checked.diagnostics.iter().all(|one| one.severity == Severity::Error));
    assert!(messages.iter().any(|text| text.contains("requires the field `name`")), "{messages:?}");
    assert!(
        messages.iter().any(|text| text.contains("no field `sise`") && text.contains("`size`")),
        "{messages:?}"
    );
    let fault = plugin.check("castle", &json!({})).await.unwrap_err();
    assert_fault(&fault, "HNY0422", FaultClass::Invalid);
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_capability_returns_an_error() {
    let world = World::new();
    let plugin = world.load_with_behaviour("well").await;
    assert!(!plugin.supports("power"));
    assert_fault(&plugin.power(&world.context(), "x").await.unwrap_err(), "HNY0420", FaultClass::Unsupported);
}

#[tokio::test(flavor = "multi_thread")]
async fn pending_apply_is_checkpointed_and_polled() {
    let world = World::new();
    let plugin = world.load_with_behaviour("well").await;
    let recorder = Arc::new(CheckpointRecorder::default());
    let mut context = world.context();
    context.checkpoint = recorder.clone();
    let desired = json!({"name": "one"});
    let request = |resume| ApplyRequest {
        kind: "thing",
        action: ApplyAction::Create,
        id: None,
        prior: None,
        desired: Some(&desired),
        resume,
    };
    let created = plugin.apply(&context, request(None)).await.unwrap().unwrap();
    assert_eq!(created.attributes, json!({"owner": "honeydue-lab", "address": "lab/thing/one", "round": 3}));
    let checkpoints: Vec<(String, Value)> = std::mem::take(&mut *recorder.0.lock().unwrap());
    let expected: Vec<(String, Value)> =
        [0, 1, 2, 3].map(|round| ("vendor-7".to_owned(), json!(round))).to_vec();
    assert_eq!(checkpoints, expected);

    let resumed = json!(2);
    plugin.apply(&context, request(Some(&resumed))).await.unwrap();
    assert_eq!(recorder.0.lock().unwrap().len(), 1, "it resumes from the checkpoint");

    let grant = Grant { settings: json!({"do": "later"}), timeout_seconds: Some(30), ..Grant::default() };
    let slow = world.load_bytes(artifact(&manifest(""), "0.1"), grant).await.unwrap();
    let fault = slow.apply(&context, request(None)).await.unwrap_err();
    assert_fault(&fault, "HNY0414", FaultClass::Timeout);
    assert!(fault.message.contains("the order is not delivered yet"), "{fault}");
    assert_eq!(
        fault.retry_after,
        Some(std::time::Duration::from_mins(1)),
        "the plugin's retry delay is honoured"
    );

    for (what, word) in [("no-id", "id is empty"), ("nothing", "no object")] {
        let plugin = world.load_with_behaviour(what).await;
        let fault = plugin.apply(&context, request(None)).await.unwrap_err();
        assert_fault(&fault, "HNY0416", FaultClass::Malformed);
        assert!(fault.message.contains(word), "{fault}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_artifacts_are_rejected_at_load() {
    let world = World::new();
    let good = artifact(&manifest(""), "0.1");
    let replaced = |from: &str, to: &str| {
        let (from, to) = (from.as_bytes(), to.as_bytes());
        let mut bytes = good.clone();
        let places: Vec<usize> = (0..good.len()).filter(|at| good[*at..].starts_with(from)).collect();
        assert!(!places.is_empty());
        for at in places {
            bytes[at..at + from.len()].copy_from_slice(to);
        }
        bytes
    };
    let mut cut = good.clone();
    cut.truncate(good.len() / 2);
    let secret = "[secrets.token]\nhosts = [\"api.example.com\"]\n";
    for (bytes, code, word) in [
        (b"#!/bin/sh\n".to_vec(), "HNY0402", "magic"),
        (Vec::new(), "HNY0402", "magic"),
        (vec![0, b'a', b's', b'm', 1, 0, 0, 0], "HNY0402", "core module"),
        (cut, "HNY0402", "component"),
        (replaced("honey:interface", "honey:Interface"), "HNY0403", "interface"),
        (artifact(&manifest(""), "9.1"), "HNY0404", "9.1"),
        (artifact(&manifest("must-understand = [\"wormholes\"]\n"), "0.1"), "HNY0405", "wormholes"),
        (artifact(&manifest("capabilities = [\"power\"]\n"), "0.1"), "HNY0406", "power"),
        (replaced("id = \"hostile\"", "id = \"another\""), "HNY0406", "another"),
        (artifact(&manifest(secret), "0.1"), "HNY0409", "plugins.hostile.secrets"),
        (artifact(&manifest("ssh-facts = true\n"), "0.1"), "HNY0409", "ssh = true"),
        (artifact(&manifest("[egress]\nhosts = []\n"), "0.1"), "HNY0410", "honey:plugin/http"),
        (replaced("honey:plugin/http@0.1.0", "honey:plugin/root@0.1.0"), "HNY0410", "honey:plugin/root"),
    ] {
        let error = world.load_bytes(bytes, Grant::default()).await.unwrap_err();
        assert_eq!(error.problem.code(), code, "{error}");
        assert!(error.to_string().contains(word) && error.to_string().contains("hostile"), "{error}");
    }
    let grant = Grant {
        egress: Some(vec!["https://other.example.com".into(), "https://api.example.com".into()]),
        ..Grant::default()
    };
    world.load_bytes(good.clone(), grant).await.unwrap();
    let source = PluginSource::Bytes(good.into());
    let expected = Some(Digest::from_bytes(b"another"));
    let spec =
        PluginSpec { id: "hostile".to_owned(), source, grant: Grant::default(), pinned_digest: expected };
    assert_eq!(world.host.load(spec).await.unwrap_err().problem.code(), "HNY0408");
}

#[tokio::test(flavor = "multi_thread")]
async fn corrupt_compile_cache_is_rebuilt() {
    let world = World::new();
    let plugin = world.load_with_behaviour("well").await;
    check(&plugin).await.unwrap();
    let files: Vec<_> =
        std::fs::read_dir(world.cache()).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert_eq!(files.len(), 1, "{files:?}");
    std::fs::write(&files[0], b"not machine code").unwrap();
    check(&*world.load_with_behaviour("well").await).await.unwrap();
    let compiled = world.events().matches("compiling plugin hostile@6.6.6").count();
    assert_eq!(compiled, 2);
    check(&*world.load_with_behaviour("well").await).await.unwrap();
    assert_eq!(world.events().matches("compiling plugin").count(), 2, "fixed");
}

#[tokio::test(flavor = "multi_thread")]
async fn one_plugin_serves_many_concurrent_calls() {
    let world = World::new();
    let plugin = world.load_with_behaviour("well").await;
    let calls = (0..200).map(|_| check(&plugin));
    for result in futures::future::join_all(calls).await {
        assert_eq!(result.unwrap(), json!({"name": "one"}));
    }
}
