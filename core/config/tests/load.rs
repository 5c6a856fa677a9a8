//! Loading as a caller sees it: layers, positions, everything wrong at once.

#![allow(clippy::unwrap_used, reason = "a failed step fails the test")]

use std::path::PathBuf;

use honey_config::{LoadOptions, Loaded, Scheduled, load, schema::SecretOrigin};
use honey_model::{Diagnostic, Severity};

const SAMPLE: &str = include_str!("sample.toml");

struct Folder(tempfile::TempDir);

impl Folder {
    fn new(text: impl AsRef<[u8]>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("honey.toml"), text).unwrap();
        Self(folder)
    }

    fn options(&self) -> LoadOptions {
        let built_in =
            ["b2", "cloudflare-dns", "generic-ssh", "gitea", "hetzner", "neon", "ovh"].map(str::to_owned);
        LoadOptions { path: self.path(), built_in: Some(built_in.to_vec()), ..LoadOptions::default() }
    }

    fn path(&self) -> PathBuf {
        self.0.path().join("honey.toml")
    }
}

fn good(text: &str, adjust: impl FnOnce(&mut LoadOptions)) -> Loaded {
    let folder = Folder::new(text);
    let mut options = folder.options();
    adjust(&mut options);
    load(options).unwrap_or_else(|problems| panic!("{problems:#?}"))
}

/// What is wrong, one line each: place, code, summary, help.
fn bad(text: impl AsRef<[u8]>, adjust: impl FnOnce(&mut LoadOptions)) -> String {
    let folder = Folder::new(text);
    let mut options = folder.options();
    adjust(&mut options);
    let problems = load(options).expect_err("it should be refused");
    shown(&problems, &folder)
}

fn shown(problems: &[Diagnostic], folder: &Folder) -> String {
    let line = |problem: &Diagnostic| {
        let place = problem
            .source
            .as_ref()
            .map_or("-".to_owned(), |source| format!("{}:{}", source.line, source.column));
        let help = problem.help.as_ref().map(|help| format!(" | {help}")).unwrap_or_default();
        format!("{place} {} {}{help}", problem.code, problem.summary)
    };
    let all = problems.iter().map(line).collect::<Vec<_>>().join("\n");
    all.replace(&folder.0.path().display().to_string(), "DIR")
}

fn pairs(pairs: &[(&str, &str)]) -> Vec<(String, String)> {
    pairs.iter().map(|(a, b)| ((*a).to_owned(), (*b).to_owned())).collect()
}

/// The sample with a line put in below the line that begins with `below`.
fn with(below: &str, line: &str) -> String {
    assert!(SAMPLE.contains(below), "{below}");
    SAMPLE.replacen(below, &format!("{below}\n{line}"), 1)
}

#[test]
fn the_sample_is_accepted() {
    let loaded = good(SAMPLE, |_| {});
    assert_eq!(loaded.instance.as_deref(), Some("hetzner"));
    assert_eq!(loaded.diagnostics, vec![]);
    assert_eq!(loaded.config.cluster.servers, 3);
    assert_eq!(loaded.config.shared["database"].settings["pg_version"], 17);
}

#[test]
fn later_layers_win() {
    let text =
        format!("{SAMPLE}\n[profile.small.cluster]\nservers = 1\n[profile.small.limits]\nparallel = 2\n");
    let base = good(&text, |_| {});
    assert_eq!((base.config.cluster.servers, base.config.limits.parallel), (3, 16));
    let profile = good(&text, |options| options.profile = Some("small".into()));
    assert_eq!((profile.config.cluster.servers, profile.config.limits.parallel), (1, 2));
    let environment = good(&text, |options| {
        options.environment =
            pairs(&[("HONEY_PROFILE", "small"), ("HONEY_CLUSTER__SERVERS", "5"), ("PATH", "x")]);
    });
    assert_eq!((environment.config.cluster.servers, environment.config.limits.parallel), (5, 2));
    let flags = good(&text, |options| {
        options.profile = Some("small".into());
        options.environment = pairs(&[("HONEY_CLUSTER__SERVERS", "5")]);
        options.overrides = pairs(&[("cluster.servers", "3")]);
    });
    assert_eq!((flags.config.cluster.servers, flags.config.limits.parallel), (3, 2));
    assert_eq!(flags.sources.len(), 4);
    assert_eq!(flags.sources[1..], ["profile small", "HONEY_CLUSTER__SERVERS", "--set cluster.servers"]);
}

#[test]
fn an_instances_own_cluster_settings_lie_over_the_file_and_under_flags() {
    let text = with(
        "[instances.ovh]",
        "cluster = { firewall = { web = \"edge\" }, k3s = { version = \"v1.35.0+k3s1\" } }",
    );
    let hetzner = good(&text, |_| {});
    assert_eq!(hetzner.config.cluster.k3s.version, "v1.34.6+k3s1");
    let ovh = hetzner.for_instance("ovh").unwrap();
    assert_eq!(ovh.config.cluster.k3s.version, "v1.35.0+k3s1");
    assert_eq!(ovh.config.cluster.servers, 3);
    let flagged = good(&text, |options| {
        options.instance = Some("ovh".into());
        options.overrides = pairs(&[("cluster.k3s.version", "v1.36.0+k3s1")]);
    });
    assert_eq!(flagged.config.cluster.k3s.version, "v1.36.0+k3s1");
}

