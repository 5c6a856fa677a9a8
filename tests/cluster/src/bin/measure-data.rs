//! Measures a backup, a restore and a cutover of 1 GB in 10 000 files, on hosts whose links carry 200 Mbit/s. The peer is
//! restic alone, on the same host, data and store.
//! `cargo xtask bench data` runs this with the path of the honey binary. It prints one JSON document and checks no
//! thresholds.
#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "printing the results is this program's purpose"
)]

use std::{fs, path::PathBuf, time::Instant};

use honey_cluster_tests::{
    TestCluster, WorkerLog,
    backups::{BackupClusters, PASSWORD},
    test_cluster::until,
};
use honey_test_hosts::Link;
use serde_json::json;

/// A writer that logs when it starts and stops. While `armed` exists, it rewrites 1 % of the files as it stops, which is
/// after a cutover's pre-copy.
const STACK: &str = r"
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: files }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 2Gi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: writer }
spec:
  selector: { matchLabels: { app: writer } }
  template:
    metadata: { labels: { app: writer } }
    spec:
      containers:
        - name: writer
          image: shop.test/tools:1
          command:
            - sh
            - -c
            - |
              change() { for file in /data/*00; do dd if=/dev/urandom of=$file bs=100000 count=1; done; }
              trap '[ ! -e /log/armed ] || change; date +%s >>/log/times; exit' TERM
              date +%s >>/log/times
              while :; do sleep 0.1; done
          volumeMounts: [{ name: data, mountPath: /data }, { name: log, mountPath: /log }]
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: files } }
        - { name: log, hostPath: { path: /var/lib/worker-log } }
";

fn main() -> Result<(), String> {
    let honey =
        std::env::args_os().nth(1).map(PathBuf::from).ok_or("expected the path of the honey binary")?;
    let (mut cluster, log) = TestCluster::with_log(2);
    cluster.operator.use_honey(&honey);
    cluster.configure_standby();
    let clusters = BackupClusters::up(cluster, &["home", "away"], STACK);
    let operator = &clusters.cluster.operator;
    let restic = fs::read(honey_test_services::restic().expect("restic")).expect("read restic");
    clusters.cluster.server(1).write("/root/restic", &restic).expect("upload restic");
    for (number, instance) in [(1, "home"), (2, "away")] {
        operator.honey(&["apply", "--provider", instance, "--yes"]).success();
        let link = Link { bytes_per_second: Some(25_000_000), ..Link::default() };
        clusters.cluster.server(number).degrade_link(link).expect("limit the link");
    }
    let time_honey = |arguments: &[&str]| {
        let (ran, elapsed, mebibytes) = operator.measure(arguments);
        ran.success();
        (elapsed.as_secs_f64(), mebibytes)
    };
    let (backup, restore) = (["backup", "now"], ["backup", "restore", "files", "--confirm", "files"]);
    let in_volume = |script: &str| clusters.in_volume(1, "files", script);

    // The first run creates the repository. The others show what it costs to start the pods.
    time_honey(&backup);
    let ((backup_pods, empty_memory), (restore_pods, _)) = (time_honey(&backup), time_honey(&restore));
    in_volume("head -c 1000000000 /dev/urandom | split -d -a 4 -b 100000 && sync");
    let (backup_seconds, full_memory) = time_honey(&backup);
    in_volume("find . -type f -delete");
    let (restore_seconds, _) = time_honey(&restore);

    let (access_key, secret_key) = clusters.bucket.credentials();
    let time_restic = |arguments: &str| {
        let started = Instant::now();
        in_volume(&format!(
            "chmod +x /root/restic && AWS_ACCESS_KEY_ID={access_key} AWS_SECRET_ACCESS_KEY={secret_key} \
             RESTIC_PASSWORD={PASSWORD} /root/restic --quiet --no-cache --repo s3:{}/plain {arguments}",
            clusters.url
        ));
        started.elapsed().as_secs_f64()
    };
    time_restic("init");
    let (mut restic_backup, mut restic_restore) = (0.0, 0.0);
    let plain_pause = pause(&log, || {
        clusters.kubectl("home", &["scale", "deployment/writer", "--replicas=0"]).success();
        clusters
            .kubectl("home", &["wait", "pod", "-l", "app=writer", "--for=delete", "--timeout=2m"])
            .success();
        restic_backup = time_restic("backup .");
        restic_restore = time_restic("restore latest --target /root/restored");
        clusters.kubectl("home", &["scale", "deployment/writer", "--replicas=1"]).success();
    });
    fs::write(log.directory().join("armed"), "").expect("arm the writer");
    let honey_pause = pause(&log, || {
        eprintln!("{}", operator.honey(&["cutover", "--to", "away", "--yes"]).success().output());
    });
    let report = json!({
        "pause": { "honey": honey_pause, "peer": plain_pause },
        "backup": { "honey": backup_seconds - backup_pods, "peer": restic_backup },
        "restore": { "honey": restore_seconds - restore_pods, "peer": restic_restore },
        "mebibytes": { "empty": empty_memory, "full": full_memory },
    });
    println!("{report}");
    Ok(())
}

/// Returns for how many seconds `work` stops the writer.
fn pause(log: &WorkerLog, work: impl FnOnce()) -> u64 {
    let read = || -> Vec<u64> {
        let text = fs::read_to_string(log.directory().join("times")).unwrap_or_default();
        text.lines().filter_map(|line| line.parse().ok()).collect()
    };
    let wait_for_start = |after: usize| {
        until("the writer runs", || match read().len() {
            count if count % 2 == 1 && count > after => Ok(()),
            count => Err(format!("{count} starts and stops")),
        });
        read()
    };
    let before = wait_for_start(0).len();
    work();
    let times = wait_for_start(before);
    times[before + 1] - times[before]
}
