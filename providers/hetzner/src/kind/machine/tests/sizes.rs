//! Sizes, images and addresses that the vendor has or has not, and what becomes of a server that gets another one.

use honey_sdk::{Value, json, testing};

use super::{
    action, create, desired, expect_first_observation, expect_image, expect_prices, expect_sizes, host,
    nothing_there, order, server, size,
};
use crate::Hetzner;

#[test]
fn a_size_that_cannot_be_had_is_known_in_the_plan_and_costs_nothing() {
    let host = host();
    nothing_there(&host);
    expect_sizes(&host);
    let here =
        "`nbg1` has cpx22 (2 cores, 4 GB, 5.99 EUR per month), cpx32 (2 cores, 8 GB, 10.49 EUR per month)";
    for (at, (size, region, code, help)) in [
        ("cx22", "nbg1", "hetzner::size-gone", here.to_owned()),
        (
            "cpx42",
            "nbg1",
            "hetzner::no-capacity",
            "it is to be had in hel1; `nbg1` has cpx32 (2 cores, 8 GB, 10.49 EUR per month), cpx22 (2 cores, 4 GB, 5.99 EUR per month)".to_owned(),
        ),
        ("cpx23", "nbg1", "hetzner::no-such-size", here.to_owned()),
        ("cpx22", "fsn9", "hetzner::no-such-region", "`cpx22` is to be had in hel1, nbg1".to_owned()),
    ]
    .into_iter()
    .enumerate()
    {
        let mut wanted = desired();
        (wanted["size"], wanted["region"]) = (json!(size), json!(region));
        if at == 0 {
            expect_prices(&host);
        } else {
            nothing_there(&host);
        }
        let fault = testing::read::<Hetzner>(&host, "machine", None, Some(wanted.clone())).expect_err(size);
        assert_eq!((fault.code.as_str(), fault.help), (code, Some(help)));
        assert_eq!(fault.class, "not-found", "whoever asks only whether it is there has an answer");
        nothing_there(&host);
        let refused = testing::apply::<Hetzner>(&host, "machine", "create", None, Some(wanted.clone()), None);
        assert_eq!(refused.expect_err("nothing was ordered").code, code);
        // Nor is a server deleted for one that cannot be made.
        let refused = testing::apply::<Hetzner>(&host, "machine", "replace", Some("42"), Some(wanted), None);
        assert_eq!(refused.expect_err("nothing was deleted").code, code);
    }
}

#[test]
fn an_image_that_is_not_there_is_known_in_the_plan() {
    let host = host();
    let mut wanted = desired();
    wanted["image"] = json!("ubuntu-24.4");
    nothing_there(&host);
    expect_sizes(&host);
    host.expect("GET", "/images?name=ubuntu-24.4&include_deprecated=true&page=1&per_page=50")
        .reply(200, json!({"images": []}));
    let image = |name: &str| json!({"id": 1, "name": name, "architecture": "x86"});
    host.expect("GET", "/images?type=system&architecture=x86&page=1&per_page=50")
        .reply(200, json!({"images": [image("debian-13"), image("ubuntu-22.04"), image("ubuntu-24.04")]}));
    let fault = testing::read::<Hetzner>(&host, "machine", None, Some(wanted)).expect_err("no such image");
    assert_eq!(fault.code, "hetzner::no-such-image");
    assert_eq!(fault.help.as_deref(), Some("there are: ubuntu-24.04, ubuntu-22.04, debian-13"));
}

/// An id may be one of the operator's own. The vendor judges it when the server before is gone.
#[test]
fn an_image_that_no_such_server_can_have_is_known_in_the_plan() {
    let image = |architecture: &str, disk: u64| json!({"image": {"id": 4711, "name": null, "architecture": architecture, "disk_size": disk}});
    let gone = json!({"error": {"code": "not_found", "message": "image not found", "details": null}});
    for (status, answer, expected) in [
        (200, image("x86", 80), None),
        (404, gone, Some("there is no image 4711")),
        (200, image("arm", 80), Some("made for arm")),
        (200, image("x86", 160), Some("a disk of 160 GB, and `cpx22` has 80 GB")),
    ] {
        let host = host();
        let mut wanted = desired();
        wanted["image"] = json!("4711");
        let mut sold = size("cpx22", 4.0, &[("nbg1", true)], None);
        sold["disk"] = json!(80);
        nothing_there(&host);
        host.expect("GET", "/server_types?page=1&per_page=50").reply(200, json!({"server_types": [sold]}));
        host.expect("GET", "/images/4711").reply(status, answer);
        let observed = testing::read::<Hetzner>(&host, "machine", None, Some(wanted));
        match (observed, expected) {
            (Ok(None), None) => {}
            (Err(fault), Some(expected)) => assert!(fault.message.contains(expected), "{}", fault.message),
            (observed, _) => panic!("{observed:?}"),
        }
    }
}

