//! `image-resolver` against scripted answers.
#![allow(clippy::result_large_err, reason = "as in the plugin")]

use honey_plugin_gitea::Gitea;
use honey_registry::manifest;
use honey_sdk::{
    Fault, Value,
    capability::{ImageResolver, Resolved},
    json,
    testing::{MockHost, configure},
};

const BASE: &str = "https://git.example.com";
const IMAGE: &str = "git.example.com/admin/api:1";
const TARGET: &str = "/v2/admin/api/manifests/1";
const PASSWORD: &str = "Basic base64(admin:{{password}})";
const OCI: &str = "application/vnd.oci.image.manifest.v1+json";
const INDEX: &str = "application/vnd.oci.image.index.v1+json";

fn host(settings: Value) -> MockHost {
    let host = MockHost::new(BASE, "honeydue-hetzner", "hetzner/image/api");
    configure::<Gitea>(settings).expect("settings");
    host
}

fn resolve(host: &MockHost, reference: &str) -> Result<Resolved, Fault> {
    honey_sdk::current::<Gitea>().expect("configured").resolve(host.context(), reference)
}

fn challenge(host: &MockHost, realm: &str) {
    let header = format!(r#"Bearer realm="{realm}",service="container_registry",scope="*""#);
    let body = json!({"errors": [{"code": "UNAUTHORIZED", "message": ""}]}).to_string().into_bytes();
    host.expect("GET", "/v2/").reply_raw(401, &[("www-authenticate", &header)], body);
}

fn signed_in() -> MockHost {
    let host = host(json!({}));
    host.secret("password", "canary-password");
    challenge(&host, "https://git.example.com/v2/token");
    host.expect("GET", "/v2/token?service=container_registry&scope=%2A")
        .header("authorization", PASSWORD)
        .reply(200, json!({"token": "canary-jwt"}));
    host
}

/// Where the token of a registry is kept.
fn session(registry: &str, whom: &str) -> String {
    format!("registry.{}.{whom}", &manifest::digest(registry.as_bytes())[7..19])
}

fn bearer(whom: &str) -> String {
    format!("Bearer {{{{{}}}}}", session("git.example.com", whom))
}

/// The registry hands out a manifest; its digest.
fn hands_out(host: &MockHost, target: &str, media_type: &str, body: &[u8]) -> String {
    let digest = manifest::digest(body);
    host.expect("GET", target)
        .header("authorization", &bearer("user-admin"))
        .header("accept", manifest::ACCEPT)
        .reply_raw(200, &[("content-type", media_type), ("docker-content-digest", &digest)], body.to_vec());
    digest
}

fn head(host: &MockHost, target: &str, media_type: &str, digest: &str) {
    host.expect("HEAD", target)
        .header("authorization", &bearer("user-admin"))
        .header("accept", manifest::ACCEPT)
        .reply_raw(200, &[("content-type", media_type), ("docker-content-digest", digest)], Vec::new());
}

#[test]
fn with_a_password_an_image_takes_one_call() {
    let host = host(json!({"endpoint": BASE}));
    host.secret("password", "canary-password");
    let asked = || host.expect("GET", TARGET).header("authorization", PASSWORD);
    asked().reply_raw(200, &[("content-type", OCI)], b"x".to_vec());
    resolve(&host, IMAGE).expect("one call");
    asked().reply_raw(404, &[], Vec::new());
    assert_eq!(resolve(&host, IMAGE).expect_err("one call").code, "gitea::no-such-image");

    // What it is not good for, a token may be.
    asked().reply_raw(401, &[], Vec::new());
    challenge(&host, "https://git.example.com/v2/token");
    host.expect("GET", "/v2/token?service=container_registry&scope=%2A")
        .reply(200, json!({"token": "canary-jwt"}));
    hands_out(&host, TARGET, OCI, b"x");
    resolve(&host, IMAGE).expect("with a token");
}

/// Neither is an image gone there, nor is a page to sign in on a manifest.
#[test]
fn what_is_no_registry_says_nothing_of_images() {
    for status in [404, 302] {
        let host = host(json!({"endpoint": BASE}));
        host.secret("password", "canary-password");
        host.expect("GET", TARGET).reply_raw(status, &[("location", "/login")], Vec::new());
        host.expect("GET", "/v2/").reply_raw(404, &[], Vec::new());
        assert_eq!(resolve(&host, IMAGE).expect_err("no registry").code, "gitea::no-registry");
    }
}

#[test]
fn a_server_that_only_an_image_names_gets_no_password_unasked() {
    let host = host(json!({}));
    host.secret("password", "canary-password");
    host.expect("GET", "/v2/").reply(200, json!({}));
    host.expect("GET", TARGET).reply_raw(200, &[("content-type", OCI)], b"x".to_vec());
    resolve(&host, IMAGE).expect("its door is asked first, and it is open");
}

#[test]
fn a_tag_becomes_a_digest_and_the_sign_in_is_kept() {
    let host = signed_in();
    let digest = hands_out(&host, TARGET, OCI, b"a manifest");
    let resolved = resolve(&host, IMAGE).expect("resolved");
    assert_eq!((resolved.digest, resolved.media_type.as_str()), (digest, OCI));
    assert_eq!(host.secret_value(&session("git.example.com", "user-admin")).as_deref(), Some("canary-jwt"));
    hands_out(&host, "/v2/admin/web/manifests/2", OCI, b"a manifest");
    resolve(&host, "git.example.com/admin/web:2").expect("one call");
}

#[test]
fn accounts_of_one_name_have_a_token_of_each_registry() {
    let host = signed_in();
    hands_out(&host, TARGET, OCI, b"a manifest");
    resolve(&host, IMAGE).expect("resolved");
    let other = "https://code.example.org";
    let header = format!(r#"Bearer realm="{other}/v2/token",service="container_registry",scope="*""#);
    host.expect("GET", &format!("{other}/v2/")).reply_raw(401, &[("www-authenticate", &header)], Vec::new());
    host.expect("GET", &format!("{other}/v2/token?service=container_registry&scope=%2A"))
        .reply(200, json!({"token": "canary-other"}));
    host.expect("GET", &format!("{other}{TARGET}")).reply_raw(200, &[("content-type", OCI)], b"x".to_vec());
    resolve(&host, "code.example.org/admin/api:1").expect("resolved");
    for (registry, token) in [("git.example.com", "canary-jwt"), ("code.example.org", "canary-other")] {
        assert_eq!(host.secret_value(&session(registry, "user-admin")).as_deref(), Some(token));
    }
}

#[test]
fn an_index_tells_its_platforms() {
    let body =
        json!({"schemaVersion": 2, "manifests": [{"platform": {"os": "linux", "architecture": "amd64"}}]})
            .to_string();
    let host = signed_in();
    hands_out(&host, TARGET, INDEX, body.as_bytes());
    assert_eq!(resolve(&host, IMAGE).expect("resolved").platforms, ["linux/amd64"]);

    let other = [("content-type", INDEX), ("docker-content-digest", &*manifest::digest(b"other"))];
    host.expect("GET", TARGET).reply_raw(200, &other, body.into_bytes());
    assert_eq!(resolve(&host, IMAGE).expect_err("changed on the way").code, "gitea::digest-mismatch");
}

/// Object storage on another host, or more manifests than somebody may have for now.
#[test]
fn where_a_manifest_is_not_handed_out_its_digest_is_asked_for() {
    let digest = manifest::digest(b"a manifest");
    for (status, media_type, warnings) in [(307, INDEX, 1), (307, OCI, 0), (429, OCI, 0)] {
        let host = signed_in();
        let elsewhere = [("location", "https://objects.example.net/x")];
        host.expect("GET", TARGET).reply_raw(status, &elsewhere, Vec::new());
        head(&host, TARGET, media_type, &digest);
        let resolved = resolve(&host, IMAGE).expect("resolved");
        assert_eq!((&resolved.digest, resolved.warnings.len()), (&digest, warnings), "{status}");
        assert_eq!(resolved.platforms, [""; 0]);
    }
}

/// A manifest whose configuration is of this media type, and where the blob is.
fn image(config: &str) -> (Vec<u8>, String) {
    let blob = manifest::digest(b"a configuration");
    let config = json!({"mediaType": config, "digest": blob, "size": 1500});
    let manifest = json!({"schemaVersion": 2, "mediaType": OCI, "config": config, "layers": []});
    (manifest.to_string().into_bytes(), format!("/v2/admin/api/blobs/{blob}"))
}

#[test]
fn an_image_of_one_platform_tells_it_in_its_configuration() {
    let host = signed_in();
    let (manifest, blob) = image("application/vnd.oci.image.config.v1+json");
    hands_out(&host, TARGET, OCI, &manifest);
    host.expect("GET", &blob)
        .header("authorization", &bearer("user-admin"))
        .reply(200, json!({"architecture": "arm64", "os": "linux", "variant": "v8", "config": {}}));
    assert_eq!(resolve(&host, IMAGE).expect("resolved").platforms, ["linux/arm64/v8"]);

    // Without it the image is resolved all the same, and nobody signs in for it.
    let elsewhere = [("location", "https://objects.example.net/x")];
    for (status, body) in [(307, ""), (401, ""), (404, ""), (200, "<html>")] {
        hands_out(&host, TARGET, OCI, &manifest);
        host.expect("GET", &blob).reply_raw(status, &elsewhere, body.into());
        let resolved = resolve(&host, IMAGE).expect("resolved");
        assert_eq!((resolved.platforms.len(), resolved.warnings.len()), (0, 0), "{status}");
    }
    hands_out(&host, TARGET, OCI, &manifest);
    host.expect("GET", &blob).interrupted();
    assert_eq!(resolve(&host, IMAGE).expect("resolved").platforms, [""; 0]);

    // A chart is for no platform: nobody asks.
    let (chart, _) = image("application/vnd.cncf.helm.config.v1+json");
    hands_out(&host, TARGET, OCI, &chart);
    assert_eq!(resolve(&host, IMAGE).expect("resolved").platforms, [""; 0]);
}

#[test]
fn without_the_header_the_bytes_decide() {
    let host = signed_in();
    host.expect("GET", TARGET).reply_raw(200, &[("content-type", OCI)], b"the bytes".to_vec());
    assert_eq!(resolve(&host, IMAGE).expect("resolved").digest, manifest::digest(b"the bytes"));
}

#[test]
fn a_digest_that_no_tag_names_is_a_warning() {
    let wanted = manifest::digest(b"old");
    for (named_by_tag, warnings) in [(true, 0), (false, 1)] {
        let host = signed_in();
        hands_out(&host, &format!("/v2/admin/api/manifests/{wanted}"), OCI, b"old");
        host.expect("GET", "/v2/admin/api/tags/list?n=100")
            .reply(200, json!({"name": "admin/api", "tags": ["latest", wanted]}));
        let latest = if named_by_tag { wanted.clone() } else { manifest::digest(b"new") };
        head(&host, "/v2/admin/api/manifests/latest", OCI, &latest);
        let resolved = resolve(&host, &format!("git.example.com/admin/api@{wanted}")).expect("resolved");
        assert_eq!(resolved.warnings.len(), warnings, "{:?}", resolved.warnings);
    }
}

#[test]
fn what_is_not_there_is_said_plainly() {
    for (status, class, code) in [(404, "not-found", "gitea::no-such-image"), (401, "auth", "gitea::401")] {
        let host = signed_in();
        host.expect("GET", TARGET).reply_raw(status, &[], Vec::new());
        let fault = resolve(&host, IMAGE).expect_err("not there");
        assert_eq!((fault.class.as_str(), fault.code.as_str()), (class, code));
        assert!(fault.message.contains("admin/api"), "{}", fault.message);
    }
    let host = host(json!({}));
    assert_eq!(
        resolve(&host, "https://git.example.com/admin/api:1").expect_err("no reference").code,
        "gitea::reference"
    );
}

#[test]
fn a_token_that_ran_out_is_renewed_once() {
    let host = signed_in();
    hands_out(&host, TARGET, OCI, b"a manifest");
    resolve(&host, IMAGE).expect("resolved");
    host.expect("GET", TARGET).reply_raw(401, &[], Vec::new());
    challenge(&host, "https://git.example.com/v2/token");
    host.expect("GET", "/v2/token?service=container_registry&scope=%2A")
        .reply(200, json!({"token": "canary-jwt-2"}));
    hands_out(&host, TARGET, OCI, b"a manifest");
    resolve(&host, IMAGE).expect("resolved again");
}

#[test]
fn credentials_go_elsewhere_only_where_the_operator_granted_it() {
    for (realm, asked) in [
        ("https://evil.example.org/v2/token", true),
        ("http://git.example.com/v2/token", true),
        ("https://git.example.com@evil.org/t", false),
        ("x", false),
    ] {
        let host = host(json!({}));
        host.secret("password", "canary");
        challenge(&host, realm);
        if asked {
            host.expect("GET", &format!("{realm}?service=container_registry&scope=%2A")).denied();
        }
        let fault = resolve(&host, IMAGE).expect_err(realm);
        assert_eq!((fault.class.as_str(), fault.code.as_str()), ("forbidden", "gitea::foreign-realm"));
    }
    let host = host(json!({}));
    host.secret("password", "canary");
    challenge(&host, "https://auth.example.com/token");
    host.expect("GET", "https://auth.example.com/token?service=container_registry&scope=%2A")
        .header("authorization", PASSWORD)
        .reply(200, json!({"access_token": "canary-jwt"}));
    hands_out(&host, TARGET, OCI, b"x");
    resolve(&host, IMAGE).expect("granted");
}

/// The challenge of one repository.
fn guarded(host: &MockHost, target: &str, repository: &str) {
    let header = format!(
        r#"Bearer realm="https://git.example.com/jwt/auth",service="registry",scope="repository:{repository}:pull""#
    );
    host.expect("GET", target).reply_raw(401, &[("www-authenticate", &header)], Vec::new());
    host.expect(
        "GET",
        &format!("/jwt/auth?service=registry&scope=repository%3A{}%3Apull", repository.replace('/', "%2F")),
    )
    .header("authorization", PASSWORD)
    .reply(200, json!({"token": format!("canary-{repository}")}));
}

#[test]
fn a_registry_that_is_open_at_the_door_may_guard_each_repository() {
    let host = host(json!({}));
    host.secret("password", "canary-password");
    host.expect("GET", "/v2/").reply(200, json!({}));
    for (image, repository, version) in
        [(IMAGE, "admin/api", "1"), ("git.example.com/admin/web:2", "admin/web", "2")]
    {
        let target = format!("/v2/{repository}/manifests/{version}");
        guarded(&host, &target, repository);
        let of_repository = manifest::digest(repository.as_bytes());
        let whom = format!("user-admin-{}", &of_repository[7..19]);
        host.expect("GET", &target).header("authorization", &bearer(&whom)).reply_raw(
            200,
            &[("content-type", OCI)],
            b"x".to_vec(),
        );
        resolve(&host, image).expect("resolved");
        let kept = host.secret_value(&session("git.example.com", &whom));
        assert_eq!(kept, Some(format!("canary-{repository}")));
    }
}

#[test]
fn a_registry_is_read_without_a_password_that_is_not_there_or_not_for_it() {
    for of in [None, Some("other.example.com")] {
        let host = host(json!({"endpoint": BASE, "username": "robot", "host": of}));
        if of.is_some() {
            host.secret("password", "canary-password");
        }
        challenge(&host, "https://git.example.com/v2/token");
        host.expect("GET", "/v2/token?service=container_registry&scope=%2A")
            .reply(200, json!({"token": "anonymous"}));
        host.expect("GET", TARGET).header("authorization", &bearer("anonymous")).reply_raw(
            200,
            &[],
            b"x".to_vec(),
        );
        resolve(&host, IMAGE).expect("resolved");
    }
}