#[test]
fn variables_find_the_settings_that_are_meant() {
    let loaded = good(SAMPLE, |options| {
        options.environment = pairs(&[
            ("HONEY_CLUSTER__K3S__SECRETS_ENCRYPTION", "false"),
            ("HONEY_CLUSTER__SSH_PUBLIC_KEY", "ssh-ed25519 AAAA"),
            ("HONEY_SHARED__DATABASE__SETTINGS__PG_VERSION", "16"),
            ("HONEY_DNS__NAMES", "@, api"),
            ("HONEY_PROJECT__NAME", "17"),
            ("HONEY_LOG", "debug"),
        ]);
    });
    assert!(!loaded.config.cluster.k3s.servers.secrets_encryption);
    assert_eq!(loaded.config.cluster.ssh_public_key.as_deref(), Some("ssh-ed25519 AAAA"));
    assert_eq!(loaded.config.shared["database"].settings["pg_version"], 16);
    assert_eq!(loaded.config.dns.as_ref().unwrap().names, ["@", "api"]);
    assert_eq!(loaded.config.project.name, "17");
    assert_eq!(loaded.diagnostics, vec![]);
}

#[test]
fn a_variable_for_a_key_of_the_profile_sets_that_key() {
    let profile = "[profile.staging.stack.secrets.honeydue-secrets.data]\nLOG_LEVEL = \"info\"\n\
        [profile.staging.secrets]\nshop = { env = \"HONEY_SHOP__TOKEN\" }\n";
    let loaded = good(&format!("{SAMPLE}\n{profile}"), |options| {
        let variable = "HONEY_STACK__SECRETS__HONEYDUE_SECRETS__DATA__LOG_LEVEL";
        options.profile = Some("staging".into());
        options.environment = pairs(&[(variable, "debug"), ("HONEY_SHOP__TOKEN", "a")]);
    });
    let data = &loaded.config.stack.as_ref().unwrap().secrets["honeydue-secrets"].data;
    assert_eq!(data.keys().collect::<Vec<_>>(), ["DATABASE_URL", "LOG_LEVEL"]);
    assert_eq!(data["LOG_LEVEL"], "debug");
}

#[test]
fn a_variable_for_a_new_key_writes_it_as_its_table_does() {
    let tables = "[stack.parameters.settings]\nEMAIL_HOST = \"a\"\n\
        [stack.build.api]\ncontext = \"api\"\n";
    let loaded = good(&SAMPLE.replacen("[stack.images]", &format!("{tables}[stack.images]"), 1), |options| {
        options.environment = pairs(&[
            ("HONEY_STACK__PARAMETERS__SETTINGS__LOG_LEVEL", "debug"),
            ("HONEY_STACK__PARAMETERS__IMAGE_TAG", "v1"),
            ("HONEY_STACK__PARAMETERS__replicaCount", "2"),
            ("HONEY_STACK__BUILD__API__ARGS__GIT_SHA", "abc"),
            ("HONEY_STACK__IMAGES__MAIL_OUT", "gitea.example.com/admin/mail:v1"),
        ]);
    });
    let stack = loaded.config.stack.as_ref().unwrap();
    assert_eq!(stack.parameters["settings"]["LOG_LEVEL"], "debug");
    assert_eq!(stack.parameters["image_tag"], "v1");
    assert_eq!(stack.parameters["replicaCount"], 2);
    assert_eq!(stack.build["api"].args["GIT_SHA"], "abc");
    assert!(stack.images.contains_key("mail-out"));
}

#[test]
fn tags_that_look_like_numbers_stay_texts() {
    let given = |value: &str| {
        let loaded = good(SAMPLE, |options| options.overrides = pairs(&[("stack.parameters.tag", value)]));
        loaded.config.stack.as_ref().unwrap().parameters["tag"].clone()
    };
    for tag in ["12e5", "007", "1_000", "1.10", "0x1f", "+5", "inf"] {
        assert_eq!(given(tag), tag);
    }
    for number in ["12", "-5", "0.5", "1.0"] {
        assert!(given(number).is_number(), "{number}");
    }
    assert_eq!(given("\"12\""), "12");
    let servers = good(SAMPLE, |options| options.overrides = pairs(&[("cluster.servers", "0x3")]));
    assert_eq!(servers.config.cluster.servers, 3, "what can only be a number is one");
}

#[test]
fn a_list_is_one_without_the_quotes_that_a_shell_takes_away() {
    for list in ["traefik, servicelb", "[traefik,servicelb]", "[\"traefik\", \"servicelb\"]"] {
        let loaded = good(SAMPLE, |options| options.overrides = pairs(&[("cluster.k3s.disable", list)]));
        assert_eq!(loaded.config.cluster.k3s.servers.disable, ["traefik", "servicelb"], "{list}");
    }
}

#[test]
fn a_variable_with_one_underscore_too_few_is_pointed_out() {
    let loaded = good(SAMPLE, |options| options.environment = pairs(&[("HONEY_CLUSTER_SERVERS", "1")]));
    assert_eq!(loaded.config.cluster.servers, 3);
    assert_eq!(loaded.diagnostics[0].severity, Severity::Warning);
    assert!(loaded.diagnostics[0].help.as_ref().unwrap().contains("HONEY_CLUSTER__SERVERS"));
}

