//! Plans that were saved: applied as they are, or refused with what is wrong.

use std::os::unix::fs::PermissionsExt as _;

use honey_tests::{ready::both, scene::Scene};
use serde_json::json;

#[test]
fn a_saved_plan_is_applied_as_it_is_or_refused() {
    let scene = Scene::start();
    let saved = scene.honey(&["plan", "-o", "first.plan", "--set", "limits.parallel=12"]).done();
    assert!(saved.transcript().contains("honey apply first.plan"), "{}", saved.transcript());
    altered(&scene);
    of_another_version(&scene);
    assert_eq!(
        scene.lab().event_log().objects().iter().filter(|object| object.vendor == "hetzner").count(),
        0
    );

    let why = scene.honey(&["plan", "--why", "hetzner/k3s-server/node-2"]).done();
    scene.settings().bind(|| insta::assert_snapshot!("why", why.outcome_and_output()));

    let otherwise = scene.honey(&["--set", "limits.parallel=11", "apply", "first.plan"]).ends(1);
    assert!(otherwise.stderr.contains("HNY0280"), "{}", otherwise.transcript());
    // What the configuration only names belongs to it.
    let key = scene.read("lab_ed25519.pub");
    scene.write("lab_ed25519.pub", format!("{} renamed\n", key.trim()));
    let edited = scene.honey(&["apply", "first.plan"]).ends(1);
    assert!(edited.stderr.contains("HNY0280"), "{}", edited.transcript());
    scene.write("lab_ed25519.pub", key);
    scene.honey(&["apply", "first.plan"]).done();
    assert_eq!(scene.lab().event_log().created("hetzner", "server"), 3);
    let again = scene.honey(&["apply", "first.plan"]).ends(1);
    scene.settings().bind(|| insta::assert_snapshot!("plan-of-an-earlier-state", again.outcome()));
    stale(&scene);
    scene.call_log_is_clean();
}

#[test]
fn a_saved_cutover_is_done_as_it_is_or_refused() {
    let scene = both();
    let saved = scene.honey(&["cutover", "--to", "ovh", "--plan-only", "-o", "move.plan"]).done();
    assert!(saved.stderr.contains("`honey cutover move.plan` does exactly this"), "{}", saved.transcript());
    let mode = std::fs::metadata(scene.folder().join("move.plan")).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);

    // Each file is for one command.
    scene.honey(&["plan", "-o", "build.plan"]).done();
    for (taken, other) in [("cutover move.plan", "apply"), ("apply build.plan", "cutover")] {
        let file = taken.rsplit(' ').next().unwrap();
        let refused = scene.honey(&[other, file, "--yes"]).ends(1);
        let right = taken.replace(file, "FILE");
        assert!(refused.stderr.contains("HNY0282"), "{}", refused.transcript());
        assert!(refused.stderr.contains(&format!("`honey {right}`")), "{}", refused.transcript());
    }
    let plan = scene.read("move.plan");
    scene.write("altered.plan", plan.replacen("\"to\":\"ovh\"", "\"to\":\"ovj\"", 1));
    let altered = scene.honey(&["cutover", "altered.plan", "--yes"]).ends(1);
    assert!(altered.stderr.contains("HNY0210"), "{}", altered.transcript());

    let asked = scene.honey(&["cutover", "move.plan"]).ends(2);
    assert!(asked.stderr.contains("HNY0902"), "{}", asked.transcript());
    assert_eq!(scene.workers(), ["hetzner"]);
    scene.honey(&["cutover", "move.plan", "--yes"]).done();
    assert_eq!(scene.workers(), ["ovh"]);
    let again = scene.honey(&["cutover", "move.plan", "--yes"]).ends(1);
    assert!(again.stderr.contains("HNY0812"), "{}", again.transcript());

    scene.honey(&["cutover", "--to", "hetzner", "--plan-only", "-o", "back.plan"]).done();
    scene.edit(r#"names = ["@", "api", "app", "admin"]"#, r#"names = ["@", "api", "app", "admin", "new"]"#);
    scene.honey(&["apply", "--yes"]).done();
    scene.honey(&["sync", "--yes"]).done();
    let refused = scene.honey(&["cutover", "back.plan", "--yes"]).ends(1);
    assert!(refused.stderr.contains("HNY0213"), "{}", refused.transcript());
    assert!(refused.stderr.contains("new.myhoneydue.com"), "{}", refused.transcript());
    assert_eq!(scene.workers(), ["ovh"]);
    scene.call_log_is_clean();
}

fn altered(scene: &Scene) {
    let plan = scene.read("first.plan");
    for (place, name) in
        [(plan.find("cpx22").unwrap(), "a value"), (plan.len() - 2, "the end"), (2, "the head")]
    {
        let mut bytes = plan.clone().into_bytes();
        bytes[place] ^= 1;
        scene.write("altered.plan", bytes);
        let refused = scene.honey(&["apply", "altered.plan"]).ends(1);
        assert!(refused.stderr.contains("HNY0210"), "{name}: {}", refused.transcript());
        scene.settings().bind(|| insta::assert_snapshot!("plan-altered", refused.outcome()));
    }
}

fn of_another_version(scene: &Scene) {
    let plan = scene.read("first.plan");
    scene.write("other.plan", plan.replacen("\"format\":1", "\"format\":2", 1));
    let refused = scene.honey(&["apply", "other.plan"]).ends(1);
    scene.settings().bind(|| insta::assert_snapshot!("plan-of-another-version", refused.outcome()));
}

/// Somebody changes a record and a server's labels between plan and apply.
fn stale(scene: &Scene) {
    scene.edit(r#"names = ["@", "api", "app", "admin"]"#, r#"names = ["@", "api", "app", "admin", "new"]"#);
    scene.honey(&["plan", "-o", "second.plan"]).done();

    let zone = scene.zone();
    let path = format!("/client/v4/zones/{zone}/dns_records");
    let listed = scene.vendor("cloudflare", "GET", &format!("{path}?name=api.myhoneydue.com"), None);
    let id = listed["result"][0]["id"].as_str().unwrap().to_owned();
    let before = listed["result"][0]["content"].clone();
    let change = |content| {
        scene.vendor("cloudflare", "PATCH", &format!("{path}/{id}"), Some(json!({"content": content})))
    };
    change(json!("192.0.2.7"));
    let refused = scene.honey(&["apply", "second.plan"]).ends(1);
    assert!(refused.stderr.contains("dns/myhoneydue.com/A/api"), "{}", refused.transcript());
    scene.settings().bind(|| insta::assert_snapshot!("plan-stale-record", refused.outcome()));
    assert!(!scene.records().contains_key("new.myhoneydue.com A"), "nothing of it was done");
    change(before);

    let cluster = scene.block_on(scene.lab().boxes().clusters().list()).remove(0).1;
    let config = cluster
        .objects("", "configmaps")
        .into_iter()
        .find(|map| map["metadata"]["name"] == "honeydue-config");
    let mut config = config.expect("the stack's settings");
    let key = config["data"].as_object().unwrap().keys().next().unwrap().clone();
    let kept = config["data"][&key].clone();
    config["data"][&key] = json!("by hand");
    cluster.write_as("kubectl-edit", &config).unwrap();
    let refused = scene.honey(&["apply", "second.plan"]).ends(1);
    assert!(refused.stderr.contains("ConfigMap/honeydue-config"), "{}", refused.transcript());
    config["data"][&key] = kept;
    cluster.write_as("kubectl-edit", &config).unwrap();
}
