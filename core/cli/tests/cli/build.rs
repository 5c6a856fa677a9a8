//! `honey build`: what the operator's builder is told, and when it is told nothing.

use std::{os::unix::fs::PermissionsExt as _, process::Output};

use super::{TestProject, stdout};

const CONFIGURATION: &str = r#"
version = 1
[project]
name = "shop"
[cluster.machine]
arch = "arm64"
[stack]
source = "k8s"
namespace = "shop"
[stack.images]
api = "registry.example/shop/api:latest"
web = "registry.example:5000/shop/web"
[stack.build.api]
context = "sources"
target = "api"
args = { GO = "1.26" }
[stack.build.web]
context = "sources/web"
dockerfile = "Containerfile"
"#;

/// Writes down what it is told to do. Asked for the processor of an image, it says what stands in a file beside it.
const BUILDER: &str = r#"#!/bin/sh
case $1 in
version) exit ;;
image | inspect) read -r processor < "${0%/*}/processor" && echo "$processor"; exit ;;
esac
echo "$*" >> "${0%/*}/told"
echo progress
[ ! -e "${0%/*}/broken" ]
"#;

/// A place with sources in a repository, and a builder that writes down what it is told.
fn place() -> TestProject {
    let place = TestProject::with(CONFIGURATION);
    for folder in ["bin", "sources/web"] {
        std::fs::create_dir_all(place.path().join(folder)).unwrap();
    }
    let builder = place.path().join("bin/docker");
    std::fs::write(&builder, BUILDER).unwrap();
    std::fs::set_permissions(&builder, std::fs::Permissions::from_mode(0o755)).unwrap();
    std::fs::write(place.path().join("sources/Dockerfile"), "FROM scratch\n").unwrap();
    git(&place, &["init", "--quiet"]);
    git(&place, &["add", "."]);
    git(&place, &["commit", "--quiet", "--message", "sources"]);
    place
}

fn git(place: &TestProject, arguments: &[&str]) -> String {
    let mut command = std::process::Command::new("git");
    command.arg("-C").arg(place.path().join("sources"));
    command.args(["-c", "user.name=a", "-c", "user.email=a@example.com", "-c", "commit.gpgsign=false"]);
    let output = command.args(arguments).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    stdout(&output).trim().to_owned()
}

fn build(place: &TestProject, arguments: &[&str]) -> Output {
    let bin = place.path().join("bin");
    let path = format!("{}:{}", bin.display(), std::env::var("PATH").unwrap());
    place.command(&[&["build"], arguments].concat()).env("PATH", path).output().unwrap()
}

/// What the builder was told, with the place's own folder cut out.
fn commands(place: &TestProject) -> Vec<String> {
    let text = std::fs::read_to_string(place.path().join("bin/told")).unwrap_or_default();
    let folder = format!("{}/", place.path().canonicalize().unwrap().display());
    text.lines().map(|line| line.replace(&folder, "")).collect()
}

#[test]
fn images_are_built_for_the_clusters_processor_and_pushed_under_two_tags() {
    let place = place();
    let commit = git(&place, &["rev-parse", "--short=12", "HEAD"]);
    let output = build(&place, &["--json"]);
    assert!(output.status.success(), "{output:?}");
    let (api, web) = ("registry.example/shop/api", "registry.example:5000/shop/web");
    assert_eq!(
        commands(&place),
        [
            format!(
                "build --platform linux/arm64 --tag {api}:{commit} --tag {api}:latest --target api --build-arg GO=1.26 sources"
            ),
            format!(
                "build --platform linux/arm64 --tag {web}:{commit} --tag {web}:latest --file sources/web/Containerfile sources/web"
            ),
            format!("push {api}:{commit}"),
            format!("push {web}:{commit}"),
            format!("push {api}:latest"),
            format!("push {web}:latest"),
        ]
    );
    let document: serde_json::Value = serde_json::from_str(&stdout(&output)).unwrap();
    assert_eq!(document["images"][0]["tags"][0], format!("{api}:{commit}"));
}

#[test]
fn an_image_that_comes_out_for_another_processor_is_built_again_without_the_cache() {
    let image = "registry.example/shop/api:trial";
    let options = format!("--platform linux/arm64 --tag {image} --target api --build-arg GO=1.26 sources");
    for (processor, builds) in [("arm64\n", &["build"][..]), ("amd64\n", &["build", "build --no-cache"][..])]
    {
        let place = place();
        std::fs::write(place.path().join("bin/processor"), processor).unwrap();
        let output = build(&place, &["api", "--tag", "trial"]);
        assert!(output.status.success(), "{output:?}");
        let mut expected: Vec<String> = builds.iter().map(|command| format!("{command} {options}")).collect();
        expected.push(format!("push {image}"));
        assert_eq!(commands(&place), expected);
    }
}

