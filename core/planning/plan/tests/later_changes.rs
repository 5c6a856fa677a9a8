//! Tests plans after the first apply: rotated secrets, overwritten values, removed fields, renamed objects and data
//! loss.

use honey_model::{Address, CreateFirst, Desired, Resource, Run, State, value};
use honey_plan::{Action, Purpose, Reason};
use serde_json::{Value, json};

use crate::support::{World, actions, address, desired, options, plan, plan_with, resource};

/// Applies `target`, replaces the observed attributes with `found` and returns the planned changes. The test schema
/// marks the field `whole` as complete.
fn planned_changes(found: Value, target: Value) -> Vec<(String, Option<Value>, Option<Value>)> {
    let (mut world, mut state) = (World::default(), State::empty("l"));
    let first = plan(&desired([resource("w/a", target.clone())]), &world, &state).unwrap();
    world.apply(&first, &mut state);
    world.objects.get_mut(&address("w/a")).unwrap().attributes = found;
    let planned = plan(&desired([resource("w/a", target)]), &world, &state).unwrap();
    let changes = planned.operations.into_iter().flat_map(|operation| operation.changes);
    changes.map(|change| (change.path, change.before, change.after)).collect()
}

#[test]
fn observed_secret_is_compared_regardless_of_record() {
    let secret = || value::secret("k", None);
    let url = || json!({"$concat": ["postgres://u:", secret(), "@h/db"]});
    let target = json!({"whole": {"alone": secret(), "url": url()}});
    assert_eq!(planned_changes(target.clone(), target.clone()), []);
    let paths = |found: Value| -> Vec<String> {
        planned_changes(found, target.clone()).into_iter().map(|(path, ..)| path).collect()
    };
    // A different digest: the secret was rotated or overwritten.
    assert_eq!(paths(json!({"whole": {"alone": "hmac:1", "url": url()}})), ["/whole/alone"]);
    assert_eq!(paths(json!({"whole": {"alone": secret(), "url": "hmac:1"}})), ["/whole/url"]);
    // A missing key, then an extra one.
    assert_eq!(paths(json!({"whole": {"url": url()}})), ["/whole/alone"]);
    assert_eq!(
        paths(json!({"whole": {"alone": secret(), "url": url(), "extra": "hmac:2"}})),
        ["/whole/extra"]
    );
}

#[test]
fn observed_digest_takes_precedence_over_record() {
    let target =
        json!({"key": value::secret("k", None), "text": {"$concat": ["a", value::secret("k", None)]}});
    let paths: Vec<String> = planned_changes(json!({"key": "hmac:1", "text": "hmac:2"}), target.clone())
        .into_iter()
        .map(|(path, ..)| path)
        .collect();
    assert_eq!(paths, ["/key", "/text"]);
    assert_eq!(
        planned_changes(json!({}), target),
        [],
        "a secret that the vendor does not return is not a difference"
    );
}

/// A vendor returns a token only once, and issues a new one if the resource is re-created.
#[test]
fn consumer_of_reissued_secret_is_updated_in_same_plan() {
    let target = |region: &str| {
        let token = resource("w/token", json!({"secret": "test.pull", "region": region}));
        let pull = resource("w/pull", json!({"whole": {"k": value::secret("test.pull", None)}, "n": 1}));
        desired([token, Resource { after: vec![address("w/token")], ..pull }])
    };
    let (mut world, mut state) = (World::default(), State::empty("l"));
    world.apply(&plan(&target("east"), &world, &state).unwrap(), &mut state);
    assert!(plan(&target("east"), &world, &state).unwrap().is_empty());
    let moved = plan(&target("west"), &world, &state).unwrap();
    assert_eq!(actions(&moved), ["replace w/token", "update w/pull"]);

    world.objects.remove(&address("w/token"));
    let revoked = plan(&target("east"), &world, &state).unwrap();
    assert_eq!(actions(&revoked), ["create w/token", "update w/pull"]);
    let later = Reason::KnownAfter { field: "/whole/k".to_owned(), after: address("w/token") };
    assert_eq!(revoked.operations[1].reasons, [later]);
}

