//! Stacks rendered by the operator's own kustomize and helm.

mod chart_secrets;
mod releases;

use std::{
    env,
    ffi::OsString,
    fs,
    io::{Read as _, Write as _},
    net::TcpListener,
    path::{Path, PathBuf},
    process::{Command, Stdio},
    thread,
};

use honey_model::Digest;
use honey_tests::{
    foreign_stack,
    registry::{NAME, Pusher, push},
    scene::{RunOutput, Scene},
};
use serde_json::{Value, json};

const DEPLOYMENT: &str = "\
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec: { containers: [{ name: web, image: \"registry.example.com/web:1\" }] }
";
/// A web Deployment that reads a `ConfigMap`, and a singleton mailer.
const APPLICATION: &str = "\
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      containers:
        - name: web
          image: registry.example.com/web:1
          envFrom: [{ configMapRef: { name: settings } }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: mailer }
spec:
  selector: { matchLabels: { app: mailer } }
  template:
    metadata: { labels: { app: mailer } }
    spec: { containers: [{ name: mailer, image: \"registry.example.com/mailer:1\" }] }
";
const CHART: &[(&str, &str)] = &[
    ("Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n"),
    ("values.yaml", "colour: red\npassword: \"\"\n"),
    (
        "templates/config.yaml",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: {{ .Release.Name }}-settings }\ndata:\n  colour: {{ .Values.colour }}\n  \
         password: {{ .Values.password | default (randAlphaNum 12) | quote }}\n",
    ),
    (
        "templates/version.yaml",
        "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: for-{{ .Capabilities.KubeVersion.Version | replace \"+\" \"-\" }} }\n",
    ),
    (
        "templates/budget.yaml",
        "{{- if .Capabilities.APIVersions.Has \"policy/v1/PodDisruptionBudget\" }}\napiVersion: v1\nkind: ConfigMap\n\
         metadata: { name: has-budgets }\n{{- end }}\n",
    ),
    (
        "templates/route.yaml",
        "apiVersion: v1\nkind: ConfigMap\n\
         metadata: { name: route-of-{{ ternary \"new\" \"old\" (.Capabilities.APIVersions.Has \"traefik.io/v1alpha1\") }} }\n",
    ),
    (
        "templates/migrate.yaml",
        "apiVersion: batch/v1\nkind: Job\nmetadata:\n  name: migrate\n  annotations: { helm.sh/hook: \"pre-install,pre-upgrade\" }\n\
         spec: { template: { spec: { restartPolicy: Never, containers: [{ name: m, image: \"registry.example.com/m:1\" }] } } }\n",
    ),
    (
        "templates/tests/test.yaml",
        "apiVersion: v1\nkind: Pod\nmetadata:\n  name: test\n  annotations: { helm.sh/hook: test }\n\
         spec: { containers: [{ name: t, image: \"registry.example.com/t:1\" }] }\n",
    ),
];

fn write(directory: &Path, files: &[(&str, &str)]) {
    for (name, text) in files {
        let path = directory.join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }
}

fn set_stack(scene: &Scene, stack: &Value) {
    let mut configuration: toml::Table = toml::from_str(&scene.read("honey.toml")).unwrap();
    configuration.insert("stack".to_owned(), toml::Value::try_from(stack).unwrap());
    scene.write("honey.toml", toml::to_string(&configuration).unwrap());
}

/// Returns a `PATH` with helm and kustomize prepended.
fn path() -> OsString {
    let own = env::var_os("PATH").unwrap_or_default();
    env::join_paths(honey_test_services::renderers().unwrap().into_iter().chain(env::split_paths(&own)))
        .unwrap()
}

/// Returns a project on one server whose stack is a chart with these templates, in the namespace `shop`.
fn chart_project(templates: &[(&str, &str)]) -> Scene {
    let scene = Scene::start();
    write(scene.directory(), &[("chart/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n")]);
    write(&scene.directory().join("chart/templates"), templates);
    scene.edit("servers = 3", "servers = 1");
    set_values(&scene, &json!({}));
    scene
}

fn set_values(scene: &Scene, values: &Value) {
    set_stack(
        scene,
        &json!({"source": "chart", "namespace": "shop", "release": "shop", "parameters": values}),
    );
}

/// Returns an object of the namespace `shop`, or `null`.
fn live(scene: &Scene, group: &str, plural: &str, name: &str) -> Value {
    let is_match = |one: &Value| one["metadata"]["namespace"] == "shop" && one["metadata"]["name"] == name;
    scene.cluster("hetzner").objects(group, plural).into_iter().find(is_match).unwrap_or_default()
}

fn run_honey(scene: &Scene, arguments: &[&str]) -> RunOutput {
    let output = scene.command(arguments).env("PATH", path()).stdin(Stdio::null()).output().unwrap();
    RunOutput::from_output(output, arguments)
}

fn helm(scene: &Scene, arguments: &[&str]) {
    let mut command = Command::new("helm");
    command.args(arguments).current_dir(scene.directory()).env("PATH", path()).env("HOME", scene.directory());
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

/// Serves a directory over HTTP until the test ends.
fn serve(directory: PathBuf) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for mut connection in listener.incoming().flatten() {
            let mut request = [0; 4096];
            let length = connection.read(&mut request).unwrap_or_default();
            let text = String::from_utf8_lossy(&request[..length]);
            let name = text.split(' ').nth(1).unwrap_or_default().trim_start_matches('/');
            let (status, body) = match fs::read(directory.join(name)) {
                Ok(body) => ("200 OK", body),
                Err(_) => ("404 Not Found", Vec::new()),
            };
            let length = body.len();
            let head = format!("HTTP/1.1 {status}\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n");
            let _ = connection.write_all(&[head.as_bytes(), &body].concat());
        }
    });
    format!("http://{address}")
}

