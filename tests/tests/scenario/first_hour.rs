//! From nothing to a plan: `honey init`, `doctor` and `validate` as a new operator meets them.

use honey_tests::scene::{Ran, Scene};

/// A project of its own beside the lab's: an empty folder, the lab's vendors and tokens, its key as the operator's.
struct Newcomer<'a> {
    scene: &'a Scene,
    folder: tempfile::TempDir,
    provider: &'a str,
}

/// The lab's vendor and the tokens that the written configuration asks for.
fn variables(provider: &str) -> &'static [(&'static str, &'static str)] {
    match provider {
        "hetzner" => &[("HCLOUD_TOKEN", "token")],
        "ovh" => &[
            ("OVH_APPLICATION_KEY", "application-key"),
            ("OVH_APPLICATION_SECRET", "application-secret"),
            ("OVH_CONSUMER_KEY", "consumer-key"),
        ],
        _ => &[],
    }
}

impl<'a> Newcomer<'a> {
    fn new(scene: &'a Scene, provider: &'a str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let ssh = folder.path().join(".ssh");
        std::fs::create_dir(&ssh).unwrap();
        for (from, to) in [("lab_ed25519", "lab"), ("lab_ed25519.pub", "lab.pub")] {
            std::fs::copy(scene.folder().join(from), ssh.join(to)).unwrap();
        }
        Self { scene, folder, provider }
    }

    fn honey(&self, arguments: &[&str]) -> Ran {
        let mut command = self.scene.command(arguments);
        command.current_dir(self.folder.path()).env("HOME", self.folder.path());
        for (variable, secret) in variables(self.provider) {
            command.env(variable, self.scene.lab().secret(self.provider, secret));
        }
        Ran::of(command.output().unwrap(), arguments)
    }

    /// The same with the vendor's address in the lab: all that differs from the real one.
    fn in_the_lab(&self, arguments: &[&str]) -> Ran {
        if variables(self.provider).is_empty() {
            return self.honey(arguments);
        }
        let origin = self.scene.lab().endpoint(self.provider);
        let version = if self.provider == "ovh" { "1.0" } else { "v1" };
        let endpoint = format!("plugins.{}.settings.endpoint={origin}/{version}", self.provider);
        let egress = format!("plugins.{}.egress=[\"{origin}\"]", self.provider);
        // Machines of the lab have ssh at another port.
        let port = format!("instances.{}.ssh.port=2222", self.provider);
        self.honey(&[arguments, &["--set", &endpoint, "--set", &egress, "--set", &port]].concat())
    }

    fn read(&self, name: &str) -> String {
        std::fs::read_to_string(self.folder.path().join(name)).unwrap()
    }
}

/// The machines that the lab has from the start, as ssh reaches them.
fn machines(scene: &Scene) -> String {
    let addresses = scene.addresses("ovh").into_iter().map(|address| format!("ubuntu@{address}:2222"));
    addresses.collect::<Vec<_>>().join(",")
}

fn begins(scene: &Scene, provider: &str, machines: &str) {
    let own = Newcomer::new(scene, provider);
    let machines = if machines.is_empty() { vec![] } else { vec!["--machines", machines] };
    let written = own
        .in_the_lab(&[&["init", "--yes", "--provider", provider, "--name", "shop"], &machines[..]].concat())
        .done();
    for (variable, _) in variables(provider) {
        assert!(own.read("honey.toml").contains(variable));
        assert!(!written.stdout.contains(variable), "it is set: {}", written.transcript());
    }
    let priced = written.stdout.contains("cpx22 in fsn1") && written.stdout.contains("EUR per month");
    assert_eq!(priced, provider == "hetzner", "{}", written.transcript());
    let ignored = own.read(".gitignore");
    assert!(ignored.contains("/.honey/\n") && ignored.contains("/secrets/\n"), "{ignored}");
    own.honey(&["validate"]).done();
    let planned = own.in_the_lab(&["plan", "--json"]).done().json();
    let operations = planned["operations"].as_array().unwrap();
    let made = operations.iter().filter(|one| one["kind"] == "machine");
    assert_eq!(made.count(), 3, "{planned:#}");
    let well = own.in_the_lab(&["doctor"]).done();
    assert!(!well.stdout.contains(['✗', '!']), "{}", well.transcript());
    assert!(
        own.read("honey.toml").contains(".ssh/lab\""),
        "a key that ssh does not offer by itself is named"
    );
}

