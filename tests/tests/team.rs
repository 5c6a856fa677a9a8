//! Two operators on different machines who share a state in a real bucket.

use std::fs;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use honey_lab::{Effect, FaultRule};
use honey_test_services::S3;
use honey_tests::{
    chat::Chat,
    scene::{RunOutput, Scene},
    team::{clone_project, generate_key, run_in, share_state, spawn_in},
};
use serde_json::Value;

fn bucket_table(server: &S3) -> String {
    format!(
        "[state.bucket]\nname = \"state\"\nendpoint = \"{}\"\naccess-key = \"state-user\"\n\
         secret-key = \"state-secret\"\n",
        server.endpoint()
    )
}

#[test]
fn one_operator_can_finish_anothers_run() {
    let (scene, server, other) = (Scene::start(), S3::start().unwrap(), tempfile::tempdir().unwrap());
    let (ann, bob) = (scene.directory(), other.path());
    scene.honey(&["apply", "--yes"]).success();

    // One command moves the local state to the bucket.
    let keys = [ann, bob].map(|directory| generate_key(&scene, directory));
    let (user, secret) = server.credentials();
    share_state(&scene, &bucket_table(&server), &[("state-user", user), ("state-secret", secret)], &keys);
    let rejected = run_in(&scene, ann, &["plan"]).exits_with(1);
    assert!(rejected.stderr.contains("HNY0717"), "{}", rejected.transcript());
    let rejected = run_in(&scene, ann, &["state", "init"]).exits_with(1);
    assert!(rejected.stderr.contains("HNY0718"), "{}", rejected.transcript());
    let moved = run_in(&scene, ann, &["state", "move", "--yes"]).success();
    assert!(moved.stdout.contains("moved the state to s3://state/honeydue"), "{}", moved.transcript());
    assert_eq!(fs::read_dir(ann.join(".honey/secrets")).unwrap().count(), 0, "no plaintext secret remains");

    // The second machine has a clone and its own key.
    clone_project(ann, bob);
    let plan = run_in(&scene, bob, &["plan", "--detailed-exitcode"]);
    assert_eq!(plan.code, 0, "the same cluster, up to date: {}", plan.transcript());

    // Bob's computer crashes while he builds a standby, and Ann finishes it.
    let slow = FaultRule::new("ovh", Effect::Slow { ms: 600_000 }).method("POST").path("/me/sshKey");
    scene.lab().inject(slow.times(0));
    let apply = spawn_in(&scene, bob, &["apply", "--provider", "ovh", "--yes"]);
    let unfinished =
        || run_in(&scene, ann, &["state", "show", "--json"]).success().json()["unfinished"].clone();
    scene.until("the standby's apply has started", || unfinished().is_string());
    apply.kill();
    scene.lab().clear_faults();
    run_in(&scene, ann, &["apply", "--resume"]).success();
    run_in(&scene, bob, &["plan", "--provider", "ovh", "--detailed-exitcode"]).success();

    // Eve's key is not a recipient. Then she adds it to the list, but `honey state rekey` has not been run.
    let third = tempfile::tempdir().unwrap();
    let eve = third.path();
    clone_project(ann, eve);
    let with_hers = format!("{:?}", [&keys[0], &keys[1], &generate_key(&scene, eve)]);
    let unlisted = scene.read("honey.toml");
    let listed = unlisted.replacen(&format!("{keys:?}"), &with_hers, 1);
    let records = scene.dns_records();
    for (configuration, reason) in
        [(unlisted, "is not among the project's"), (listed, "cannot be decrypted with your key")]
    {
        fs::write(eve.join("honey.toml"), configuration).unwrap();
        let rejected = run_in(&scene, eve, &["cutover", "--to", "ovh", "--yes"]).exits_with(1).outcome();
        for part in ["HNY0716", reason, "`honey state rekey`"] {
            assert!(rejected.contains(part), "{rejected}");
        }
        assert_eq!(scene.workers(), ["hetzner"]);
        assert_eq!(scene.dns_records(), records);
        assert_eq!(unfinished(), Value::Null);
    }

    // Ann's computer crashes during a cutover.
    scene.lab().inject(FaultRule::new("cloudflare", Effect::Slow { ms: 600_000 }).path("/batch").times(0));
    let cutover = scene.spawn(&["cutover", "--to", "ovh", "--yes"]);
    scene.until("the worker is stopped", || scene.workers().is_empty());
    cutover.signal("KILL");
    cutover.wait();
    scene.lab().clear_faults();
    let status = run_in(&scene, bob, &["state", "show", "--json"]).success().json();
    assert!(status["unfinished"].as_str().unwrap().starts_with("cutover-"), "{status}");
    let lock = run_in(&scene, bob, &["lock", "status", "--json"]).success().json();
    if let Some(id) = lock["holder"]["id"].as_str() {
        run_in(&scene, bob, &["lock", "break", id]).success();
    }
    run_in(&scene, bob, &["cutover", "--resume"]).success();
    assert_eq!(scene.workers(), ["ovh"]);

    // Ann sees the result of Bob's run.
    assert_eq!(run_in(&scene, ann, &["plan", "--json"]).success().json()["instance"], "ovh");
    run_in(&scene, ann, &["readiness"]).success();
    run_in(&scene, ann, &["cutover", "--to", "hetzner", "--yes"]).success();
    assert_eq!(scene.workers(), ["hetzner"]);

    // Both keys are lost, so the unreadable secrets are re-created.
    fs::remove_file(ann.join("honey-key.txt")).unwrap();
    let new_key = run_in(&scene, ann, &["state", "key", "--json"]).success().json();
    let new = format!("[{}]", new_key["public"]);
    scene.write("honey.toml", scene.read("honey.toml").replacen(&format!("{keys:?}"), &new, 1));
    let rejected = run_in(&scene, ann, &["state", "rekey"]).exits_with(1);
    assert!(rejected.stderr.contains("HNY0716"), "{}", rejected.transcript());
    run_in(&scene, ann, &["state", "rekey", "--forget-lost", "--confirm", "honeydue"]).success();
    for instance in ["hetzner", "ovh"] {
        run_in(&scene, ann, &["kubeconfig", "--provider", instance]).success();
    }
    run_in(&scene, ann, &["apply", "--yes"]).success();
    assert_eq!(scene.workers(), ["hetzner"]);
    scene.assert_no_violations();
}