#[test]
fn removed_field_is_a_change() {
    let target = json!({"whole": {"data": {"stays": 1}, "list": [{"name": "a", "limits": {"cpu": 1}}]}});
    let mut found = target.clone();
    found["whole"]["data"]["goes"] = json!(2);
    assert_eq!(
        planned_changes(found, target.clone()),
        [("/whole/data/goes".to_owned(), Some(json!(2)), None)]
    );
    let mut found = target.clone();
    found["whole"]["list"][0]["limits"]["memory"] = json!(2);
    let changes = planned_changes(found, target.clone());
    assert_eq!(changes.len(), 1);
    assert_eq!(changes[0].0, "/whole/list");
    let mut found = target.clone();
    found["more"] = json!(1);
    assert_eq!(planned_changes(found, target), [], "other fields may contain extra vendor values");
}

#[test]
fn unchangeable_resource_is_replaced_with_reason() {
    let (mut world, mut state) = (World::default(), State::empty("l"));
    let target = desired([resource("w/a", json!({"n": 1}))]);
    world.apply(&plan(&target, &world, &state).unwrap(), &mut state);
    world.objects.get_mut(&address("w/a")).unwrap().replace = Some("it failed".to_owned());
    let planned = plan(&target, &world, &state).unwrap();
    assert_eq!(actions(&planned), ["replace w/a"]);
    assert_eq!(planned.operations[0].reasons, [Reason::Message("it failed".to_owned())]);
}

#[test]
fn renamed_resource_is_not_deleted_under_old_address() {
    let (mut world, mut state) = (World::default(), State::empty("l"));
    world.apply(&plan(&desired([resource("w/old", json!({}))]), &world, &state).unwrap(), &mut state);
    let found = world.objects[&address("w/old")].clone();
    world.objects.insert(address("w/new"), found);
    let planned = plan(&desired([resource("w/new", json!({}))]), &world, &state).unwrap();
    assert_eq!(actions(&planned), ["adopt w/new", "forget w/old"]);
    assert_eq!(planned.operations[1].reasons, [Reason::Renamed { to: address("w/new") }]);
}

#[test]
fn create_first_deletes_after_successor_is_created() {
    let (mut world, mut state) = (World::default(), State::empty("l"));
    world.apply(&plan(&desired([resource("w/a", json!({}))]), &world, &state).unwrap(), &mut state);
    let order = |instead_of: Vec<Address>| {
        let successor = Resource { instead_of, ..resource("w/b", json!({})) };
        let on = json!({"values": [value::reference(&address("w/b"), "/id")]});
        let mut target = desired([successor, resource("w/c", on)]);
        let new = vec![address("w/b"), address("w/c")];
        target.create_first = vec![CreateFirst { old: vec![address("w/a")], new }];
        actions(&plan(&target, &world, &state).unwrap())
    };
    assert_eq!(order(Vec::new()), ["create w/b", "create w/c", "delete w/a"]);
    assert_eq!(
        order(vec![address("w/a")]),
        ["delete w/a", "create w/b", "create w/c"],
        "the successor needs its place"
    );
}

#[test]
fn create_first_deletes_resource_after_its_users() {
    let (mut world, mut state) = (World::default(), State::empty("l"));
    let first = desired([resource("w/account", json!({})), resource("w/operator", json!({}))]);
    world.apply(&plan(&first, &world, &state).unwrap(), &mut state);
    let mut nothing = desired([]);
    let (old, new) = (vec![address("w/account")], vec![address("w/operator")]);
    nothing.create_first = vec![CreateFirst { old, new }];
    let planned = plan(&nothing, &world, &state).unwrap();
    assert_eq!(actions(&planned), ["delete w/operator", "delete w/account"]);
}

