//! What gets honey's terminal, and what is shown there again and again: kubectl, a browser, a status.

use std::{
    env,
    ffi::OsString,
    fs,
    io::{BufRead as _, BufReader},
    iter,
    os::unix::fs::PermissionsExt as _,
    process::{Command, Stdio},
};

use honey_tests::{
    ready::applied,
    scene::{Ran, Scene},
};
use serde_json::Value;

/// A program in the scene's folder that does this.
fn program(scene: &Scene, name: &str, script: &str) {
    scene.write(name, format!("#!/bin/sh\n{script}\n"));
    fs::set_permissions(scene.folder().join(name), fs::Permissions::from_mode(0o755)).unwrap();
}

/// The search path with a kubectl in front that does this.
fn with_kubectl(scene: &Scene, script: &str) -> OsString {
    program(scene, "kubectl", script);
    let own = env::var_os("PATH").unwrap_or_default();
    env::join_paths(iter::once(scene.folder().to_owned()).chain(env::split_paths(&own))).unwrap()
}

#[test]
fn one_pod_without_logs_keeps_nobody_from_those_of_the_others() {
    let scene = applied();
    let path = with_kubectl(&scene, "echo \"$*\"");
    let output_of = |arguments: &[&str]| {
        let output = scene.command(arguments).env("PATH", &path).output().unwrap();
        Ran::of(output, arguments).done().stdout
    };
    let logs = output_of(&["logs", "web"]);
    assert!(logs.contains("--ignore-errors") && logs.contains("--tail=100"), "{logs}");
    let since = output_of(&["logs", "web", "--since", "10m"]);
    assert!(since.contains("--tail=-1") && since.contains("--since=10m"), "all of that time: {since}");
}

#[test]
fn logs_are_asked_of_the_pods_of_one_workload_and_shown_as_they_come() {
    let scene = applied();
    let path = with_kubectl(&scene, "printf '%s\\n' \"$@\"; echo 'a pod is gone' >&2; exit 3");
    let logs = |argv: &[&str]| {
        let arguments = [&["logs"], argv].concat();
        Ran::of(scene.command(&arguments).env("PATH", &path).output().unwrap(), &arguments)
    };
    let pods = scene.cluster("hetzner").objects("", "pods");
    let mut labels = pods.iter().map(|pod| &pod["metadata"]["labels"]);
    let own = labels.find(|labels| labels["app.kubernetes.io/name"] == "web").unwrap();
    let template = own["pod-template-hash"].as_str().unwrap();
    let selector =
        format!("--selector=app.kubernetes.io/name=web,!job-name,pod-template-hash in ({template})");
    let always = ["logs", "--namespace", "honeydue", selector.as_str(), "--max-log-requests=50"];
    let always = [&always[..], &["--all-containers", "--prefix", "--ignore-errors"][..]].concat();
    for (typed, expected) in [
        (&["web"][..], &["--tail=100"][..]),
        (
            &["Deployment/web", "-f", "--previous", "--since", "2h", "--tail", "7"][..],
            &["--tail=7", "--since=2h", "--follow", "--previous"][..],
        ),
    ] {
        let ran = logs(typed).ends(3);
        assert_eq!(ran.stdout.lines().collect::<Vec<_>>(), [&always[..], expected].concat());
        assert!(ran.stderr.contains("a pod is gone"), "{}", ran.transcript());
    }
    let unknown = logs(&["wbe"]).ends(1);
    assert!(
        unknown.stderr.contains("HNY0617") && !unknown.transcript().contains("--selector"),
        "{}",
        unknown.transcript()
    );
}

/// As a script or a service manager ends it: nobody else tells kubectl.
#[test]
fn who_ends_honey_ends_the_program_that_it_runs() {
    let scene = applied();
    let path = with_kubectl(&scene, "echo > \"${0%/*}/begun\"; exec sleep 60");
    let mut command = scene.command(&["logs", "web", "--follow"]);
    command.env("PATH", path).stdout(Stdio::null()).stderr(Stdio::null());
    let mut honey = command.spawn().unwrap();
    scene.until("kubectl runs", || scene.folder().join("begun").exists());
    assert!(Command::new("kill").arg(honey.id().to_string()).status().unwrap().success());
    assert_eq!(honey.wait().unwrap().code(), Some(137), "it was killed");
    assert!(!fs::read_dir(scene.folder().join(".honey/kubeconfig")).unwrap().any(|file| file.is_ok()));
}

#[test]
fn a_public_address_is_opened_at_a_terminal_and_printed_everywhere() {
    let scene = applied();
    let project = scene.honey(&["open"]).done().stdout;
    let admin = scene.honey(&["open", "admin"]).done().stdout;
    assert!(project.starts_with("https://"), "the edge has a certificate: {project}");
    assert_eq!(admin, project.replace("https://", "https://admin."));
    let refused = scene.honey(&["open", "worker"]).ends(1);
    assert!(refused.stderr.contains("HNY0617"), "{}", refused.transcript());

    program(&scene, "browser", "echo \"$2\" > opened");
    let honey = scene.command(&[]);
    let line = format!("exec '{}' open admin", honey.get_program().to_string_lossy());
    let mut terminal = Command::new("script");
    terminal.args(["--quiet", "--return", "--command", &line, "/dev/null"]).current_dir(scene.folder());
    terminal.env_clear().envs(honey.get_envs().filter_map(|(name, value)| Some((name, value?))));
    terminal.env("BROWSER", format!("no-browser:{} --tab", scene.folder().join("browser").display()));
    let ran = terminal.stdin(Stdio::piped()).output().unwrap();
    assert!(ran.status.success(), "{ran:?}");
    assert_eq!(scene.read("opened"), admin);
}

#[test]
fn a_watched_status_asks_clusters_again_and_no_vendor_until_ctrl_c() {
    let scene = applied();
    let mut command = scene.command(&["status", "--watch", "--json"]);
    let mut honey = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let mut lines = BufReader::new(honey.stdout.take().unwrap()).lines();
    let mut next = || serde_json::from_str::<Value>(&lines.next().unwrap().unwrap()).unwrap();
    let first = next();
    let calls = scene.lab().call_log().answered().len();
    assert_eq!(next()["instances"], first["instances"]);
    assert_eq!(scene.lab().call_log().answered().len(), calls, "only the cluster was asked again");
    assert!(Command::new("kill").args(["-INT", &honey.id().to_string()]).status().unwrap().success());
    assert_eq!(honey.wait().unwrap().code(), Some(0));
}
