//! Checks that each secret in a request is where the manifest places it, before any value is fetched.

use std::{collections::BTreeSet, sync::LazyLock};

use honey_model::text::sanitise;
use honey_plugin_pack::{Manifest, Placement};
use serde_json::Value;

use crate::bindings::honey::plugin::{
    http::{Part, Request},
    secrets::Piece,
};

/// Stands for what the host inserts. It is random and never shown, so a guest's text cannot imitate it.
static MARK: LazyLock<String> = LazyLock::new(|| {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).expect("the system provides random bytes");
    hex::encode(bytes)
});

/// Returns why `request`, whose normalised path is `path`, may not be sent.
pub(crate) fn check(manifest: &Manifest, request: &Request, path: &str) -> Result<(), String> {
    let headers = request.headers.iter().map(|header| (Some(header.name.as_str()), &header.value));
    for (header, parts) in headers.chain([(None, &request.body)]) {
        for secret in secrets_in(parts) {
            let Some(placements) = manifest.placements(secret) else { continue };
            let text = outline(parts, secret);
            let fits = |placement: &Placement| match (placement, header) {
                (Placement::Header { name, template }, Some(header)) => {
                    name.eq_ignore_ascii_case(header) && fits_template(template, &text)
                }
                (Placement::Form(route, field), None) => {
                    let pair = format!("{field}={}", mark("secret-percent"));
                    route.matches(&request.method, path) && text.split('&').any(|given| given == pair)
                }
                (Placement::Json(route, pointer), None) => {
                    let body = serde_json::from_str::<Value>(&text).unwrap_or_default();
                    route.matches(&request.method, path)
                        && body.pointer(pointer).is_some_and(|value| *value == mark("secret-json"))
                }
                _ => false,
            };
            let occurs_once = text.matches(&format!("{}secret-", *MARK)).count() == 1;
            if !(occurs_once && placements.iter().any(fits)) {
                let place = header.map_or("this body".to_owned(), |name| format!("this `{name}` header"));
                let text =
                    format!("the manifest's `placements` do not allow the secret `{secret}` in {place}");
                return Err(sanitise(&text, 300));
            }
        }
    }
    Ok(())
}

fn secrets_in(parts: &[Part]) -> BTreeSet<&str> {
    let mut names = BTreeSet::new();
    for part in parts {
        match part {
            Part::Secret(name) | Part::SecretJson(name) | Part::SecretPercent(name) => {
                names.insert(name.as_str());
            }
            Part::Base64(pieces) => names.extend(pieces.iter().filter_map(|piece| match piece {
                Piece::Secret(name) => Some(name.as_str()),
                Piece::Text(_) => None,
            })),
            Part::Text(_) | Part::Bytes(_) => {}
        }
    }
    names
}

fn mark(what: &str) -> String {
    format!("{}{what}.", *MARK)
}

/// Concatenates `parts`, with marks for `secret`, for other secrets and for the bounds of base64.
fn outline(parts: &[Part], secret: &str) -> String {
    let stand_in = |name: &str, what: &str| mark(if name == secret { what } else { "other" });
    let piece = |piece: &Piece| match piece {
        Piece::Text(text) => text.clone(),
        Piece::Secret(name) => stand_in(name, "secret-plain"),
    };
    let part = |part: &Part| match part {
        Part::Text(text) => text.clone(),
        Part::Bytes(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        Part::Secret(name) => stand_in(name, "secret-plain"),
        Part::SecretJson(name) => stand_in(name, "secret-json"),
        Part::SecretPercent(name) => stand_in(name, "secret-percent"),
        Part::Base64(pieces) => [mark("open"), pieces.iter().map(piece).collect(), mark("close")].concat(),
    };
    parts.iter().map(part).collect()
}

fn fits_template(template: &str, outline: &str) -> bool {
    let encoded =
        template.split_once("base64(").and_then(|(before, rest)| Some((before, rest.rsplit_once(')')?)));
    let expected = match encoded {
        Some((before, (inner, after))) => [before, &mark("open"), inner, &mark("close"), after].concat(),
        None => template.to_owned(),
    };
    let expected = expected.replace("{}", &mark("secret-plain"));
    match expected.split_once('*') {
        None => outline == expected,
        Some((before, after)) => outline
            .strip_prefix(before)
            .and_then(|rest| rest.strip_suffix(after))
            .is_some_and(|any| !any.contains(&mark("open"))),
    }
}
