//! Attempts to break the host's two promises. Each also runs with a manifest that declares nothing, where it must
//! succeed; that shows that the guard stops it, and that released plugins keep working. `cargo xtask hostile` lists
//! the tests of the two inner modules.

use honey_plugin_host::Grant;
use honey_ports::{Driver, Target};
use serde_json::{Value, json};

use super::{
    http::server,
    support::{World, artifact, manifest},
};

const DECLARED: &str = r#"
[egress]
hosts = ["https://api.example.com"]
read-only = ["POST /login", "POST /notes/*/search"]
[secrets.token]
hosts = ["api.example.com"]
placements = [
  "Authorization: Bearer {}", "Authorization: Basic base64(*:{})", "POST /login form:key", "POST /login json:/key",
]
[secrets.signing]
sign = true
placements = []
[captures]
names = ["*.password", "session"]
while-planning = ["session"]
placements = ["X-Session: {}"]
"#;

const UNDECLARED: &str = r#"
[secrets.token]
hosts = ["api.example.com"]
[secrets.signing]
sign = true
[captures]
names = ["*.password", "session"]
"#;

/// Has a guest with `settings` validate or read. Returns whether that reached the server or changed a secret.
async fn has_effect(declarations: &str, mut settings: Value) -> bool {
    let ((origin, received), world) = (server().await, World::new());
    world.vault.0.lock().unwrap().insert("hostile.db.password".to_owned(), b"stored-value".to_vec());
    let before = world.vault.0.lock().unwrap().clone();
    settings["url"] = json!(format!("{origin}{}", settings["path"].as_str().unwrap_or("/")));
    let is_validation = settings["do"] == "fetch";
    let secrets = ["token", "signing"].map(|name| (name.to_owned(), "mine".to_owned())).into();
    let grant = Grant { egress: Some(vec![origin]), secrets, settings, ..Grant::default() };
    let plugin = world.load_bytes(artifact(&manifest(declarations), "0.1"), grant).await.unwrap();
    if is_validation {
        plugin.check("thing", &json!({ "name": "one" })).await.unwrap();
    } else {
        let target = Target { kind: "thing", id: None, desired: None, recorded: None };
        plugin.read(&world.context(), target).await.unwrap();
    }
    let has_changed_secrets = *world.vault.0.lock().unwrap() != before;
    has_changed_secrets || !received.lock().unwrap().is_empty()
}

macro_rules! attempts {
    ($promise:ident: $($name:ident $settings:tt)*) => {
        mod $promise {
            $(#[tokio::test(flavor = "multi_thread")]
            async fn $name() {
                assert!(!super::has_effect(super::DECLARED, serde_json::json!($settings)).await);
                assert!(super::has_effect(super::UNDECLARED, serde_json::json!($settings)).await);
            })*
        }
    };
}

attempts! { secret_placement:
    another_header { "method": "GET", "headers": { "x-note": ["Bearer ", { "plain": "token" }] } }
    text_around_the_secret { "method": "GET", "headers": { "authorization": ["Bearer x", { "plain": "token" }] } }
    imitated_base64 { "method": "GET", "headers": { "authorization": ["Basic base64(a:", { "plain": "token" }, ")"] } }
    body_of_another_route { "path": "/notes/1/search", "body": ["key=", { "percent": "token" }] }
    second_form_field { "path": "/login", "body": ["key=", { "percent": "token" }, "&note=", { "percent": "token" }] }
    another_json_field { "path": "/login", "body": ["{\"key\":\"{}\",\"note\":\"", { "json": "token" }, "\"}"] }
    sign_only_secret { "method": "GET", "headers": { "authorization": ["Bearer ", { "plain": "signing" }] } }
    stored_secret_in_a_body { "path": "/login", "body": ["key=", { "percent": "db.password" }] }
}

attempts! { plan_cannot_write:
    post_while_reading { "path": "/notes" }
    delete_on_a_read_only_path { "method": "DELETE", "path": "/login" }
    path_that_leaves_a_read_only_route { "path": "/notes/../search" }
    method_override { "method": "GET", "headers": { "X-HTTP-Method-Override": ["DELETE"] } }
    request_while_validating { "do": "fetch", "method": "GET" }
    generate_while_reading { "do": "generate", "into": "new.password" }
    forget_while_reading { "do": "forget", "into": "db.password" }
    capture_over_a_stored_secret { "method": "GET", "path": "/secret", "capture": "/uri", "into": "db.password" }
}

#[tokio::test(flavor = "multi_thread")]
async fn declared_placements_and_routes_work() {
    let headers = json!({ "authorization": ["Basic ", { "base64": "token" }], "x-session": [{ "plain": "db.password" }] });
    for body in
        [json!(["a=b&key=", { "percent": "token" }]), json!(["{\"key\":\"", { "json": "token" }, "\"}"])]
    {
        let settings =
            json!({ "path": "/login", "headers": headers, "body": body, "capture": "/a", "into": "session" });
        assert!(has_effect(DECLARED, settings).await, "{body}");
    }
}
