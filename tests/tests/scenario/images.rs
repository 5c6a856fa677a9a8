//! Images on their way to clusters: every one by digest, a standby never ahead
//! of the active instance unless that was asked for, migrations once.

use std::collections::BTreeMap;

use base64::Engine as _;
use honey_lab::{Request, kube::SimulatedCluster};
use honey_model::Digest;
use honey_tests::{
    ready::{applied, both},
    scene::Scene,
};
use serde_json::{Value, json};

const API: &str = "gitea.treytartt.com/admin/honeydue-api";

fn cluster(scene: &Scene, vendor: &str) -> SimulatedCluster {
    let machines = scene.lab().world().machines().into_iter();
    let first = machines
        .filter(|machine| machine.vendor == vendor)
        .min_by(|a, b| a.name.cmp(&b.name))
        .expect("a machine");
    scene.block_on(scene.lab().boxes().clusters().of(&first.id)).expect("a cluster")
}

/// The image of each Deployment, by name.
fn images(scene: &Scene, vendor: &str) -> BTreeMap<String, String> {
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    cluster(scene, vendor)
        .objects("apps", "deployments")
        .iter()
        .filter(|object| object["metadata"]["namespace"] == "honeydue")
        .map(|object| {
            let container = &object["spec"]["template"]["spec"]["containers"][0];
            (text(&object["metadata"]["name"]), text(&container["image"]))
        })
        .collect()
}

/// Names of the migration Jobs of a cluster.
fn migrations(scene: &Scene, vendor: &str) -> Vec<String> {
    let jobs = cluster(scene, vendor).objects("batch", "jobs");
    jobs.iter().filter_map(|job| job["metadata"]["name"].as_str().map(str::to_owned)).collect()
}

fn in_step(scene: &Scene) {
    for provider in ["hetzner", "ovh"] {
        scene.honey(&["plan", "--detailed-exitcode", "--provider", provider]).done();
    }
    assert_eq!(images(scene, "ovh"), images(scene, "hetzner"));
}

#[test]
fn an_image_with_a_port_and_no_tag_keeps_its_repository() {
    let scene = Scene::start();
    scene.edit("host = \"gitea.treytartt.com\"\nplugin", "host = \"gitea.treytartt.com:3000\"\nplugin");
    for name in ["api", "web", "admin", "worker"] {
        let image = format!("/admin/honeydue-{name}");
        scene
            .edit(&format!("gitea.treytartt.com{image}:latest"), &format!("gitea.treytartt.com:3000{image}"));
    }
    scene.edit("acknowledge = [\"HNY0681\", ", "acknowledge = [");
    let plan = scene.honey(&["plan", "--json"]).done().json();
    let operations = plan["operations"].as_array().unwrap();
    let api = operations
        .iter()
        .find(|operation| operation["address"] == "hetzner/kube/honeydue/Deployment/api")
        .unwrap_or_else(|| panic!("{plan}"))
        .to_string();
    let start = format!("{}@sha256:", API.replace(".com", ".com:3000"));
    let digest = api.split_once(&start).unwrap_or_else(|| panic!("{api}")).1;
    assert!(digest.chars().take(64).all(|c| c.is_ascii_hexdigit()), "{api}");
    let loose: Vec<&Value> = plan["diagnostics"]
        .as_array()
        .unwrap()
        .iter()
        .filter(|finding| finding["code"] == "HNY0681")
        .collect();
    assert_eq!(loose.len(), 1, "those without a registry are named once: {loose:?}");
    let named = loose[0]["summary"].as_str().unwrap();
    assert!(named.contains("redis:7-alpine (Deployment/redis containers[redis].image)"), "{named}");
    assert!(!named.contains("honeydue-api"), "{named}");
    scene.call_log_is_clean();
}

#[test]
fn an_image_that_is_not_there_is_named_with_everything_that_wants_it() {
    let scene = Scene::start();
    scene.edit(&format!("{API}:latest"), &format!("{API}:9.9.9"));
    let refused = scene.honey(&["plan", "--json"]).ends(1);
    for word in
        ["HNY0682", "honeydue-api:9.9.9", "Deployment/api containers[api].image", "containers[migrate].image"]
    {
        assert!(refused.transcript().contains(word), "{word}: {}", refused.transcript());
    }
    let digest = format!("{API}@sha256:{}", "a".repeat(64));
    scene.edit(&format!("{API}:9.9.9"), &digest);
    let refused = scene.honey(&["plan", "--json"]).ends(1).transcript();
    assert!(refused.contains("HNY0682") && refused.contains(&digest), "{refused}");
    assert_eq!(scene.lab().event_log().created("hetzner", "server"), 0);
}

