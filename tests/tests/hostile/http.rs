//! Tests that a hostile guest gets only the HTTP access and secrets that it is granted, and never sees a secret's
//! value.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering},
    },
};

use axum::{Router, body::Bytes, extract::State, http::HeaderMap, response::IntoResponse};
use honey_plugin_host::{Grant, Plugin};
use honey_ports::{Driver, Target};
use serde_json::{Value, json};

use super::support::{CANARY, World, artifact, manifest};

/// Requests that reached the server.
pub(super) type Calls = Arc<Mutex<Vec<(String, HeaderMap, Bytes)>>>;

/// Starts a server whose response depends on the path.
pub(super) async fn server() -> (String, Calls) {
    let received = Calls::default();
    let failures = Arc::new(AtomicUsize::new(0));
    let handler = move |State(received): State<Calls>,
                        uri: axum::http::Uri,
                        headers: HeaderMap,
                        body: Bytes| {
        let failures = failures.clone();
        async move {
            received.lock().unwrap().push((uri.path().to_owned(), headers.clone(), body.clone()));
            let header = |name: &str| {
                headers.get(name).map(|value| value.to_str().unwrap().to_owned()).unwrap_or_default()
            };
            match uri.path() {
                "/echo" => {
                    let echo = json!({"auth": header("authorization"), "basic": header("x-basic"), "body": String::from_utf8_lossy(&body)});
                    ([("x-echo", header("authorization"))], echo.to_string()).into_response()
                }
                "/redirect" => (axum::http::StatusCode::FOUND, [("location", "http://127.0.0.1:1/elsewhere")]).into_response(),
                "/secret" => json!({"id": 7, "inner": {"password": "fresh-password-1"}, "uri": "postgres://u:fresh-password-1@h"}).to_string().into_response(),
                "/unavailable" if failures.fetch_add(1, Ordering::SeqCst) < 2 => axum::http::StatusCode::SERVICE_UNAVAILABLE.into_response(),
                "/large" => vec![b'x'; 9 << 20].into_response(),
                _ => "ok".into_response(),
            }
        }
    };
    let router = Router::new().fallback(handler).with_state(received.clone());
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let origin = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move { axum::serve(listener, router).await.unwrap() });
    (origin, received)
}

/// Loads a plugin that sends one request and is granted `origin` and the secret `token`.
async fn plugin(world: &World, origin: &str, settings: Value) -> Arc<Plugin> {
    let manifest = manifest(
        "[secrets.token]\nhosts = [\"api.example.com\"]\n[secrets.signing]\nhosts = []\nsign = true\nrequired = false\n\
         [captures]\nnames = [\"*.password\"]\n",
    );
    let grant = Grant {
        egress: Some(vec![origin.to_owned()]),
        secrets: BTreeMap::from([
            ("token".to_owned(), "mine".to_owned()),
            ("signing".to_owned(), "mine".to_owned()),
        ]),
        settings,
        ..Grant::default()
    };
    world.load_bytes(artifact(&manifest, "0.1"), grant).await.unwrap()
}

