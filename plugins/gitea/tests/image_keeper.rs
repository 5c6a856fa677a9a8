//! `image-keeper` against scripted answers.
#![allow(clippy::result_large_err, reason = "as in the plugin")]

use honey_plugin_gitea::Gitea;
use honey_registry::manifest;
use honey_sdk::{
    Fault, Value,
    capability::{ImageKeeper, ImageResolver},
    json,
    testing::{MockHost, configure},
};

const REPOSITORY: &str = "git.example.com/admin/api";
const MANIFESTS: &str = "/v2/admin/api/manifests";
const OCI: &str = "application/vnd.oci.image.manifest.v1+json";

fn host() -> MockHost {
    let host = MockHost::new("https://git.example.com", "shop-shared", "shared/image/api");
    configure::<Gitea>(json!({"endpoint": "https://git.example.com"})).expect("settings");
    host
}

fn keep(host: &MockHost, digests: &[String]) -> Result<Vec<String>, Fault> {
    honey_sdk::current::<Gitea>().expect("configured").keep(host.context(), REPOSITORY, digests)
}

/// The tag that honey gives a digest.
fn kept(digest: &str) -> String {
    format!("honey-shop-shared-{}", &digest[7..31])
}

/// The registry is open to its account and has these tags behind those that are not honey's.
fn has_tags(host: &MockHost, tags: &[String]) {
    host.secret("password", "canary");
    host.expect("GET", "/v2/admin/api/tags/list?n=100&last=honey-shop-shared-")
        .reply(200, json!({"name": "admin/api", "tags": tags}));
}

#[test]
fn each_digest_that_is_needed_has_a_tag_and_no_other_one() {
    let host = host();
    let [new, old, unneeded, gone] =
        ["{\"new\": 1}", "old", "unneeded", "gone"].map(|text| manifest::digest(text.as_bytes()));
    let others = ["honey-shop-shared-shared-0123456789abcdef01234567".to_owned(), "latest".to_owned()];
    let tags: Vec<String> = [kept(&old), kept(&unneeded)].into_iter().chain(others).collect();
    has_tags(&host, &tags);
    let mut wanted = vec![new.clone(), old, gone.clone()];
    // In the order of their tags.
    wanted.sort();
    for digest in &wanted {
        let target = format!("{MANIFESTS}/{digest}");
        if *digest == gone {
            host.expect("GET", &target).reply_raw(404, &[], Vec::new());
        } else if *digest == new {
            let body = b"{\"new\": 1}".to_vec();
            host.expect("GET", &target).reply_raw(200, &[("content-type", OCI)], body);
            host.expect("PUT", &format!("{MANIFESTS}/{}", kept(&new)))
                .header("content-type", OCI)
                .body(json!({"new": 1}))
                .reply(201, Value::Null);
        }
    }
    host.expect("DELETE", &format!("{MANIFESTS}/{}", kept(&unneeded))).reply(202, Value::Null);
    assert_eq!(keep(&host, &wanted).expect("kept"), [gone]);
}

#[test]
fn a_manifest_that_was_resolved_is_fetched_again_only_to_see_whether_it_is_gone() {
    let body = b"{\"new\": 1}";
    let digest = manifest::digest(body);
    for (put, get, gone) in [(201, None, Some(0)), (404, Some(404), Some(1)), (404, Some(200), None)] {
        let host = host();
        host.secret("password", "canary");
        host.expect("GET", &format!("{MANIFESTS}/latest")).reply_raw(
            200,
            &[("content-type", OCI)],
            body.to_vec(),
        );
        let plugin = honey_sdk::current::<Gitea>().expect("configured");
        plugin.resolve(host.context(), REPOSITORY).expect("resolved");
        has_tags(&host, &[]);
        host.expect("PUT", &format!("{MANIFESTS}/{}", kept(&digest)))
            .header("content-type", OCI)
            .body(json!({"new": 1}))
            .reply_raw(put, &[], Vec::new());
        if let Some(status) = get {
            host.expect("GET", &format!("{MANIFESTS}/{digest}")).reply_raw(status, &[], Vec::new());
        }
        let found = keep(&host, std::slice::from_ref(&digest));
        assert_eq!(found.ok().map(|gone| gone.len()), gone, "{put} {get:?}");
    }
}

#[test]
fn who_may_not_push_is_told_that() {
    let host = host();
    let digest = manifest::digest(b"x");
    has_tags(&host, &[]);
    host.expect("GET", &format!("{MANIFESTS}/{digest}")).reply_raw(200, &[], b"x".to_vec());
    host.expect("PUT", &format!("{MANIFESTS}/{}", kept(&digest))).reply_raw(403, &[], Vec::new());
    assert_eq!(keep(&host, &[digest]).expect_err("refused").class, "forbidden");
}

/// Nothing is asked, and the plan says what is at risk.
#[test]
fn without_a_password_nothing_is_pushed() {
    let host = host();
    assert_eq!(keep(&host, &[manifest::digest(b"x")]).expect("nothing to do"), [""; 0]);
    host.expect("GET", "/v2/").reply(200, json!({}));
    host.expect("GET", &format!("{MANIFESTS}/latest")).reply_raw(
        200,
        &[("content-type", OCI)],
        b"x".to_vec(),
    );
    let plugin = honey_sdk::current::<Gitea>().expect("configured");
    let found = plugin.resolve(host.context(), REPOSITORY).expect("public").warnings;
    assert!(found.len() == 1 && found[0].contains("once `latest` moves on"), "{found:?}");
}

/// One call says it, however many tags there are.
#[test]
fn a_digest_that_is_kept_has_a_tag() {
    let host = host();
    let digest = manifest::digest(b"x");
    host.secret("password", "canary");
    host.expect("GET", &format!("{MANIFESTS}/{digest}")).reply_raw(
        200,
        &[("content-type", OCI)],
        b"x".to_vec(),
    );
    host.expect("GET", "/v2/admin/api/tags/list?n=100")
        .reply(200, json!({"tags": ["latest", kept(&digest)]}));
    let plugin = honey_sdk::current::<Gitea>().expect("configured");
    let found = plugin.resolve(host.context(), &format!("{REPOSITORY}@{digest}")).expect("resolved");
    assert_eq!(found.warnings, [""; 0]);
}