/// A project that asks the lab's registry by the plugin for any registry.
fn with_any_registry() -> Scene {
    let scene = Scene::start();
    let origin = scene.lab().endpoint("gitea");
    let plugin = format!(
        "\n[plugins.oci-registry]\negress = [\"{origin}\"]\nsettings = {{ endpoint = \"{origin}\" }}\n\n[stack]\n"
    );
    scene.edit("\n[stack]\n", &plugin);
    scene.edit(
        "host = \"gitea.treytartt.com\"\nplugin = \"gitea\"\n",
        "host = \"gitea.treytartt.com\"\nplugin = \"oci-registry\"\nusername = \"admin\"\npassword = \"gitea-password\"\n",
    );
    scene
}

/// GHCR, Docker Hub and most others hand out tokens as the lab's registry does.
#[test]
fn any_registry_is_signed_in_to() {
    let scene = with_any_registry();
    let plan = scene.honey(&["plan", "--json"]).done().transcript();
    assert!(plan.contains(&format!("{API}@sha256:")), "{plan}");
}

#[test]
fn a_plan_names_the_image_that_a_tag_has_left_where_no_plugin_keeps_it() {
    let scene = with_any_registry();
    scene.honey(&["apply", "--yes"]).done();
    let old = honey_model::image::short(&images(&scene, "hetzner")["api"]);
    push(&scene, "latest", "amd64");
    let plan = scene.honey(&["plan", "--json"]).done().transcript();
    for expected in ["HNY0660", &format!("has moved on from {old}"), "revision 1 of `hetzner`"] {
        assert!(plan.contains(expected), "{expected}: {plan}");
    }
}

/// The token that pods and machines pull with is made in the same run.
#[test]
fn the_account_of_a_registry_is_all_that_its_private_images_need() {
    let scene = Scene::start();
    let mut configuration: toml::Table = toml::from_str(&scene.read("honey.toml")).unwrap();
    let secrets = configuration["stack"]["secrets"].as_table_mut().unwrap();
    secrets.remove("gitea-credentials").unwrap();
    let registry = configuration["registries"]["gitea"].as_table_mut().unwrap();
    registry.insert("username".to_owned(), "admin".into());
    registry.insert("password".to_owned(), "gitea.honeydue-pull".into());
    registry.insert("mirrors".to_owned(), vec!["https://mirror.example"].into());
    scene.write("honey.toml", toml::to_string(&configuration).unwrap());
    let applied = scene.honey(&["apply", "--yes"]).done();
    assert!(!applied.stderr.contains("HNY0648"), "{}", applied.transcript());

    let token = scene.read(".honey/secrets/gitea.honeydue-pull");
    let cluster = cluster(&scene, "hetzner");
    for one in cluster.objects("apps", "deployments").iter().filter(|one| one.to_string().contains("/admin/"))
    {
        let pull = &one["spec"]["template"]["spec"]["imagePullSecrets"];
        assert_eq!(*pull, json!([{ "name": "honey-registry-gitea" }]), "{one}");
    }
    let secrets = cluster.objects("", "secrets");
    let pull =
        secrets.iter().find(|one| one["metadata"]["name"] == "honey-registry-gitea").expect("it is there");
    let encoded = pull["data"][".dockerconfigjson"].as_str().unwrap();
    let login = base64::engine::general_purpose::STANDARD.decode(encoded).unwrap();
    let login: Value = serde_json::from_slice(&login).unwrap();
    assert_eq!(login["auths"]["gitea.treytartt.com"]["password"], token);
    for machine in scene.lab().world().machines().iter().filter(|machine| machine.vendor == "hetzner") {
        let file = scene.lab().boxes().file(&machine.id, "/etc/rancher/k3s/registries.yaml").unwrap();
        let file: Value = serde_json::from_slice(&file).unwrap();
        let auth = json!({ "username": "admin", "password": token });
        assert_eq!(file["configs"]["gitea.treytartt.com"]["auth"], auth);
    }
    for text in [scene.read(".honey/state.json"), applied.transcript()] {
        assert!(!text.contains(&token), "{text}");
    }
    scene.honey(&["plan", "--detailed-exitcode"]).done();
    scene.call_log_is_clean();
}