fn readiness_object(scene: &Scene, vendor: &str, group: &str, plural: &str) -> Option<Value> {
    let mut machines = scene.lab().world().machines().into_iter();
    let machine = machines.find(|machine| machine.vendor == vendor).unwrap();
    let cluster = scene.block_on(scene.lab().hosts().clusters().for_machine(&machine.id)).unwrap();
    cluster.objects(group, plural).into_iter().find(|one| one["metadata"]["name"] == "honey-readiness")
}

/// Runs the readiness `CronJob`'s command with only the files and variables that its pod would have.
fn run_readiness_job(scene: &Scene, vendor: &str) -> RunOutput {
    let secret = readiness_object(scene, vendor, "", "secrets").unwrap();
    let value = |key: &str| STANDARD.decode(secret["data"][key].as_str().unwrap()).unwrap();
    let job = readiness_object(scene, vendor, "batch", "cronjobs").unwrap();
    let container = &job["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"][0];
    let pod = tempfile::tempdir().unwrap();
    fs::write(pod.path().join("honey.toml"), value("honey.toml")).unwrap();
    let directory = pod.path().display().to_string();
    let argv = container["command"].as_array().unwrap().iter().map(|word| word.as_str().unwrap());
    let argv: Vec<String> = argv.map(|word| word.replace("/etc/honey", &directory)).collect();
    let arguments: Vec<&str> = argv.iter().skip(1).map(String::as_str).collect();
    let mut honey = scene.command(&arguments);
    for variable in container["env"].as_array().unwrap() {
        let name = variable["name"].as_str().unwrap();
        honey.env(name, String::from_utf8(value(name)).unwrap());
    }
    RunOutput::from_output(honey.current_dir(pod.path()).output().unwrap(), &arguments)
}

#[test]
fn scheduled_job_reports_standby_readiness_unattended() {
    let (scene, server) = (Scene::start(), S3::start().unwrap());
    let chat = Chat::open(&scene);
    let cluster_key = scene.honey(&["state", "key", "clusters.txt", "--json"]).success().json();
    let keys = [generate_key(&scene, scene.directory()), cluster_key["public"].as_str().unwrap().to_owned()];
    let (user, secret) = server.credentials();
    share_state(&scene, &bucket_table(&server), &[("state-user", user), ("state-secret", secret)], &keys);
    let schedule = "[notify.schedule]\ncron = \"*/30 * * * *\"\nimage = \"docker.io/acme/honey:1\"\nkey = \"clusters\"\n\n";
    scene.edit(
        "[secrets]\n",
        &format!(
            "[notify]\nwebhook = \"chat\"\n\n{schedule}[secrets]\nchat = {{ file = \"chat.txt\" }}\n\
             clusters = {{ file = \"clusters.txt\" }}\n"
        ),
    );
    scene.honey(&["state", "init"]).success();
    for instance in ["hetzner", "ovh"] {
        scene.honey(&["apply", "--provider", instance, "--yes"]).success();
    }
    run_readiness_job(&scene, "hetzner").success();
    assert_eq!(chat.messages(), [""; 0], "the active cluster leaves reporting to the standby");
    run_readiness_job(&scene, "ovh").success();
    run_readiness_job(&scene, "ovh").success();
    assert_eq!(chat.messages(), ["honeydue: `ovh` is ready to take over"]);

    // The schedule needs no change after a cutover.
    scene.honey(&["cutover", "--to", "ovh", "--yes"]).success();
    scene.honey(&["plan", "--detailed-exitcode"]).success();
    run_readiness_job(&scene, "ovh").success();
    run_readiness_job(&scene, "hetzner").success();
    assert_eq!(
        chat.messages()[1..],
        ["honeydue: cutover hetzner → ovh: done", "honeydue: `hetzner` is ready to take over"]
    );

    scene.edit(schedule, "");
    scene.honey(&["apply", "--yes"]).success();
    assert!(readiness_object(&scene, "ovh", "batch", "cronjobs").is_none());
    assert!(readiness_object(&scene, "ovh", "", "secrets").is_none());
}
