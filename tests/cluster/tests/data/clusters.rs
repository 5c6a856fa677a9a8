//! Fixture: two single-server clusters with `PostgreSQL` and `SQLite` on volumes.

use std::{collections::BTreeSet, fs, os::unix::fs::PermissionsExt as _, process::Command};

use honey_cluster_tests::{
    RunOutput, TestCluster, WorkerLog,
    backups::{BackupClusters, PASSWORD, layer_with_shell},
    image::{Image, Layer, import_images},
    test_cluster::until,
};

pub(crate) const INSTANCES: [&str; 2] = ["home", "away"];

const CREATE_DATABASE: &str =
    "#!/bin/sh\ninitdb --no-sync --auth=trust && echo 'host all all all trust' >>$PGDATA/pg_hba.conf\n";

pub(crate) struct Clusters {
    pub(crate) base: BackupClusters,
    log: WorkerLog,
}

fn postgres_layer() -> Layer {
    let binaries = honey_test_services::postgres_binaries().unwrap();
    let programs = ["postgres", "initdb", "pg_ctl", "pg_dump", "psql"].map(|name| binaries.join(name));
    layer_with_shell(&programs, &|root| {
        // PostgreSQL finds its other files relative to the directory that it was installed in.
        let script = format!(
            "mkdir -p etc .{0} && mv bin/p* bin/initdb .{0} && ln -s {0} usr/lib/postgresql/bin && \
                 cp -rL --parents {0}/../lib/plpgsql.so {0}/../lib/dict_snowball.so . && \
                 cp -rL --parents /usr/share/postgresql/*/[!em]* /usr/share/postgresql/*/extension/plpgsql* . && \
                 mkdir usr/share/zoneinfo && echo postgres:x:999:999::/tmp:/bin/sh >etc/passwd",
            binaries.display()
        );
        assert!(Command::new("bash").args(["-c", &script]).current_dir(root).status().unwrap().success());
        fs::write(root.join("bin/create-database"), CREATE_DATABASE).unwrap();
        fs::set_permissions(root.join("bin/create-database"), fs::Permissions::from_mode(0o755)).unwrap();
    })
}

impl Clusters {
    /// Builds both clusters, and configures the stack without deploying it.
    pub(crate) fn up() -> Self {
        let (cluster, log) = TestCluster::with_log(2);
        cluster.configure_standby();
        let base = BackupClusters::up(cluster, &INSTANCES, include_str!("stack.yaml"));
        base.add_configuration(include_str!("commands.toml"));
        let layer = postgres_layer();
        import_images(
            &base.cluster.hosts,
            &[("shop.test/postgres:1".to_owned(), Image::new(&layer, &["sh"], 1))],
        );
        Self { base, log }
    }

    /// Runs honey, and prints its output for the test's failure log.
    pub(crate) fn honey(&self, arguments: &[&str]) -> RunOutput {
        let ran = self.base.cluster.operator.honey(arguments);
        println!("{}", ran.transcript());
        assert!(!ran.output().contains(PASSWORD));
        ran
    }

    /// Runs a script on the server of `instance`, in the directory of a claim.
    pub(crate) fn in_volume(&self, instance: &str, claim: &str, script: &str) -> String {
        self.base.in_volume(if instance == INSTANCES[0] { 1 } else { 2 }, claim, script)
    }

    /// Returns the rows that `PostgreSQL` and `SQLite` have acknowledged on any instance.
    pub(crate) fn acknowledged(&self) -> [BTreeSet<String>; 2] {
        ["postgres", "sqlite"].map(|name| {
            let text = fs::read_to_string(self.log.directory().join(name)).unwrap_or_default();
            text.lines().map(str::to_owned).collect()
        })
    }

    /// Waits until both databases acknowledge further rows, and returns all rows so far.
    pub(crate) fn wait_for_writes(&self) -> [BTreeSet<String>; 2] {
        let before = self.acknowledged();
        until("both databases accept writes", || {
            let has_grown = self.acknowledged().iter().zip(&before).all(|(now, then)| now.len() > then.len());
            if has_grown { Ok(()) } else { Err("no new row".to_owned()) }
        });
        self.acknowledged()
    }

    /// Returns the rows in the databases of `instance`.
    pub(crate) fn stored(&self, instance: &str) -> [BTreeSet<String>; 2] {
        let postgres = ["statefulset/db", "--", "psql", "-h", "/tmp", "-Atc"];
        let sqlite = ["deployment/notes", "--", "sqlite3", "-cmd", ".timeout 10000", "/data/notes.db"];
        [postgres, sqlite].map(|client| {
            let query = [&["exec"][..], &client, &["select id from rows"]].concat();
            self.base.kubectl(instance, &query).success().stdout.lines().map(str::to_owned).collect()
        })
    }
}

impl Drop for Clusters {
    fn drop(&mut self) {
        for instance in INSTANCES.into_iter().filter(|_| std::thread::panicking()) {
            for command in ["get pods,pvc,jobs", "get events", "logs --tail 8 --all-containers -l app"] {
                let arguments: Vec<&str> = command.split(' ').chain(["--request-timeout=10s"]).collect();
                println!(
                    "{instance}$ kubectl {command}\n{}",
                    self.base.kubectl(instance, &arguments).output()
                );
            }
        }
    }
}
