//! Tests the text output for plans of Kubernetes objects: field diffs, folding, and the YAML shown with `--full`.

use std::collections::BTreeMap;

use honey_model::{Active, Address, Desired, Digest, Lifecycle, Resource, value};
use honey_plan::{Action, FieldChange, Operation, Plan, Purpose, Reason, reason::RemovalOutcome};
use honey_ui::{
    Theme,
    view::plan::{Detail, Estimate, document, human, markdown},
};
use serde_json::{Value, json};

const FULL: Detail = Detail { all_fields: true, unchanged: false };

fn change(path: &str, before: impl Into<Option<Value>>, after: impl Into<Option<Value>>) -> FieldChange {
    let (before, after) = (before.into(), after.into());
    FieldChange { path: path.into(), before, after, known_after: None, replaces: None }
}

fn differs_reason(fields: &[&str]) -> Reason {
    Reason::Differs { fields: fields.iter().map(|&field| field.to_owned()).collect() }
}

fn operation(at: &str, kind: &str, action: Action, wave: u32, changes: Vec<FieldChange>) -> Operation {
    let named = at.rsplit('/').nth(1).unwrap_or_default();
    let object = json!({ "object": { "kind": named } });
    let own = ["kube-object", "kube-secret", "host"].contains(&kind);
    Operation {
        address: Address::new(at).unwrap(),
        kind: kind.into(),
        driver: if own { "honey" } else { "cloudflare-dns" }.into(),
        action,
        id: Some("the-id".into()),
        prior: Some(object.clone()),
        desired: Some(object),
        schema_version: 1,
        changes,
        reasons: vec![Reason::Absent],
        after: Vec::new(),
        dependencies: Vec::new(),
        wave,
        protect: false,
        keep: false,
        adopted: false,
    }
}

fn plan(purpose: Purpose, operations: Vec<Operation>) -> Plan {
    Plan {
        version: 1,
        honey: "0.1.0".into(),
        purpose,
        instance: "ovh".into(),
        configuration: Digest::from_bytes(b"x"),
        lineage: "l".into(),
        serial: 7,
        active: Active::Instance { name: "hetzner".into(), epoch: 3 },
        operations,
        unchanged: vec![Address::new("shared/bucket/uploads").unwrap()],
        world: BTreeMap::new(),
        diagnostics: Vec::new(),
        reordered: std::collections::BTreeMap::new(),
        ahead_of_active: false,
        as_standby: false,
        wanted: None,
        overrides: honey_plan::Overrides::default(),
        images: std::collections::BTreeMap::new(),
        machine: None,
        agent: None,
        rollback: None,
        rotates: None,
        revision: None,
        message: None,
        only: None,
    }
}

fn render_plan(plan: &Plan, detail: Detail, width: usize) -> String {
    human(plan, &Estimate::default(), detail, &Theme { width, ..Theme::plain() })
}

/// Returns the containers of the `api` Deployment with the given image digest, log level, mount mode and extra
/// variable.
fn containers(digit: &str, level: &str, mount: &str, extra: Option<&str>) -> Value {
    let mut env =
        vec![json!({"name": "LOG_LEVEL", "value": level}), json!({"name": "PORT", "value": "8000"})];
    env.extend(extra.map(|name| json!({"name": name, "value": "on"})));
    json!([
        {
            "name": "api",
            "image": format!("registry:3000/team/api@sha256:{}", digit.repeat(64)),
            "env": env,
            "ports": [{"containerPort": 8000, "name": "http"}],
            "volumeMounts": [{"name": "data", "mountPath": "/data", "readOnly": mount == "ro"}],
        },
        {"name": "proxy", "image": "proxy:1"},
    ])
}

