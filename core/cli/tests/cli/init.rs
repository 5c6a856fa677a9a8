//! `honey init`: whatever it writes, honey reads.

use std::{
    collections::BTreeSet,
    process::{Command, Stdio},
};

use super::{GOOD, TestProject, stdout, transcript};

/// An artifact that says what it is and does nothing.
fn artifact(sections: &[(&str, &str)]) -> Vec<u8> {
    let mut component = wasm_encoder::Component::new();
    for (name, text) in sections {
        component
            .section(&wasm_encoder::CustomSection { name: (*name).into(), data: text.as_bytes().into() });
    }
    component.finish()
}

#[test]
fn init_writes_what_a_plugin_of_ones_own_says() {
    const MANIFEST: &str =
        "id = \"mine\"\nversion = \"1.0.0\"\nrole = \"provider\"\ninterface = \"0.1\"\n[secrets.token]\n";
    const INIT: &str = r#"
        about = "Mine"
        about-tokens = "made in the cellar"
        instance = "[instances.@INSTANCE@]\nplugin = \"mine\"\nmachine = { size = \"small\" }\n"
        token = [{ own = "token", name = "mine-token", variable = "MINE_TOKEN" }]
    "#;
    let place = TestProject::new();
    let sections = [("honey:interface", "0.1"), ("honey:manifest", MANIFEST), ("honey:kinds", "[]")];
    std::fs::write(place.path().join("silent.wasm"), artifact(&sections)).unwrap();
    let silent = place.run(&["init", "--provider", "./silent.wasm"]);
    assert_eq!(silent.status.code(), Some(2), "{}", transcript(&silent));
    assert!(!place.path().join("honey.toml").exists());

    let sections = [&sections[..], &[("honey:init", INIT)]].concat();
    std::fs::write(place.path().join("mine.wasm"), artifact(&sections)).unwrap();
    let output = place.run(&["init", "--provider", "./mine.wasm", "--name", "shop"]);
    assert!(
        transcript(&output).contains("set MINE_TOKEN in the environment: made in the cellar"),
        "{}",
        transcript(&output)
    );
    let path = place.path().join("honey.toml");
    let loaded = honey_config::load(honey_config::LoadOptions { path, ..Default::default() }).unwrap();
    assert_eq!(loaded.config.instances["mine"].plugin, "mine");
    assert_eq!(loaded.config.plugins["mine"].source.as_deref(), Some("mine.wasm"));
    assert_eq!(loaded.config.plugins["mine"].secrets["token"], "mine-token");
}

#[test]
fn init_takes_the_operators_public_key() {
    let place = TestProject::new();
    let home = place.path().join("home");
    std::fs::create_dir_all(home.join(".ssh")).unwrap();
    std::fs::write(home.join(".ssh/id_ed25519.pub"), "ssh-ed25519 AAAA me@here\n").unwrap();
    let output = place.command(&["init", "--name", "shop"]).env("HOME", &home).output().unwrap();
    assert_eq!(output.status.code(), Some(0));
    let path = place.path().join("honey.toml");
    let loaded = honey_config::load(honey_config::LoadOptions { path, ..Default::default() }).unwrap();
    assert_eq!(loaded.config.cluster.ssh_public_key.as_deref(), Some("ssh-ed25519 AAAA me@here"));
}

#[test]
fn init_writes_a_path_with_any_signs_so_that_honey_reads_it() {
    for folder in ["it's mine", "keys \"work\"", "keys\\new", "it's \"work\""] {
        let place = TestProject::new();
        std::fs::create_dir(place.path().join(folder)).unwrap();
        let identity = format!("{folder}/laptop");
        std::fs::write(place.path().join(&identity), "private").unwrap();
        let key = format!("{identity}.pub");
        std::fs::write(place.path().join(&key), "ssh-ed25519 AAAA \"me\"\n").unwrap();
        let output = place.run(&["init", "--name", "shop", "--provider", "hetzner", "--ssh-key", &key]);
        assert_eq!(output.status.code(), Some(0), "{}", transcript(&output));
        let path = place.path().join("honey.toml");
        let loaded = honey_config::load(honey_config::LoadOptions { path, ..Default::default() }).unwrap();
        assert_eq!(loaded.config.instances["hetzner"].ssh.identity, Some(identity));
        assert_eq!(loaded.config.cluster.ssh_public_key.as_deref(), Some("ssh-ed25519 AAAA \"me\""));
    }
}

