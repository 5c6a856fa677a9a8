//! Fixture: two single-server clusters with k3s's volume provisioner, an S3 server, and images with restic, `PostgreSQL`
//! and `SQLite`.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::{Path, PathBuf},
    process::Command,
};

use honey_cluster_tests::{
    RunOutput, TestCluster, WorkerLog,
    image::{Image, Layer, import_images},
    test_cluster::until,
};
use honey_test_services::{S3, forward_port};

pub(crate) const INSTANCES: [&str; 2] = ["home", "away"];
pub(crate) const PASSWORD: &str = "canary-of-the-backups";

const APPLETS: &str = "sh cat chmod chown date find ln mkdir rm sed sleep stat tail touch tr truncate";
const CREATE_DATABASE: &str =
    "#!/bin/sh\ninitdb --no-sync --auth=trust && echo 'host all all all trust' >>$PGDATA/pg_hba.conf\n";

pub(crate) struct Clusters {
    pub(crate) cluster: TestCluster,
    pub(crate) bucket: S3,
    log: WorkerLog,
}

impl Clusters {
    /// Builds both clusters, and configures the stack without deploying it.
    pub(crate) fn up() -> Self {
        let (cluster, log) = TestCluster::with_log(2);
        cluster.configure_standby();
        let clusters = Self { cluster, bucket: S3::start().unwrap(), log };
        let operator = &clusters.cluster.operator;
        for instance in INSTANCES {
            clusters.honey(&["apply", "--provider", instance, "--yes"]).success();
        }
        clusters.cluster.allow_pod_egress();
        clusters.import_images();
        operator.write("provisioner.yaml", include_str!("../bare_machines/local_path.yaml"));
        let provisioner = operator.home().join("provisioner.yaml").display().to_string();
        for instance in INSTANCES {
            operator.kubectl_with(&operator.kubeconfig(instance), &["apply", "-f", &provisioner]).success();
        }

        let (address, _) = clusters.cluster.hosts.operator_addresses();
        let (access_key, secret_key) = clusters.bucket.credentials();
        let tables = include_str!("tables.toml")
            .replace("ENDPOINT", &forward_port(&address, &clusters.bucket.endpoint()).unwrap())
            .replace("ACCESS_KEY", access_key);
        let configuration = fs::read_to_string(operator.project().join("honey.toml")).unwrap();
        operator.write("project/honey.toml", &format!("{configuration}\n{tables}"));
        operator.write("project/stack.yaml", include_str!("stack.yaml"));
        for (name, value) in [("bucket-key", secret_key), ("backup-password", PASSWORD)] {
            operator.write(&format!("project/{name}"), value);
            fs::set_permissions(operator.project().join(name), fs::Permissions::from_mode(0o600)).unwrap();
        }
        clusters
    }

    fn import_images(&self) {
        let layer = |programs: &[PathBuf], populate: &dyn Fn(&Path)| {
            Layer::new(&[programs, &[honey_test_services::busybox().unwrap()]].concat(), |root| {
                APPLETS.split(' ').for_each(|name| symlink("busybox", root.join("bin").join(name)).unwrap());
                fs::create_dir(root.join("tmp")).unwrap();
                fs::set_permissions(root.join("tmp"), fs::Permissions::from_mode(0o1777)).unwrap();
                populate(root);
            })
        };
        let binaries = honey_test_services::postgres_binaries().unwrap();
        let programs = ["postgres", "initdb", "pg_ctl", "pg_dump", "psql"].map(|name| binaries.join(name));
        let postgres = layer(&programs, &|root| {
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
        });
        let layers = [
            ("postgres", postgres),
            ("tools", layer(&["/usr/bin/sqlite3".into()], &|_| ())),
            ("restic", layer(&[honey_test_services::restic().unwrap()], &|_| ())),
            (
                "local-path-provisioner",
                layer(&[honey_test_services::local_path_provisioner().unwrap()], &|_| ()),
            ),
        ];
        let images: Vec<_> = layers
            .iter()
            .map(|(name, layer)| (format!("shop.test/{name}:1"), Image::new(layer, &[name], 1)))
            .collect();
        import_images(&self.cluster.hosts, &images);
    }

    /// Runs honey, and prints its output for the test's failure log.
    pub(crate) fn honey(&self, arguments: &[&str]) -> RunOutput {
        let ran = self.cluster.operator.honey(arguments);
        println!("{}", ran.transcript());
        assert!(!ran.output().contains(PASSWORD));
        ran
    }

    pub(crate) fn kubectl(&self, instance: &str, arguments: &[&str]) -> RunOutput {
        let operator = &self.cluster.operator;
        operator.kubectl_with(&operator.kubeconfig(instance), &[&["-n", "shop"], arguments].concat())
    }

    /// Runs a script on the server of `instance`, in the directory of a claim.
    pub(crate) fn in_volume(&self, instance: &str, claim: &str, script: &str) -> String {
        let server = self.cluster.server(if instance == INSTANCES[0] { 1 } else { 2 });
        server.shell_checked(&format!("cd /var/lib/rancher/k3s/storage/*_shop_{claim} && {script}")).unwrap()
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
            self.kubectl(instance, &query).success().stdout.lines().map(str::to_owned).collect()
        })
    }
}

impl Drop for Clusters {
    fn drop(&mut self) {
        for instance in INSTANCES.into_iter().filter(|_| std::thread::panicking()) {
            for command in ["get pods,pvc,jobs", "get events", "logs --tail 8 --all-containers -l app"] {
                let arguments: Vec<&str> = command.split(' ').chain(["--request-timeout=10s"]).collect();
                println!("{instance}$ kubectl {command}\n{}", self.kubectl(instance, &arguments).output());
            }
        }
    }
}