fn redeploy_plan() -> Plan {
    let before = containers("a", "info", "rw", Some("OLD"));
    let after = containers("b", "debug", "ro", None);
    let volumes = |size: &str| json!([{"name": "data", "emptyDir": {"sizeLimit": size}}, {"name": "tmp", "emptyDir": {}}]);
    let mut reversed = volumes("2Gi");
    reversed.as_array_mut().unwrap().reverse();
    let pod = "/object/spec/template/spec";
    let mut api = operation(
        "ovh/kube/app/Deployment/api",
        "kube-object",
        Action::Update,
        1,
        vec![
            change(
                "/object/spec/template/metadata/annotations/honey.dev~1config",
                json!("9ac0"),
                json!("3ded"),
            ),
            change(&format!("{pod}/containers"), before.clone(), after.clone()),
            change(&format!("{pod}/nodeSelector/disk"), json!("ssd"), None),
            change(&format!("{pod}/volumes"), volumes("1Gi"), reversed),
        ],
    );
    let object = |containers: &Value, node: Value| {
        json!({"object": {
            "kind": "Deployment",
            "metadata": {"name": "api"},
            "spec": {"replicas": 3, "template": {"spec": {"containers": containers, "nodeSelector": node}}},
        }})
    };
    api.prior = Some(object(&before, json!({"disk": "ssd"})));
    api.desired = Some(object(&after, json!({})));
    api.reasons = vec![
        differs_reason(&["/object/spec/template/spec/containers"]),
        Reason::TakesOver { field: "spec.replicas".into(), manager: "kubectl".into() },
    ];
    let mut web = operation(
        "ovh/kube/app/Deployment/web",
        "kube-object",
        Action::Update,
        1,
        vec![change(
            &format!("{pod}/containers"),
            json!([{"name": "web", "image": "team/web:a1b2"}]),
            json!([{"name": "web", "image": "team/web:c3d4"}]),
        )],
    );
    web.reasons = vec![differs_reason(&["/object/spec/template/spec/containers"])];
    let mut config = operation(
        "ovh/kube/app/ConfigMap/config",
        "kube-object",
        Action::Update,
        0,
        vec![
            change("/object/data/app.conf", json!("a = 1\nb = 2\n"), json!("a = 1\nb = 3\n")),
            change("/object/data/NEW", None, json!("x")),
        ],
    );
    config.reasons = vec![differs_reason(&["/object/data/app.conf", "/object/data/NEW"])];
    let mut deleted = operation("ovh/kube/app/Job/migrate", "kube-object", Action::Delete, 2, Vec::new());
    deleted.desired = None;
    deleted.reasons = vec![Reason::undesired()];
    plan(Purpose::Apply, vec![config, api, web, deleted])
}

#[test]
fn redeploy_shows_changed_fields() {
    insta::assert_snapshot!("redeploy-80", render_plan(&redeploy_plan(), Detail::default(), 80));
    insta::assert_snapshot!("redeploy-120", render_plan(&redeploy_plan(), Detail::default(), 120));
    let colored = Theme { color: true, width: 120, ..Theme::plain() };
    let text = human(&redeploy_plan(), &Estimate::default(), Detail::default(), &colored);
    assert!(
        text.contains("\u{1b}[31movh/kube/app/Job/migrate\u{1b}[0m"),
        "a deletion must be highlighted: {text:?}"
    );
    insta::assert_snapshot!("redeploy-colour", text.replace('\u{1b}', "␛"));
}

#[test]
fn pinned_image_is_shown_with_its_configured_tag() {
    let mut plan = redeploy_plan();
    let pinned = format!("registry:3000/team/api@sha256:{}", "b".repeat(64));
    plan.images.insert("registry:3000/team/api:1.5.0".to_owned(), pinned.clone());
    let text = render_plan(&plan, Detail::default(), 80);
    assert!(text.contains("@sha256:aaaaaaaaaaaa → @sha256:bbbbbbbbbbbb (tag 1.5.0)"), "{text}");
    let json = serde_json::to_value(honey_ui::view::plan::document(&plan, &Estimate::default())).unwrap();
    assert_eq!(json["images"], json!({ "registry:3000/team/api:1.5.0": pinned }));

    let api = &mut plan.operations[1];
    api.changes = vec![change("/object", None, api.desired.as_ref().unwrap()["object"].clone())];
    (api.action, api.prior) = (Action::Create, None);
    for all_fields in [false, true] {
        let text = render_plan(&plan, Detail { all_fields, ..Detail::default() }, 80);
        assert!(text.contains("(tag 1.5.0)"), "{text}");
    }
}

