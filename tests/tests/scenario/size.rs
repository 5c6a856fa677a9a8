//! What a machine must have, written once: the plugin's cheapest size that fits, kept from then on.

use honey_lab::{Effect, FaultRule};
use honey_tests::scene::Scene;
use serde_json::{Value, json};

/// Asks for four processors and 8 GiB.
const LARGE: &str = "cpu = 4\nmemory = \"8GiB\"\ndisk = \"75GB\"\n";
/// The size that the lab's configuration names.
const NAMED: &str = "machine = { size = \"cpx22\", image = \"ubuntu-24.04\", region = \"nbg1\" }\n";

/// The lab's project without a size, for a machine that has all this.
fn neutral(needs: &str) -> Scene {
    let scene = Scene::start();
    scene.edit(NAMED, "");
    scene.edit("\n[cluster.k3s]", &format!("\n[cluster.machine]\n{needs}\n[cluster.k3s]"));
    scene
}

/// Operations on machines.
fn machines(plan: &Value) -> Vec<&Value> {
    plan["operations"].as_array().unwrap().iter().filter(|one| one["kind"] == "machine").collect()
}

#[test]
fn the_cheapest_that_fits_is_shown_beside_the_next_and_kept() {
    let scene = neutral(LARGE);
    scene.honey(&["validate"]).done();
    scene.edit("servers = 3", "servers = 1");
    let plan = scene.honey(&["plan"]).done();
    for line in [
        "  chosen  cpx32 in fsn1  4 CPUs, 8 GiB memory, 160 GB disk   7.30 EUR per month each",
        "  next    cpx42 in fsn1  8 CPUs, 16 GiB memory, 320 GB disk  16.90 EUR per month each",
        "price: 1 x machine (cpx32): 7.30 EUR per month",
    ] {
        assert!(plan.stdout.contains(line), "{line}\n{}", plan.transcript());
    }
    scene.honey(&["plan", "--only", "machines", "-o", "machines.plan"]).done();
    scene.honey(&["apply", "machines.plan"]).done();
    let made = scene.vendor("hetzner", "GET", "/v1/servers", None);
    assert_eq!(made["servers"][0]["server_type"]["name"], "cpx32", "{made:#}");

    // Something cheaper fits by now: machines stay as they are, and nobody is asked for prices.
    scene.edit(LARGE, "cpu = 2\n");
    let before = scene.lab().call_log().answered_by("hetzner").len();
    let plan = scene.honey(&["plan", "--only", "machines", "--json"]).done().json();
    assert!(machines(&plan).is_empty(), "{plan:#}");
    let calls = scene.lab().call_log().answered_by("hetzner");
    let asked: Vec<&str> = calls[before..].iter().map(|call| call.request.target.as_str()).collect();
    assert!(!asked.iter().any(|path| path.contains("pricing") || path.contains("types")), "{asked:?}");

    // One that the configuration named for a while: what the machines have counts, not what was chosen before.
    let larger = "instances.hetzner.machine.size=cpx42";
    scene.honey(&["apply", "--yes", "--only", "machines", "--set", larger]).done();
    let plan = scene.honey(&["plan", "--only", "machines", "--json"]).done().json();
    assert!(machines(&plan).is_empty(), "{plan:#}");

    // Without the state, what runs is what counts.
    std::fs::remove_file(scene.folder().join(".honey/state.json")).unwrap();
    let plan = scene.honey(&["plan", "--only", "machines", "--json"]).done().json();
    assert!(machines(&plan).iter().all(|one| one["action"] != "replace"), "{plan:#}");
}

/// It was too small one night. Nobody asked to switch it off again.
#[test]
fn a_server_that_got_another_size_by_hand_keeps_it() {
    let scene = neutral(LARGE);
    scene.edit("servers = 3", "servers = 1");
    scene.honey(&["apply", "--yes", "--only", "machines"]).done();
    let server = || scene.vendor("hetzner", "GET", "/v1/servers", None)["servers"][0].clone();
    let id = server()["id"].clone();
    let larger = json!({"server_type": "cpx42", "upgrade_disk": false});
    for (verb, body) in [("poweroff", json!({})), ("change_type", larger), ("poweron", json!({}))] {
        scene.vendor("hetzner", "POST", &format!("/v1/servers/{id}/actions/{verb}"), Some(body));
        scene.until(verb, || server()["locked"] == false);
    }
    assert_eq!(server()["server_type"]["name"], "cpx42");
    let plan = scene.honey(&["plan", "--only", "machines", "--json"]).done().json();
    assert!(machines(&plan).is_empty(), "{plan:#}");
}

