//! Benchmarks honey on a real API server: against Helm with a chart of 100 objects, and against kubectl applying 70
//! objects, applying 2 000 objects, and changing one workload's image. The applies are repeated with network latency. Finally a second node joins, and a client sends
//! requests while honey changes the workload that serves them.
//! The test hosts run the k3s substitute, with real etcd, Kubernetes and pods. The namespace is recreated before each
//! apply. honey is invoked as a user would invoke it on an existing cluster, so its time includes the plan, the
//! journal, the revision and the final comparison, none of which kubectl does. Neither tool waits for controllers.
//! honey's state has the objects from the previous round; for an object that it has never applied, its plan would add a
//! dry run.
//! `cargo xtask bench deploy` runs this with the paths of the honey and kubectl binaries. It prints one JSON document
//! and checks no thresholds. The time of each round goes to standard error.
#![allow(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "printing the results is this program's purpose"
)]

mod baseline;
mod objects;

use std::{
    net::{IpAddr, SocketAddr},
    path::PathBuf,
    time::Duration,
};

use honey_cluster_tests::{
    Operator, PollingClient, TestCluster, polling_client::fetch_page, test_cluster::until,
};
use honey_test_hosts::{Link, TestHost};
use serde_json::{Value, json};

use crate::objects::{NAMESPACE, PORT, manifests, web, write, write_chart, write_site, write_web};

/// The number of objects in the small stack, excluding the namespace.
const SMALL: usize = 70;
const CHART: usize = 100;
const LARGE: usize = 2000;
const ROUNDS: usize = 5;
/// The number of measured rounds for cases that take minutes.
const SLOW_ROUNDS: usize = 3;
/// The round-trip time between a user and a data centre in the same region.
const ROUND_TRIP: Duration = Duration::from_millis(40);

fn main() -> Result<(), String> {
    let mut programs = std::env::args_os().skip(1).map(PathBuf::from);
    let (Some(honey), Some(kubectl)) = (programs.next(), programs.next()) else {
        return Err("expected the paths of the honey and kubectl binaries as arguments".to_owned());
    };
    let mut cluster = TestCluster::up(2);
    cluster.operator.use_honey(&honey);
    let bench = Bench { operator: &cluster.operator, kubectl };
    bench.build_cluster();
    let chart = bench.measure_chart();
    // Each stack contains all objects of the previous one, so an apply only creates objects.
    let small = bench.measure_stack(SMALL, ROUNDS);
    let small_with_latency = bench.measure_with_latency(cluster.server(1), SMALL, SLOW_ROUNDS);
    let half_stack = bench.measure_half_stack();
    let large = bench.measure_stack(LARGE, SLOW_ROUNDS);
    let large_with_latency = bench.measure_with_latency(cluster.server(1), LARGE, 1);
    let redeploy = bench.measure_redeploy();
    let address: IpAddr = cluster.server(1).ipv4().parse().expect("the test host has an IP address");
    let visits = bench.measure_availability(SocketAddr::new(address, PORT));
    println!(
        "{}",
        json!({
            "chart": chart,
            "small": small,
            "half": half_stack,
            "large": large,
            "distant": { "small": small_with_latency, "large": large_with_latency },
            "redeploy": redeploy,
            "visits": visits,
        })
    );
    Ok(())
}

/// The seconds that each tool took for the same work.
#[derive(Clone, Copy, Debug)]
struct Timings {
    honey: f64,
    peer: f64,
}

struct Bench<'a> {
    operator: &'a Operator,
    kubectl: PathBuf,
}