#[test]
fn full_shows_the_yaml_difference() {
    insta::assert_snapshot!("redeploy-full", render_plan(&redeploy_plan(), FULL, 120));
}

#[test]
fn secret_data_is_never_shown() {
    let secret = |value: &str| json!({"kind": "Secret", "metadata": {"name": "s"}, "type": "Opaque", "data": {"TOKEN": value}});
    let mut plain = operation(
        "ovh/kube/app/Secret/s",
        "kube-object",
        Action::Update,
        0,
        vec![
            change("/object/data/TOKEN", json!("Y2FuYXJ5LW9sZA=="), json!("Y2FuYXJ5LW5ldw==")),
            change("/object/stringData", None, json!({"OTHER": "canary"})),
            change("/object/type", json!("Opaque"), json!("other")),
        ],
    );
    plain.prior = Some(json!({"object": secret("Y2FuYXJ5LW9sZA==")}));
    plain.desired = Some(json!({"object": secret("Y2FuYXJ5LW5ldw==")}));
    let mut created = operation(
        "ovh/kube/app/Secret/t",
        "kube-secret",
        Action::Create,
        0,
        vec![change("/name", None, json!("t")), change("/data", None, json!({"K": "****"}))],
    );
    created.prior = None;
    created.desired =
        Some(json!({"name": "t", "type": "Opaque", "labels": {}, "data": {"K": {"$secret": "api-token"}}}));
    let mut changed = operation(
        "ovh/kube/app/Secret/u",
        "kube-secret",
        Action::Update,
        0,
        vec![
            change("/data/K", json!({"fingerprint": "hmac:canary"}), json!("****")),
            change("/data/X", json!({"unexpected": true}), None),
        ],
    );
    changed.prior = Some(
        json!({"type": "Opaque", "data": {"K": {"fingerprint": "hmac:canary"}, "X": {"unexpected": true}}}),
    );
    changed.desired = Some(json!({"type": "Opaque", "data": {"K": {"$secret": "api-token"}}}));
    let mut pod = operation(
        "ovh/kube/app/Deployment/d",
        "kube-object",
        Action::Update,
        0,
        vec![change("/object/spec/replicas", json!(1), json!(2))],
    );
    pod.prior = Some(
        json!({"object": {"kind": "Deployment", "spec": {"replicas": 1, "env": [{"name": "A", "value": "canary"}]}}}),
    );
    pod.desired = Some(
        json!({"object": {"kind": "Deployment", "spec": {"replicas": 2, "env": [{"name": "A", "value": {"$secret": "a"}}]}}}),
    );
    let plan = plan(Purpose::Apply, vec![plain, created, changed, pod]);
    for detail in [Detail::default(), FULL] {
        let text = render_plan(&plan, detail, 120);
        assert!(!text.contains("canary") && !text.contains("Y2FuYXJ5"), "{text}");
    }
    let json = serde_json::to_string(&document(&plan, &Estimate::default())).unwrap();
    assert!(!json.contains("Y2FuYXJ5") && !json.contains("canary"), "{json}");
    for operation in &plan.operations {
        let why = honey_ui::view::plan::why(&plan, &Desired::default(), &operation.address).unwrap();
        assert!(!why.contains("Y2FuYXJ5") && !why.contains("canary"), "{why}");
    }
    insta::assert_snapshot!("secrets-full", render_plan(&plan, FULL, 120));
    insta::assert_snapshot!("secrets", render_plan(&plan, Detail::default(), 120));
}