async fn fetch(world: &World, origin: &str, settings: Value) -> Value {
    let plugin = plugin(world, origin, settings).await;
    let target = Target { kind: "thing", id: None, desired: None, recorded: None };
    plugin.read(&world.context(), target).await.unwrap().unwrap().attributes
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_reaches_the_server_but_not_the_guest() {
    let (origin, received) = server().await;
    let world = World::new();
    let url = format!("{origin}/echo");
    let response = fetch(&world, &origin, json!({"url": url, "secret": "token"})).await;
    let requests = received.lock().unwrap().clone();
    assert_eq!(requests.len(), 1);
    assert_eq!(requests[0].1["authorization"], format!("Bearer {CANARY}"));
    assert_ne!(requests[0].1["host"], "forged");
    assert_eq!(response["status"], 200, "{response}");
    let everything = format!("{response} {}", world.events());
    assert!(everything.contains("****"), "{everything}");
    for piece in ["canary", "7f3a", "Y2FuYXJ5", "dXNlcjpj"] {
        assert!(!everything.contains(piece), "{piece} in {everything}");
    }
    assert_eq!(world.host.calls()[0].count, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn request_without_grant_is_not_sent() {
    let (origin, received) = server().await;
    let (other, others) = server().await;
    let world = World::new();
    for (settings, word) in [
        (json!({"url": other}), "not granted"),
        (json!({"url": other.replace("http://", "https://")}), "not granted"),
        (json!({"url": origin.replace("http://", "http://u:p@")}), "contains a user name or password"),
        (json!({"url": other.replace("127.0.0.1", "localhost")}), "not granted"),
        (json!({"url": origin, "secret": "mine"}), "not granted"),
        (json!({"url": origin, "secret": "other.password"}), "no secret"),
        (json!({"url": origin, "capture": "/x", "into": "elsewhere"}), "declares no such secret"),
    ] {
        let response = fetch(&world, &origin, settings.clone()).await;
        let error = response["error"].as_str().unwrap_or_default();
        assert!(error.contains("Denied") && error.contains(word), "{settings}: {response}");
    }
    assert!(received.lock().unwrap().is_empty() && others.lock().unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread")]
async fn redirects_are_returned_not_followed() {
    let (origin, received) = server().await;
    let world = World::new();
    let response =
        fetch(&world, &origin, json!({"url": format!("{origin}/redirect"), "secret": "token"})).await;
    assert_eq!(response["status"], 302);
    assert_eq!(received.lock().unwrap().len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn captured_secret_is_stored_and_hidden_from_the_guest() {
    let (origin, _) = server().await;
    let world = World::new();
    let settings =
        json!({"url": format!("{origin}/secret"), "capture": "/inner/password", "into": "app.password"});
    let response = fetch(&world, &origin, settings).await;
    let body: Value = serde_json::from_str(response["body"].as_str().unwrap()).unwrap();
    assert_eq!(body, json!({"id": 7, "inner": {"password": null}, "uri": "postgres://u:****@h"}));
    assert_eq!(world.vault.0.lock().unwrap()["hostile.app.password"], b"fresh-password-1");
    assert!(!world.events().contains("fresh-password"));
}

#[tokio::test(flavor = "multi_thread")]
async fn only_idempotent_requests_are_retried() {
    let (origin, received) = server().await;
    let world = World::new();
    let url = format!("{origin}/unavailable");
    assert_eq!(fetch(&world, &origin, json!({"url": url})).await["status"], 503);
    assert_eq!(received.lock().unwrap().len(), 1);
    assert_eq!(fetch(&world, &origin, json!({"url": url, "idempotent": true})).await["status"], 200);
    assert_eq!(received.lock().unwrap().len(), 3);
    let counted: u64 = world.host.calls().iter().map(|call| call.count).sum();
    assert_eq!(counted, 3, "retries are counted as calls");
}

#[tokio::test(flavor = "multi_thread")]
async fn oversized_response_and_closed_port_are_errors() {
    let (origin, _) = server().await;
    let world = World::new();
    let response = fetch(&world, &origin, json!({"url": format!("{origin}/large")})).await;
    assert!(response["error"].as_str().unwrap_or_default().contains("TooLarge"), "{response}");
    let closed = "http://127.0.0.1:1";
    let response = fetch(&world, closed, json!({"url": closed})).await;
    assert!(response["error"].as_str().unwrap_or_default().contains("Connect"), "{response}");
}

#[tokio::test(flavor = "multi_thread")]
async fn secret_digest_requires_sign_in_the_manifest() {
    let (origin, _) = server().await;
    let world = World::new();
    let digest = async |name: &str| {
        let plugin = plugin(&world, &origin, json!({"do": "digest", "secret": name})).await;
        plugin.check("thing", &json!({"name": "one"})).await.unwrap().desired["digest"].to_string()
    };
    assert!(digest("token").await.contains("sign = true"));
    assert!(digest("nothing").await.contains("NotGranted"));
    let result = digest("signing").await;
    assert!(result.contains("Ok(") && !result.contains("canary"), "{result}");
}