#[test]
fn what_is_not_committed_needs_a_name() {
    let place = place();
    std::fs::write(place.path().join("sources/new.go"), "package main\n").unwrap();
    let refused = build(&place, &["api"]);
    assert_eq!(refused.status.code(), Some(1));
    let text = String::from_utf8(refused.stderr).unwrap();
    assert!(text.contains("HNY0690") && text.contains("new.go") && text.contains("--tag trial"), "{text}");
    assert!(commands(&place).is_empty());
    assert!(build(&place, &["api", "--tag", "trial", "--no-push"]).status.success());
    assert_eq!(commands(&place).len(), 1);
    assert!(commands(&place)[0].contains("--tag registry.example/shop/api:trial"));
    assert!(!commands(&place)[0].contains("latest"), "clusters follow that one");
}

/// As `honey build --skip-build` leaves one behind.
#[test]
fn an_image_that_is_pinned_is_built_only_under_a_name_of_its_own() {
    let place = place();
    let pinned = format!("api = \"registry.example/shop/api:7@sha256:{}\"", "a".repeat(64));
    let text = CONFIGURATION.replace("api = \"registry.example/shop/api:latest\"", &pinned);
    std::fs::write(place.path().join("honey.toml"), text).unwrap();
    let refused = build(&place, &["api"]);
    assert_eq!(refused.status.code(), Some(2));
    let text = String::from_utf8(refused.stderr).unwrap();
    assert!(text.contains("HNY0905") && commands(&place).is_empty(), "{text}");
    assert!(build(&place, &["api", "--tag", "trial"]).status.success());
    assert!(commands(&place)[0].contains("--tag registry.example/shop/api:trial"));
}

#[test]
fn a_plan_is_the_next_step_only_where_the_configuration_names_what_was_pushed() {
    let place = place();
    let aside = stdout(&build(&place, &["--tag", "trial"]));
    assert!(aside.contains("`honey build api web --skip-build --tag trial`"), "{aside}");
    assert!(!aside.contains("honey plan"), "{aside}");
    for arguments in [&["api"][..], &["api", "--tag", "latest"][..]] {
        let named = stdout(&build(&place, arguments));
        assert!(named.contains("`honey plan` shows") && !named.contains("--skip-build"), "{named}");
    }
}

#[test]
fn a_failed_build_pushes_nothing() {
    let place = place();
    std::fs::write(place.path().join("bin/broken"), "").unwrap();
    assert_eq!(build(&place, &["--tag", "trial"]).status.code(), Some(1));
    assert_eq!(commands(&place).len(), 1, "neither the next build nor a push");
    assert_eq!(build(&place, &["nothing"]).status.code(), Some(2));
}

#[test]
fn two_images_of_one_repository_keep_their_own_commits() {
    let place = place();
    let one = CONFIGURATION.replace("registry.example:5000/shop/web", "registry.example/shop/api:web");
    std::fs::write(place.path().join("honey.toml"), &one).unwrap();
    let commit = git(&place, &["rev-parse", "--short=12", "HEAD"]);
    assert!(build(&place, &["--no-push"]).status.success());
    for (line, name) in commands(&place).iter().zip(["api", "web"]) {
        assert!(line.contains(&format!("--tag registry.example/shop/api:{name}-{commit} ")), "{line}");
    }
    for same in ["api:latest", "api"] {
        std::fs::write(place.path().join("honey.toml"), one.replace("api:web", same)).unwrap();
        let refused = String::from_utf8(build(&place, &[]).stderr).unwrap();
        assert!(refused.contains("both are called"), "{refused}");
    }
}

#[test]
fn a_client_without_its_daemon_is_no_builder() {
    let place = place();
    let bin = place.path().join("bin");
    std::fs::copy(bin.join("docker"), bin.join("podman")).unwrap();
    std::fs::write(bin.join("docker"), "#!/bin/sh\nexit 1\n").unwrap();
    let output = build(&place, &["web", "--no-push"]);
    assert!(output.status.success() && commands(&place).len() == 1, "{output:?}");
}

#[test]
fn buildah_builds_where_it_is_the_only_one_or_is_asked_for() {
    let place = place();
    let bin = place.path().join("bin");
    std::fs::rename(bin.join("docker"), bin.join("buildah")).unwrap();
    // With a tag nobody asks git, so the machine has nothing else.
    let run = |more: &[&str]| {
        let arguments = [&["build", "api", "--tag", "trial"], more].concat();
        let output = place.command(&arguments).env("PATH", &bin).output().unwrap();
        assert!(output.status.success(), "{output:?}");
    };
    run(&[]);
    let image = "registry.example/shop/api:trial";
    let expected = [
        format!("build --platform linux/arm64 --tag {image} --target api --build-arg GO=1.26 sources"),
        format!("push {image}"),
    ];
    assert_eq!(commands(&place), expected);

    // A docker that works, and writes nothing down.
    std::fs::copy(bin.join("buildah"), bin.join("docker")).unwrap();
    std::fs::write(bin.join("docker"), "#!/bin/sh\n").unwrap();
    run(&[]);
    assert_eq!(commands(&place), expected, "docker goes first");
    run(&["--builder", "buildah"]);
    assert_eq!(commands(&place)[expected.len()..], expected);
}
