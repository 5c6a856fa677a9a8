//! Snapshots of etcd, and the way back to one when quorum is lost.

use honey_lab::kube::{JobFault, SimulatedCluster};
use honey_lab::simulated_host::BoxFault;
use honey_lab::world::Machine;
use honey_tests::{
    ready::{applied, both},
    scene::Scene,
};
use serde_json::{Value, json};

fn machines(scene: &Scene, vendor: &str) -> Vec<Machine> {
    let mut all: Vec<Machine> =
        scene.lab().world().machines().into_iter().filter(|machine| machine.vendor == vendor).collect();
    all.sort_by(|a, b| a.name.cmp(&b.name));
    all
}

fn cluster(scene: &Scene, vendor: &str) -> SimulatedCluster {
    let first = machines(scene, vendor).remove(0);
    scene.block_on(scene.lab().boxes().clusters().of(&first.id)).expect("a cluster")
}

fn note(cluster: &SimulatedCluster, name: &str) {
    let object =
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": "default"}});
    cluster.write_as("somebody", &object).unwrap();
}

fn has(cluster: &SimulatedCluster, name: &str) -> bool {
    cluster.objects("", "configmaps").iter().any(|one| one["metadata"]["name"] == name)
}

#[test]
fn what_was_there_before_the_snapshot_is_there_after_quorum_was_lost() {
    let scene = applied();
    let cluster = cluster(&scene, "hetzner");
    note(&cluster, "before");
    let taken = scene.honey(&["etcd", "snapshot", "--name", "kept", "--json"]).done().json();
    let snapshot = taken["name"].as_str().unwrap().to_owned();
    assert!(snapshot.starts_with("kept-") && taken["server"] == "node-1", "{taken}");
    note(&cluster, "after");
    for bad in ["../x", "a/b", ""] {
        scene.honey(&["etcd", "snapshot", "--name", bad]).ends(2);
    }

    // Two of three are dead.
    let all = machines(&scene, "hetzner");
    for machine in &all[1..] {
        scene.block_on(scene.lab().world().power_machine(&machine.id, false)).unwrap();
    }
    let listed = scene.honey(&["node", "list"]).done();
    assert!(listed.stdout.contains("no majority"), "{}", listed.transcript());
    let snapshots = scene.honey(&["etcd", "list"]).done();
    assert!(
        snapshots.stdout.contains(&snapshot) && snapshots.stderr.contains("HNY0596"),
        "{}",
        snapshots.transcript()
    );

    let confirm = ["--confirm", "honeydue-hetzner"];
    let silent = scene.honey(&[&["etcd", "restore", &snapshot][..], &confirm].concat()).ends(1);
    assert!(
        silent.stderr.contains("HNY0856") && silent.stderr.contains("--without node-2"),
        "{}",
        silent.transcript()
    );
    let without = ["--without", "node-2", "--without", "node-3"];
    let unknown = scene.honey(&[&["etcd", "restore", "nothing"][..], &without, &confirm].concat()).ends(2);
    assert!(
        unknown.stderr.contains("HNY0915") && unknown.stderr.contains(&snapshot),
        "{}",
        unknown.transcript()
    );
    let plan = scene.honey(&[&["etcd", "restore", &snapshot, "--plan-only"][..], &without].concat()).done();
    assert!(
        plan.stdout.contains("is lost") && plan.stdout.contains("node-2 is abandoned"),
        "{}",
        plan.transcript()
    );
    let unconfirmed = scene.honey(&[&["etcd", "restore", &snapshot][..], &without].concat()).ends(2);
    assert!(unconfirmed.stderr.contains("HNY0902"), "{}", unconfirmed.transcript());

    let done = scene
        .honey(&[&["etcd", "restore", &snapshot, "--json"][..], &without, &confirm].concat())
        .done()
        .json();
    assert_eq!((&done["voters"], &done["held"]), (&json!(1), &json!([])), "{done}");
    assert!(has(&cluster, "before") && !has(&cluster, "after"));
    scene.until("the worker runs again", || scene.workers() == ["hetzner"]);
    scene.call_log_is_clean();
    // The two that were abandoned come back as new members.
    let both = ["node", "replace", "node-2", "node-3", "--confirm", "node-2,node-3"];
    let replaced = scene.honey(&both);
    assert!(matches!(replaced.code, 0 | 5), "{}", replaced.transcript());
    scene.honey(&["apply", "--yes"]).done();
    let lines = scene.honey(&["node", "list", "--json"]).done().json();
    assert_eq!(lines["voters"], 3, "{lines}");
    scene.call_log_is_clean();
}