/// It may come back until then, and others of its places may sell it on.
#[test]
fn a_size_is_gone_only_where_its_sale_has_ended() {
    let host = host();
    let mut wanted = desired();
    nothing_there(&host);
    let sold_out = size("cpx22", 4.0, &[("nbg1", false)], Some("2024-01-01T00:00:00Z"));
    host.expect("GET", "/server_types?page=1&per_page=50").reply(200, json!({"server_types": [sold_out]}));
    expect_prices(&host);
    let fault = testing::read::<Hetzner>(&host, "machine", None, Some(wanted.clone())).expect_err("sold out");
    assert_eq!(fault.code, "hetzner::no-capacity");
    let host = self::host();
    wanted["region"].take();
    let mut partly_deprecated =
        size("cpx22", 4.0, &[("nbg1", false), ("ash", true)], Some("2023-01-01T00:00:00Z"));
    partly_deprecated["locations"][1]["deprecation"].take();
    nothing_there(&host);
    host.expect("GET", "/server_types?page=1&per_page=50")
        .reply(200, json!({"server_types": [partly_deprecated]}));
    expect_image(&host);
    testing::read::<Hetzner>(&host, "machine", None, Some(wanted)).expect("ash has it");
    assert!(!host.logged().iter().any(|line| line.contains("sells")), "{:?}", host.logged());
}

/// The vendor has the address in one location alone.
#[test]
fn a_server_is_ordered_where_its_address_is() {
    for regions in [json!(["hel1", "nbg1"]), Value::Null] {
        let host = host();
        let mut wanted = desired();
        wanted["region"].take();
        (wanted["regions"], wanted["primary_ipv4"]) = (regions, json!("61"));
        let mut body = order();
        body["public_net"]["ipv4"] = json!(61);
        nothing_there(&host);
        let address = json!({"id": 61, "type": "ipv4", "location": {"name": "nbg1"}});
        host.expect("GET", "/primary_ips/61").reply(200, json!({"primary_ip": address}));
        expect_sizes(&host);
        expect_image(&host);
        let made = json!({"server": server("running"), "action": action(1, "success"), "next_actions": []});
        host.expect("POST", "/servers").body(body).reply(201, made);
        host.expect("GET", "/servers/42").reply(200, json!({"server": server("running")}));
        testing::apply::<Hetzner>(&host, "machine", "create", None, Some(wanted), None).expect("made");
    }
}

#[test]
fn an_id_of_nothing_is_known_in_the_plan_and_costs_no_server() {
    for (field, path, kind) in [
        ("placement_group", "/placement_groups/61", "placement-group"),
        ("primary_ipv4", "/primary_ips/61", "primary-ip"),
        ("primary_ipv6", "/primary_ips/61", "primary-ip"),
    ] {
        let host = host();
        let mut wanted = desired();
        wanted[field] = json!("61");
        let gone = json!({"error": {"code": "not_found", "message": "not found", "details": null}});
        expect_first_observation(&host);
        host.expect("GET", path).reply(404, gone.clone());
        let fault = testing::read::<Hetzner>(&host, "machine", None, Some(wanted.clone())).expect_err(field);
        assert_eq!((fault.class.as_str(), fault.code), ("not-found", format!("hetzner::no-such-{kind}")));
        host.expect("GET", path).reply(404, gone);
        let refused = testing::apply::<Hetzner>(&host, "machine", "replace", Some("42"), Some(wanted), None);
        assert_eq!(refused.expect_err("nothing was deleted").code, format!("hetzner::no-such-{kind}"));
    }
}

