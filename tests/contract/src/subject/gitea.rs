//! Gitea and its registry.

use serde_json::{Value, json};

use super::{Subject, VendorError, missing_is_an_answer, never, no_failure, no_task, text};
use crate::scenario::{Ability, Act, Expect, Scenario, ScenarioStep, Secrets, few, few_but, life};

/// See the module.
pub(super) const SUBJECT: Subject = Subject {
    plugin: "gitea",
    vendor: "gitea",
    folders: &["gitea", "forgejo"],
    base: "",
    base_in_endpoint: true,
    settings: &[],
    secrets: &["password"],
    lab: honey_lab_vendors::named,
    scenarios,
    refusal,
    failure: no_failure,
    task: no_task,
    only_reads: never,
    absorbs,
    locked: (423, ""),
    limited: (
        &[("retry-after", "2")],
        r#"{"errors": [{"code": "TOOMANYREQUESTS", "message": "too many requests"}]}"#,
    ),
    arrives: &[],
};

fn refusal(body: &Value) -> Option<VendorError> {
    if body.pointer("/errors/0").is_some() {
        return Some(VendorError::new(text(body, "/errors/0/code"), text(body, "/errors/0/message")));
    }
    body.get("message")?.as_str()?;
    Some(VendorError::new("", text(body, "/message")))
}

/// A challenge at the door is answered. An image is resolved without the blob that says its platform, and tags that are
/// looked through or taken away may be gone.
fn absorbs(method: &str, path: &str, status: u16, code: &str) -> bool {
    let door = path.trim_end_matches('/') == "/v2";
    let is_searched = !path.starts_with("/v2") || method != "GET";
    door && status == 401
        || path.contains("/blobs/")
        || is_searched && missing_is_an_answer(method, path, status, code)
}

/// Somebody pushes an image that was built for one platform, on an ARM machine.
fn pushed() -> [ScenarioStep; 2] {
    let hand = |name, method, path, body| {
        ScenarioStep::new(name, Act::Hand(method, path), ("", ""), body, Expect::Done)
    };
    let config = json!({"architecture": "arm64", "os": "linux"});
    let upload = "/v2/admin/honeydue-api/blobs/uploads/?digest=sha256:d6f56bc20064075ce319ac2e6fcef5de9ea21773b0a8a4398c4405222971f9c0";
    let (_, digest) = upload.split_once('=').unwrap_or_default();
    let manifest = json!({"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "layers": [],
        "config": {"mediaType": "application/vnd.oci.image.config.v1+json", "digest": digest, "size": 37}});
    [
        hand("push the configuration", "POST", upload, config),
        hand("push the manifest", "PUT", "/v2/admin/honeydue-api/manifests/laptop", manifest),
    ]
}

fn scenarios() -> Vec<Scenario> {
    let token = |name: &str, scope: &str| json!({"name": name, "username": "admin", "scopes": [scope]});
    let image = |reference: &str| json!(format!("gitea.treytartt.com/admin/honeydue-api{reference}"));
    let resolve = |name, reference: &str, expect| {
        ScenarioStep::can(name, Ability::Resolve, "", image(reference), expect)
    };
    let keep = |name, digests: Value| {
        let given = json!({"repository": "gitea.treytartt.com/admin/honeydue-api", "digests": digests});
        ScenarioStep::can(name, Ability::Keep, "", given, Expect::Returns("", json!([])))
    };
    vec![
        Scenario {
            secrets: Secrets::All,
            name: "registry token",
            steps: life(
                "registry-token",
                "pull",
                token("honeydue-pull", "read:package"),
                None,
                Some(token("honeydue-pull", "write:package")),
            ),
            fewest: vec![
                few("look for", 1, "the API reads no single token: a list"),
                few("create", 2, "a list of the account's tokens, the order"),
                few("read", 1, "the API reads no single token: a list"),
                few_but(
                    "found again",
                    1,
                    1,
                    "a list by name, a list by id: the API reads no single token; the first would do, a change looks again directly before",
                ),
                few("nothing to do", 1, "the API reads no single token: a list"),
                few("replace", 4, "a list for the name of the secret, the delete, a list, the order"),
                few("import", 1, "the API reads no single token: a list"),
                few("delete", 2, "a list for the name of the secret that goes with it, the delete"),
                few("delete what is gone", 1, "the API reads no single token: a list"),
                few("gone", 1, "the API reads no single token: a list"),
            ],
        },
        Scenario {
            secrets: Secrets::All,
            name: "image",
            steps: vec![
                resolve(
                    "tag",
                    ":latest",
                    Expect::Returns("/platforms", json!(["linux/amd64", "linux/arm64"])),
                ),
                ScenarioStep::can(
                    "digest",
                    Ability::Resolve,
                    "",
                    json!("gitea.treytartt.com/admin/honeydue-api@@tag#digest"),
                    Expect::Returns("/warnings", json!([])),
                ),
                resolve("no such tag", ":nope", Expect::Refused("gitea::no-such-image")),
            ],
            fewest: vec![
                few("tag", 1, "the index, which has the digest and the platforms"),
                few(
                    "digest",
                    5,
                    "the index by its digest, the list of tags, and a look at each tag until one names it",
                ),
                few("no such tag", 1, "the tag's manifest"),
            ],
        },
        Scenario {
            secrets: Secrets::All,
            name: "image of one platform",
            steps: pushed()
                .into_iter()
                .chain([resolve(
                    "platform",
                    ":laptop",
                    Expect::Returns("/platforms", json!(["linux/arm64"])),
                )])
                .collect(),
            fewest: vec![few("platform", 2, "the manifest, the configuration that it names")],
        },
        Scenario {
            secrets: Secrets::All,
            name: "image that stays",
            steps: vec![
                resolve("tag", ":latest", Expect::Done),
                keep("keep", json!(["@tag#digest"])),
                keep("let go", json!([])),
            ],
            fewest: vec![
                few("tag", 1, "the index"),
                few("keep", 2, "the tags that are there, the manifest of before with a tag of its own"),
                few("let go", 2, "the tags that are there, the end of one"),
            ],
        },
        Scenario {
            secrets: Secrets::Without("password"),
            name: "image without a password",
            steps: vec![resolve("private", ":latest", Expect::Refused("gitea::unauthorized"))],
            fewest: vec![few("private", 3, "the challenge, its token, the tag's manifest")],
        },
    ]
}