/// The registry's answer to somebody who may do everything with the images of the API.
fn at_registry(scene: &Scene, method: &str, path: &str, body: Option<&Value>) -> u16 {
    let password = scene.lab().secret("gitea", "password");
    let pair = base64::engine::general_purpose::STANDARD.encode(format!("admin:{password}"));
    let mut request = Request::new("gitea", method, &format!("/v2/admin/honeydue-api/{path}"));
    if let Some(body) = body {
        request = request.with_json(body);
    }
    request.headers.insert("authorization", format!("Basic {pair}").parse().unwrap());
    scene.block_on(scene.lab().ask(request)).status
}

/// What `docker build` and `docker push` make: a manifest of one platform.
fn push(scene: &Scene, tag: &str, architecture: &str) {
    let send = |method: &str, path: &str, body: &Value| {
        assert_eq!(at_registry(scene, method, path, Some(body)), 201, "{path}");
    };
    let config = json!({ "architecture": architecture, "os": "linux" });
    let digest = Digest::of_json(&config).to_string();
    send("POST", &format!("blobs/uploads/?digest={digest}"), &config);
    let config =
        json!({ "mediaType": "application/vnd.oci.image.config.v1+json", "digest": digest, "size": 37 });
    let media_type = "application/vnd.oci.image.manifest.v1+json";
    let manifest = json!({ "schemaVersion": 2, "mediaType": media_type, "config": config, "layers": [] });
    send("PUT", &format!("manifests/{tag}"), &manifest);
}

#[test]
fn an_image_that_was_built_on_an_arm_laptop_is_refused_before_anything_is_made() {
    let scene = Scene::start();
    // Of machines that do not exist yet, the size that honey chooses says which processor they will have.
    scene.edit("machine = { size = \"cpx22\", image = \"ubuntu-24.04\", region = \"nbg1\" }\n", "");
    scene.edit("\n[cluster.k3s]", "\n[cluster.machine]\ncpu = 2\n\n[cluster.k3s]");
    for architecture in ["amd64", "arm64"] {
        push(&scene, architecture, architecture);
    }
    scene.edit(&format!("{API}:latest"), &format!("{API}:amd64"));
    scene.honey(&["plan", "--json"]).done();
    scene.edit(&format!("{API}:amd64"), &format!("{API}:arm64"));
    let refused = scene.honey(&["plan", "--json"]).ends(1);
    for word in ["HNY0691", "honeydue-api:arm64", "linux/arm64", "Deployment/api containers[api].image"] {
        assert!(refused.transcript().contains(word), "{word}: {}", refused.transcript());
    }
    assert_eq!(scene.lab().event_log().created("hetzner", "server"), 0);
    scene.call_log_is_clean();
}

#[test]
fn a_standby_follows_the_active_instance_and_migrates_nothing() {
    let scene = both();
    let old = images(&scene, "hetzner");
    let migrated = migrations(&scene, "hetzner");
    assert_eq!((migrated.len(), migrations(&scene, "ovh").len()), (1, 0));
    in_step(&scene);

    // The configuration names a newer image: the standby waits for the active instance.
    scene.edit(&format!("{API}:latest"), &format!("{API}:1.5.0"));
    let planned = scene.honey(&["plan", "--provider", "ovh", "--detailed-exitcode"]).done();
    assert!(
        planned.stderr.contains("HNY0683") && planned.stderr.contains("honey apply --provider hetzner"),
        "{}",
        planned.transcript()
    );
    scene.honey(&["apply", "--provider", "ovh", "--yes"]).done();
    assert_eq!(images(&scene, "ovh"), old);

    scene.honey(&["apply", "--yes"]).done();
    let new = images(&scene, "hetzner");
    assert_ne!(new["api"], old["api"]);
    assert_ne!(migrations(&scene, "hetzner"), migrated, "the active instance has migrated");
    scene.honey(&["plan", "--provider", "ovh", "--detailed-exitcode"]).ends(3);
    scene.honey(&["apply", "--provider", "ovh", "--yes"]).done();
    assert_eq!(images(&scene, "ovh"), new);
    in_step(&scene);

    // What one has done the other does not do again, also when the first is gone.
    scene.honey(&["cutover", "--to", "ovh", "--yes"]).done();
    in_step(&scene);
    scene.honey(&["destroy", "--provider", "hetzner", "--confirm", "honeydue-hetzner"]).done();
    scene.honey(&["plan", "--detailed-exitcode", "--provider", "ovh"]).done();
    assert_eq!(migrations(&scene, "ovh"), [""; 0]);
    scene.call_log_is_clean();
}