#[test]
fn a_restore_that_is_killed_is_finished_by_the_same_command() {
    let scene = applied();
    let cluster = cluster(&scene, "hetzner");
    note(&cluster, "before");
    let taken = scene.honey(&["etcd", "snapshot", "--json"]).done().json();
    let snapshot = taken["name"].as_str().unwrap().to_owned();
    note(&cluster, "after");
    let arguments = ["etcd", "restore", &snapshot, "--confirm", "honeydue-hetzner"];
    let second = machines(&scene, "hetzner").remove(1);
    // It fails in the middle, and is killed the next time.
    assert!(scene.lab().boxes().inject(
        &second.id,
        BoxFault::K3sFails { times: 1, message: "level=fatal msg=\"no space left on device\"".into() }
    ));
    let failed = scene.honey(&arguments).ends(4);
    assert!(failed.stderr.contains("honey etcd restore"), "{}", failed.transcript());
    let refused = scene.honey(&["apply", "--yes"]).ends(1);
    assert!(
        refused.stderr.contains("HNY0383") && refused.stderr.contains("honey etcd restore"),
        "{}",
        refused.transcript()
    );
    let abandoned = scene.honey(&["apply", "--abandon"]).ends(1);
    assert!(abandoned.stderr.contains("HNY0384"), "{}", abandoned.transcript());
    let killed = scene.begin(&arguments);
    scene.until("the second server joins", || {
        let found = scene.block_on(scene.lab().boxes().clusters().members());
        found.values().any(|members| members.len() == 2)
    });
    killed.signal("KILL");
    killed.end();
    let done = scene.honey(&[&arguments[..], &["--json"]].concat()).done().json();
    assert_eq!(done["voters"], 3, "{done}");
    assert!(has(&cluster, "before") && !has(&cluster, "after"));
    scene.honey(&["apply", "--yes"]).done();
    scene.is_settled();
}

#[test]
fn a_standby_restored_from_its_active_days_starts_no_worker() {
    let scene = both();
    // A Job that may run only once is at work when the snapshot is taken, and gone before the cutover.
    let (source, container) =
        (cluster(&scene, "hetzner"), json!({"name": "letter", "image": "shop/letter:1"}));
    let letter = json!({
        "apiVersion": "batch/v1", "kind": "Job",
        "metadata": {"name": "letter", "namespace": "honeydue", "annotations": {"honey.dev/singleton": "true"}},
        "spec": {"template": {"spec": {"restartPolicy": "Never", "containers": [container]}}},
    });
    let letter_in = |cluster: &SimulatedCluster| {
        cluster.objects("batch", "jobs").into_iter().find(|job| job["metadata"]["name"] == "letter")
    };
    source.script_job("letter", JobFault::Hang);
    source.write_as("kubectl", &letter).unwrap();
    let taken = scene.honey(&["etcd", "snapshot", "--json"]).done().json();
    source.delete("batch", "jobs", "honeydue", "letter", &json!({"propagationPolicy": "Foreground"}));
    scene.until("the Job is gone", || letter_in(&source).is_none());
    let snapshot = taken["name"].as_str().unwrap().to_owned();
    scene.honey(&["cutover", "--to", "ovh", "--yes"]).done();
    assert_eq!(scene.workers(), ["ovh"]);

    let plan = scene.honey(&["etcd", "restore", &snapshot, "--provider", "hetzner", "--plan-only"]).done();
    assert!(plan.stdout.contains("singletons go to 0"), "{}", plan.transcript());
    let done = scene
        .honey(&[
            "etcd",
            "restore",
            &snapshot,
            "--provider",
            "hetzner",
            "--confirm",
            "honeydue-hetzner",
            "--json",
        ])
        .done()
        .json();
    assert_eq!(done["held"], json!(["Deployment/worker", "Job/letter"]), "{done}");
    let cluster = cluster(&scene, "hetzner");
    assert_eq!(letter_in(&cluster).unwrap()["spec"]["suspend"], true);
    let worker = |object: &&Value| object["metadata"]["name"] == "worker";
    let deployments = cluster.objects("apps", "deployments");
    assert_eq!(deployments.iter().find(worker).unwrap()["spec"]["replicas"], 0);
    assert_eq!(scene.workers(), ["ovh"]);
    // The guard of the snapshot was open.
    let started = json!({
        "apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "worker", "namespace": "honeydue"},
        "spec": {"replicas": 1},
    });
    assert!(cluster.write_as("kubectl", &started).unwrap_err().contains("only once"));
    scene.honey(&["apply", "--provider", "hetzner", "--yes"]).done();
    scene.honey(&["cutover", "--to", "hetzner", "--yes"]).done();
    scene.call_log_is_clean();
}

#[test]
fn a_snapshot_brings_no_servers_back_that_were_taken_away_since() {
    let scene = applied();
    let taken = scene.honey(&["etcd", "snapshot", "--json"]).done().json();
    let snapshot = taken["name"].as_str().unwrap();
    scene.edit("servers = 3", "servers = 1");
    let named =
        ["--allow-destroy", "hetzner/k3s-server/node-2", "--allow-destroy", "hetzner/k3s-server/node-3"];
    scene.honey(&[&["apply", "--yes"][..], &named].concat()).done();

    scene.honey(&["etcd", "restore", snapshot, "--confirm", "honeydue-hetzner"]).done();
    let list = scene.honey(&["node", "list", "--json"]).done().json();
    assert_eq!((list["nodes"].as_array().unwrap().len(), &list["voters"]), (1, &json!(1)), "{list}");
    scene.honey(&["apply", "--yes"]).done();
    scene.is_settled();
}