#[test]
fn a_stack_may_lie_elsewhere_below_the_operators_home() {
    let home = TestProject::new();
    let (project, stack) = (home.path().join("infra"), home.path().join("shop/k8s"));
    std::fs::create_dir_all(&project).unwrap();
    std::fs::create_dir_all(&stack).unwrap();
    let manifests = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, namespace: shop}\n---\n\
                     apiVersion: networking.k8s.io/v1\nkind: Ingress\nmetadata: {name: a, namespace: shop}\n\
                     spec: {rules: [{host: shop.example}, {host: www.shop.example}]}\n";
    std::fs::write(stack.join("a.yaml"), manifests).unwrap();
    let run = |arguments: &[&str]| {
        home.command(arguments).current_dir(&project).env("HOME", home.path()).output().unwrap()
    };
    let written = run(&["init", "--name", "shop", "--stack", stack.to_str().unwrap()]);
    assert_eq!(written.status.code(), Some(0), "{}", transcript(&written));
    let path = project.join("honey.toml");
    let text = std::fs::read_to_string(&path).unwrap();
    let loaded = honey_config::load(honey_config::LoadOptions { path, ..Default::default() }).unwrap();
    assert_eq!(loaded.config.stack.as_ref().unwrap().source, "~/shop/k8s");
    let read = run(&["stack", "inspect", "~/shop/k8s"]);
    assert!(stdout(&read).contains("1 ConfigMap"), "{}", transcript(&read));
    // What the Ingress serves is proposed for [dns], by both.
    for proposed in [text, stdout(&read)] {
        assert!(proposed.contains("# zone = \"shop.example\"\n# names = [\"@\", \"www\"]\n"), "{proposed}");
    }
}

#[test]
fn the_images_of_a_stack_are_proposed_by_their_containers() {
    let place = TestProject::new();
    let web = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: web}\n\
               spec: {selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}}, \
               spec: {containers: [{name: web, image: 'registry.example/shop/web:1'}]}}}\n";
    std::fs::create_dir_all(place.path().join("k8s")).unwrap();
    std::fs::write(place.path().join("k8s/web.yaml"), web).unwrap();
    let written = place.run(&["init", "--name", "shop", "--stack", "k8s"]);
    assert_eq!(written.status.code(), Some(0), "{}", transcript(&written));
    let text = std::fs::read_to_string(place.path().join("honey.toml")).unwrap();
    assert!(text.contains("# [stack.images]\n# web = \"registry.example/shop/web:1\"\n"), "{text}");
}

#[test]
fn a_stack_names_the_program_that_renders_it_where_that_is_missing() {
    for (file, text, missing) in [
        ("kustomization.yaml", "resources: []\n", "this machine has no `kustomize` and no `kubectl`"),
        ("Chart.yaml", "apiVersion: v2\nname: shop\nversion: 1.0.0\n", "this machine has no `helm`"),
    ] {
        let place = TestProject::new();
        std::fs::create_dir_all(place.path().join("k8s")).unwrap();
        std::fs::write(place.path().join("k8s").join(file), text).unwrap();
        let mut command = place.command(&["init", "--name", "shop", "--stack", "k8s"]);
        let refused = command.env("PATH", place.path()).output().unwrap();
        assert!(!refused.status.success(), "{}", transcript(&refused));
        for expected in ["HNY0636", missing, "install"] {
            assert!(transcript(&refused).contains(expected), "{expected}: {}", transcript(&refused));
        }
    }
}

/// The commented suggestions must be settings that exist.
#[test]
fn what_init_suggests_is_accepted() {
    let place = TestProject::new();
    place.run(&["init", "--name", "shop"]);
    let path = place.path().join("honey.toml");
    let written = std::fs::read_to_string(&path).unwrap();
    let setting = |line: &str| {
        let bare = line.strip_prefix("# ").unwrap_or_default();
        bare.starts_with('[') && bare.ends_with(']')
            || bare.split_once(" = ").is_some_and(|(key, _)| !key.contains(' '))
    };
    let uncommented: Vec<&str> =
        written.lines().map(|line| if setting(line) { &line[2..] } else { line }).collect();
    assert!(uncommented.iter().filter(|line| line.starts_with('[')).count() > 10, "{written}");
    std::fs::write(&path, uncommented.join("\n")).unwrap();
    honey_config::load(honey_config::LoadOptions { path, ..Default::default() }).unwrap();
}

