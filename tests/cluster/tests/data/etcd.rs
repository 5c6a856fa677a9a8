//! Restores etcd from the bucket after every machine has lost its disk.

use honey_cluster_tests::{
    TestCluster,
    backups::BackupClusters,
    cluster::nodes,
    test_cluster::{step, until},
};

const STACK: &str = "---\n{ apiVersion: v1, kind: ConfigMap, metadata: { name: settings } }\n";

#[test]
fn etcd_is_restored_from_the_bucket_after_every_server_is_lost() {
    let cluster = TestCluster::up(2);
    cluster.configure_agent();
    let clusters = BackupClusters::up(cluster, &["home"], STACK);
    let (cluster, operator) = (&clusters.cluster, &clusters.cluster.operator);
    operator.honey(&["apply", "--yes"]).success();
    // Only the old cluster's key decrypts it.
    operator.kubectl(&["create", "secret", "generic", "by-hand", "--from-literal=key=abc"]).success();
    let snapshot = operator.honey_json(&["etcd", "snapshot"]);
    let name = snapshot["backup"].as_str().unwrap();

    step("rebuild on empty disks", || {
        for number in [1, 2] {
            cluster.server(number).power_off().unwrap();
            cluster.wipe_disk(number);
            cluster.server(number).power_on().unwrap();
        }
        operator.honey(&["apply", "--yes"]).success();
        clusters.prepare_hosts();
        operator.kubectl(&["get", "secret", "by-hand"]).exits_with(1);
    });
    step("restore", || {
        assert_eq!(operator.honey_json(&["etcd", "list", "--backups"])["snapshots"][0]["name"], name);
        operator.honey(&["etcd", "restore", name, "--confirm", "honeydue-home"]).success();
        let stored = operator.kubectl(&["get", "secret", "by-hand", "-o", "jsonpath={.data.key}"]).success();
        assert_eq!(stored.stdout, "YWJj");
        until("both nodes are Ready", || match nodes(operator) {
            all if all.len() == 2 && all.iter().all(|node| node.ready) => Ok(()),
            all => Err(format!("{all:?}")),
        });
        operator.honey(&["apply", "--yes"]).success();
        operator.honey(&["plan", "--detailed-exitcode"]).success();
    });
}