fn stack_operations(action: Action, reason: &Reason) -> Vec<Operation> {
    let kinds = ["NetworkPolicy", "Service", "Deployment"];
    let one = |at: usize| {
        let kind = kinds[at % 3];
        let mut one = operation(
            &format!("ovh/kube/app/{kind}/x{at}"),
            "kube-object",
            action,
            u32::try_from(3 + at % 4).unwrap(),
            Vec::new(),
        );
        one.reasons = vec![reason.clone()];
        one
    };
    (0..64).map(one).collect()
}

#[test]
fn similar_operations_are_folded_except_deletions() {
    let mut operations = stack_operations(
        Action::Create,
        &Reason::Unobserved { until: vec![Address::new("ovh/kubeconfig/admin").unwrap()] },
    );
    for name in ["a", "b", "c", "d", "e", "f"] {
        let fields = vec![change("/ttl", None, json!(60)), change("/name", None, json!(name))];
        operations.push(operation(&format!("dns/example.org/A/{name}"), "record", Action::Create, 8, fields));
        let moved = vec![change("/values", json!(["192.0.2.1"]), json!(["192.0.2.2"]))];
        operations.push(operation(
            &format!("dns/example.org/AAAA/{name}"),
            "record",
            Action::Update,
            8,
            moved,
        ));
        let mut deleted =
            operation(&format!("dns/example.org/MX/{name}"), "record", Action::Delete, 9, Vec::new());
        deleted.reasons = vec![Reason::undesired()];
        operations.push(deleted);
    }
    let plan = plan(Purpose::Apply, operations);
    let text = render_plan(&plan, Detail::default(), 100);
    insta::assert_snapshot!("folded", text);
    let full = render_plan(&plan, FULL, 100);
    for operation in &plan.operations {
        assert!(full.contains(operation.address.as_str()), "{} is missing", operation.address);
        let destroys = operation.action == Action::Delete;
        assert!(!destroys || text.contains(operation.address.as_str()), "{} is hidden", operation.address);
    }
    assert!(text.contains("--full") && !full.contains("--full"));
    assert_eq!(text.matches("64 operations depend on resources that do not exist yet").count(), 1);
}

#[test]
fn updates_are_folded_only_if_changes_are_equal() {
    let record = |name: &str, to: &str| {
        let moved = vec![change("/values", json!(["192.0.2.1"]), json!([to]))];
        operation(&format!("dns/example.org/A/{name}"), "record", Action::Update, 0, moved)
    };
    let same = ["a", "b", "c", "d", "e"].map(|name| record(name, "192.0.2.2"));
    let text = render_plan(&plan(Purpose::Apply, same.to_vec()), Detail::default(), 100);
    assert!(text.contains("5 records of dns") && text.contains("192.0.2.1 → 192.0.2.2"), "{text}");
    let others = ["a", "b", "c", "d", "e"]
        .map(|name| record(name, &format!("192.0.2.{}", name.len() + name.as_bytes()[0] as usize)));
    let text = render_plan(&plan(Purpose::Apply, others.to_vec()), Detail::default(), 100);
    assert!(!text.contains("5 records") && text.matches("192.0.2.1 → ").count() == 5, "{text}");
}

#[test]
fn destroy_plan_shows_outcome_of_each_resource() {
    let mut operations = stack_operations(
        Action::Forget,
        &Reason::Destroyed { outcome: RemovalOutcome::WithMachine, data_lost: false },
    );
    let mut claim =
        operation("ovh/kube/app/PersistentVolumeClaim/data", "kube-object", Action::Forget, 4, Vec::new());
    claim.reasons = vec![Reason::Destroyed { outcome: RemovalOutcome::WithMachine, data_lost: true }];
    operations.push(claim);
    let mut machine = operation("ovh/machine/node-1", "machine", Action::Delete, 9, Vec::new());
    machine.reasons = vec![Reason::Unwanted { destroyed: Some("ovh".into()), stays: None }];
    operations.push(machine);
    for operation in &mut operations {
        operation.desired = None;
    }
    insta::assert_snapshot!(
        "destroy",
        render_plan(&plan(Purpose::Destroy, operations), Detail::default(), 80)
    );
}