#[test]
fn shapes_are_reported_all_at_once_with_places() {
    let text = r#"version = 1
[project]
nam = "x"
[cluster]
servers = "three"
[cluster.firewall]
web = "edgee"
[instances.a]
plugin = "hetzner"
ssh = { port = 70000, usr = "root" }
machines = [{ service = "x" }, 3]
[secrets]
one = "hunter2"
two = { env = "A", file = "b" }
three = { generate = -1 }
four = {}
[values.x]
after = "y"
[bananas]
"#;
    insta::assert_snapshot!(bad(text, |_| {}));
}

#[test]
fn what_types_cannot_say_is_reported_all_at_once() {
    let text = r#"version = 1
[project]
name = "Honey_Due"
default = "hetzer"
[cluster]
servers = 4
[instances.hetzner]
plugin = "hetznr"
cluster-label = "same"
machine = { image = "${shared.nothing.id}" }
[instances.ovh]
plugin = "ovh"
cluster-label = "same"
[instances.shared]
plugin = "ovh"
[dns]
plugin = "cloudflare-dns"
zone = "Example.com."
names = ["@", "api", "api", "a b", "x.Example.com."]
ttl = 5
[shared.database]
plugin = "neon"
kind = "database"
settings = { a = ["x", { b = "${shared.databse.id}" }], c = "${oops" }
[stack]
source = "builtin:honeydue"
namespace = "honeydue"
images = { api = "https://git.example.com/a/b" }
[stack.secrets.app.data]
KEY = "${secret:reds-password} ${secret:neon.x.password} ${secret:nobody.x}"
[stack.secrets.pull]
registry = { host = "h", username = "u", password = "gitea.token" }
[stack.secrets.empty]
[secrets]
redis-password = { generate = 4 }
"neon.x" = { env = "NEON X" }
[plugins.mine]
egress = ["https://a/b"]
secrets = { token = "nope" }
[values.a]
input = "${values.b}"
after = ["c"]
"#;
    insta::assert_snapshot!(bad(text, |_| {}));
}

#[test]
fn keys_types_and_rules_are_reported_in_one_run() {
    let text = r#"version = 1
[project]
name = "Shop"
colour = "red"
[cluster]
servers = 4
k3s = { versoin = "v1.34.6+k3s1" }
[instances.a]
plugin = "hetznr"
ssh = { port = "22" }
cluster = { servers = 2, firewall = { ssh-from = ["office"] } }
[dns]
plugin = "cloudflare-dns"
zone = "example.com"
names = ["@", 3, "a b"]
[stack]
source = "stack"
namespace = "Shop"
conflicts = "ignore"
images = { api = "nope" }
[stack.secrets.app.data]
ONE = "${secret:one}"
TWO = "${secret:two}"
[secrets]
one = { fil = "one.txt" }
three = { env = "A", file = "b" }
[limits]
parallel = 0
per-host = "all"
[diagnostics]
acknowledge = ["HNY0109", "HNY019O", "hny0190", "hetzner::old"]
"#;
    insta::assert_snapshot!(bad(text, |_| {}));
}

/// Each is one mistake, whatever follows from it.
#[test]
fn what_follows_from_a_mistake_is_no_second_one() {
    let stack = "[stack]\nsource = \"s\"\nnamespace = \"n\"\n[stack.secrets.app.data]\n\
                 A = \"${secret:a}\"\nB = \"${secret:b}\"\nC = \"${secret:neon.db.password}\"\n";
    let shared = "[shared.db]\nplugin = \"neon\"\nkind = \"database\"\n";
    let secrets = "[secrets]\na = { env = \"A\" }\nb = { env = \"B\" }\n";
    let good = format!(
        "version = 1\n[project]\nname = \"shop\"\ndefault = \"main\"\n[cluster]\nservers = 1\n\
         [instances.main]\nplugin = \"hetzner\"\nmachines = [{{ size = \"cx22\" }}]\n[values.v]\ninput = \"${{shared.db.host}}\"\n\
         [dns]\nplugin = \"cloudflare-dns\"\nzone = \"example.com\"\nnames = [\"a.example.org\"]\n{stack}{shared}{secrets}"
    );
    self::good(&good, |_| {});
    let cases = [
        ("[secrets]", "[secerts]", "HNY0103"),
        ("a = { env = \"A\" }", "a = \"canary\"", "HNY0104"),
        ("a = { env = \"A\" }", "a = {}", "HNY0104"),
        ("a = { env = \"A\" }", "a = { env = 3 }", "HNY0104"),
        ("a = { env = \"A\" }", "a = { evn = \"A\" }", "HNY0103"),
        ("a = { env = \"A\" }", "a = { path = \"A\" }", "HNY0103"),
        ("a = { env = \"A\" }\n", "", "HNY0115"),
        ("[shared.db]", "[shard.db]", "HNY0103"),
        ("plugin = \"neon\"", "plugni = \"neon\"", "HNY0103"),
        ("plugin = \"neon\"", "plugin = 3", "HNY0104"),
        ("[instances.main]", "[instnces.main]", "HNY0103"),
        ("default = \"main\"", "default = 3", "HNY0104"),
        ("servers = 1", "servers = \"one\"", "HNY0104"),
        ("servers = 1", "sevrers = 1", "HNY0103"),
        ("machines = [{ size = \"cx22\" }]", "machines = 1", "HNY0104"),
        ("zone = \"example.com\"", "zone = 1", "HNY0104"),
        ("zone = \"example.com\"", "", "HNY0105"),
        ("names = [\"a.example.org\"]", "names = \"a\"", "HNY0104"),
        ("[stack.secrets.app.data]", "[stack.secrets.app.dota]", "HNY0103"),
        ("[stack.secrets.app.data]", "[stack.secrets.app.entries]", "HNY0103"),
        ("name = \"shop\"", "name = 1", "HNY0104"),
        ("version = 1", "version = 2\nnew-in-two = true", "HNY0106"),
    ];
    for (from, to, code) in cases {
        assert!(good.contains(from), "{from}");
        let found = bad(good.replacen(from, to, 1), |_| {});
        assert_eq!(found.lines().count(), 1, "{from} -> {to}:\n{found}");
        assert!(found.contains(code), "{from} -> {to}:\n{found}");
    }
    let no_table = format!("secrets = 1\n{}", good.replace(secrets, ""));
    assert_eq!(
        bad(no_table, |_| {}),
        "1:11 HNY0104 `secrets` must be a table, not a whole number",
        "what refers to it follows from it"
    );
}

