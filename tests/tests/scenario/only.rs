//! A plan of a part: one of several changes is applied, the rest waits, nothing else is touched.

use honey_tests::{ready::applied, scene::Scene};
use serde_json::Value;

const API: &str = "hetzner/kube/honeydue/Deployment/api";
const WEB: &str = "hetzner/kube/honeydue/Deployment/web";

/// Actions by address.
fn operations(plan: &Value) -> Vec<(String, String)> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let all = plan["operations"].as_array().unwrap().iter();
    all.map(|one| (text(&one["address"]), text(&one["action"]))).collect()
}

fn names(plan: &Value) -> Vec<String> {
    operations(plan).into_iter().map(|(address, _)| address).collect()
}

#[test]
fn one_of_several_changes_is_applied_and_the_rest_waits() {
    let scene = applied();
    for image in ["api", "web"] {
        scene.edit(&format!("honeydue-{image}:latest"), &format!("honeydue-{image}:1.5.0"));
    }
    scene.edit(r#"names = ["@", "api", "app", "admin"]"#, r#"names = ["@", "api", "app"]"#);

    let asked = scene.lab().call_log().answered().len();
    let planned = scene.honey(&["plan", "--only", API, "-o", "api.plan"]).done();
    assert!(planned.stdout.contains("not checked"), "{}", planned.transcript());
    scene.honey(&["apply", "api.plan"]).done();
    let calls = scene.lab().call_log().answered();
    // Its registry is signed in to, and asked for its image.
    let of_others = calls[asked..].iter().find(|call| {
        let is_other = |name: &&str| call.request.target.contains(&format!("honeydue-{name}"));
        call.request.vendor != "gitea" || ["admin", "web", "worker"].iter().any(is_other)
    });
    assert!(of_others.is_none(), "{of_others:#?}");
    scene.honey(&["plan", "--only", API, "--detailed-exitcode"]).done();
    assert!(scene.records().contains_key("admin.myhoneydue.com A"), "nothing outside is deleted");

    let rest = scene.honey(&["plan", "--json"]).done().json();
    let rest = operations(&rest);
    let action = |address: &str| rest.iter().find(|one| one.0 == address).map(|one| one.1.as_str());
    assert_eq!(action(API), None, "{rest:?}");
    assert_eq!(action(WEB), Some("update"), "{rest:?}");
    assert_eq!(action("dns/myhoneydue.com/A/admin"), Some("delete"), "{rest:?}");

    // The names alone: the stack is left as it is.
    let names_only = scene.honey(&["plan", "--only", "dns", "--json"]).done().json();
    assert_eq!(names(&names_only), ["dns/myhoneydue.com/A/admin"]);
    scene.honey(&["apply", "--only", "dns,machines", "--yes"]).done();
    assert!(!scene.records().contains_key("admin.myhoneydue.com A"));
    assert!(names(&scene.honey(&["plan", "--json"]).done().json()).contains(&WEB.to_owned()));
    scene.honey(&["apply", "--only", "stack", "--yes"]).done();
    scene.is_settled();
}

#[test]
fn what_a_part_needs_comes_with_it() {
    let scene = Scene::start();
    // Nothing is there: a name needs all that it leads to.
    let first = scene.honey(&["plan", "--only", "dns/myhoneydue.com/A/api", "--json"]).done().json();
    let first = names(&first);
    assert!(
        first.contains(&API.to_owned()) && first.contains(&"hetzner/machine/node-1".to_owned()),
        "{first:?}"
    );
    assert!(!first.contains(&"dns/myhoneydue.com/A/app".to_owned()), "{first:?}");
    scene.honey(&["apply", "--yes"]).done();

    // A secret that the pods start with is changed before them, and with them.
    scene.edit(
        "[stack.secrets.honeydue-secrets.data]",
        "[stack.secrets.honeydue-secrets.data]\nEXTRA = \"new\"",
    );
    let planned = scene.honey(&["plan", "--only", API, "--json"]).done().json();
    assert_eq!(names(&planned), ["hetzner/kube/honeydue/Secret/honeydue-secrets", API]);
    scene.honey(&["apply", "--only", API, "--yes"]).done();
    scene.honey(&["plan", "--only", API, "--detailed-exitcode"]).done();
    scene.call_log_is_clean();
}

#[test]
fn a_name_that_nothing_has_is_refused_with_the_nearest() {
    let scene = Scene::start();
    for (given, meant) in [
        ("Deployment/api", API),
        ("hetzner/machine/nod-1", "hetzner/machine/node-1"),
        ("hetzner/kube/honeydue/Deployment/apii", API),
    ] {
        let refused = scene.honey(&["plan", "--only", given]).ends(2);
        assert!(
            refused.stderr.contains("HNY0214") && refused.stderr.contains(meant),
            "{}",
            refused.transcript()
        );
    }
}