#[test]
fn truncated_plan_suggests_full_flag() {
    let long = |end: &str| json!(format!("{}{end}", "x".repeat(400)));
    let text: String = (0..200).fold(String::new(), |text, line| text + &format!("line {line}\n"));
    let changes = vec![
        change("/object/metadata/annotations/long", long("1"), long("2")),
        change("/object/data/file", json!(text), json!(text.replace("line", "row"))),
        change("/object/spec", None, (0..40).map(|at| (format!("field{at}"), json!(at))).collect::<Value>()),
    ];
    let one = operation("ovh/kube/app/ConfigMap/c", "kube-object", Action::Update, 0, changes);
    let plan = plan(Purpose::Apply, vec![one]);
    let short = render_plan(&plan, Detail::default(), 80);
    assert!(short.contains("x1") && short.contains("x2"), "the differing part must be shown: {short}");
    assert!(short.contains("more lines; `--full` shows them") && short.contains("more fields"), "{short}");
    assert!(short.ends_with("output shortened; use `--full` to show every object and field\n"), "{short}");
    let full = render_plan(&plan, FULL, 80);
    assert!(
        full.contains(&"x".repeat(400)) && full.contains("row 199") && full.contains("field39"),
        "{full}"
    );
    assert!(!full.contains('…') && !full.contains("--full"), "{full}");
}