#[test]
fn rules_for_the_cluster_hold_for_every_instance() {
    let text = with("[instances.ovh]", "cluster = { servers = 2, firewall = { ssh-from = [\"office\"] } }");
    let line = text.lines().position(|line| line.starts_with("cluster = { servers")).unwrap() + 1;
    for instance in ["hetzner", "ovh"] {
        let found = bad(&text, |options| options.instance = Some(instance.into()));
        let places: Vec<&str> = found.lines().map(|line| line.split(' ').next().unwrap()).collect();
        assert_eq!(places, [format!("{line}:23"), format!("{line}:51")], "{instance}:\n{found}");
    }
}

#[test]
fn a_key_of_a_kubernetes_secret_is_a_file_name() {
    let data = "[stack.secrets.honeydue-secrets.data]";
    let refused = bad(with(data, "\"conf.d/app.conf\" = \"x\""), |_| {});
    assert!(refused.contains("`conf.d/app.conf` cannot be a key"), "{refused}");
    good(&with(data, "\"tls.crt\" = \"x\""), |_| {});
}

#[test]
fn a_package_is_listed_by_its_name_alone() {
    let packages = "[cluster.host]\npackages = [\"curl\", \"Nginx\", \"libc6:i386\", \"jq=1.7\"]";
    let found = bad(with("web = \"everyone\"", packages), |_| {});
    let named: Vec<&str> = found.lines().filter_map(|line| line.split('`').nth(1)).collect();
    assert_eq!(named, ["Nginx", "libc6:i386", "jq=1.7"], "{found}");
}

#[test]
fn a_lease_leaves_time_to_ask_is_not_for_ever_and_names_its_image_by_digest() {
    for (seconds, fits) in [(29, false), (30, true), (3600, true), (3601, false)] {
        let text = with("[stack]", &format!("lease = {{ seconds = {seconds} }}"));
        if fits {
            good(&text, |_| {});
        } else {
            assert!(bad(&text, |_| {}).contains("HNY0113 `stack.lease.seconds`"), "{seconds}");
        }
    }
    let named = |image: &str| with("[stack]", &format!("lease = {{ image = \"{image}\" }}"));
    good(&named(&format!("r.example/lease@sha256:{}", "a".repeat(64))), |_| {});
    assert!(bad(named("r.example/lease:1"), |_| {}).contains("HNY0119 `r.example/lease:1` has no digest"));
    assert!(bad(named("r.example/lease@sha256:a"), |_| {}).contains("is not an image reference"));
}

#[test]
fn after_a_cutover_something_is_watched_and_not_for_ever() {
    let page = "[[verify.http]]\nurl = \"https://myhoneydue.com/\"\n";
    good(&format!("{SAMPLE}\n[cutover]\nwatch-seconds = 3600\nreturn = true\n{page}"), |_| {});
    let found = bad(format!("{SAMPLE}\n[cutover]\nwatch-seconds = 3601\n{page}"), |_| {});
    assert!(found.contains("HNY0113 `cutover.watch-seconds`"), "{found}");
    for setting in ["watch-seconds = 60", "return = true"] {
        let found = bad(format!("{SAMPLE}\n[cutover]\n{setting}\n"), |_| {});
        assert!(found.contains("HNY0105 there is nothing to watch"), "{setting}: {found}");
    }
}

#[test]
fn an_address_that_nobody_could_ask_is_no_check() {
    for (check, refused) in [
        (
            "[[verify.http]]\nurl = \"api.example.com/health\"",
            "HNY0119 nobody can ask `api.example.com/health`",
        ),
        ("[[verify.tcp]]\naddress = \"smtp.example.com\"", "HNY0119 nobody can ask `smtp.example.com`"),
        ("[cutover]\nqueue-url = \"/jobs\"", "HNY0119 nobody can ask `/jobs`"),
    ] {
        let found = bad(format!("{SAMPLE}\n{check}\n"), |_| {});
        assert!(found.contains(refused), "{found}");
    }
}

