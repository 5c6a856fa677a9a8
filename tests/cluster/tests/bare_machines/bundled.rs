//! The add-ons that k3s runs as pods: cluster DNS, the volume provisioner and the ingress controller. All are the
//! upstream programs.

use std::{os::unix::fs::symlink, path::Path};

use honey_cluster_tests::{
    TestCluster,
    image::{Image, Layer, import_images},
    pods, traefik,
};
use serde_json::json;

/// Tools that scripts in pods call; each is a symlink to busybox.
const TOOLS: [&str; 6] = ["sh", "grep", "mkdir", "rm", "sleep", "wget"];

/// Installs the add-ons on a two-node cluster. Their images, and the stack's third-party images, are named
/// `shop.test/NAME:1`.
pub(crate) fn install(cluster: &TestCluster) {
    let [vmagent, _, exporter] = honey_test_services::metrics().unwrap();
    let [server, client] = ["redis-server", "redis-cli"].map(|name| Path::new("/usr/bin").join(name));
    let tools = Layer::new(&[honey_test_services::busybox().unwrap(), server, client, vmagent], |root| {
        for tool in TOOLS {
            symlink("busybox", root.join("bin").join(tool)).unwrap();
        }
    });
    let standalone = [
        honey_test_services::coredns().unwrap(),
        honey_test_services::local_path_provisioner().unwrap(),
        honey_test_services::traefik().unwrap(),
        exporter,
    ];
    let standalone = standalone.map(|program| (name(&program), Layer::new(&[program], |_| ())));
    let image = |name: &str, layer| (format!("shop.test/{name}:1"), Image::new(layer, &[name], 1));
    let mut images =
        vec![image("vmagent", &tools), (String::from("shop.test/tools:1"), Image::new(&tools, &["sh"], 1))];
    images.extend(standalone.iter().map(|(name, layer)| image(name, layer)));
    import_images(&cluster.hosts, &images);

    let operator = &cluster.operator;
    let mut objects = traefik::objects();
    objects.push(traefik::crd("helm.cattle.io", "v1", "HelmChartConfig"));
    operator
        .write("traefik.json", &json!({ "apiVersion": "v1", "kind": "List", "items": objects }).to_string());
    operator.write("bundled.yaml", include_str!("bundled.yaml"));
    operator.write("local_path.yaml", honey_cluster_tests::backups::PROVISIONER);
    for file in ["traefik.json", "local_path.yaml", "bundled.yaml"] {
        pods::apply(operator, file);
    }
    traefik::patch_service(operator, &json!({ "spec": { "externalTrafficPolicy": "Local" } }));
}

fn name(program: &Path) -> String {
    program.file_name().unwrap().to_string_lossy().into_owned()
}