fn planned_objects(scene: &Scene) -> Vec<String> {
    let plan = run_honey(scene, &["plan", "--json"]).success().json();
    let all = plan["operations"].as_array().unwrap().iter().filter_map(|one| one["address"].as_str());
    all.filter_map(|address| address.strip_prefix("hetzner/kube/")).map(str::to_owned).collect()
}

#[test]
fn kustomization_is_rendered_by_kustomize() {
    let scene = Scene::start();
    let base = "resources: [web.yaml]\n";
    let overlay = "resources: [../base]\nnamePrefix: shop-\nreplicas: [{ name: web, count: 2 }]\n";
    write(
        scene.directory(),
        &[
            ("k8s/base/web.yaml", DEPLOYMENT),
            ("k8s/base/kustomization.yaml", base),
            ("k8s/production/kustomization.yaml", overlay),
        ],
    );
    set_stack(&scene, &json!({"source": "k8s/production", "namespace": "shop"}));
    assert!(planned_objects(&scene).contains(&"shop/Deployment/shop-web".to_owned()));
    run_honey(&scene, &["apply", "--yes"]).success();
    run_honey(&scene, &["plan", "--detailed-exitcode"]).success();
    fs::write(scene.directory().join("k8s/base/web.yaml"), "kind: [").unwrap();
    let rejected = run_honey(&scene, &["plan"]).exits_with(2);
    assert!(
        rejected.stderr.contains("HNY0636") && rejected.stderr.contains("kustomize build"),
        "{}",
        rejected.transcript()
    );
}

#[test]
fn kustomization_supports_change_rollback_and_cutover() {
    let scene = Scene::start();
    // A generated name includes a content hash, so changing the colour creates a new object.
    let base = "resources: [app.yaml]\nconfigMapGenerator: [{ name: settings, literals: [COLOUR=blue] }]\n";
    write(
        scene.directory(),
        &[
            ("k8s/base/app.yaml", APPLICATION),
            ("k8s/base/kustomization.yaml", base),
            ("k8s/production/kustomization.yaml", "resources: [../base]\nnamePrefix: shop-\n"),
        ],
    );
    set_stack(
        &scene,
        &json!({"source": "k8s/production", "namespace": "shop", "singletons": ["shop-mailer"]}),
    );
    let change_colour = || scene.write("k8s/base/kustomization.yaml", base.replace("blue", "green"));
    foreign_stack::run_lifecycle(&scene, |arguments| run_honey(&scene, arguments), change_colour);
}