/// A migration is re-created with each release, and may fail.
#[test]
fn create_first_delays_deletion_until_dependency_is_replaced() {
    let (mut world, mut state) = (World::default(), State::empty("l"));
    let after = json!({ "values": [value::reference(&address("w/job"), "/id")] });
    let first = desired([resource("w/job", json!({})), resource("w/api", after)]);
    world.apply(&plan(&first, &world, &state).unwrap(), &mut state);
    world.objects.get_mut(&address("w/job")).unwrap().replace = Some("it runs again".to_owned());
    let mut target = desired([resource("w/job", json!({}))]);
    assert_eq!(actions(&plan(&target, &world, &state).unwrap()), ["delete w/api", "replace w/job"]);
    let (old, new) = (vec![address("w/api")], vec![address("w/job")]);
    target.create_first = vec![CreateFirst { old, new }];
    assert_eq!(actions(&plan(&target, &world, &state).unwrap()), ["replace w/job", "delete w/api"]);
}

#[test]
fn data_deletion_needs_allow_destroy_and_reports_loss() {
    let (mut world, mut state) = (World::default(), State::empty("l"));
    world.apply(&plan(&desired([resource("w/a", json!({}))]), &world, &state).unwrap(), &mut state);
    let nothing = desired([]);
    let free = plan(&nothing, &world, &state).unwrap();
    assert_eq!(actions(&free), ["delete w/a"]);
    world.objects.get_mut(&address("w/a")).unwrap().data = Some("the files of the volume".to_owned());
    let errors = plan(&nothing, &world, &state).unwrap_err();
    assert_eq!(errors[0].code, "HNY0207");
    assert!(errors[0].summary.contains("the files of the volume"), "{}", errors[0].summary);
    assert!(errors[0].help.as_ref().unwrap().contains("--allow-destroy w/a"));
    let mut named = options(Purpose::Apply);
    named.allow_destroy = vec![address("w/a")];
    let planned = plan_with(&nothing, &world.observe(&nothing, &state), &state, named).unwrap();
    assert_eq!(planned.operations[0].action, Action::Delete);
    assert!(
        planned.operations[0]
            .reasons
            .contains(&Reason::DataLost { what: Some("the files of the volume".to_owned()) })
    );
}

#[test]
fn rejected_replacement_names_causing_field() {
    let (mut world, mut state) = (World::default(), State::empty("l"));
    let target = |region: &str| desired([resource("w/a", json!({"region": region, "n": 1}))]);
    world.apply(&plan(&target("east"), &world, &state).unwrap(), &mut state);
    let observed = world.objects.get_mut(&address("w/a")).unwrap();
    observed.data = Some("files".to_owned());
    let errors = plan(&target("west"), &world, &state).unwrap_err();
    assert!(errors[0].summary.ends_with("(region: a thing cannot move)"), "{}", errors[0].summary);

    let observed = world.objects.get_mut(&address("w/a")).unwrap();
    observed.replace = Some("it cannot be changed in place".to_owned());
    observed.attributes["n"] = json!(2);
    let errors = plan(&target("east"), &world, &state).unwrap_err();
    assert!(errors[0].summary.ends_with("(n: it cannot be changed in place)"), "{}", errors[0].summary);
}

#[test]
fn run_once_resource_is_not_recreated_unless_changed() {
    let job = |n: u32| {
        let mut job = resource("w/a", json!({"n": n}));
        job.lifecycle.once = true;
        desired([job])
    };
    let (mut world, mut state) = (World::default(), State::empty("l"));
    world.apply(&plan(&job(1), &world, &state).unwrap(), &mut state);
    world.objects.clear();
    assert!(plan(&job(1), &world, &state).unwrap().is_empty());
    assert_eq!(
        actions(&plan(&job(2), &world, &state).unwrap()),
        ["create w/a"],
        "a changed Job is created again"
    );
    state.resources.clear();
    assert_eq!(actions(&plan(&job(1), &world, &state).unwrap()), ["create w/a"]);
}