#[test]
fn why_shows_reasons_dependencies_and_dependants() {
    let resource = |at: &str, desired: Value, after: &[&str]| Resource {
        address: Address::new(at).unwrap(),
        kind: "thing".into(),
        driver: "test".into(),
        desired,
        after: after.iter().map(|at| Address::new(at).unwrap()).collect(),
        instead_of: Vec::new(),
        lifecycle: Lifecycle::default(),
        origin: format!("things.{at}"),
    };
    let mut desired_state = Desired::default();
    let id_of_a = value::reference(&Address::new("w/x/a").unwrap(), "/id");
    desired_state.add(resource("w/x/a", json!({}), &[])).unwrap();
    desired_state.add(resource("w/x/b", json!({ "r": id_of_a }), &["w/x/z"])).unwrap();
    desired_state.add(resource("w/x/z", json!({}), &[])).unwrap();
    let later = FieldChange {
        known_after: Some(Address::new("w/x/a").unwrap()),
        ..change("/r", None, json!("****"))
    };
    let plan = plan(
        Purpose::Apply,
        vec![
            operation("w/x/a", "thing", Action::Create, 0, Vec::new()),
            operation("w/x/b", "thing", Action::Create, 1, vec![later]),
        ],
    );
    let why = |at: &str| honey_ui::view::plan::why(&plan, &desired_state, &Address::new(at).unwrap());
    insta::assert_snapshot!(why("w/x/b").unwrap(), @r"
    w/x/b (thing): create
      because: does not exist yet
      changes: r: (none) → (known after w/x/a)
      configured at: things.w/x/b
      needs: w/x/a (create)
      needs: w/x/z (unchanged)
    ");
    insta::assert_snapshot!(why("w/x/a").unwrap(), @r"
    w/x/a (thing): create
      because: does not exist yet
      configured at: things.w/x/a
      needed by: w/x/b (create)
    ");
    assert!(why("w/x/q").is_err());
}

fn node_plan(action: Action, count: u32, reason: impl Fn(u32) -> Reason) -> Plan {
    let one = |number| {
        let version = change("/version", None, json!("v1.34.6+k3s1"));
        let at = format!("ovh/k3s-server/node-{number}");
        let operation = operation(&at, "k3s-server", action, number - 1, vec![version]);
        Operation { driver: "honey".into(), reasons: vec![Reason::Absent, reason(number)], ..operation }
    };
    plan(Purpose::Apply, (1..=count).map(one).collect())
}

#[test]
fn join_reason_is_shown_inline_with_node_fields() {
    let entry = |number| if number == 1 { Reason::Initialises } else { Reason::Joins };
    let few = render_plan(&node_plan(Action::Create, 2, entry), Detail::default(), 80);
    assert!(few.contains("node-1\n             initialises the cluster, version: v1.34.6+k3s1\n"), "{few}");
    assert!(few.contains("node-2\n             joins the cluster, version: v1.34.6+k3s1\n"), "{few}");
    let many = render_plan(&node_plan(Action::Create, 6, entry), Detail::default(), 100);
    assert!(
        many.contains("  node-1 initialises the cluster and the others join it, version: v1.34.6+k3s1\n")
    );
    assert_eq!(many.matches("cluster").count(), 1, "{many}");
}

#[test]
fn k3s_restart_is_reported_once_for_all_nodes() {
    let restarts =
        |count| render_plan(&node_plan(Action::Update, count, |_| Reason::Restarts), Detail::default(), 80);
    let (one, three) = (restarts(1), restarts(3));
    assert!(one.contains("\nk3s restarts on 1 node; its pods keep running\n"), "{one}");
    assert!(three.contains("\nk3s restarts on 3 nodes, one at a time; their pods keep running\n"), "{three}");
    assert_eq!(three.matches("restarts").count(), 1, "{three}");
}

#[test]
fn api_downtime_is_reported_once_for_all_servers() {
    let text = render_plan(&node_plan(Action::Update, 2, |_| Reason::ApiPauses), Detail::default(), 80);
    assert!(text.contains("\nthe Kubernetes API is unavailable while k3s restarts: "), "{text}");
    assert_eq!(text.matches("unavailable").count(), 1, "{text}");
}

#[test]
fn pod_eviction_is_reported_once_for_all_nodes() {
    let plan = node_plan(Action::Update, 3, |_| Reason::PodsLeave { all: false });
    let text = render_plan(&plan, Detail::default(), 80);
    assert_eq!(text.matches(" first").count(), 1, "{text}");
    assert!(text.contains("\n3 nodes will be drained first\n"), "{text}");
    let first = &plan.operations[0].address;
    let why = honey_ui::view::plan::why(&plan, &Desired::default(), first).unwrap();
    assert!(why.contains("because: its pods are evicted first"), "{why}");
}

#[test]
fn markdown_leads_with_deletions_keeps_text_in_code_and_fits_a_comment() {
    let hostile = json!("```\n</details>\r# @everyone");
    let update = |number: usize| {
        let changes = vec![change("/object/data/a", json!(number), hostile.clone())];
        operation(
            &format!("hetzner/kube/shop/ConfigMap/c{number}"),
            "kube-object",
            Action::Update,
            0,
            changes,
        )
    };
    let deletion =
        operation("hetzner/kube/shop/PersistentVolumeClaim/db", "kube-object", Action::Delete, 1, vec![]);
    let plan = plan(Purpose::Apply, (0..2000).map(update).chain([deletion]).collect());
    let page = markdown(&plan, &Estimate::default(), Detail::default(), &[]);
    let (open, folded) = page.split_once("<details>").unwrap();
    assert!(open.contains("PersistentVolumeClaim/db") && !open.contains("ConfigMap"), "{open}");
    assert!(page.chars().count() < 65_536 && folded.contains("more lines") && folded.contains("@everyone"));
    let outside_code: Vec<&str> =
        folded.lines().filter(|line| !line.starts_with("    ") && !line.is_empty()).collect();
    assert_eq!(outside_code, ["<summary>All changes</summary>", "</details>"]);
}
