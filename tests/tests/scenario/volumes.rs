//! Volumes in a cutover or failover. The lab has no files; `tests/cluster/tests/data.rs` moves real ones.

use honey_lab::kube::{ContainerFault, JobFault};
use honey_tests::scene::Scene;
use serde_json::{Value, json};

use super::{node::machine, own_stack::project};

const DATABASE: &str = "\
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  selector: { matchLabels: { app: db } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
  template:
    metadata: { labels: { app: db } }
    spec:
      containers: [{ name: db, image: \"registry.example.com/db:1\", volumeMounts: [{ name: data, mountPath: /data }] }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec: { containers: [{ name: web, image: \"registry.example.com/web:1\" }] }
";

fn two_instances() -> Scene {
    let scene = project(json!({ "source": "k8s", "namespace": "shop" }), &[("k8s/app.yaml", DATABASE)]);
    scene.honey(&["apply", "--yes"]).success();
    scene.honey(&["apply", "--provider", "ovh", "--yes"]).success();
    scene
}

fn add_backups(scene: &Scene) {
    scene.write("honey.toml", scene.read("honey.toml") + honey_tests::BACKUP);
}

fn object(scene: &Scene, vendor: &str, group: &str, plural: &str) -> Value {
    let all = scene.cluster(vendor).objects(group, plural);
    all.into_iter().find(|one| one["metadata"]["namespace"] == "shop").unwrap_or_default()
}

/// Returns the database's replicas on hetzner and on ovh.
fn writers(scene: &Scene) -> [Value; 2] {
    ["hetzner", "ovh"].map(|vendor| object(scene, vendor, "apps", "statefulsets")["spec"]["replicas"].clone())
}

#[test]
fn volume_without_backups_stops_a_move_until_it_is_declared_disposable() {
    let scene = two_instances();
    let records = scene.dns_records();
    assert!(scene.honey(&["readiness"]).exits_with(1).output().contains("StatefulSet/db"));
    let rejected = scene.honey(&["cutover", "--to", "ovh", "--yes"]).exits_with(1).output();
    assert!(rejected.contains("StatefulSet/db") && rejected.contains("disposable-volumes"), "{rejected}");
    assert_eq!(scene.dns_records(), records);

    scene
        .honey(&["cutover", "--to", "ovh", "--plan-only", "--set", "diagnostics.acknowledge=[\"HNY0828\"]"])
        .success();
    scene.edit("[stack]\n", "[stack]\ndisposable-volumes = [\"StatefulSet/db\"]\n");
    let moved = scene.honey(&["cutover", "--to", "ovh", "--yes"]).success().output();
    assert!(moved.contains("HNY0828"), "{moved}");
}

#[test]
fn backed_up_volume_moves_with_its_writer_and_a_failed_copy_rolls_back() {
    let scene = two_instances();
    add_backups(&scene);
    // Without its database, the standby's web server never becomes ready.
    let standby = scene.cluster("ovh");
    standby.script_container("web:2", ContainerFault::NeverReady);
    scene.write("k8s/app.yaml", DATABASE.replace("web:1", "web:2"));
    scene.honey(&["apply", "--provider", "ovh", "--yes"]).success();
    scene.honey(&["apply", "--yes"]).success();
    scene.honey(&["sync", "--yes"]).success();
    assert_eq!(writers(&scene), [1, 0]);
    assert_eq!(object(&scene, "ovh", "batch", "cronjobs")["spec"]["suspend"], true);
    let ready = scene.honey(&["readiness"]).success().output();
    assert!(ready.contains("these volumes move: shop/data-db-0"), "{ready}");
    scene.honey(&["rehearse"]).success();

    let records = scene.dns_records();
    standby.script_job("honey-mover", JobFault::Fail { log: "no space left on device".to_owned() });
    let failed = scene.honey(&["cutover", "--to", "ovh", "--yes"]).exits_with(1).output();
    assert!(failed.contains("HNY0651") && failed.contains("honey-mover-data-db-0"), "{failed}");
    assert_eq!((writers(&scene), scene.dns_records()), ([json!(1), json!(0)], records));

    standby.clear_scripts();
    let moved = scene.honey(&["cutover", "--to", "ovh", "--yes", "--json"]).success().json();
    let steps: Vec<&str> =
        moved["steps"].as_array().unwrap().iter().filter_map(|step| step["name"].as_str()).collect();
    assert_eq!(steps, ["precopy", "claim", "freeze", "copy", "swap", "verify", "activate", "thaw"]);
    assert_eq!(writers(&scene), [0, 1]);
    assert_eq!(object(&scene, "ovh", "batch", "jobs"), Value::Null);
    scene.assert_converged();
    scene.honey(&["plan", "--provider", "hetzner", "--detailed-exitcode"]).success();
}

#[test]
fn unfinished_restore_keeps_the_writer_stopped_and_blocks_an_apply() {
    let scene = project(json!({ "source": "k8s", "namespace": "shop" }), &[("k8s/app.yaml", DATABASE)]);
    add_backups(&scene);
    scene.honey(&["apply", "--yes"]).success();
    let replicas = || object(&scene, "hetzner", "apps", "statefulsets")["spec"]["replicas"].clone();
    let restore = ["backup", "restore", "data-db-0", "--confirm", "data-db-0"];
    scene.honey(&restore[..3]).exits_with(2);
    assert_eq!(replicas(), 1, "it was not confirmed");

    scene.cluster("hetzner").script_job("honey-mover", JobFault::Fail { log: "damaged pack".to_owned() });
    scene.honey(&restore).exits_with(4);
    let blocked = scene.honey(&["apply", "--yes"]).output();
    assert!(blocked.contains("HNY0383") && replicas() == 0, "{blocked}");

    scene.cluster("hetzner").clear_scripts();
    scene.honey(&restore).success();
    assert_eq!(replicas(), 1);
    scene.assert_converged();
}

#[test]
fn volume_of_a_dead_node_is_restored_before_its_writer_starts() {
    let scene = project(json!({ "source": "k8s", "namespace": "shop" }), &[("k8s/app.yaml", DATABASE)]);
    add_backups(&scene);
    scene.honey(&["apply", "--yes"]).success();
    let cluster = scene.cluster("hetzner");
    let claim = || object(&scene, "hetzner", "", "persistentvolumeclaims");
    let (old, pod) = (claim(), object(&scene, "hetzner", "", "pods"));
    let host = pod["spec"]["nodeName"].as_str().unwrap();
    let rule = json!({ "key": "kubernetes.io/hostname", "operator": "In", "values": [host] });
    let volume = json!({
        "apiVersion": "v1", "kind": "PersistentVolume", "metadata": { "name": old["spec"]["volumeName"] },
        "spec": {
            "local": { "path": "/data" }, "claimRef": { "namespace": "shop", "name": "data-db-0" },
            "nodeAffinity": { "required": { "nodeSelectorTerms": [{ "matchExpressions": [rule] }] } },
        },
    });
    cluster.write_as("provisioner", &volume).unwrap();
    let node = &host[host.rfind("node-").unwrap()..];
    let replace = ["node", "replace", node, "--confirm", node];
    let alive = scene.honey(&[&replace[..], &["--alive"]].concat()).exits_with(1).output();
    assert!(alive.contains("HNY0845"), "a live node has newer data than its backup: {alive}");

    scene.block_on(scene.lab().world().power_machine(&machine(&scene, "hetzner", node).id, false)).unwrap();
    scene.until("the node is reported as not ready", || {
        scene.honey(&["node", "replace", node, "--plan-only"]).output().contains("later writes are lost")
    });
    let replicas = || cluster.objects("apps", "statefulsets")[0]["spec"]["replicas"].clone();
    cluster.script_job("honey-mover", JobFault::Fail { log: "damaged pack".to_owned() });
    scene.honey(&replace).exits_with(4);
    assert_eq!(replicas(), 0);

    cluster.clear_scripts();
    let replaced = scene.honey(&replace);
    assert!(matches!(replaced.code, 0 | 5), "{}", replaced.transcript());
    assert_eq!(replicas(), 1);
    assert_ne!(claim()["metadata"]["uid"], old["metadata"]["uid"]);
}