#[test]
fn chart_supports_change_rollback_and_cutover() {
    let scene = Scene::start();
    let settings = "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: settings }\n\
                    data: { COLOUR: {{ .Values.colour }} }\n";
    write(
        scene.directory(),
        &[
            ("chart/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n"),
            ("chart/templates/app.yaml", APPLICATION),
            ("chart/templates/settings.yaml", settings),
        ],
    );
    let stack = |colour: &str| {
        json!({
            "source": "chart", "namespace": "shop", "singletons": ["mailer"], "parameters": {"colour": colour},
        })
    };
    set_stack(&scene, &stack("blue"));
    let change_colour = || set_stack(&scene, &stack("green"));
    foreign_stack::run_lifecycle(&scene, |arguments| run_honey(&scene, arguments), change_colour);
}

#[test]
fn charts_in_a_kustomization_render_like_standalone_charts() {
    let scene = Scene::start();
    write(&scene.directory().join("k8s/charts/shop"), CHART);
    let kustomization = |values: &str| {
        let chart = format!("{{ name: shop, releaseName: old, valuesInline: {{ {values} }} }}");
        let text = format!("helmGlobals: {{ chartHome: charts }}\nhelmCharts: [{chart}]\n");
        write(scene.directory(), &[("k8s/kustomization.yaml", &text)]);
    };
    set_stack(&scene, &json!({"source": "k8s", "namespace": "shop"}));
    kustomization("colour: blue");
    let rejected = run_honey(&scene, &["plan"]).exits_with(2).transcript();
    assert!(rejected.contains("HNY0637") && rejected.contains("`password`"), "{rejected}");
    kustomization("password: fixed");
    let objects = planned_objects(&scene);
    let cluster =
        ["shop/ConfigMap/has-budgets", "shop/ConfigMap/for-v1.34.6-k3s1", "shop/ConfigMap/route-of-new"];
    for one in ["shop/ConfigMap/old-settings", "shop/Job/migrate"].into_iter().chain(cluster) {
        assert!(objects.contains(&one.to_owned()), "{objects:?}");
    }
    assert!(!objects.iter().any(|object| object.contains("/test")), "{objects:?}");
}

#[test]
fn chart_uses_values_and_hooks_and_must_render_deterministically() {
    let scene = Scene::start();
    write(&scene.directory().join("chart"), CHART);
    // `stack inspect` must work before a password can be configured.
    run_honey(&scene, &["stack", "inspect", "chart"]).success();
    let stack = json!({"source": "chart", "namespace": "shop", "parameters": {"colour": "blue"}});
    set_stack(&scene, &stack);
    let rejected = run_honey(&scene, &["plan"]).exits_with(2);
    assert!(
        rejected.stderr.contains("HNY0637") && rejected.stderr.contains("`password`"),
        "{}",
        rejected.transcript()
    );
    let mut fixed = stack;
    fixed["parameters"]["password"] = json!("fixed");
    set_stack(&scene, &fixed);
    let objects = planned_objects(&scene);
    assert!(objects.contains(&"shop/Job/migrate".to_owned()), "{objects:?}");
    assert!(objects.contains(&"shop/ConfigMap/honeydue-settings".to_owned()), "{objects:?}");
    assert!(
        objects.contains(&"shop/ConfigMap/for-v1.34.6-k3s1".to_owned()),
        "rendered for the cluster's version: {objects:?}"
    );
    assert!(objects.contains(&"shop/ConfigMap/has-budgets".to_owned()), "{objects:?}");
    assert!(objects.contains(&"shop/ConfigMap/route-of-new".to_owned()), "{objects:?}");
    assert!(!objects.iter().any(|object| object.contains("/test")), "{objects:?}");
    // `release` matches the name of an existing Helm release.
    let second = json!({"source": "chart", "namespace": "second", "release": "older", "parameters": fixed["parameters"]});
    let mut installed = fixed.clone();
    installed["release"] = json!("old");
    installed["components"] = json!({ "second": second });
    set_stack(&scene, &installed);
    let objects = planned_objects(&scene);
    for settings in ["shop/ConfigMap/old-settings", "second/ConfigMap/older-settings"] {
        assert!(objects.contains(&settings.to_owned()), "{objects:?}");
    }
    set_stack(&scene, &fixed);
    let applied = run_honey(&scene, &["apply", "--yes"]).success().transcript();
    assert!(applied.contains("HNY0638") && applied.contains("Pod/test"), "{applied}");
    run_honey(&scene, &["plan", "--detailed-exitcode"]).success();
}

