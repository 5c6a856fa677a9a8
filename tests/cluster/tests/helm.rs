//! Compares honey with real Helm on a real cluster. Both deploy one chart with every hook event and deletion policy,
//! each into its own namespace. The API server's own history shows what each did, and in which order.

use std::{collections::BTreeMap, os::unix::fs::symlink, path::Path, thread};

use honey_cluster_tests::{Operator, RunOutput, TestCluster};
use serde_json::Value;

const TOOLS: [&str; 2] = ["by-helm", "by-honey"];

/// What one tool did in one step.
#[derive(Debug, PartialEq)]
struct Outcome {
    /// When each hook started and ended, and when the ordinary `ConfigMap` was written.
    order: Vec<String>,
    /// The data of the objects that exist afterwards.
    objects: BTreeMap<String, Value>,
}

struct Comparison<'a> {
    operator: &'a Operator,
    chart: String,
    configuration: String,
}

#[test]
fn install_upgrade_rollback_and_failure_match_helm() {
    let cluster = TestCluster::single_server();
    let both = Comparison::new(&cluster.operator);

    let [helm, honey] = both.deploy("blue", "", 0);
    assert_eq!(honey, helm);
    let hooks = ["prepare", "migrate", "announce", "seed"];
    assert_eq!(started(&helm), hooks, "the history should show the hooks");

    let [helm, honey] = both.deploy("green", "", 0);
    assert_eq!(honey, helm);
    assert_eq!(helm.objects["ConfigMap/settings"]["revision"], "2");

    // The first deliberate difference: honey runs no rollback hooks.
    let [mut helm, honey] = both
        .run(|| both.helm(&["rollback", "shop"]).success(), || both.honey(&["rollback", "--yes"]).success());
    assert_eq!(started(&helm), ["undo", "undone"]);
    helm.order.retain(|event| !event.contains("undo"));
    assert_eq!(honey, helm);

    // `backup` stays after a failure, and `migrate` is deleted.
    for failing in ["backup", "migrate"] {
        let [helm, honey] = both.deploy("red", failing, 1);
        assert_eq!(honey, helm);
        assert_eq!(helm.order.last(), Some(&format!("{failing} failed")));
        both.honey(&["apply", "--abandon"]).success();
    }

    // The second: a rollback or a failed upgrade uses up no revision.
    let [mut helm, honey] = both.deploy("red", "", 0);
    let revision = &mut helm.objects.get_mut("ConfigMap/settings").unwrap()["revision"];
    assert_eq!(std::mem::replace(revision, "2".into()), "6");
    assert_eq!(honey, helm);
    both.honey(&["plan", "--detailed-exitcode"]).success();
}

fn started(outcome: &Outcome) -> Vec<&str> {
    outcome.order.iter().filter_map(|event| event.strip_suffix(" started")).collect()
}

impl<'a> Comparison<'a> {
    fn new(operator: &'a Operator) -> Self {
        let [helm, _] = honey_test_services::renderers().unwrap();
        symlink(helm.join("helm"), operator.home().join("bin/helm")).unwrap();
        let chart = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/helm/chart").display().to_string();
        let configuration = std::fs::read_to_string(operator.project().join("honey.toml")).unwrap();
        Self { operator, chart, configuration }
    }

    fn honey(&self, arguments: &[&str]) -> RunOutput {
        self.operator.honey(arguments)
    }

    fn helm(&self, arguments: &[&str]) -> RunOutput {
        let kubeconfig = self.operator.kubeconfig("home").display().to_string();
        let common = ["--kubeconfig", &kubeconfig, "--namespace", TOOLS[0], "--wait"];
        self.operator
            .measure_program(&self.operator.home().join("bin/helm"), &[arguments, &common].concat())
            .0
    }

    /// Installs or upgrades with both tools. Helm must exit with `helm_exit`, and honey must agree.
    fn deploy(&self, colour: &str, fails: &str, helm_exit: i32) -> [Outcome; 2] {
        let Self { chart, configuration, .. } = self;
        let stack = format!(
            "[stack]\nsource = \"{chart}\"\nnamespace = \"{}\"\nrelease = \"shop\"\n\
             parameters = {{ colour = \"{colour}\", fails = \"{fails}\" }}\n",
            TOOLS[1]
        );
        self.operator.write("project/honey.toml", &format!("{configuration}\n{stack}"));
        let values = format!("--set=colour={colour},fails={fails}");
        let upgrade = ["upgrade", "--install", "--create-namespace", "shop", chart, &values];
        self.run(
            || self.helm(&upgrade).exits_with(helm_exit),
            || self.honey(&["apply", "--yes"]).exits_with(if helm_exit == 0 { 0 } else { 4 }),
        )
    }

    fn run(
        &self,
        helm: impl FnOnce() -> RunOutput + Send,
        honey: impl FnOnce() -> RunOutput,
    ) -> [Outcome; 2] {
        let list = self.get("/api/v1/configmaps");
        let since = list[0]["metadata"]["resourceVersion"].as_str().unwrap();
        thread::scope(|scope| {
            scope.spawn(helm);
            honey();
        });
        TOOLS.map(|namespace| self.outcome(namespace, since))
    }

    /// Returns the JSON documents of a response.
    fn get(&self, path: &str) -> Vec<Value> {
        let text = self.operator.kubectl(&["get", "--raw", path]).success().stdout;
        serde_json::Deserializer::from_str(&text).into_iter().map(Result::unwrap).collect()
    }

    fn outcome(&self, namespace: &str, since: &str) -> Outcome {
        let (mut order, mut objects) = (BTreeMap::new(), BTreeMap::new());
        for (kind, path) in [
            ("Job", format!("/apis/batch/v1/namespaces/{namespace}/jobs")),
            ("ConfigMap", format!("/api/v1/namespaces/{namespace}/configmaps")),
        ] {
            // A watch from an earlier version replays the changes since then.
            for event in self.get(&format!("{path}?watch=1&timeoutSeconds=2&resourceVersion={since}")) {
                let version = event["object"]["metadata"]["resourceVersion"].as_str().unwrap();
                order.extend(describe(&event).map(|text| (version.parse::<u64>().unwrap(), text)));
            }
            for object in self.get(&path)[0]["items"].as_array().unwrap() {
                let name = object["metadata"]["name"].as_str().unwrap();
                objects.insert(format!("{kind}/{name}"), object["data"].clone());
            }
        }
        let mut order: Vec<String> = order.into_values().collect();
        order.dedup();
        Outcome { order, objects }
    }
}

fn describe(event: &Value) -> Option<String> {
    let (object, change) = (&event["object"], event["type"].as_str()?);
    let name = object["metadata"]["name"].as_str()?;
    let mut conditions = object["status"]["conditions"].as_array().into_iter().flatten();
    let end =
        conditions.find_map(|one| one["type"].as_str().filter(|end| ["Complete", "Failed"].contains(end)));
    let what = match (object["kind"].as_str()?, change, name) {
        ("Job", "ADDED", _) => "started".to_owned(),
        ("Job", "MODIFIED", _) if object["metadata"]["deletionTimestamp"].is_null() => end?.to_lowercase(),
        ("ConfigMap", "ADDED", "for-hooks") | ("ConfigMap", _, "settings") => "written".to_owned(),
        _ => return None,
    };
    Some(format!("{name} {what}"))
}