impl Bench<'_> {
    /// Builds a single-server cluster with the smallest stack.
    fn build_cluster(&self) {
        let operator = self.operator;
        operator.edit("servers = 3", "servers = 1");
        operator.edit("    { address = \"server-2\", user = \"ubuntu\" },\n", "");
        operator.edit("    { address = \"server-3\", user = \"ubuntu\" },\n", "");
        operator.edit(
            "[plugins.generic-ssh]",
            &format!("[stack]\nsource = \"k8s\"\nnamespace = \"{NAMESPACE}\"\n\n[plugins.generic-ssh]"),
        );
        write(operator, 7);
        operator.honey(&["apply", "--yes"]).success();
    }

    /// Returns the median times of installing and upgrading a chart. Each round starts without the release.
    fn measure_chart(&self) -> Value {
        let operator = self.operator;
        let helm = honey_test_services::renderers().expect("helm is available")[0].join("helm");
        std::os::unix::fs::symlink(&helm, operator.home().join("bin/helm")).expect("link helm");
        write_chart(operator, CHART);
        let plain = std::fs::read_to_string(operator.project().join("honey.toml")).expect("honey.toml");
        let kubeconfig = operator.kubeconfig("home").display().to_string();
        let mut steps = [Vec::new(), Vec::new()];
        for round in 1..=ROUNDS {
            for (level, timings) in steps.iter_mut().enumerate() {
                let line = format!(
                    "upgrade --install bench chart --create-namespace --namespace=helm-{round} --set=level={level} \
                     --kubeconfig={kubeconfig}"
                );
                let (result, peer, _) = operator.measure_program(&helm, &line.split(' ').collect::<Vec<_>>());
                result.success();
                operator.write("project/honey.toml", &plain);
                operator.edit(
                    &format!("source = \"k8s\"\nnamespace = \"{NAMESPACE}\""),
                    &format!("source = \"chart\"\nnamespace = \"{NAMESPACE}\"\nparameters.level = {level}"),
                );
                let (honey, _) = self.time_honey(&["apply", "--only", "stack", "--yes"]);
                timings.push(Timings { honey, peer: peer.as_secs_f64() });
                eprintln!("chart, step {level}: {:?}", timings.last());
            }
            operator.write("project/honey.toml", &plain);
            operator.honey(&["apply", "--yes"]).success();
            operator.kubectl(&["delete", "namespace", &format!("helm-{round}")]).success();
        }
        write(operator, SMALL);
        operator.honey(&["apply", "--yes"]).success();
        json!({ "install": medians(&steps[0]), "upgrade": medians(&steps[1]) })
    }

    /// Returns the median times of `rounds` alternating applies by each tool, and of a plan or diff after each tool's
    /// last apply.
    fn measure_stack(&self, size: usize, rounds: usize) -> Value {
        write(self.operator, size);
        let (mut bare, mut applies, mut peak_mebibytes) = (Vec::new(), Vec::new(), 0);
        let (mut diffs, mut plans) = (Vec::new(), Vec::new());
        for round in 1..=rounds {
            self.reset_namespace();
            bare.push(baseline::apply(&self.operator.kubeconfig("home"), &manifests(size)));
            self.reset_namespace();
            let kubectl = self.time_kubectl(&["apply", "--server-side", "-f", "k8s"]);
            if round == rounds {
                self.wait_for_deployments();
                diffs.extend((0..rounds).map(|_| self.time_kubectl(&["diff", "--server-side", "-f", "k8s"])));
            }
            self.reset_namespace();
            let (honey, mebibytes) = self.time_honey(&["apply", "--only", "stack", "--yes"]);
            peak_mebibytes = peak_mebibytes.max(mebibytes);
            applies.push(Timings { honey, peer: kubectl });
            eprintln!("{size} objects: {:?}, baseline {:?}, {mebibytes} MiB", applies.last(), bare.last());
        }
        self.wait_for_deployments();
        plans.extend(
            (0..rounds).map(|_| self.time_honey(&["plan", "--only", "stack", "--detailed-exitcode"]).0),
        );
        eprintln!("{size} objects: plans {plans:?}, diffs {diffs:?}");
        json!({
            "apply": medians(&applies),
            "bare": median(bare),
            "plan": { "honey": median(plans), "peer": median(diffs) },
            "mebibytes": peak_mebibytes,
        })
    }

    /// Returns the median times of `rounds` alternating applies by each tool over a link with latency.
    fn measure_with_latency(&self, server: &TestHost, size: usize, rounds: usize) -> Value {
        write(self.operator, size);
        let delayed = |apply: &dyn Fn() -> f64| {
            self.reset_namespace();
            server
                .degrade_link(Link { delay: ROUND_TRIP / 2, ..Link::default() })
                .expect("add latency to the link");
            let seconds = apply();
            server.restore_link().expect("restore the link");
            seconds
        };
        let round = |_| {
            let kubectl = delayed(&|| self.time_kubectl(&["apply", "--server-side", "-f", "k8s"]));
            let honey = delayed(&|| self.time_honey(&["apply", "--only", "stack", "--yes"]).0);
            let pair = Timings { honey, peer: kubectl };
            eprintln!("{size} objects, {ROUND_TRIP:?} round trip: {pair:?}");
            pair
        };
        medians(&(0..rounds).map(round).collect::<Vec<_>>())
    }

    /// Returns the median times of honey and the baseline for half of the large stack. Compared with the full stack,
    /// they show how time scales.
    fn measure_half_stack(&self) -> Value {
        write(self.operator, LARGE / 2);
        let (mut honey, mut bare) = (Vec::new(), Vec::new());
        for _ in 0..SLOW_ROUNDS {
            self.reset_namespace();
            bare.push(baseline::apply(&self.operator.kubeconfig("home"), &manifests(LARGE / 2)));
            self.reset_namespace();
            honey.push(self.time_honey(&["apply", "--only", "stack", "--yes"]).0);
            eprintln!("{} objects: {:?}, baseline {:?}", LARGE / 2, honey.last(), bare.last());
        }
        json!({ "honey": median(honey), "bare": median(bare) })
    }

    /// Measures an image change until all replicas run the new image. Each tool has its own workload, so that neither
    /// takes over the other's fields.
    fn measure_redeploy(&self) -> Value {
        self.reset_namespace();
        write_web(self.operator, "by-honey", 1);
        self.operator.honey(&["apply", "--yes"]).success();
        self.operator.apply(&web("by-kubectl", 1));
        let rollout =
            ["--namespace", NAMESPACE, "rollout", "status", "deployment/by-kubectl", "--timeout=5m"];
        self.time_kubectl(&rollout);
        let mut counted = Vec::new();
        for number in 0..=ROUNDS {
            let tag = 2 - number % 2;
            write_web(self.operator, "by-honey", tag);
            let only = format!("home/kube/{NAMESPACE}/Deployment/by-honey");
            let (honey, _) = self.time_honey(&["apply", "--only", &only, "--yes"]);
            let image = format!("web=docker.io/library/answer:{tag}");
            let set = ["--namespace", NAMESPACE, "set", "image", "deployment/by-kubectl", &image];
            let kubectl = self.time_kubectl(&set) + self.time_kubectl(&rollout);
            let pair = Timings { honey, peer: kubectl };
            eprintln!("redeploy {number}: {pair:?}");
            if number > 0 {
                counted.push(pair);
            }
        }
        medians(&counted)
    }

    /// Counts a client's total and failed requests during a redeploy, a rollback and a node drain.
    fn measure_availability(&self, page: SocketAddr) -> Value {
        let operator = self.operator;
        self.reset_namespace();
        operator.edit("servers = 1\n", "servers = 1\nagents = 1\n");
        let machines = "    { address = \"server-1\", user = \"ubuntu\" },\n]\n";
        let agents = "agents = [{ address = \"server-2\", user = \"ubuntu\" }]\n";
        operator.edit(machines, &format!("{machines}{agents}"));
        write_site(operator, 1);
        operator.honey(&["apply", "--yes"]).success();
        until("the page is served", || fetch_page(page).map(drop));

        let client = PollingClient::start(page);
        write_site(operator, 2);
        operator.honey(&["apply", "--yes"]).success();
        operator.honey(&["rollback", "--yes"]).success();
        operator.honey(&["node", "drain", "agent-1"]).success();
        let visits = client.stop();
        eprintln!("{} requests, failed: {:?}", visits.total, visits.failed);
        json!({ "all": visits.total, "failed": visits.failed.len() })
    }

    /// Deletes the namespace, waits for the deletion, and recreates it.
    fn reset_namespace(&self) {
        let delete = ["delete", "namespace", NAMESPACE, "--ignore-not-found", "--timeout=10m"];
        self.operator.kubectl(&delete).success();
        self.time_kubectl(&["apply", "--server-side", "--field-manager=honey", "-f", "k8s/0-namespace.yaml"]);
    }

    fn wait_for_deployments(&self) {
        let available = "--for=condition=Available";
        let wait = ["--namespace", NAMESPACE, "wait", "deployment", "--all", available, "--timeout=10m"];
        self.operator.kubectl(&wait).success();
    }

    /// Runs honey, asserts success, and returns the elapsed seconds and the peak memory in MiB.
    fn time_honey(&self, arguments: &[&str]) -> (f64, u64) {
        let (result, elapsed, mebibytes) = self.operator.measure(arguments);
        result.success();
        (elapsed.as_secs_f64(), mebibytes)
    }

    /// Runs kubectl, asserts success, and returns the elapsed seconds.
    fn time_kubectl(&self, arguments: &[&str]) -> f64 {
        let kubeconfig = self.operator.kubeconfig("home").display().to_string();
        let access = ["--kubeconfig", kubeconfig.as_str()];
        let (result, elapsed, _) =
            self.operator.measure_program(&self.kubectl, &[&access[..], arguments].concat());
        result.success();
        elapsed.as_secs_f64()
    }
}

fn medians(pairs: &[Timings]) -> Value {
    let honey = median(pairs.iter().map(|pair| pair.honey).collect());
    let peer = median(pairs.iter().map(|pair| pair.peer).collect());
    json!({ "honey": honey, "peer": peer })
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}