#[test]
fn repository_chart_is_pinned_by_digest_and_cached() {
    let scene = Scene::start();
    write(&scene.directory().join("chart"), CHART);
    let repository = scene.directory().join("repository");
    fs::create_dir(&repository).unwrap();
    helm(&scene, &["package", "chart", "--destination", "repository"]);
    helm(&scene, &["repo", "index", "repository"]);
    let digest = Digest::from_bytes(&fs::read(repository.join("shop-1.0.0.tgz")).unwrap());
    let address = serve(repository.clone());
    let stack = |version: &str| {
        let source = format!("{address}/shop:{version}");
        json!({"source": source, "namespace": "shop", "parameters": {"password": "fixed"}})
    };
    set_stack(&scene, &stack("9.9.9"));
    let missing = run_honey(&scene, &["plan", "--json"]).exits_with(1).transcript();
    assert!(missing.contains("HNY0665") && missing.contains("helm pull"), "{missing}");
    set_stack(&scene, &stack("1.0.0"));
    let warned = run_honey(&scene, &["plan", "--json"]).exits_with(1).transcript();
    assert!(warned.contains("HNY0666") && warned.contains(&format!("shop:1.0.0@{digest}")), "{warned}");
    set_stack(&scene, &stack(&format!("1.0.0@{digest}")));
    for _ in 0..2 {
        assert!(planned_objects(&scene).contains(&"shop/ConfigMap/honeydue-settings".to_owned()));
        let _ = fs::remove_dir_all(&repository);
    }
}

#[test]
fn oci_chart_is_pinned_by_digest_and_installed_with_values() {
    let scene = Scene::start();
    let chart = scene.directory().join("chart");
    write(&chart, CHART);
    // Make the chart unique so that no other run has it cached.
    scene.write("chart/README.md", chart.display().to_string());
    helm(&scene, &["package", "chart"]);
    fs::remove_dir_all(&chart).unwrap();
    let digest = push(&scene, Pusher::Helm, fs::read(scene.directory().join("shop-1.0.0.tgz")).unwrap());
    let stack = |source: &str| json!({"source": source, "namespace": "shop", "parameters": {"colour": "blue", "password": "fixed"}});
    set_stack(&scene, &stack(&format!("oci://{NAME}")));
    let pinned = format!("oci://{NAME}@{digest}");
    let rejected = run_honey(&scene, &["plan", "--json"]).exits_with(1).transcript();
    assert!(rejected.contains("HNY0666") && rejected.contains(&pinned), "{rejected}");
    set_stack(&scene, &stack(&pinned));
    run_honey(&scene, &["apply", "--yes"]).success();
    let all = scene.cluster("hetzner").objects("", "configmaps");
    let settings = all.iter().find(|one| one["metadata"]["name"] == "honeydue-settings").unwrap();
    assert_eq!(settings["metadata"]["namespace"], "shop");
    assert_eq!(settings["data"]["colour"], "blue");
}