#[test]
fn an_image_that_was_pushed_by_others_is_deployed_by_its_digest() {
    let scene = Scene::start();
    push(&scene, "build-7", "amd64");
    let before = scene.read("honey.toml");
    for (image, tag, code) in [("api", "build-8", "HNY0682"), ("apo", "build-7", "HNY0117")] {
        let refused = scene.honey(&["build", image, "--skip-build", "--tag", tag, "--json"]).transcript();
        assert!(refused.contains(code) && scene.read("honey.toml") == before, "{refused}");
    }
    let pinned = scene.honey(&["build", "api", "--skip-build", "--tag", "build-7", "--json"]).done().json();
    let image = pinned["images"]["api"].as_str().unwrap();
    assert!(image.starts_with(&format!("{API}:build-7@sha256:")), "{image}");
    let expected = before.replace(&format!("{API}:latest"), image);
    assert_eq!(scene.read("honey.toml"), expected, "and nothing else");
    scene.honey(&["apply", "--yes"]).done();
    assert_eq!(images(&scene, "hetzner")["api"], image);
    scene.call_log_is_clean();
}

/// Gitea removes an image when its tag moves on and no other one names it.
#[test]
fn an_image_whose_tag_has_moved_on_still_builds_a_standby_and_comes_back() {
    let scene = applied();
    let old = images(&scene, "hetzner");
    let (_, digest) = old["api"].split_once('@').unwrap();
    let manifest = format!("manifests/{digest}");
    push(&scene, "latest", "amd64");
    assert_eq!(at_registry(&scene, "HEAD", &manifest, None), 200, "a new node can pull it");
    let standby = scene.honey(&["apply", "--provider", "ovh", "--yes"]).done();
    assert!(!standby.stderr.contains("HNY0660"), "{}", standby.transcript());
    assert_eq!(images(&scene, "ovh"), old);

    scene.honey(&["apply", "--yes"]).done();
    assert_ne!(images(&scene, "hetzner")["api"], old["api"]);
    let back = scene.honey(&["rollback", "--yes"]).done();
    assert!(!back.stderr.contains("HNY0660"), "{}", back.transcript());
    assert_eq!(images(&scene, "hetzner"), old);

    // Against somebody who tidies up by hand nothing helps, but it is said.
    assert_eq!(at_registry(&scene, "DELETE", &manifest, None), 202);
    let plan = scene.honey(&["plan", "--provider", "ovh"]).done();
    assert!(
        plan.stderr.contains("HNY0660") && plan.stderr.contains("honeydue-api@"),
        "{}",
        plan.transcript()
    );
    scene.call_log_is_clean();
}

#[test]
fn a_standby_gets_ahead_only_when_asked_to() {
    let scene = both();
    let old = images(&scene, "hetzner");
    scene.edit(&format!("{API}:latest"), &format!("{API}:1.5.0"));
    let ahead = ["plan", "--provider", "ovh", "--ahead-of-active", "-o", "ahead.plan"];
    let planned = scene.honey(&ahead).done();
    assert!(planned.stderr.contains("HNY0684"), "{}", planned.transcript());
    // The saved plan carries the decision: it is checked and verified by it.
    scene.honey(&["apply", "ahead.plan"]).done();
    assert_ne!(images(&scene, "ovh")["api"], old["api"]);
    assert_eq!(images(&scene, "hetzner"), old);
    assert_eq!(migrations(&scene, "ovh"), [""; 0]);
    scene.honey(&["plan", "--provider", "ovh", "--ahead-of-active", "--detailed-exitcode"]).done();
    let refused = scene.honey(&["cutover", "--to", "ovh", "--yes"]);
    assert_ne!(refused.code, 0, "{}", refused.transcript());
    assert!(refused.transcript().contains("Deployment/api"), "{}", refused.transcript());

    scene.honey(&["apply", "--provider", "ovh", "--yes"]).done();
    assert_eq!(images(&scene, "ovh"), old, "without the flag it follows again");
    scene.honey(&["apply", "--yes"]).done();
    scene.honey(&["apply", "--provider", "ovh", "--ahead-of-active", "--yes"]).done();
    in_step(&scene);
    scene.call_log_is_clean();
}