#[test]
fn a_first_configuration_is_planned_as_it_is_written_where_machines_are_made() {
    let scene = Scene::start();
    begins(&scene, "hetzner", "");
    assert_eq!(scene.lab().event_log().created("hetzner", "server"), 0, "nothing was bought");
}

#[test]
fn a_first_configuration_is_planned_as_it_is_written_where_services_exist() {
    let scene = Scene::start();
    begins(&scene, "ovh", &honey_lab_vendors::ovh::SERVICES.join(","));
}

#[test]
fn a_first_configuration_is_planned_as_it_is_written_for_machines_without_a_vendor() {
    let scene = Scene::start();
    begins(&scene, "generic-ssh", &machines(&scene));
}

#[test]
fn a_missing_key_is_named_as_that() {
    let scene = Scene::start();
    let own = Newcomer::new(&scene, "hetzner");
    std::fs::remove_dir_all(own.folder.path().join(".ssh")).unwrap();
    let written = own.in_the_lab(&["init", "--provider", "hetzner"]).done();
    assert!(written.stdout.contains("you have no ssh key"), "{}", written.transcript());
    let refused = own.in_the_lab(&["plan"]).ends(2);
    assert!(refused.stderr.contains("there is no public ssh key at"), "{}", refused.transcript());
}

/// Nothing is wrong in the lab, and nothing is changed there by looking.
#[test]
fn the_doctor_only_reads_and_finds_nothing_in_the_lab() {
    let scene = Scene::start();
    let call_log = scene.lab().call_log();
    let (before, objects) = (call_log.answered().len(), scene.lab().event_log().objects().len());
    let page = scene.honey(&["doctor", "--json"]).done().json();
    let checks = page["checks"].as_array().unwrap();
    let subjects: Vec<&str> = checks.iter().filter_map(|check| check["subject"].as_str()).collect();
    for subject in [
        "configuration",
        "honey",
        "ssh",
        "state",
        "hetzner",
        "cloudflare-dns",
        "neon",
        "b2",
        "gitea",
        "clock",
    ] {
        assert!(subjects.contains(&subject), "{subject}: {page:#}");
    }
    assert_eq!(subjects.iter().filter(|subject| subject.starts_with("ovh/machine/")).count(), 3, "{page:#}");
    assert_eq!(page["outcome"], "ok", "{page:#}");
    let calls = &call_log.answered()[before..];
    assert!(calls.len() <= 40, "{} calls: {calls:#?}", calls.len());
    assert_eq!(scene.lab().event_log().objects().len(), objects, "something was changed");
}

/// Each thing that can be wrong is found beside the others, with a step that fixes it.
#[test]
fn the_doctor_names_each_thing_that_is_wrong_and_what_to_do() {
    let scene = Scene::start();
    scene.write("secrets/hetzner-token", "wrong");
    std::fs::remove_file(scene.folder().join("secrets/neon-token")).unwrap();
    scene.edit("acknowledge = [\"HNY0681\", \"HNY0695\"]", "acknowledge = []");
    let page = scene.honey(&["doctor"]).ends(1);
    for line in [
        "✗ hetzner",
        "set it in secrets/hetzner-token (API token of one Hetzner Cloud project, with read and write permission)",
        "✗ neon",
        "→ set secrets/neon-token",
        "✓ cloudflare-dns",
        "2 failed",
    ] {
        assert!(page.stdout.contains(line), "{line}\n{}", page.transcript());
    }
}

/// What CI runs: no token, no vendor, no state.
#[test]
fn a_configuration_is_validated_without_tokens_and_without_a_network() {
    let scene = Scene::start();
    std::fs::remove_dir_all(scene.folder().join("secrets")).unwrap();
    let before = scene.lab().call_log().answered().len();
    scene.honey(&["validate"]).done();
    scene.edit("size = ", "siez = ");
    scene.edit("bucket = \"${shared.uploads.id}\"", "bucket = \"${shared.uplods.id}\"");
    let refused = scene.honey(&["validate"]).ends(2);
    assert!(refused.stderr.contains("siez") || refused.stderr.contains("uplods"), "{}", refused.transcript());
    assert_eq!(scene.lab().call_log().answered().len(), before, "somebody was asked");
    assert!(!scene.folder().join(".honey").exists());
}