#[test]
fn what_no_server_there_can_have_is_known_before_one_goes() {
    let address =
        |region: &str| json!({"primary_ip": {"id": 61, "type": "ipv4", "location": {"name": region}}});
    let network = |zone: &str, range: &str| json!({"network": {"id": 61, "subnets": [{"type": "cloud", "network_zone": zone, "ip_range": range}]}});
    for (field, path, there, code) in [
        ("primary_ipv4", "/primary_ips/61", address("nbg1"), ""),
        ("primary_ipv4", "/primary_ips/61", address("fsn1"), "hetzner::primary-ip-unfit"),
        ("primary_ipv6", "/primary_ips/61", address("nbg1"), "hetzner::primary-ip-unfit"),
        ("network", "/networks/61", network("eu-central", "10.0.0.0/24"), ""),
        ("network", "/networks/61", network("us-east", "10.0.0.0/24"), "hetzner::network-zones"),
        ("network", "/networks/61", network("eu-central", "10.42.0.0/24"), "hetzner::network-of-pods"),
    ] {
        let host = host();
        let mut wanted = desired();
        wanted[field] = json!("61");
        expect_first_observation(&host);
        host.expect("GET", path).reply(200, there);
        let observed = testing::read::<Hetzner>(&host, "machine", None, Some(wanted.clone()));
        assert_eq!(observed.err().map(|fault| fault.code).unwrap_or_default(), code, "{field}");
        if !code.is_empty() {
            let refused =
                testing::apply::<Hetzner>(&host, "machine", "replace", Some("42"), Some(wanted), None);
            assert_eq!(refused.expect_err("nothing was deleted").code, code);
        }
    }
}

/// One of honey's own may be the one that is replaced.
#[test]
fn an_address_that_somebody_elses_server_has_is_not_to_be_had() {
    for (owner, is_free) in [("honeydue-hetzner", true), ("shop-hetzner", false)] {
        let host = host();
        let mut wanted = desired();
        wanted["primary_ipv4"] = json!("61");
        let mut holder = server("running");
        holder["labels"]["honey-owner"] = json!(owner);
        expect_first_observation(&host);
        let address = json!({"id": 61, "type": "ipv4", "location": {"name": "nbg1"}, "assignee_id": 42});
        host.expect("GET", "/primary_ips/61").reply(200, json!({"primary_ip": address}));
        host.expect("GET", "/servers/42").reply(200, json!({"server": holder}));
        let observed = testing::read::<Hetzner>(&host, "machine", None, Some(wanted));
        assert_eq!(observed.is_ok(), is_free, "{owner}");
    }
}

#[test]
fn a_refusal_for_want_of_room_names_what_there_is() {
    let host = host();
    expect_first_observation(&host);
    let full = json!({"error": {"code": "resource_unavailable", "message": "error during placement", "details": null}});
    host.expect("POST", "/servers").reply(412, full);
    expect_sizes(&host);
    expect_prices(&host);
    let fault = create(&host, None).expect_err("no room");
    assert_eq!((fault.class.as_str(), fault.code.as_str()), ("quota", "hetzner::no-capacity"));
    assert_eq!(fault.vendor_code(), "resource_unavailable");
    let help = fault.help.expect("a next step");
    assert!(help.contains("hel1") && help.contains("cpx32 (2 cores, 8 GB, 10.49 EUR per month)"), "{help}");
}

#[test]
fn a_full_placement_group_is_reported_as_that() {
    let host = host();
    let mut wanted = desired();
    wanted["placement_group"] = json!("5");
    expect_first_observation(&host);
    host.expect("GET", "/placement_groups/5").reply(200, json!({"placement_group": {"id": 5}}));
    let full = json!({"error": {"code": "placement_error", "message": "the placement group is full", "details": null}});
    host.expect("POST", "/servers").reply(422, full);
    let fault = testing::apply::<Hetzner>(&host, "machine", "create", None, Some(wanted), None);
    let fault = fault.expect_err("ten are in it");
    assert_eq!((fault.class.as_str(), fault.vendor_code()), ("quota", "placement_error"));
    assert!(fault.message.ends_with("the placement group 5"), "{}", fault.message);
    assert!(fault.help.is_some_and(|help| help.contains("at most ten")), "no other size helps");
}