#[test]
fn reversed_dependency_keeps_deletion_order_of_others() {
    let id = |of: &str| value::reference(&address(of), "/id");
    let (mut world, mut state) = (World::default(), State::empty("l"));
    // A machine that depends on a firewall, and a server installed on it.
    let first = [
        resource("w/firewall", json!({"n": 1})),
        resource("w/machine", json!({"size": id("w/firewall")})),
        resource("w/server", json!({"machine": id("w/machine")})),
    ];
    world.apply(&plan(&desired(first), &world, &state).unwrap(), &mut state);
    // Now the firewall references the machine, which itself is unchanged.
    let second = [
        resource("w/firewall", json!({"n": id("w/machine")})),
        resource("w/machine", json!({})),
        resource("w/server", json!({"machine": id("w/machine")})),
    ];
    let reversed = plan(&desired(second), &world, &state).unwrap();
    assert_eq!(actions(&reversed), ["update w/firewall"]);
    world.apply(&reversed, &mut state);

    let nothing = desired([]);
    let destroy =
        plan_with(&nothing, &world.observe(&nothing, &state), &state, options(Purpose::Destroy)).unwrap();
    let at = |name: &str| destroy.operations.iter().position(|operation| operation.address == address(name));
    assert!(at("w/server") < at("w/machine"), "{:?}", actions(&destroy));
    assert!(destroy.operations[at("w/machine").unwrap()].after.contains(&address("w/server")));
}

#[test]
fn deletions_keep_order_if_an_update_waits_for_them() {
    let (mut world, mut state) = (World::default(), State::empty("l"));
    let on = |of: &str| json!({"values": [value::reference(&address(of), "/id")]});
    let first = [
        resource("w/server-1", json!({})),
        resource("w/server-2", on("w/server-1")),
        resource("w/server-3", on("w/server-2")),
        resource("w/firewall", json!({"n": 3})),
    ];
    world.apply(&plan(&desired(first), &world, &state).unwrap(), &mut state);
    let mut firewall = resource("w/firewall", json!({"n": 1}));
    firewall.instead_of = vec![address("w/server-2"), address("w/server-3")];
    let fewer = plan(&desired([resource("w/server-1", json!({})), firewall]), &world, &state).unwrap();
    assert_eq!(actions(&fewer), ["delete w/server-3", "delete w/server-2", "update w/firewall"]);
}

#[test]
fn run_condition_overrides_comparison() {
    let target = |run: Run, n: u32| {
        let mut hook = resource("w/hook", json!({ "n": n }));
        hook.lifecycle.run = run;
        desired([hook])
    };
    let (mut world, mut state) = (World::default(), State::empty("l"));
    assert!(plan(&target(Run::Never, 1), &world, &state).unwrap().is_empty());
    world.apply(&plan(&target(Run::IfMissing, 1), &world, &state).unwrap(), &mut state);
    for (run, n, expected) in [
        (Run::IfMissing, 2, ""),
        (Run::Never, 2, ""),
        (Run::Reapply, 1, "update w/hook"),
        (Run::Recreate, 1, "replace w/hook"),
        (Run::Recreate, 2, "replace w/hook"),
    ] {
        assert_eq!(actions(&plan(&target(run, n), &world, &state).unwrap()).concat(), expected);
    }
}

#[test]
fn deletion_uses_last_desired_order() {
    let both = |first: &str, second: &str| {
        let later = Resource { after: vec![address(first)], ..resource(second, json!({})) };
        desired([resource(first, json!({})), later])
    };
    let (mut world, mut state) = (World::default(), State::empty("l"));
    world.apply(&plan(&both("w/a", "w/b"), &world, &state).unwrap(), &mut state);
    let reversed = plan(&both("w/b", "w/a"), &world, &state).unwrap();
    assert!(reversed.is_empty(), "a new order alone is not a change");
    assert!(reversed.record_order(&mut state));
    assert!(plan(&both("w/b", "w/a"), &world, &state).unwrap().reordered.is_empty());
    let nothing = Desired { scopes: both("w/b", "w/a").scopes, ..Desired::default() };
    let deletes = plan(&nothing, &world, &state).unwrap().operations;
    let order: Vec<_> = deletes.iter().map(|one| (one.address.as_str(), one.wave)).collect();
    assert_eq!(order, [("w/a", 0), ("w/b", 1)]);
}