#[test]
fn a_certificate_is_one_and_for_names_that_are_served() {
    let acme = "acme = { email = \"ops@example.com\", dns01 = { webhook = {} } }";
    for fits in ["edge-certificate = true\nstrict = true", acme, "secret = \"mine\""] {
        assert!(good(&format!("{SAMPLE}\n[tls]\n{fits}\n"), |_| {}).config.tls.is_some());
    }
    let both = bad(format!("{SAMPLE}\n[tls]\nedge-certificate = true\n{acme}\n"), |_| {});
    assert!(both.contains("HNY0104 `[tls]` wants two certificates"), "{both}");
    let straight = SAMPLE.replace("proxied = true", "proxied = false");
    let straight = bad(format!("{straight}\n[tls]\nstrict = true\n"), |_| {});
    assert!(straight.contains("HNY0104 `tls.strict` is about the DNS vendor's edge"), "{straight}");
    let nothing = bad("version = 1\n[project]\nname = \"x\"\n[tls]\nstrict = true\n", |_| {});
    assert!(nothing.contains("there is no [dns]"), "{nothing}");
}

#[test]
fn no_edge_takes_valid_certificates_alone_where_they_are_for_tests() {
    let of = |strict: bool, server: &str| {
        let acme =
            format!("email = \"ops@example.com\"\nserver = \"{server}\"\ndns01 = {{ webhook = {{}} }}");
        format!("{SAMPLE}\n[tls]\nstrict = {strict}\n[tls.acme]\n{acme}\n")
    };
    let tests =
        ["https://acme-staging-v02.api.example.org/directory", "https://api.test4.example/acme/directory"];
    for server in tests {
        let found = bad(of(true, server), |_| {});
        assert!(found.contains("HNY0104 nobody trusts certificates of") && found.contains(server), "{found}");
        good(&of(false, server), |_| {});
    }
    good(&of(true, "https://acme.latest.example.org/staging"), |_| {});
}

#[test]
fn a_secret_that_is_used_at_several_places_is_missing_once() {
    let text = "version = 1\n[project]\nname = \"x\"\n[values.a]\ninput = [\"${secret:gone}\", \"${secret:gone}\"]\n\
                [values.b]\ninput = \"${secret:gone}\"\n";
    let found = bad(text, |_| {});
    assert_eq!(
        found,
        "5:10 HNY0115 there is no secret `gone` | add it under [secrets]; the same at `values.a.input[1]`, `values.b.input`"
    );
}

#[test]
fn an_address_or_a_token_in_the_place_of_its_secret_is_not_shown() {
    for secret in ["https://chat.example/T0KEN", "9b1f0c7d3a5e48261c0d9e7f5b3a18246c0e9d7f"] {
        let text = format!("version = 1\n[project]\nname = \"a\"\n[notify]\nwebhook = \"{secret}\"\n");
        let found = bad(text, |_| {});
        assert!(found.contains("HNY0115") && !found.contains(secret), "{found}");
    }
}

#[test]
fn a_byte_order_mark_and_windows_line_ends_move_no_place() {
    let text = "version = 1\n[project]\nname = \"Grün\" # ünter\n[cluster]\nservrs = 3\nhost = { swap = 4, x = 1 }\n";
    let plain = bad(text, |_| {});
    let windows = text.replace('\n', "\r\n");
    for other in [windows.clone(), format!("\u{feff}{text}"), format!("\u{feff}{windows}")] {
        assert_eq!(bad(&other, |_| {}), plain);
    }
    let syntax = "version = 1\r\n[project]\r\nname = x\r\n";
    assert!(bad(syntax, |_| {}).starts_with("3:8 "), "{}", bad(syntax, |_| {}));
    assert!(bad("\u{feff}x = 99999999999999999999\n", |_| {}).starts_with("1:5 "));
}

#[test]
fn windows_line_ends_of_the_file_get_into_no_text() {
    let values = "[values.a]\ninput = \"\"\"\n#!/bin/sh\nexec a\n\"\"\"\n[values.b]\ninput = '''\none\ntwo'''\n\
                  [values.c]\ninput = \"asked\\r\\nfor\"\n";
    let text = format!("{SAMPLE}\n{values}").replace('\n', "\r\n");
    let loaded = good(&text, |_| {});
    let input = |name: &str| loaded.config.values[name].input.clone();
    assert_eq!([input("a"), input("b")], ["#!/bin/sh\nexec a\n", "one\ntwo"]);
    assert_eq!(input("c"), "asked\r\nfor", "what is written out stays");
}