#[test]
fn a_size_that_is_named_wins_and_what_does_not_fit_is_said() {
    let scene = neutral(LARGE);
    let named = ["plan", "--json", "--set", "instances.hetzner.machine.size=cpx22"];
    let plan = scene.honey(&named).done().json();
    assert_eq!(plan["machine"], Value::Null, "{plan:#}");
    let size = |one: &&Value| one["changes"].to_string().contains("cpx22");
    assert_eq!(machines(&plan).iter().filter(|one| size(one)).count(), 3, "{plan:#}");
    let refused = scene.honey(&["plan", "--set", "cluster.machine.cpu=64"]).ends(2);
    assert!(refused.stderr.contains("the largest is cpx42 in fsn1"), "{}", refused.transcript());
    let refused = scene.honey(&["plan", "--set", "cluster.machine.memory=8"]).ends(2);
    assert!(refused.stderr.contains("HNY0186"), "{}", refused.transcript());
}

#[test]
fn a_size_is_chosen_where_the_configuration_wants_the_machines() {
    let scene = neutral(LARGE);
    scene.edit("network = true\n", "network = true\nmachine = { regions = [\"hel1\", \"nbg1\"] }\n");
    let plan = scene.honey(&["plan"]).done();
    assert!(plan.stdout.contains("chosen  cpx32 in hel1"), "{}", plan.transcript());
    scene.honey(&["apply", "--yes", "--only", "machines"]).done();
    let made = scene.vendor("hetzner", "GET", "/v1/servers", None);
    assert_eq!(made["servers"][0]["location"]["name"], "hel1", "{made:#}");
    let plan = scene.honey(&["plan", "--only", "machines", "--json"]).done().json();
    assert!(machines(&plan).is_empty(), "{plan:#}");
}

/// One word more than its name: an order at this vendor needs consent to a price.
#[test]
fn a_backup_at_another_host_needs_no_size_of_its_own() {
    let scene = neutral(LARGE);
    let own = "\n[instances.backup]\nplugin = \"ovh\"\n";
    scene.write("honey.toml", scene.read("honey.toml") + own);
    let refused = scene.honey(&["plan", "--provider", "backup"]).ends(1);
    assert!(refused.stderr.contains("accept_price"), "{}", refused.transcript());
    scene.edit(own, &format!("{own}machine = {{ order = {{ accept_price = \"10.00 EUR\" }} }}\n"));
    scene.honey(&["validate"]).done();
    let plan = scene.honey(&["plan", "--provider", "backup", "--json"]).done().json();
    assert_eq!(plan["machine"]["chosen"]["size"], "vps-2025-model1", "{plan:#}");
    assert_eq!(machines(&plan).len(), 3, "{plan:#}");
}

/// That vendor sells a larger plan as an upgrade: the price is in the plan, and no machine is made anew.
#[test]
fn a_machine_that_was_ordered_gets_a_larger_plan() {
    let scene = neutral(LARGE);
    let own =
        "\n[instances.backup]\nplugin = \"ovh\"\nmachine = { order = { accept_price = \"10.00 EUR\" } }\n";
    scene.write("honey.toml", scene.read("honey.toml") + own);
    scene.edit("servers = 3", "servers = 1");
    let machines_of_backup = ["--provider", "backup", "--only", "machines"];
    let run = |first: &[&str]| scene.honey(&[first, &machines_of_backup].concat());
    run(&["apply", "--yes"]).done();
    let before = scene.lab().event_log().created("ovh", "vps");
    scene.edit("cpu = 4\n", "cpu = 6\n");
    let plan = run(&["plan"]).done();
    for line in
        ["switched off for it", "vps-2025-model1", "price: 1 x machine (vps-2025-model2): 7.99 EUR per month"]
    {
        assert!(plan.stdout.contains(line), "{line}\n{}", plan.transcript());
    }
    let refused = run(&["plan", "--set", "instances.backup.machine.order.accept_price=1.00 EUR"]).done();
    assert!(refused.transcript().contains("more than you have accepted"), "{}", refused.transcript());
    run(&["apply", "--yes"]).done();
    run(&["plan", "--detailed-exitcode"]).done();
    assert_eq!(scene.lab().event_log().created("ovh", "vps"), before, "the same service");
    assert_eq!(scene.lab().event_log().created("ovh", "order"), 2);

    let gone = scene.honey(&["destroy", "--provider", "backup", "--plan-only", "--allow-active"]).done();
    assert!(gone.stdout.contains("the machine stays, and so does what it costs"), "{}", gone.transcript());
}

