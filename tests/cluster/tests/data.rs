//! Backs up, moves and restores volumes between two real clusters while clients write to them.

#![allow(clippy::print_stdout, reason = "prints diagnostics on failure")]

mod clusters;
mod etcd;

use std::{collections::BTreeSet, process::Command};

use clusters::{Clusters, INSTANCES};
use honey_cluster_tests::{backups::PASSWORD, test_cluster::step};

const FILES: &str = "files-db-0";
const CREATE_FILES: &str = "chown 999:998 . && chmod 750 . && echo a >private && chown 1234:1235 private && \
    chmod 600 private && ln private hard && ln -s ../elsewhere link && truncate -s 200M sparse && echo b >removed";
/// Prints what a copy must preserve, and whether the files take up less than 10 MB.
const DESCRIBE_FILES: &str =
    "stat -c '%N %u %g %a %h %F' . * && cksum private sparse && [ $(du -sm . | cut -f1) -lt 10 ]";

#[test]
fn no_acknowledged_row_is_lost_and_backups_restore() {
    let clusters = &Clusters::up();
    let [home, away] = INSTANCES;
    let cutover =
        |to: &str, more: &[&str]| clusters.honey(&[&["cutover", "--to", to, "--yes"], more].concat());

    step("deploy", || {
        for instance in INSTANCES {
            clusters.honey(&["apply", "--provider", instance, "--yes"]).success();
        }
        clusters.wait_for_writes();
        clusters.in_volume(home, FILES, CREATE_FILES);
    });
    step("back up and rehearse", || {
        let missing = clusters.honey(&["backup", "restore", "notes", "--plan-only"]).exits_with(1);
        assert!(missing.output().contains("HNY0886"));
        clusters.honey(&["backup", "now"]).success();
        clusters.honey(&["rehearse"]).success();
    });
    step("a final copy that times out rolls back", || {
        let failed = cutover(away, &["--set", "backup.copy-timeout-seconds=1"]).exits_with(1).output();
        assert!(failed.contains("copy failed (HNY0885)"));
        assert_has(clusters, home, &clusters.wait_for_writes());
    });
    step("cut over", || {
        clusters.in_volume(home, FILES, "rm removed");
        let files = clusters.in_volume(home, FILES, DESCRIBE_FILES);
        cutover(away, &[]).success();
        assert_has(clusters, away, &clusters.wait_for_writes());
        assert_eq!(clusters.in_volume(away, FILES, DESCRIBE_FILES), files);
        clusters.honey(&["status"]).success();
    });
    step("cut back onto a volume that has other data", || {
        clusters.in_volume(home, FILES, "echo c >stray");
        cutover(home, &[]).success();
        assert_has(clusters, home, &clusters.wait_for_writes());
        clusters.in_volume(home, FILES, "[ ! -e stray ]");
        assert_eq!(
            restic(clusters, FILES, &["dump", "latest", "/data/stray", "--host=home", "--tag=kept"]),
            "c\n"
        );
    });
    step("the schedule prunes only its own history", || {
        let others = restic(clusters, FILES, &["snapshots", "--json", "--host=away"]);
        clusters
            .base
            .kubectl(home, &["create", "job", "scheduled", "--from=cronjob/honey-backup-files-db-0"])
            .success();
        clusters
            .base
            .kubectl(home, &["wait", "job/scheduled", "--for=condition=Complete", "--timeout=5m"])
            .success();
        let listed = clusters.honey(&["backup", "list", FILES, "--json"]).success().json();
        let tags: Vec<String> = listed["volumes"][0]["snapshots"]
            .as_array()
            .unwrap()
            .iter()
            .map(|one| one["tags"].to_string())
            .collect();
        assert_eq!(tags[tags.len() - 2..], [r#"["kept"]"#, r#"["complete","live"]"#]);
        assert_eq!(tags.iter().filter(|tags| tags.contains("complete")).count(), 1);
        assert_eq!(restic(clusters, FILES, &["snapshots", "--json", "--host=away"]), others);
        clusters.honey(&["backup", "verify", FILES]).success();
    });
    step("a wrong password is named", || {
        let patch = r#"{"stringData":{"RESTIC_PASSWORD":"another"}}"#;
        clusters.base.kubectl(home, &["patch", "secret", "honey-backup", "-p", patch]).success();
        let failed = clusters.honey(&["backup", "now", FILES, "--json"]).exits_with(1).output();
        assert!(failed.contains("the password does not open the repository"));
        clusters.honey(&["apply", "--yes"]).success();
    });
    step("restore", || {
        clusters.in_volume(home, FILES, "rm private");
        clusters.honey(&["backup", "restore", FILES, "--confirm", FILES]).success();
        assert_eq!(clusters.in_volume(home, FILES, "cat private"), "a\n");
    });
    step("fail over to the dumps", || {
        let backed_up = clusters.wait_for_writes();
        clusters.honey(&["backup", "now"]).success();
        clusters.base.cluster.server(1).power_off().unwrap();
        let moved = clusters.honey(&["failover", "--to", away, "--confirm-off", home, "--yes"]).success();
        assert!(moved.output().contains("later writes are lost"));
        clusters.wait_for_writes();
        assert_has(clusters, away, &backed_up);
    });
}

#[track_caller]
fn assert_has(clusters: &Clusters, instance: &str, rows: &[BTreeSet<String>; 2]) {
    for (acknowledged, stored) in rows.iter().zip(clusters.stored(instance)) {
        assert_eq!(acknowledged.difference(&stored).count(), 0, "of {} rows", acknowledged.len());
    }
}

/// Runs restic without honey, as the manual describes.
fn restic(clusters: &Clusters, claim: &str, arguments: &[&str]) -> String {
    let (access_key, secret_key) = clusters.base.bucket.credentials();
    let repository = format!("s3:{}/state/backups/volumes/shop/{claim}", clusters.base.bucket.endpoint());
    let mut command = Command::new(honey_test_services::restic().unwrap());
    command.args(["--no-cache", "--no-lock", "--repo", &repository]).args(arguments);
    command.envs([
        ("AWS_ACCESS_KEY_ID", access_key),
        ("AWS_SECRET_ACCESS_KEY", secret_key),
        ("RESTIC_PASSWORD", PASSWORD),
    ]);
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}