#[test]
fn secrets_have_exactly_one_source() {
    let loaded = good(&with("[secrets]", "cert = { file = \"c.der\", raw = true }"), |_| {});
    let cert = &loaded.config.secrets["cert"];
    assert_eq!((cert.origin(), cert.raw), (Some(SecretOrigin::File("c.der")), true));
    let written = serde_json::to_string(&loaded.config.secrets["hcloud-token"]).unwrap();
    assert_eq!(written, r#"{"env":"HCLOUD_TOKEN"}"#);
    let found = bad(with("[secrets]", "made = { generate = 32, raw = true }"), |_| {});
    assert!(found.contains("HNY0112"), "{found}");
}

/// The sample with clusters that look after standbys, and with this state.
fn scheduled(state: &str) -> String {
    let secrets = ["chat", "own", "theirs", "user", "password"];
    let secrets = secrets.map(|name| format!("{name} = {{ env = \"{name}\" }}")).join("\n");
    let notify = "[notify]\nwebhook = \"chat\"\n[notify.schedule]\ncron = \"@hourly\"\nimage = \"r.io/honey:1\"\nkey = \"theirs\"\n";
    format!("{}\n{notify}{state}", with("[secrets]", &secrets))
}

const BUCKET: &str = "[state.bucket]\nname = \"acme\"\nendpoint = \"https://s3.example.com\"\naccess-key = \"user\"\n\
    secret-key = \"password\"\n[state.keys]\nrecipients = [\"age1ann\", \"age1clusters\"]\nown = \"own\"\n";

#[test]
fn clusters_look_after_standbys_with_as_little_as_that_takes() {
    let whole = good(&scheduled(BUCKET), |_| {}).config;
    let Scheduled { text, variables } = Scheduled::of(&whole).unwrap();
    let variables: Vec<(&str, &str)> = variables.iter().map(|(name, of)| (*name, of.as_str())).collect();
    let expected =
        [("ACCESS_KEY", "user"), ("SECRET_KEY", "password"), ("STATE_KEY", "theirs"), ("WEBHOOK", "chat")];
    assert_eq!(variables, expected, "and no operator's own key");
    let part = good(&text, |_| {}).config;
    assert_eq!(part.instances.keys().collect::<Vec<_>>(), ["hetzner", "ovh"]);
    assert_eq!(part.project.name, whole.project.name);
    assert_eq!(part.state.keys.as_ref().unwrap().recipients.len(), 2);
    let (bucket, named) = (part.state.bucket.as_ref().unwrap(), |name: &str| part.secrets[name].env.clone());
    assert_eq!((bucket.name.as_str(), bucket.prefix.as_deref()), ("acme", Some("honeydue")));
    assert_eq!(named(&bucket.access_key).as_deref(), Some("ACCESS_KEY"));
    assert_eq!(named(&part.notify.as_ref().unwrap().webhook).as_deref(), Some("WEBHOOK"));
    assert_eq!((part.secrets.len(), part.plugins.len(), part.shared.len()), (4, 0, 0));
    assert!(Scheduled::of(&good(SAMPLE, |_| {}).config).is_none());
}

#[test]
fn clusters_cannot_read_what_one_computer_has() {
    let found = bad(scheduled(""), |_| {});
    assert!(found.contains("HNY0893") && found.contains("a folder of this computer"), "{found}");
    assert!(found.contains("honey state move"), "{found}");
    let found = bad(scheduled(BUCKET).replace("key = \"theirs\"", "key = \"own\""), |_| {});
    assert!(found.contains("HNY0893") && found.contains("an operator's own"), "{found}");
}

#[test]
fn an_account_of_a_registry_is_whole_or_none() {
    let with = |account: &str| with("[registries.gitea]", account);
    let loaded = good(&with("username = \"admin\"\npassword = \"gitea.honeydue-pull\""), |_| {});
    assert_eq!(loaded.config.registries["gitea"].account(), Some(("admin", "gitea.honeydue-pull")));
    assert_eq!(good(SAMPLE, |_| {}).config.registries["gitea"].account(), None);
    for (account, word) in [
        ("username = \"admin\"", "lacks `password`"),
        ("password = \"secret-key\"", "lacks `username`"),
        ("username = \"admin\"\npassword = \"secret-kye\"", "did you mean `secret-key`?"),
    ] {
        let found = bad(with(account), |_| {});
        assert!(found.lines().count() == 1 && found.contains(word), "{found}");
    }
}

#[test]
fn a_source_that_could_never_give_a_secret_is_refused() {
    let keys = "[state.keys]\nrecipients = []\nown = \"own\"\n";
    let text = |source: &str| with("[secrets]", &format!("own = {{ env = \"OWN\" }}\nit = {source}")) + keys;
    for (source, origin) in [
        ("{ command = [\"op\", \"read\", \"op://a/b c\"] }", "op"),
        ("{ age = \"secrets.age\", entry = \"SMTP\" }", "secrets.age"),
        ("{ cluster = \"shop/app/SMTP\" }", "shop/app/SMTP"),
    ] {
        let loaded = good(&text(source), |_| {});
        let found = match loaded.config.secrets["it"].origin().unwrap() {
            SecretOrigin::Command(command) => command[0].clone(),
            SecretOrigin::Age(text) | SecretOrigin::Cluster(text) => text.to_owned(),
            other => panic!("{other:?}"),
        };
        assert_eq!(found, origin);
    }
    for (source, code) in [
        ("{ command = \"op read x\" }", "HNY0104"),
        ("{ command = [\"op read x\"] }", "HNY0119"),
        ("{ command = [] }", "HNY0119"),
        ("{ cluster = \"app/SMTP\" }", "HNY0119"),
        ("{ file = \"a\", entry = \"SMTP\" }", "HNY0104"),
        ("{ env = \"A\", command = [\"op\"] }", "HNY0104"),
    ] {
        let found = bad(text(source), |_| {});
        assert!(found.lines().count() == 1 && found.contains(code), "{source}: {found}");
    }
    let sealed = "it = { age = \"secrets.age\" }";
    assert!(bad(with("[secrets]", sealed), |_| {}).contains("`[state.keys]` names no key"));
    let itself = text("{ age = \"secrets.age\" }").replace("own = \"own\"", "own = \"it\"");
    assert!(bad(itself, |_| {}).contains("has to open itself"));
}

#[test]
fn a_variable_with_a_secret_is_no_setting_whatever_it_is_called() {
    let secrets = "own = { env = \"HONEY_STATE_KEY\" }\nshop = { env = \"HONEY_SHOP__TOKEN\" }";
    let loaded = good(&with("[secrets]", secrets), |options| {
        let variables = [("HONEY_STATE_KEY", "a"), ("HONEY_SHOP__TOKEN", "b"), ("HONEY_VERSION", "0.3.0")];
        options.environment = pairs(&variables);
    });
    assert_eq!(loaded.diagnostics, vec![]);
}

#[test]
fn warnings_can_be_acknowledged_and_errors_cannot() {
    let variables = pairs(&[("HONEY_CLUSTER_SERVERS", "1")]);
    let acknowledged = format!("{SAMPLE}\n[diagnostics]\nacknowledge = [\"HNY0107\"]\n");
    let loaded = good(&acknowledged, |options| options.environment.clone_from(&variables));
    assert_eq!(loaded.diagnostics, vec![]);
    let variables = pairs(&[("HONEY_CLUSTER_SERVERS", "1"), ("HONEY___X", "1")]);
    let found = bad(&acknowledged, |options| options.environment.clone_from(&variables));
    assert_eq!(found.matches("HNY0107").count(), 1, "the error of that code stays: {found}");
}

#[test]
fn overrides_are_named_not_the_file() {
    let found = bad(SAMPLE, |options| {
        options.environment =
            pairs(&[("HONEY_CLUSTER__SERVERS", "many"), ("HONEY_CLUSTER__SERVRS", "3"), ("HONEY___X", "1")]);
        options.overrides = pairs(&[("limits.parallel", "all"), ("a b", "1"), ("dns.proxied", "yes")]);
    });
    insta::assert_snapshot!(found);
}

#[test]
fn settings_of_k3s_servers_are_keys_of_its_table() {
    let text = with("[cluster.k3s]", "secrets-encryption = false\ndisable = [\"traefik\"]");
    let config = good(&text, |_| {}).config;
    let servers = &config.cluster.k3s.servers;
    assert!(!servers.secrets_encryption && servers.disable == ["traefik"], "{servers:?}");
    let found = bad(with("[cluster.k3s]", "flannel-backnd = \"vxlan\""), |_| {});
    assert!(found.contains("9:1 HNY0103 unknown key `flannel-backnd` in `cluster.k3s`"), "{found}");
    let found = bad(with("[cluster.k3s]", "disable = 1"), |_| {});
    assert!(found.contains("9:11 HNY0104 `cluster.k3s.disable` must be a list"), "{found}");
}

#[test]
fn what_k3s_does_not_have_is_refused_before_a_machine_is_bought() {
    let found = bad(with("[cluster.k3s]", "flannel-backend = \"wireguard\""), |_| {});
    assert!(found.contains("9:19 HNY0119 k3s has no flannel backend `wireguard`"), "{found}");
    assert!(found.contains("wireguard-native"), "{found}");
    let found = bad(SAMPLE.replace("v1.34.6+k3s1", "v1.34.6"), |_| {});
    assert!(found.contains("9:11 HNY0119 `v1.34.6` is no release of k3s"), "{found}");
    let text = with("[instances.ovh]", "cluster = { k3s = { version = \"stable\" } }");
    assert!(
        bad(&text, |_| {}).contains("`stable` is no release of k3s"),
        "also of an instance that is not chosen"
    );
}

#[test]
fn profiles_are_checked_chosen_or_not() {
    let text = format!("{SAMPLE}\n[profile.small.cluster]\nservrs = 1\n");
    assert_eq!(
        bad(&text, |_| {}),
        format!(
            "{}:1 HNY0103 unknown key `servrs` in `profile.small.cluster` | did you mean `servers`?",
            text.lines().count()
        )
    );
    let chosen = format!("{SAMPLE}\n[profile.small.cluster]\nservers = 2\n");
    let found = bad(&chosen, |options| options.profile = Some("small".into()));
    assert!(found.starts_with(&format!("{}:11 HNY0113", chosen.lines().count())), "{found}");
    let found = bad(&chosen, |options| options.profile = Some("smal".into()));
    assert_eq!(found, "- HNY0108 there is no profile `smal` | did you mean `small`?");
}

#[test]
fn an_instances_cluster_settings_are_checked_chosen_or_not() {
    let text = with("[instances.ovh]", "cluster = { servers = \"x\", k4s = {} }");
    let line = text.lines().position(|line| line.starts_with("cluster =")).unwrap() + 1;
    let found = bad(&text, |_| {});
    assert!(found.contains(&format!("{line}:23 HNY0104 `instances.ovh.cluster.servers`")), "{found}");
    assert!(found.contains("unknown key `k4s`"), "{found}");
    let chosen = bad(&text, |options| options.instance = Some("ovh".into()));
    assert!(chosen.contains(&format!("{line}:23 HNY0104")), "{chosen}");
    assert_eq!(chosen.lines().count(), 2, "each is told once:\n{chosen}");
}

#[test]
fn broken_files_are_positioned() {
    let cases: [(&str, &[u8]); 8] = [
        ("no closing quote", b"version = 1\n[project]\nname = \"x\n"),
        ("key twice", b"version = 1\nversion = 2\n"),
        ("table twice", b"[project]\nname = \"x\"\n[project]\n"),
        ("no value", b"version =\n[project]\nname = \n"),
        ("latin-1", b"version = 1\n# \xfc\n"),
        ("utf-16", b"\xff\xfev\0e\0"),
        ("empty", b""),
        ("huge number", b"version = 99999999999999999999\n"),
    ];
    let found: Vec<String> =
        cases.iter().map(|(name, text)| format!("== {name}\n{}", bad(text, |_| {}))).collect();
    insta::assert_snapshot!(found.join("\n"));
}

#[test]
fn a_byte_order_mark_does_no_harm() {
    assert_eq!(good(&format!("\u{feff}{SAMPLE}"), |_| {}).config.project.name, "honeydue");
    let found = bad("\u{feff}versio = 1", |_| {});
    assert!(found.contains("1:1 HNY0103"), "{found}");
}

#[test]
fn deep_nesting_is_refused_not_a_crash() {
    for depth in [100, 100_000] {
        let deep = format!("version = 1\n[values.x]\ninput = {}{}\n", "[".repeat(depth), "]".repeat(depth));
        assert!(bad(&deep, |_| {}).contains("HNY0102"));
    }
}

#[test]
fn a_missing_file_says_what_to_do() {
    let problems =
        load(LoadOptions { path: "/nowhere/honey.toml".into(), ..LoadOptions::default() }).unwrap_err();
    assert_eq!(problems[0].code, "HNY0101");
    assert!(problems[0].help.as_ref().unwrap().contains("honey init"));
    let folder = tempfile::tempdir().unwrap();
    let problems = load(LoadOptions { path: folder.path().into(), ..LoadOptions::default() }).unwrap_err();
    assert_eq!(problems[0].code, "HNY0101");
}

#[test]
fn secrets_in_the_wrong_place_are_not_repeated() {
    for line in ["hcloud-token = \"canary-5317\"", "hcloud-token = { env = \"canary 5317\" }"] {
        let text = SAMPLE.replace("hcloud-token = { env = \"HCLOUD_TOKEN\" }", line);
        assert!(text.contains("5317"));
        assert!(!bad(&text, |_| {}).contains("5317"));
    }
    let text = SAMPLE
        .replace("secrets = { token = \"hcloud-token\" }", "secrets = { token = \"CanaryCanary5317\" }");
    assert!(text.contains("5317"));
    assert!(!bad(&text, |_| {}).contains("5317"));
}

#[test]
fn every_code_has_a_page() {
    for code in 101..=123 {
        assert!(honey_model::codes::page(&format!("HNY0{code}")).is_some(), "HNY0{code}");
    }
}

#[test]
fn ten_thousand_values_load_and_their_errors_are_bounded() {
    let many = |count: usize, input: &str| {
        let entries: Vec<String> = (0..count).map(|n| format!("[values.v{n}]\ninput = {input}\n")).collect();
        format!("version = 1\n[project]\nname = \"x\"\n{}", entries.concat())
    };
    assert_eq!(good(&many(10_000, "\"text\""), |_| {}).config.values.len(), 10_000);
    let wrong: Vec<String> =
        (0..10_000).map(|n| format!("[values.v{n}]\ninput = \"${{values.none{n}}}\"\n")).collect();
    let found = bad(format!("version = 1\n[project]\nname = \"x\"\n{}", wrong.concat()), |_| {});
    assert_eq!(found.lines().count(), 51);
    assert!(found.ends_with("9950 more findings are not shown"), "{found}");
    let one = bad(many(10_000, "\"${values.none}\""), |_| {});
    assert_eq!(one.lines().count(), 1, "one mistake is told once: {one}");
    assert!(one.contains("the same at `values.v1.input`") && one.ends_with("and 9996 more"), "{one}");
}

proptest::proptest! {
    #![proptest_config(proptest::test_runner::Config::with_cases(200))]
    #[test]
    fn no_change_of_one_place_makes_it_panic(at in 0..SAMPLE.len(), with in "[\\[\\]{}=\".#a1\n ]{0,3}") {
        let mut text = SAMPLE.to_owned();
        text.replace_range(at..=at, &with);
        let folder = Folder::new(&text);
        if let Err(problems) = load(folder.options()) {
            for problem in problems {
                let source = problem.source.expect("everything here comes from the file");
                proptest::prop_assert!(source.offset <= text.len() && source.line <= text.lines().count() + 1);
            }
        }
    }
}