#[test]
fn the_next_of_a_list_is_ordered_where_there_is_no_room_for_the_first() {
    let host = host();
    let mut wanted = desired();
    wanted.as_object_mut().expect("an object").remove("size");
    wanted["sizes"] = json!(["cpx32", "cpx22"]);
    let (normal, findings) = testing::check::<Hetzner>("machine", wanted);
    assert_eq!((normal.get("size"), findings.len()), (None, 0), "{normal}");
    expect_first_observation(&host);
    let full = json!({"error": {"code": "resource_unavailable", "message": "error during placement", "details": null}});
    let mut first = order();
    first["server_type"] = json!("cpx32");
    host.expect("POST", "/servers").body(first).reply(412, full.clone());
    let made = json!({"server": server("running"), "action": action(1, "success"), "next_actions": []});
    host.expect("POST", "/servers").body(order()).reply(201, made);
    host.expect("GET", "/servers/42").reply(200, json!({"server": server("running")}));
    let made = testing::apply::<Hetzner>(&host, "machine", "create", None, Some(normal.clone()), None);
    let made = made.expect("the second one is there");
    assert_eq!(made["attributes"]["size"], "cpx22");
    assert_eq!(made["attributes"]["sizes"], normal["sizes"], "nothing is left to change");

    nothing_there(&host);
    for _ in 0..2 {
        host.expect("POST", "/servers").reply(412, full.clone());
    }
    expect_sizes(&host);
    expect_prices(&host);
    let fault = testing::apply::<Hetzner>(&host, "machine", "create", None, Some(normal), None);
    let fault = fault.expect_err("none is there");
    assert_eq!(fault.code, "hetzner::no-capacity");
    assert!(fault.message.ends_with("cpx32 in nbg1, cpx22 in nbg1"), "{}", fault.message);
}

#[test]
fn what_is_not_sold_there_or_no_more_is_passed_over_in_a_list() {
    let host = host();
    let mut wanted = desired();
    wanted.as_object_mut().expect("an object").remove("size");
    (wanted["sizes"], wanted["region"]) = (json!(["cpx32", "cx22", "cpx22"]), json!("ash"));
    let (wanted, _) = testing::check::<Hetzner>("machine", wanted);
    let sizes = json!({"server_types": [
        size("cpx32", 8.0, &[("nbg1", true)], None),
        size("cx22", 4.0, &[("ash", false)], Some("2023-01-01T00:00:00Z")),
        size("cpx22", 4.0, &[("nbg1", true), ("ash", true)], None),
    ]});
    nothing_there(&host);
    host.expect("GET", "/server_types?page=1&per_page=50").reply(200, sizes);
    expect_prices(&host);
    expect_image(&host);
    let mut body = order();
    body["location"] = json!("ash");
    let made = json!({"server": server("running"), "action": action(1, "success"), "next_actions": []});
    host.expect("POST", "/servers").body(body).reply(201, made);
    host.expect("GET", "/servers/42").reply(200, json!({"server": server("running")}));
    testing::apply::<Hetzner>(&host, "machine", "create", None, Some(wanted), None).expect("the last one");
}

/// What the plan says of another size for a server with 80 GB.
fn not_in_place(size: &str) -> Value {
    let host = host();
    let mut sizes = Vec::new();
    for (name, architecture, disk, here) in [
        ("cpx11", "x86", 40, true),
        ("cpx32", "x86", 160, true),
        ("cpx42", "x86", 320, false),
        ("cax21", "arm", 80, true),
    ] {
        let mut one = self::size(name, 8.0, &[("nbg1", here), ("hel1", true)], None);
        (one["architecture"], one["disk"]) = (json!(architecture), json!(disk));
        sizes.push(one);
    }
    let mut found = server("running");
    found["server_type"]["architecture"] = json!("x86");
    found["primary_disk_size"] = json!(80);
    host.expect("GET", "/servers/42").reply(200, json!({"server": found}));
    host.expect("GET", "/server_types?page=1&per_page=50").reply(200, json!({"server_types": sizes}));
    if size == "cpx42" {
        expect_prices(&host);
    }
    let mut wanted = desired();
    wanted["size"] = json!(size);
    let read = testing::read::<Hetzner>(&host, "machine", Some("42"), Some(wanted)).expect("read");
    let found = read.expect("there");
    assert_eq!(found["attributes"]["size"], "cpx22");
    found["outputs"]["not_in_place"].clone()
}