#[test]
fn a_second_configuration_of_a_folder_is_a_project_of_its_own() {
    let place = TestProject::with(GOOD);
    let written = place.run(&["init", "--config", "staging.toml"]);
    assert!(stdout(&written).contains("`honey plan --config staging.toml`"), "{}", transcript(&written));
    let path = place.path().join("staging.toml");
    let loaded = honey_config::load(honey_config::LoadOptions { path, ..Default::default() }).unwrap();
    assert!(loaded.config.project.name.ends_with("-staging"), "{}", loaded.config.project.name);
    assert_eq!(loaded.config.state.directory, ".honey-staging", "its plans change nothing of the other one");
    let ignored = std::fs::read_to_string(place.path().join(".gitignore")).unwrap();
    assert!(ignored.contains("/.honey-staging/\n"), "{ignored}");
}

#[test]
fn configurations_of_one_folder_are_different_projects_whatever_they_are_called() {
    let place = TestProject::new();
    // Longer than a project's name can be.
    let folder = place.path().join("infrastructure-and-deployment-of-our-shop");
    std::fs::create_dir(&folder).unwrap();
    let (mut names, mut states) = (BTreeSet::new(), BTreeSet::new());
    for file in ["honey.toml", "staging.toml", "прод.toml", "тест.toml"] {
        let written = place.command(&["init", "--config", file]).current_dir(&folder).output().unwrap();
        assert_eq!(written.status.code(), Some(0), "{}", transcript(&written));
        let path = folder.join(file);
        let loaded = honey_config::load(honey_config::LoadOptions { path, ..Default::default() }).unwrap();
        assert!(names.insert(loaded.config.project.name.clone()), "{file}: {names:?}");
        assert!(states.insert(loaded.config.state.directory.clone()), "{file}: {states:?}");
    }
}

#[test]
fn folders_are_different_projects_whatever_they_are_called() {
    let place = TestProject::new();
    let mut names = BTreeSet::new();
    let long = ["a", "b"].map(|end| format!("the-website-and-the-shop-of-our-customer-{end}"));
    for folder in ["shop", "Müller", "Möller", "Магазин", "Склад", long[0].as_str(), long[1].as_str()]
    {
        let deploy = place.path().join(folder).join("deploy");
        std::fs::create_dir_all(&deploy).unwrap();
        // The name is that of the configuration's folder, wherever the operator stands.
        let written =
            place.command(&["init", "--config", "../honey.toml"]).current_dir(&deploy).output().unwrap();
        assert_eq!(written.status.code(), Some(0), "{}", transcript(&written));
        let path = place.path().join(folder).join("honey.toml");
        let loaded = honey_config::load(honey_config::LoadOptions { path, ..Default::default() }).unwrap();
        assert!(names.insert(loaded.config.project.name.clone()), "{folder}: {names:?}");
    }
    assert!(names.contains("shop"), "{names:?}");
}

/// Paths of the operator's computer lead nowhere on a colleague's.
#[test]
fn a_stack_beside_the_folder_of_the_configuration_is_found_in_a_clone() {
    let place = TestProject::new();
    for folder in ["deploy", "k8s"] {
        std::fs::create_dir(place.path().join(folder)).unwrap();
    }
    let manifest = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, namespace: shop}\n";
    std::fs::write(place.path().join("k8s/a.yaml"), manifest).unwrap();
    let written = place.run(&["init", "--name", "shop", "--config", "deploy/honey.toml", "--stack", "k8s"]);
    assert_eq!(written.status.code(), Some(0), "{}", transcript(&written));
    let path = place.path().join("deploy/honey.toml");
    let loaded = honey_config::load(honey_config::LoadOptions { path, ..Default::default() }).unwrap();
    assert_eq!(loaded.config.stack.as_ref().unwrap().source, "../k8s");
}

/// Files stop growing at a limit, as on a disk that is full.
#[test]
fn init_leaves_no_half_of_a_configuration_behind() {
    let place = TestProject::new();
    let script = format!("trap '' XFSZ; ulimit -f 1; exec '{}' init", env!("CARGO_BIN_EXE_honey"));
    let mut command = Command::new("bash");
    command.args(["-c", &script]).current_dir(place.path()).env_clear().stdin(Stdio::null());
    let refused = command.output().unwrap();
    assert!(
        refused.status.code() == Some(1) && transcript(&refused).contains("HNY0906"),
        "{}",
        transcript(&refused)
    );
    assert_eq!(place.run(&["init"]).status.code(), Some(0));
}
