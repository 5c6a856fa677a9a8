//! A stack out of a registry: fetched once, by its digest.

use std::process::Command;

use honey_tests::{
    registry::{NAME, Pusher, push},
    scene::Scene,
};
use serde_json::json;

use super::own_stack::{SETTINGS, project};

/// A folder as `flux push artifact` packs it.
fn packed(scene: &Scene) -> Vec<u8> {
    let folder = scene.folder().join("manifests");
    let output = Command::new("tar").args(["-czf", "-", "."]).current_dir(folder).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    output.stdout
}

#[test]
fn a_stack_in_a_registry_is_fetched_by_its_digest_and_only_once() {
    // No other run has the same one in its cache.
    let own = |scene: &Scene| SETTINGS.replace("blue", &scene.folder().display().to_string());
    let scene = project(json!({ "source": format!("oci://{NAME}"), "namespace": "shop" }), &[]);
    std::fs::create_dir(scene.folder().join("manifests")).unwrap();
    scene.write("manifests/settings.yaml", own(&scene));
    let missing = scene.honey(&["plan", "--json"]).ends(1).transcript();
    assert!(missing.contains("HNY0665") && missing.contains("admin/stack"), "{missing}");

    let digest = push(&scene, Pusher::Flux, packed(&scene));
    let warned = scene.honey(&["plan", "--json"]).ends(1).transcript();
    assert!(warned.contains("HNY0666") && warned.contains(&format!("{NAME}@{digest}")), "{warned}");

    let another = format!("{NAME}@sha256:{}", "0".repeat(64));
    scene.edit(NAME, &another);
    let warned = scene.honey(&["plan", "--json"]).ends(1).transcript();
    assert!(
        warned.contains("HNY0666") && warned.contains(&format!("another digest now: {digest}")),
        "{warned}"
    );

    scene.edit(&another, &format!("{NAME}@{digest}"));
    let note = scene.honey(&["validate", "--json"]).done().transcript();
    assert!(note.contains("HNY0668"), "it asks nobody: {note}");
    scene.honey(&["plan", "-o", "first.plan"]).done();
    // It is gone, and needed no more.
    push(&scene, Pusher::Flux, b"something else".to_vec());
    scene.honey(&["apply", "first.plan"]).done();
    let settings = scene.cluster("hetzner").objects("", "configmaps");
    let settings = settings.iter().find(|one| one["metadata"]["name"] == "settings").expect("it is there");
    assert_eq!(settings["metadata"]["namespace"], "shop");
    let inspected = scene.honey(&["validate", "--json"]).done().transcript();
    assert!(!inspected.contains("HNY0668"), "{inspected}");
    scene.is_settled();
}

#[test]
fn an_archive_with_a_link_is_not_unpacked() {
    let scene = project(json!({ "source": format!("oci://{NAME}"), "namespace": "shop" }), &[]);
    std::fs::create_dir(scene.folder().join("manifests")).unwrap();
    std::os::unix::fs::symlink("/etc/passwd", scene.folder().join("manifests/a.yaml")).unwrap();
    let digest = push(&scene, Pusher::Flux, packed(&scene));
    scene.edit(NAME, &format!("{NAME}@{digest}"));
    let refused = scene.honey(&["plan", "--json"]).ends(1).transcript();
    assert!(refused.contains("HNY0667") && refused.contains("a.yaml` is a link"), "{refused}");
}