#[test]
fn a_plan_knows_which_size_a_server_cannot_get() {
    assert_eq!(not_in_place("cpx32"), Value::Null);
    for (size, why) in [
        ("cpx11", "a disk is never made smaller: it has 80 GB, `cpx11` would have 40 GB"),
        ("cax21", "the server is x86 and stays that, `cax21` is arm"),
        ("cpx42", "no server of type `cpx42` to give in `nbg1` now; it is to be had in hel1"),
    ] {
        let reason = not_in_place(size);
        assert!(reason.as_str().is_some_and(|reason| reason.contains(why)), "{reason}");
    }
}

#[test]
fn a_server_gets_the_next_size_of_a_list_where_the_first_is_not_to_be_had() {
    let host = host();
    let mut wanted = desired();
    wanted["size"].take();
    wanted["sizes"] = json!(["cpx42", "cpx32"]);
    host.expect("GET", "/servers/42").reply(200, json!({"server": server("off")}));
    expect_sizes(&host);
    expect_prices(&host);
    let found = testing::read::<Hetzner>(&host, "machine", Some("42"), Some(wanted.clone())).expect("read");
    assert_eq!(found.expect("there")["outputs"].get("not_in_place"), None, "the second one will do");
    host.expect("GET", "/servers/42").reply(200, json!({"server": server("off")}));
    host.expect("POST", "/servers/42/actions/change_type")
        .body(json!({"server_type": "cpx32", "upgrade_disk": true}))
        .reply(201, json!({"action": action(7, "success")}));
    let mut bigger = server("off");
    bigger["server_type"]["name"] = json!("cpx32");
    host.expect("GET", "/servers/42").reply(200, json!({"server": bigger}));
    let changed =
        testing::apply::<Hetzner>(&host, "machine", "update", Some("42"), Some(wanted.clone()), None);
    assert_eq!(
        changed.expect("changed")["attributes"]["sizes"],
        wanted["sizes"],
        "nothing is left to change"
    );
}

#[test]
fn a_size_is_changed_once_and_its_disk_grows_unless_it_is_kept() {
    for keep in [None, Some(true)] {
        let host = host();
        let mut wanted = desired();
        wanted["size"] = json!("cpx32");
        if let Some(keep) = keep {
            wanted["keep_disk"] = json!(keep);
        }
        let mut bigger = server("off");
        bigger["server_type"]["name"] = json!("cpx32");
        let update =
            || testing::apply::<Hetzner>(&host, "machine", "update", Some("42"), Some(wanted.clone()), None);
        host.expect("GET", "/servers/42").reply(200, json!({"server": server("off")}));
        host.expect("POST", "/servers/42/actions/change_type")
            .body(json!({"server_type": "cpx32", "upgrade_disk": keep.is_none()}))
            .reply(201, json!({"action": action(7, "running")}));
        host.expect("GET", "/actions?id=7").reply(200, json!({"actions": [action(7, "success")]}));
        host.expect("GET", "/servers/42").reply(200, json!({"server": bigger.clone()}));
        assert_eq!(update().expect("changed")["attributes"]["size"], "cpx32");
        host.expect("GET", "/servers/42").reply(200, json!({"server": bigger}));
        assert_eq!(update().expect("as it is")["attributes"]["size"], "cpx32");
    }
}

#[test]
fn a_server_that_runs_keeps_its_size_and_says_so() {
    let host = host();
    let mut wanted = desired();
    wanted["size"] = json!("cpx32");
    host.expect("GET", "/servers/42").reply(200, json!({"server": server("running")}));
    let refused = json!({"error": {"code": "server_not_stopped", "message": "Server must be offline for this action", "details": null}});
    host.expect("POST", "/servers/42/actions/change_type").reply(422, refused);
    let fault = testing::apply::<Hetzner>(&host, "machine", "update", Some("42"), Some(wanted), None)
        .expect_err("it runs");
    assert_eq!(fault.code, "hetzner::server-not-stopped");
}
