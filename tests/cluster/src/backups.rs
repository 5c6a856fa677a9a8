//! Fixture: clusters with k3s's volume provisioner, an S3 server, and images with restic and `SQLite`.

use std::{
    fs,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::{Path, PathBuf},
};

use honey_test_services::{S3, forward_port};

use crate::{
    RunOutput, TestCluster,
    image::{Image, Layer, import_images},
};

/// The password of the backups.
pub const PASSWORD: &str = "canary-of-the-backups";
/// The manifests of local-path-provisioner, configured as in k3s.
pub const PROVISIONER: &str = include_str!("local_path.yaml");

const APPLETS: &str =
    "sh cat chmod chown cp date dd find ln mkdir mv rm sed sleep stat tail touch tr truncate";

/// Test hosts and the bucket for their backups.
pub struct BackupClusters {
    /// The hosts and their operator.
    pub cluster: TestCluster,
    /// The S3 server.
    pub bucket: S3,
    /// The bucket's URL for test hosts and their pods.
    pub url: String,
}

/// Returns an image layer with `programs`, a shell and common utilities.
///
/// # Panics
/// If a file cannot be written.
pub fn layer_with_shell(programs: &[PathBuf], populate: &dyn Fn(&Path)) -> Layer {
    Layer::new(&[programs, &[honey_test_services::busybox().expect("busybox")]].concat(), |root| {
        for name in APPLETS.split(' ') {
            symlink("busybox", root.join("bin").join(name)).expect("link an applet");
        }
        fs::create_dir(root.join("tmp")).expect("create /tmp");
        fs::set_permissions(root.join("tmp"), fs::Permissions::from_mode(0o1777)).expect("open /tmp");
        populate(root);
    })
}

impl BackupClusters {
    /// Builds the clusters of `instances`, then configures backups and `stack` without deploying them.
    ///
    /// # Panics
    /// If a step fails.
    pub fn up(cluster: TestCluster, instances: &[&str], stack: &str) -> Self {
        let bucket = S3::start().expect("an S3 server");
        let (address, _) = cluster.hosts.operator_addresses();
        let url = forward_port(&address, &bucket.endpoint()).expect("a forwarded port") + "/state/backups";
        let clusters = Self { cluster, bucket, url };
        let operator = &clusters.cluster.operator;
        operator.write("provisioner.yaml", PROVISIONER);
        let provisioner = operator.home().join("provisioner.yaml").display().to_string();
        for instance in instances {
            operator.honey(&["apply", "--provider", instance, "--yes"]).success();
            clusters.kubectl(instance, &["apply", "--namespace=", "-f", &provisioner]).success();
        }
        clusters.prepare_hosts();

        let (access_key, secret_key) = clusters.bucket.credentials();
        let tables =
            include_str!("backups.toml").replace("URL", &clusters.url).replace("ACCESS_KEY", access_key);
        clusters.add_configuration(&tables);
        operator.write("project/stack.yaml", stack);
        for (name, value) in [("bucket-key", secret_key), ("backup-password", PASSWORD)] {
            operator.write(&format!("project/{name}"), value);
            fs::set_permissions(operator.project().join(name), fs::Permissions::from_mode(0o600))
                .expect("protect a secret");
        }
        clusters
    }

    /// Appends `tables` to `honey.toml`.
    ///
    /// # Panics
    /// If the file cannot be read.
    pub fn add_configuration(&self, tables: &str) {
        let operator = &self.cluster.operator;
        let configuration = fs::read_to_string(operator.project().join("honey.toml")).expect("honey.toml");
        operator.write("project/honey.toml", &format!("{configuration}\n{tables}"));
    }

    /// Gives hosts that run k3s the images, and their pods a route to the bucket.
    ///
    /// # Panics
    /// If a program is missing or a host is off.
    pub fn prepare_hosts(&self) {
        self.cluster.allow_pod_egress();
        let provisioner = honey_test_services::local_path_provisioner().expect("local-path-provisioner");
        let layers = [
            ("tools", "/usr/bin/sqlite3".into()),
            ("restic", honey_test_services::restic().expect("restic")),
            ("local-path-provisioner", provisioner),
        ]
        .map(|(name, program)| (name, layer_with_shell(&[program], &|_| ())));
        let images: Vec<_> = layers
            .iter()
            .map(|(name, layer)| (format!("shop.test/{name}:1"), Image::new(layer, &[name], 1)))
            .collect();
        import_images(&self.cluster.hosts, &images);
    }

    /// Runs kubectl in the stack's namespace.
    pub fn kubectl(&self, instance: &str, arguments: &[&str]) -> RunOutput {
        let operator = &self.cluster.operator;
        operator.kubectl_with(&operator.kubeconfig(instance), &[&["-n", "shop"], arguments].concat())
    }

    /// Runs a script on host `number`, in the directory of a claim, and returns its output.
    ///
    /// # Panics
    /// If the script fails.
    pub fn in_volume(&self, number: usize, claim: &str, script: &str) -> String {
        let script = format!("cd /var/lib/rancher/k3s/storage/*_shop_{claim} && {script}");
        self.cluster.server(number).shell_checked(&script).expect("the script should succeed")
    }
}
