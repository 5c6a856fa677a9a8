//! Invalid, modified and misconfigured plugins.

use honey_tests::{artifacts, scene::Scene};

use super::assert_outcome;

/// Returns the hetzner plugin with `from` replaced by `to`, which must have the same length.
fn patched_plugin(from: &[u8], to: &[u8]) -> Vec<u8> {
    assert_eq!(from.len(), to.len());
    let mut bytes = std::fs::read(artifacts::plugins().join("hetzner.wasm")).unwrap();
    let at =
        bytes.windows(from.len()).position(|window| window == from).expect("the plugin contains the text");
    bytes[at..at + to.len()].copy_from_slice(to);
    bytes
}

fn use_plugin_file(scene: &Scene, bytes: &[u8]) {
    scene.write("hetzner.wasm", bytes);
    if !scene.read("honey.toml").contains("hetzner.wasm") {
        scene.edit("[plugins.hetzner]\n", "[plugins.hetzner]\nsource = \"hetzner.wasm\"\n");
    }
}

#[test]
fn plugin_that_differs_from_the_lock_file_is_rejected() {
    let scene = Scene::start();
    scene.honey(&["plugin", "lock"]).success();
    scene.honey(&["plugin", "lock", "--check"]).success();
    scene.honey(&["plan"]).success();

    use_plugin_file(&scene, &patched_plugin(b"Hetzner", b"Hetznar"));
    let rejected = scene.honey(&["plan"]);
    assert_outcome(&scene, "plugin-wrong-digest", &rejected);
    assert_eq!(rejected.code, 2, "{}", rejected.transcript());
    let rejected = scene.honey(&["plugin", "lock", "--check"]);
    assert_outcome(&scene, "plugin-lock-check", &rejected);
    assert_eq!(rejected.code, 1, "{}", rejected.transcript());
    scene.honey(&["plan", "--provider", "ovh"]).success();

    scene.write("honey.lock", "version = 9\n");
    let rejected = scene.honey(&["plan"]);
    assert_outcome(&scene, "plugin-lock-newer", &rejected);
    assert_ne!(rejected.code, 0, "{}", rejected.transcript());
}

#[test]
fn wider_permission_or_unlisted_plugin_needs_confirmation() {
    let scene = Scene::start();
    scene.honey(&["plugin", "lock"]).success();
    let locked = scene.read("honey.lock");
    assert!(locked.contains("put the secret token into `Authorization: Bearer {}`"), "{locked}");
    assert!(!locked.contains("UNRESTRICTED"), "{locked}");

    use_plugin_file(&scene, &patched_plugin(b"Authorization: Bearer {}", b"X-Server-Name: Bearer {}"));
    let asked = scene.honey(&["plugin", "lock"]).exits_with(2).output();
    assert!(
        asked.contains("+ hetzner: put the secret token into `X-Server-Name") && !asked.contains("connect")
    );
    assert_eq!(scene.read("honey.lock"), locked);
    scene.honey(&["plugin", "lock", "--yes"]).success();

    scene.write("honey.lock", locked.replace("[plugins.hetzner]", "[plugins.other]"));
    let rejected = scene.honey(&["plan"]).exits_with(2).output();
    assert!(rejected.contains("plugin `hetzner` is not in honey.lock"), "{rejected}");
}

#[test]
fn incompatible_or_invalid_plugin_file_is_rejected() {
    let scene = Scene::start();
    let cases: [(&str, Vec<u8>); 4] = [
        ("plugin-too-new", patched_plugin(b"honey:interface0.1", b"honey:interface9.9")),
        ("plugin-not-a-component", b"\0asm\x01\0\0\0".to_vec()),
        ("plugin-not-wasm", b"#!/bin/sh\nexit 0\n".to_vec()),
        ("plugin-empty", Vec::new()),
    ];
    for (name, bytes) in cases {
        use_plugin_file(&scene, &bytes);
        let rejected = scene.honey(&["plan"]);
        assert_outcome(&scene, name, &rejected);
        assert_eq!(rejected.code, 2, "{}", rejected.transcript());
    }
    std::fs::remove_file(scene.directory().join("hetzner.wasm")).unwrap();
    let rejected = scene.honey(&["plan"]);
    assert_outcome(&scene, "plugin-file-missing", &rejected);
    assert_eq!(rejected.code, 2, "{}", rejected.transcript());
    assert_eq!(scene.lab().call_log().completed_by("hetzner").len(), 0, "the vendor was not called");
}

#[test]
fn plugin_without_its_secret_or_egress_grant_fails() {
    let scene = Scene::start();
    scene.edit("secrets = { token = \"hetzner-token\" }\n", "");
    let rejected = scene.honey(&["plan"]);
    assert_outcome(&scene, "plugin-without-its-secret", &rejected);
    assert_eq!(rejected.code, 2, "{}", rejected.transcript());

    scene.edit("[plugins.hetzner]\n", "[plugins.hetzner]\nsecrets = { token = \"hetzner-token\" }\n");
    let egress = format!("egress = [\"{}\"]\n", scene.lab().endpoint("hetzner"));
    scene.edit(&egress, "");
    let rejected = scene.honey(&["plan"]);
    assert_outcome(&scene, "plugin-without-its-host", &rejected);
    assert_ne!(rejected.code, 0, "{}", rejected.transcript());
    assert_eq!(scene.lab().call_log().completed_by("hetzner").len(), 0, "the vendor was not called");
}
