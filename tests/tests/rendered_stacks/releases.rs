//! Installs and upgrades of Helm releases, and what happens when their hooks go wrong.

use honey_lab::kube::{ApiFault, JobFault};
use honey_tests::scene::Scene;
use serde_json::{Value, json};

use super::{chart_project, live, planned_objects, run_honey, set_values, write};

const DATABASE: &str = r#"
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: forum }
spec:
  selector: { matchLabels: { app: forum } }
  template:
    metadata: { labels: { app: forum } }
    spec: { containers: [{ name: forum, image: "registry.example.com/forum:{{ .Values.tag | default 1 }}" }] }
"#;
const RELEASE: &str = r#"
apiVersion: v1
kind: ConfigMap
metadata: { name: release }
data: { is: "{{ .Release.IsInstall }} {{ .Release.IsUpgrade }} {{ .Release.Revision }}" }
"#;

fn hook(name: &str, annotations: &str) -> String {
    format!(
        "apiVersion: batch/v1\nkind: Job\nmetadata: {{ name: {name}, annotations: {{ {annotations} }} }}\nspec:\n  \
         backoffLimit: 0\n  activeDeadlineSeconds: 120\n  template: {{ spec: {{ restartPolicy: Never, containers: \
         [{{ name: hook, image: \"registry.example.com/hook:1\" }}] }} }}\n"
    )
}

fn job_uid(scene: &Scene, name: &str) -> Value {
    live(scene, "batch", "jobs", name)["metadata"]["uid"].clone()
}

fn image(scene: &Scene) -> Value {
    live(scene, "apps", "statefulsets", "forum")["spec"]["template"]["spec"]["containers"][0]["image"].clone()
}

fn apply(scene: &Scene) {
    run_honey(scene, &["apply", "--yes"]).success();
    run_honey(scene, &["plan", "--detailed-exitcode"]).success();
}

/// Builds the cluster without the chart's objects.
fn empty_cluster() -> Scene {
    let scene = chart_project(&[("forum.yaml", DATABASE), ("release.yaml", RELEASE)]);
    let placeholder = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: other }\n";
    write(scene.directory(), &[("other/other.yaml", placeholder)]);
    super::set_stack(&scene, &json!({"source": "other", "namespace": "shop"}));
    apply(&scene);
    set_values(&scene, &json!({}));
    scene
}

fn set_helm_record(scene: &Scene, status: &str) {
    let labels = json!({ "owner": "helm", "name": "shop", "version": "4", "status": status });
    let metadata = json!({ "name": "sh.helm.release.v1.shop.v4", "namespace": "shop", "labels": labels });
    let record = json!({ "apiVersion": "v1", "kind": "Secret", "metadata": metadata });
    scene.cluster("hetzner").write_as("helm", &record).unwrap();
}

#[test]
fn change_is_an_upgrade_that_waits_for_its_hook_and_survives_its_failure() {
    let (seed, migrate) =
        (hook("seed", "helm.sh/hook: post-install"), hook("migrate", "helm.sh/hook: pre-upgrade"));
    let scene = chart_project(&[
        ("forum.yaml", DATABASE),
        ("release.yaml", RELEASE),
        ("seed.yaml", &seed),
        ("migrate.yaml", &migrate),
    ]);
    let release = || live(&scene, "", "configmaps", "release")["data"]["is"].clone();
    apply(&scene);
    let seeded = job_uid(&scene, "seed");
    assert_eq!((release(), job_uid(&scene, "migrate")), (json!("true false 1"), Value::Null));
    assert!(seeded.is_string());

    set_values(&scene, &json!({ "tag": 2 }));
    for fault in [JobFault::Fail { log: "no such table".to_owned() }, JobFault::Hang] {
        scene.cluster("hetzner").script_job("migrate", fault);
        let failed = run_honey(&scene, &["apply", "--yes"]).exits_with(4).transcript();
        assert!(failed.contains("Job/migrate"), "{failed}");
        assert_eq!(
            (image(&scene), release()),
            (json!("registry.example.com/forum:1"), json!("true false 1"))
        );
        run_honey(&scene, &["apply", "--abandon"]).success();
    }

    // The failed Job is still there.
    scene.cluster("hetzner").clear_scripts();
    apply(&scene);
    assert_eq!((image(&scene), release()), (json!("registry.example.com/forum:2"), json!("false true 2")));
    assert_eq!(live(&scene, "batch", "jobs", "migrate")["status"]["succeeded"], 1);
    assert_eq!(job_uid(&scene, "seed"), seeded);
}

#[test]
fn release_of_helm_is_upgraded_unless_helm_left_it_pending() {
    let scene = empty_cluster();
    scene.write("chart/templates/seed.yaml", hook("seed", "helm.sh/hook: post-install"));
    set_helm_record(&scene, "pending-upgrade");
    let rejected = run_honey(&scene, &["apply", "--yes"]);
    let text = rejected.transcript();
    assert!(text.contains("HNY0624") && text.contains("sh.helm.release.v1.shop.v4"), "{text}");
    assert_eq!(image(&scene), Value::Null);

    set_helm_record(&scene, "deployed");
    apply(&scene);
    assert_eq!(live(&scene, "", "configmaps", "release")["data"]["is"], "false true 5");
    assert_eq!(job_uid(&scene, "seed"), Value::Null);
}

#[test]
fn webhook_that_is_not_ready_yet_is_awaited() {
    let scene = empty_cluster();
    scene.cluster("hetzner").script_api(ApiFault {
        method: "PATCH".to_owned(),
        path: "/statefulsets/forum".to_owned(),
        status: 500,
        message:
            "Internal error occurred: failed calling webhook \"policy.example.com\": no endpoints available"
                .to_owned(),
        times: 6,
        after_effect: false,
    });
    apply(&scene);
    assert_eq!(image(&scene), "registry.example.com/forum:1");
}

#[test]
fn missing_dependency_is_named() {
    let scene = chart_project(&[("forum.yaml", DATABASE)]);
    let chart = scene.read("chart/Chart.yaml");
    scene.write("chart/Chart.yaml", format!("{chart}dependencies: [{{ name: cache, version: 1.0.0 }}]\n"));
    let rejected = run_honey(&scene, &["plan", "--json"]).exits_with(2).json();
    let [error] = &rejected["diagnostics"].as_array().unwrap()[..] else { panic!("{rejected}") };
    assert!(error["summary"].as_str().unwrap().contains("cache"), "{error}");
    assert!(error["help"].as_str().unwrap().contains("helm dependency build"), "{error}");
}

#[test]
fn hooks_in_rendered_manifests_follow_the_rules_of_a_chart() {
    let scene = Scene::start();
    let account = |annotations: &str| {
        format!(
            "apiVersion: v1\nkind: ServiceAccount\nmetadata: {{ name: setup, annotations: {{ {annotations} }} }}\n"
        )
    };
    let objects = [
        account("helm.sh/hook: pre-install"),
        account(""),
        hook("setup", "helm.sh/hook: pre-install"),
        hook("wipe", "helm.sh/hook: pre-delete"),
    ];
    write(scene.directory(), &[("k8s/all.yaml", &objects.join("---\n"))]);
    super::set_stack(&scene, &json!({"source": "k8s", "namespace": "shop"}));
    let planned = planned_objects(&scene);
    assert!(!planned.iter().any(|object| object.contains("wipe")), "{planned:?}");
    apply(&scene);
    assert!(job_uid(&scene, "setup").is_string());
    let remaining = live(&scene, "", "serviceaccounts", "setup");
    assert!(remaining.is_object() && remaining["metadata"]["annotations"]["helm.sh/hook"].is_null());
}