/// An order costs money: what a run that was abandoned had ordered is what the next one gets.
#[test]
fn an_order_is_not_placed_again_after_its_run_was_abandoned() {
    let scene = neutral(LARGE);
    let own =
        "\n[instances.backup]\nplugin = \"ovh\"\nmachine = { order = { accept_price = \"10.00 EUR\" } }\n";
    scene.write("honey.toml", scene.read("honey.toml") + own);
    scene.edit("servers = 3", "servers = 1");
    let machines_of_backup = ["--provider", "backup", "--only", "machines"];
    let run = |first: &[&'static str]| [first, &machines_of_backup].concat();
    let orders = || scene.lab().event_log().created("ovh", "order");
    scene.lab().inject(FaultRule::new("ovh", Effect::Slow { ms: 600_000 }).method("GET").path("/status"));
    let apply = scene.begin(&run(&["apply", "--yes"]));
    scene.until("it is ordered", || orders() == 1);
    apply.signal("INT");
    scene.lab().clear_faults();
    apply.end();
    scene.honey(&["apply", "--abandon"]).done();
    let plan = scene.honey(&run(&["plan"])).done();
    assert!(plan.stdout.contains("a run that was abandoned began it"), "{}", plan.transcript());
    scene.honey(&run(&["apply", "--yes"])).done();
    assert_eq!(orders(), 1, "ordered once");
    scene.honey(&run(&["plan", "--detailed-exitcode"])).done();
}

#[test]
fn costs_of_all_instances_stand_beside_each_other() {
    let scene = neutral(LARGE);
    let others = "\n[instances.backup]\nplugin = \"ovh\"\n\n[instances.office]\nplugin = \"generic-ssh\"\n\
        machines = [{ address = \"192.0.2.1\" }, { address = \"192.0.2.2\" }, { address = \"192.0.2.3\" }]\n\
        \n[plugins.generic-ssh]\nssh = true\n";
    scene.write("honey.toml", scene.read("honey.toml") + others);
    let (calls, objects) = (scene.lab().call_log().answered().len(), scene.lab().event_log().objects().len());
    let page = scene.honey(&["cost"]).done();
    for line in [
        "backup    3 x vps-2025-model1  4.49 EUR      13.47 EUR  the cheapest",
        "hetzner   3 x cpx32            7.30 EUR      21.90 EUR  8.43 EUR more",
        "office    3 machines                                    no price: `generic-ssh` tells none",
        "ovh       3 machines                                    no price: they exist already",
    ] {
        assert!(page.stdout.contains(line), "{line}\n{}", page.transcript());
    }
    let asked = scene.lab().call_log().answered().len() - calls;
    assert!(asked <= 16, "{asked} calls");
    assert_eq!(scene.lab().event_log().objects().len(), objects, "something was made");
    let page = scene.honey(&["cost", "--json"]).done().json();
    assert_eq!(page["instances"][1]["total"]["amount_micros"], 21_900_000, "{page:#}");
    assert_eq!(page["instances"][2]["machines"][0]["no-price"], "plugin-tells-none", "{page:#}");

    std::fs::remove_file(scene.folder().join("secrets/hetzner-token")).unwrap();
    let page = scene.honey(&["cost"]).ends(1);
    assert!(
        page.stdout.contains("not known: ") && page.stdout.contains("13.47 EUR"),
        "{}",
        page.transcript()
    );
}
