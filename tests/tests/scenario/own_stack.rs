//! An operator's own manifests, as they lie in a folder: deployed, changed, moved to the standby.

use honey_tests::{
    foreign_stack,
    ready::{Beginning, Ready},
    scene::Scene,
};
use serde_json::{Value, json};

/// Written as people have them: no namespaces, no order, several objects in a file.
pub(crate) const APPLICATION: &str = "\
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
          image: registry.example.com/shop/web:1
          envFrom: [{ configMapRef: { name: settings } }, { secretRef: { name: shop } }]
---
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { selector: { app: web }, ports: [{ port: 80 }] }
";
pub(crate) const WORKER: &str = "\
apiVersion: apps/v1
kind: Deployment
metadata: { name: mailer }
spec:
  selector: { matchLabels: { app: mailer } }
  template:
    metadata: { labels: { app: mailer } }
    spec: { containers: [{ name: mailer, image: \"registry.example.com/shop/mailer:1\" }] }
";
pub(crate) const SETTINGS: &str =
    "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: settings }\ndata: { COLOUR: blue }\n";

/// As people keep them, though they should not.
const TOKEN: &str = "\
apiVersion: v1
kind: Secret
metadata: { name: token, annotations: { team: shop } }
stringData: { TOKEN: canary-of-manifests }
";

/// A project whose stack is this folder.
pub(crate) fn project(stack: Value, files: &[(&str, &str)]) -> Scene {
    let scene = Scene::start();
    let mut configuration: toml::Table = toml::from_str(&scene.read("honey.toml")).unwrap();
    configuration.insert("stack".to_owned(), toml::Value::try_from(stack).unwrap());
    scene.write("honey.toml", toml::to_string(&configuration).unwrap());
    for (name, text) in files {
        std::fs::create_dir_all(scene.folder().join(name).parent().unwrap()).unwrap();
        scene.write(name, text);
    }
    scene
}

pub(crate) fn shop() -> Value {
    json!({
        "source": "k8s", "namespace": "shop", "singletons": ["mailer"],
        "secrets": { "shop": { "data": { "TOKEN": "${secret:redis-password}" } } },
    })
}

/// The shop, applied once on the default instance, hetzner.
static RUNNING: Beginning = Beginning::new(|| {
    let files = [("k8s/app.yaml", APPLICATION), ("k8s/mailer.yaml", WORKER), ("k8s/settings.yaml", SETTINGS)];
    let scene = project(shop(), &files);
    scene.honey(&["apply", "--yes"]).done();
    scene
});

/// A shop that runs its first version.
pub(crate) fn running() -> Ready {
    RUNNING.begin()
}

/// How many replicas a Deployment of the shop is wanted with.
pub(crate) fn replicas(scene: &Scene, vendor: &str, name: &str) -> Option<u64> {
    let all = scene.cluster(vendor).objects("apps", "deployments");
    let found =
        all.iter().find(|one| one["metadata"]["name"] == name && one["metadata"]["namespace"] == "shop");
    found.map(|one| one["spec"]["replicas"].as_u64().unwrap_or(1))
}

#[test]
fn a_folder_of_manifests_is_deployed_changed_rolled_back_and_moved() {
    let files = [("k8s/app.yaml", APPLICATION), ("k8s/jobs/mailer.yml", WORKER), ("k8s/z.yaml", SETTINGS)];
    let scene = project(shop(), &files);
    let repaint = || scene.write("k8s/z.yaml", SETTINGS.replace("blue", "green"));
    foreign_stack::live(&scene, |arguments| scene.honey(arguments), repaint);
}

#[test]
fn the_stack_that_comes_with_honey_is_the_same_once_it_is_exported() {
    let scene = Scene::start();
    scene.honey(&["stack", "export", "builtin:honeydue", "k8s"]).done();
    scene.edit("source = \"builtin:honeydue\"", "source = \"k8s\"");
    scene.honey(&["apply", "--yes"]).done();
    scene.edit("source = \"k8s\"", "source = \"builtin:honeydue\"");
    scene.honey(&["plan", "--detailed-exitcode"]).done();
}

#[test]
fn a_secret_of_the_manifests_reaches_the_cluster_and_nothing_else() {
    let scene = project(
        shop(),
        &[
            ("k8s/app.yaml", APPLICATION),
            ("k8s/mailer.yaml", WORKER),
            ("k8s/t.yaml", TOKEN),
            ("k8s/z.yaml", SETTINGS),
        ],
    );
    let applied = scene.honey(&["apply", "--yes"]).done();
    let secrets = scene.cluster("hetzner").objects("", "secrets");
    let token = secrets.iter().find(|one| one["metadata"]["name"] == "token").expect("it is there");
    assert_eq!(token["data"]["TOKEN"], "Y2FuYXJ5LW9mLW1hbmlmZXN0cw==");
    assert_eq!(token["metadata"]["annotations"]["team"], "shop");
    for text in [scene.read(".honey/state.json"), applied.transcript()] {
        assert!(!text.contains("canary-of-manifests") && !text.contains("Y2FuYXJ5"), "{text}");
    }
    scene.honey(&["plan", "--detailed-exitcode"]).done();
    scene.write("k8s/t.yaml", TOKEN.replace("canary-of", "canary-2-of"));
    scene.honey(&["apply", "--yes"]).done();
    let secrets = scene.cluster("hetzner").objects("", "secrets");
    let token = secrets.iter().find(|one| one["metadata"]["name"] == "token").expect("it is there");
    assert_eq!(token["data"]["TOKEN"], "Y2FuYXJ5LTItb2YtbWFuaWZlc3Rz");
    let plain = TOKEN.replace("canary-of", "canary-2-of").replace(", annotations: { team: shop }", "");
    scene.write("k8s/t.yaml", plain);
    scene.honey(&["apply", "--yes"]).done();
    let secrets = scene.cluster("hetzner").objects("", "secrets");
    let token = secrets.iter().find(|one| one["metadata"]["name"] == "token").expect("it is there");
    assert!(token["metadata"]["annotations"]["team"].is_null(), "what is taken out goes");
    for value in ["canary-3-of", "canary-4-of"] {
        let frozen = format!("{}immutable: true\n", TOKEN.replace("canary-of", value));
        scene.write("k8s/t.yaml", frozen);
        scene.honey(&["apply", "--yes"]).done();
    }
    let secrets = scene.cluster("hetzner").objects("", "secrets");
    let token = secrets.iter().find(|one| one["metadata"]["name"] == "token").expect("it is there");
    assert_eq!(
        (&token["data"]["TOKEN"], &token["immutable"]),
        (&json!("Y2FuYXJ5LTQtb2YtbWFuaWZlc3Rz"), &json!(true))
    );
}

#[test]
fn what_fits_nothing_is_named_with_what_there_is() {
    let mut stack = shop();
    stack["singletons"] = json!(["maler"]);
    let scene = project(stack, &[("k8s/app.yaml", APPLICATION), ("k8s/mailer.yaml", WORKER)]);
    let refused = scene.honey(&["validate"]).ends(2);
    assert!(
        refused.transcript().contains("HNY0688") && refused.transcript().contains("Deployment/mailer"),
        "{}",
        refused.transcript()
    );
    scene.edit("\"maler\"", "\"mailer\"");
    scene.honey(&["validate"]).done();
    std::fs::remove_dir_all(scene.folder().join("k8s")).unwrap();
    std::fs::create_dir(scene.folder().join("k8s")).unwrap();
    let empty = scene.honey(&["validate"]).ends(2);
    assert!(empty.transcript().contains("holds no manifest"), "{}", empty.transcript());
}

#[test]
fn a_standby_starts_no_worker_that_lost_its_mark() {
    let scene = running();
    scene.honey(&["apply", "--provider", "ovh", "--yes"]).done();
    scene.edit("singletons = [\"mailer\"]", "singletons = []");
    scene.honey(&["apply", "--provider", "ovh", "--yes"]).done();
    assert_eq!(
        replicas(&scene, "ovh", "mailer"),
        Some(0),
        "the active instance still runs it as a singleton"
    );

    scene.write(
        "k8s/mailer.yaml",
        WORKER.replace(
            "name: mailer }\nspec",
            "name: mailer, annotations: { honey.dev/singleton: \"yes\" } }\nspec",
        ),
    );
    let refused = scene.honey(&["plan"]).ends(2);
    assert!(
        refused.stderr.contains("HNY0644") && refused.stderr.contains("mailer.yaml"),
        "{}",
        refused.transcript()
    );

    // A Secret that pods are started with is not deleted for a typing error.
    scene.write("k8s/mailer.yaml", WORKER);
    scene.edit("[stack.secrets.shop.data]", "[stack.secrets.shpo.data]");
    let refused = scene.honey(&["plan"]).ends(2);
    assert!(
        refused.stderr.contains("HNY0645") && refused.stderr.contains("Secret/shop"),
        "{}",
        refused.transcript()
    );
}

#[test]
fn a_second_source_is_applied_changed_and_deleted_with_the_first() {
    let mut stack = shop();
    stack["components"] = json!({ "cache": { "source": "vendor/cache", "namespace": "cache" } });
    let files = [
        ("k8s/app.yaml", APPLICATION),
        ("k8s/mailer.yaml", WORKER),
        ("k8s/z.yaml", SETTINGS),
        ("vendor/cache/settings.yaml", SETTINGS),
    ];
    let scene = project(stack, &files);
    let colours = |scene: &Scene| {
        let all = scene.cluster("hetzner").objects("", "configmaps");
        let found = all.iter().filter(|one| one["metadata"]["name"] == "settings");
        let place = |one: &Value| format!("{}/{}", one["metadata"]["namespace"], one["data"]["COLOUR"]);
        let mut found: Vec<String> = found.map(|one| place(one).replace('"', "")).collect();
        found.sort();
        found
    };
    scene.honey(&["apply", "--yes"]).done();
    assert_eq!(colours(&scene), ["cache/blue", "shop/blue"]);
    scene.honey(&["plan", "--detailed-exitcode"]).done();

    scene.write("vendor/cache/settings.yaml", SETTINGS.replace("blue", "green"));
    scene.honey(&["apply", "--yes"]).done();
    assert_eq!(colours(&scene), ["cache/green", "shop/blue"]);

    scene.edit("namespace = \"cache\"", "namespace = \"shop\"");
    let twice = scene.honey(&["validate"]).ends(2);
    assert!(
        twice.transcript().contains("HNY0634") && twice.transcript().contains("vendor/cache/settings.yaml"),
        "{}",
        twice.transcript()
    );
}

/// During an incident, say.
#[test]
fn a_setting_that_somebody_changed_by_hand_goes_when_it_is_taken_out() {
    let settings = SETTINGS.replace("COLOUR: blue", "COLOUR: blue, LEVEL: info");
    let files = [("k8s/z.yaml", settings.as_str())];
    let scene = project(json!({ "source": "k8s", "namespace": "shop" }), &files);
    scene.honey(&["apply", "--yes"]).done();
    let cluster = scene.cluster("hetzner");
    let changed = json!({ "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": { "name": "settings", "namespace": "shop" }, "data": { "LEVEL": "debug" } });
    cluster.write_as("kubectl-patch", &changed).unwrap();
    scene.write("k8s/z.yaml", SETTINGS);
    scene.honey(&["plan", "--detailed-exitcode"]).ends(3);
    scene.honey(&["apply", "--yes"]).done();
    let all = cluster.objects("", "configmaps");
    let live = all.iter().find(|one| one["metadata"]["name"] == "settings").expect("it is there");
    assert_eq!(live["data"], json!({ "COLOUR": "blue" }));
    scene.honey(&["plan", "--detailed-exitcode"]).done();
}

/// A kind of the operator's own, and an object of it.
const QUEUE: &str = "\
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: queues.shop.example }
spec:
  group: shop.example
  scope: Namespaced
  names: { kind: Queue, plural: queues, singular: queue }
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          properties: { spec: { type: object, properties: { size: { type: integer } } } }
---
apiVersion: shop.example/v1
kind: Queue
metadata: { name: mail }
spec: { size: 1 }
";

#[test]
fn a_definition_and_its_objects_change_together() {
    let scene = project(json!({ "source": "k8s", "namespace": "shop" }), &[("k8s/queue.yaml", QUEUE)]);
    scene.honey(&["apply", "--yes"]).done();
    let changed = QUEUE
        .replace("size: { type: integer }", "size: { type: integer }, slow: { type: boolean }")
        .replace("size: 1 }", "size: 1, slow: true }");
    scene.write("k8s/queue.yaml", changed);
    scene.honey(&["apply", "--yes"]).done();
    let queues = scene.cluster("hetzner").objects("shop.example", "queues");
    assert_eq!(queues[0]["spec"], json!({ "size": 1, "slow": true }));
}

/// As from an operator to its successor.
#[test]
fn an_object_goes_whose_kind_moves_to_another_group() {
    let successor = QUEUE.replace("shop.example", "store.example");
    let (definition, object) = successor.split_once("---\n").unwrap();
    let files = [("k8s/queue.yaml", QUEUE), ("k8s/successor.yaml", definition)];
    let scene = project(json!({ "source": "k8s", "namespace": "shop" }), &files);
    scene.honey(&["apply", "--yes"]).done();
    let (earlier, _) = QUEUE.split_once("---\n").unwrap();
    scene.write("k8s/queue.yaml", format!("{earlier}---\n{object}"));
    scene.honey(&["apply", "--yes"]).done();
    let count = |group: &str| scene.cluster("hetzner").objects(group, "queues").len();
    assert_eq!((count("shop.example"), count("store.example")), (0, 1));
    scene.honey(&["plan", "--detailed-exitcode"]).done();
}

/// By the names that Traefik's kinds had before k3s 1.32.
#[test]
fn a_route_of_an_earlier_traefik_is_refused_before_and_after_there_is_a_cluster() {
    let strip = "apiVersion: traefik.containo.us/v1alpha1\nkind: Middleware\nmetadata: { name: strip }\n\
                 spec: { stripPrefix: { prefixes: [/api] } }\n";
    let scene = project(json!({ "source": "k8s", "namespace": "shop" }), &[("k8s/strip.yaml", strip)]);
    let refused = || scene.honey(&["plan"]).ends(2).transcript();
    assert!(refused().contains("HNY0649") && refused().contains("traefik.io/v1alpha1"), "{}", refused());
    scene.write("k8s/strip.yaml", strip.replace("traefik.containo.us", "traefik.io"));
    scene.honey(&["apply", "--yes"]).done();
    scene.write("k8s/strip.yaml", strip);
    assert!(refused().contains("HNY0649"), "{}", refused());
}

#[test]
fn what_the_cluster_would_refuse_is_reported_by_the_plan() {
    let scene = project(json!({ "source": "k8s", "namespace": "shop" }), &[("k8s/z.yaml", SETTINGS)]);
    scene.honey(&["apply", "--yes"]).done();
    let budget = "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata: { name: web }\n\
                  spec: { minAvailable: 1, maxUnavailable: 1, selector: { matchLabels: { app: web } } }\n";
    scene.write("k8s/budget.yaml", budget);
    let refused = scene.honey(&["plan"]).ends(1);
    assert!(
        refused.transcript().contains("HNY0608") && refused.transcript().contains("cannot be both set"),
        "{}",
        refused.transcript()
    );
    scene.write("k8s/budget.yaml", budget.replace("maxUnavailable: 1, ", ""));
    let secret = "\n[stack.secrets.tls]\ntype = \"kubernetes.io/tls\"\ndata = { \"tls.crt\" = \"x\" }\n";
    scene.write("honey.toml", scene.read("honey.toml") + secret);
    let refused = scene.honey(&["plan"]).ends(1);
    assert!(refused.transcript().contains("tls.key"), "{}", refused.transcript());
}

#[test]
fn a_plan_warns_of_a_policy_that_keeps_visitors_out() {
    let ingress = "apiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: { name: web }\n\
                   spec: { defaultBackend: { service: { name: web, port: { number: 80 } } } }\n";
    let policy = |rules: &str| {
        let head = "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: { name: closed }\n";
        format!("{head}spec: {{ podSelector: {{}}, ingress: {rules} }}\n")
    };
    let files =
        [("k8s/web.yaml", APPLICATION), ("k8s/settings.yaml", SETTINGS), ("k8s/ingress.yaml", ingress)];
    let scene =
        project(json!({ "source": "k8s", "namespace": "shop", "secrets": shop()["secrets"] }), &files);
    let diagnostics = |rules: &str| {
        scene.write("k8s/policy.yaml", policy(rules));
        scene.honey(&["plan", "--json"]).done().json()["diagnostics"].to_string()
    };
    let warned = diagnostics("[]");
    for word in ["HNY0694", "Traefik cannot reach port 80 of Deployment/web", "NetworkPolicy/closed"] {
        assert!(warned.contains(word), "{word}: {warned}");
    }
    let open = diagnostics("[{ ports: [{ port: 80 }] }]");
    assert!(!open.contains("HNY0694"), "{open}");
}

#[test]
fn what_a_stack_goes_without_is_noted_until_its_secret_is_given() {
    let scene = Scene::start();
    scene.edit(", \"HNY0695\"", "");
    let plan = || scene.honey(&["plan", "--json"]).done().json();
    let before = plan();
    assert!(before["diagnostics"].to_string().contains("`alert-webhook`"), "{}", before["diagnostics"]);
    let webhook =
        "[stack.secrets.alert-webhook.data]\nurl = \"https://chat.example.com/hook\"\n\n[stack.images]";
    scene.edit("[stack.images]", webhook);
    let after = plan();
    assert!(!after["diagnostics"].to_string().contains("`alert-webhook`"), "{}", after["diagnostics"]);
    assert!(after["operations"].to_string().contains("hetzner/kube/honeydue/Deployment/alerts"));
    let unsigned = after["diagnostics"].to_string();
    assert!(unsigned.contains("`cloudflare-origin-cert`"), "{unsigned}");
    // [tls] brings a Secret in its place.
    scene.write("honey.toml", scene.read("honey.toml") + "\n[tls]\nedge-certificate = true\n");
    let signed = plan()["diagnostics"].to_string();
    assert!(signed.contains("`kratos-secrets`") && !signed.contains("`cloudflare-origin-cert`"), "{signed}");
}
