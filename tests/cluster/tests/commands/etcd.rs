//! Tests `honey etcd`: taking and restoring snapshots (runbook 8).

use honey_cluster_tests::{Operator, TestCluster, WorkerLog, cluster::members, test_cluster::until};
use serde_json::json;

use super::wait_until_healthy;

const CONFIRM: [&str; 2] = ["--confirm", "honeydue-home"];

fn create_marker(operator: &Operator, name: &str) {
    operator.kubectl(&["create", "configmap", name, "--from-literal=at=snapshot"]).success();
}

fn has_marker(operator: &Operator, name: &str) -> bool {
    operator
        .kubectl(&["get", "configmap", name, "--ignore-not-found", "-o", "name"])
        .success()
        .stdout
        .contains(name)
}

/// Checks that a new snapshot is the only one listed.
pub(crate) fn check_snapshot_and_list(cluster: &TestCluster) {
    let operator = &cluster.operator;
    create_marker(operator, "before");
    let snapshot = operator.honey_json(&["etcd", "snapshot", "--name", "drill"]);
    assert!(
        snapshot["name"].as_str().unwrap().starts_with("drill-box-1-") && snapshot["server"] == "node-1",
        "{snapshot}"
    );
    assert!(snapshot["bytes"].as_u64().unwrap() > 100_000, "{snapshot}");
    create_marker(operator, "after");
    let listed = operator.honey_json(&["etcd", "list"]);
    assert_eq!(listed["snapshots"].as_array().unwrap().len(), 1, "{listed}");
}

/// Permanently loses two of three machines. One command restores the API and another replaces the machines.
pub(crate) fn check_restore_after_quorum_loss(cluster: &TestCluster, log: &WorkerLog) {
    let operator = &cluster.operator;
    for number in [2, 3] {
        cluster.server(number).power_off().unwrap();
    }
    until("writes fail", || {
        let ran = operator.kubectl(&["create", "configmap", "never", "--request-timeout=5s"]);
        if ran.code == 0 { Err("the write succeeded".to_owned()) } else { Ok(()) }
    });
    operator.honey(&["node", "list"]).success();
    let unreachable = operator.honey(&[&["etcd", "restore", "latest"][..], &CONFIRM].concat()).exits_with(1);
    assert!(
        unreachable.output().contains("HNY0856") && unreachable.output().contains("--without node-2"),
        "{}",
        unreachable.output()
    );

    let without = ["--without", "node-2", "--without", "node-3"];
    let done = operator.honey_json(&[&["etcd", "restore", "latest"][..], &without, &CONFIRM].concat());
    assert_eq!((&done["voters"], &done["held"]), (&json!(1), &json!([])), "{done}");
    assert!(has_marker(operator, "before") && !has_marker(operator, "after"));
    assert_eq!(members(cluster.server(1)).len(), 1);
    until("the worker runs again", || {
        if log.is_growing() { Ok(()) } else { Err(format!("{:?}", log.lifetimes())) }
    });
    log.assert_no_overlap();

    for number in [2, 3] {
        cluster.wipe_disk(number);
        cluster.server(number).power_on().unwrap();
    }
    operator.honey(&["node", "replace", "node-2", "node-3", "--confirm", "node-2,node-3"]).success();
    wait_until_healthy(cluster);
    log.assert_no_overlap();
    operator.honey(&["plan", "--detailed-exitcode"]).success();
}

/// Deletes the etcd data of two servers that remain reachable over SSH. One restore brings all three back without
/// manual steps.
pub(crate) fn check_restore_after_data_loss(cluster: &TestCluster, log: &WorkerLog) {
    let operator = &cluster.operator;
    let snapshot = operator.honey_json(&["etcd", "snapshot", "--name", "second"]);
    create_marker(operator, "late");
    for number in [2, 3] {
        cluster
            .server(number)
            .shell_checked("systemctl stop k3s && rm -rf /var/lib/rancher/k3s/server/db/etcd")
            .unwrap();
    }
    until("writes fail", || {
        let ran = operator.kubectl(&["create", "configmap", "never", "--request-timeout=5s"]);
        if ran.code == 0 { Err("the write succeeded".to_owned()) } else { Ok(()) }
    });
    let name = snapshot["name"].as_str().unwrap();
    let done = operator.honey_json(&[&["etcd", "restore", name][..], &CONFIRM].concat());
    assert_eq!(done["voters"], 3, "{done}");
    assert!(has_marker(operator, "before") && !has_marker(operator, "late"));
    wait_until_healthy(cluster);
    log.assert_no_overlap();
    until("the worker runs again", || {
        if log.is_growing() { Ok(()) } else { Err(format!("{:?}", log.lifetimes())) }
    });
    operator.honey(&["apply", "--yes"]).success();
}
