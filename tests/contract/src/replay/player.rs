//! Plays a scenario up to the request that gets the example, and gives it.

use std::sync::{Arc, Mutex, PoisonError};

use honey_fault_proxy::{Effect, Interceptor, Reply, Request};
use serde_json::{Value, json};
use sha2::Digest as _;

use super::{
    example::{Example, Kind},
    graft,
    matching::MatchedRequest,
    verdict,
};
use crate::{
    Failure,
    baseline::{Baseline, Use},
    harness::{Harness, Ran, Setup, Workshop},
    scenario::Expect,
    subject::Subject,
};

/// How an example is given.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Manner {
    /// With the scenario's identifiers.
    Grafted,
    /// The same, with fields of tomorrow.
    UnknownFields,
    /// As it is, but for words of tomorrow.
    UnknownValues,
    /// As it is, every time: a refusal.
    Insisting,
}

/// What was given, and what came of it.
pub(super) struct Played {
    /// The step.
    pub ran: Ran,
    /// The last body that was given; null where it is no JSON.
    pub given: Value,
    /// How often.
    pub times: usize,
    /// What the step comes to where nothing is in its way.
    pub wanted: Expect,
}

struct Player {
    method: String,
    one: Use,
    manner: Manner,
    example: Example,
    inside: Option<String>,
    origin: String,
    matched: usize,
    clock: honey_lab::clock::Clock,
    received: Arc<Mutex<(usize, Value)>>,
}

impl Player {
    fn concerns(&self, request: &Request) -> bool {
        request.method == self.method && self.one.template.matches(&request.path)
    }

    /// The example's bytes for this request; `real` is the lab's own answer.
    fn body(&self, real: &[u8]) -> Vec<u8> {
        let Some(body) =
            self.example.body.as_ref().filter(|body| !body.is_string() || !self.example.is_text())
        else {
            return self.example.bytes();
        };
        if body.is_null() {
            return Vec::new();
        }
        let real: Value = serde_json::from_slice(real).unwrap_or_default();
        let mut whole = match &self.inside {
            Some(name) if real.get(name).is_some_and(Value::is_array) => json!({ name: [body] }),
            Some(name) => json!({ name: body }),
            None => body.clone(),
        };
        if let (Some(_), Some(own)) = (&self.inside, real.as_object()) {
            for (name, value) in own {
                if whole.get(name).is_none() {
                    whole[name] = value.clone();
                }
            }
        }
        let states = self.example.kind == Kind::Success;
        match self.manner {
            Manner::Grafted => whole = graft::body(&whole, &real, states),
            Manner::UnknownFields => whole = graft::with_unknown_fields(&graft::body(&whole, &real, states)),
            Manner::UnknownValues => whole = graft::with_unknown_values(&whole),
            Manner::Insisting => {}
        }
        whole.to_string().into_bytes()
    }

    /// Headers of the example; the vendor's own address becomes the lab's, and
    /// a digest that of the bytes that are sent.
    fn headers(&self, body: &[u8]) -> Vec<(String, String)> {
        let mut headers: Vec<(String, String)> = Vec::new();
        for (name, value) in &self.example.headers {
            let name = name.to_ascii_lowercase();
            if matches!(
                name.as_str(),
                "content-length" | "transfer-encoding" | "content-encoding" | "connection"
            ) {
                continue;
            }
            let value = match name.as_str() {
                "www-authenticate" => readdressed(value, &self.origin),
                "docker-content-digest" => digest(body),
                _ => value.clone(),
            };
            if !value.contains(['\r', '\n', '\0']) {
                headers.push((name, value));
            }
        }
        if !headers.iter().any(|(name, _)| name == "content-type") && !body.is_empty() {
            let media = if self.example.is_text() { "text/html" } else { "application/json" };
            headers.push(("content-type".to_owned(), media.to_owned()));
        }
        headers
    }

    fn receive(&mut self, body: &[u8]) {
        let mut received = self.received.lock().unwrap_or_else(PoisonError::into_inner);
        received.0 += 1;
        received.1 = serde_json::from_slice(body).unwrap_or_default();
    }

    /// Headers and body that are given; `real` is the lab's own answer.
    fn give(&mut self, real: &[u8]) -> (Vec<(String, String)>, Vec<u8>) {
        let body = self.body(real);
        self.receive(&body);
        (self.headers(&body), body)
    }
}

impl Interceptor for Player {
    fn before(&mut self, request: &Request) -> Option<Effect> {
        if self.manner != Manner::Insisting || !self.concerns(request) {
            return None;
        }
        let (headers, body) = self.give(&[]);
        let body = String::from_utf8_lossy(&body).into_owned();
        Some(Effect::Answer { status: self.example.status, headers, body })
    }

    fn after(&mut self, request: &Request, reply: &mut Reply, handled: bool) {
        if !handled {
            return;
        }
        if self.concerns(request) {
            let due = self.matched == self.one.nth;
            self.matched += 1;
            if due && self.manner != Manner::Insisting {
                let (mut headers, body) = self.give(&reply.body);
                for (name, value) in std::mem::take(&mut reply.headers) {
                    // The length of the lab's own answer would cut the example short.
                    if name != "content-length" && !headers.iter().any(|(known, _)| *known == name) {
                        headers.push((name, value));
                    }
                }
                reply.status = self.example.status;
                reply.headers = headers;
                reply.body = body.into();
                // It may say that the vendor's work is done.
                self.clock.grant(u64::MAX);
            }
        } else if self.manner != Manner::Insisting
            && request.method == "HEAD"
            && self.method == "GET"
            && self.one.template.matches(&request.path)
        {
            // The same thing asked for without its body: the same headers.
            reply.headers = self.headers(&self.body(&[]));
        }
    }
}

fn digest(bytes: &[u8]) -> String {
    format!("sha256:{}", hex::encode(sha2::Sha256::digest(bytes)))
}

/// A challenge whose realm is at the lab.
fn readdressed(challenge: &str, origin: &str) -> String {
    let Some((front, rest)) = challenge.split_once("realm=\"http") else { return challenge.to_owned() };
    let rest = rest.split_once("://").map_or(rest, |(_, rest)| rest);
    let path = rest.find(['/', '"']).map_or("", |at| &rest[at..]);
    format!("{front}realm=\"{origin}{path}")
}

/// Gives an example in every manner that fits it; what is wrong, in words.
pub(super) async fn play(
    workshop: &Workshop,
    subject: &'static Subject,
    baseline: &Baseline,
    example: &Example,
    places: &[MatchedRequest],
) -> Result<Vec<String>, Failure> {
    let mut wrong = Vec::new();
    for place in places {
        let one = &baseline.uses[place.at];
        if example.kind == Kind::Refusal || example.status >= 300 {
            let played = once(workshop, subject, one, place, example, Manner::Insisting).await?;
            wrong.extend(verdict::refused(subject, one, example, &played));
            continue;
        }
        // Of a list that is longer than the lab's own, each item has its turn.
        for turn in 1..longest_list(example).clamp(1, TURNS) {
            let turned =
                Example { body: example.body.as_ref().map(|body| turned(body, turn)), ..example.clone() };
            let played = once(workshop, subject, one, place, &turned, Manner::Grafted).await?;
            wrong.extend(verdict::taken(workshop, subject, one, &turned, &played).await?);
        }
        let played = once(workshop, subject, one, place, example, Manner::UnknownFields).await?;
        if let Some(message) = verdict::taken(workshop, subject, one, example, &played).await? {
            let plain = once(workshop, subject, one, place, example, Manner::Grafted).await?;
            let also = verdict::taken(workshop, subject, one, example, &plain).await?;
            wrong.push(also.unwrap_or(format!("unknown fields are not tolerated: {message}")));
        }
        let played = once(workshop, subject, one, place, example, Manner::UnknownValues).await?;
        wrong.extend(verdict::tolerated(workshop, subject, one, example, &played).await?);
    }
    Ok(wrong)
}

/// How many items of a list have their turn.
const TURNS: usize = 3;

/// Items of the longest list at the first level of an answer.
fn longest_list(example: &Example) -> usize {
    let lists = example.body.iter().flat_map(|body| body.as_object().into_iter().flatten());
    lists
        .filter_map(|(_, value)| value.as_array())
        .filter(|items| items.iter().all(Value::is_object))
        .map(Vec::len)
        .max()
        .unwrap_or(0)
}

/// With another item of each list in front.
fn turned(body: &Value, turn: usize) -> Value {
    let Some(fields) = body.as_object() else { return body.clone() };
    let turn_list = |value: &Value| match value.as_array() {
        Some(items) if items.len() > turn => {
            let mut items = items.clone();
            items.rotate_left(turn);
            Value::Array(items)
        }
        _ => value.clone(),
    };
    fields.iter().map(|(name, value)| (name.clone(), turn_list(value))).collect()
}

async fn once(
    workshop: &Workshop,
    subject: &'static Subject,
    one: &Use,
    place: &MatchedRequest,
    example: &Example,
    manner: Manner,
) -> Result<Played, Failure> {
    let scenario = &(subject.scenarios)()[one.scenario];
    let mut harness = Harness::for_scenario(workshop, subject, Setup::default(), scenario).await?;
    for step in &scenario.steps[..one.step] {
        harness.run(step).await;
    }
    let received = Arc::new(Mutex::new((0, Value::Null)));
    let player = Player {
        method: one.method.clone(),
        one: one.clone(),
        manner,
        example: example.clone(),
        inside: place.inside.clone(),
        origin: harness.lab.endpoint(subject.vendor),
        matched: 0,
        clock: harness.lab.world().clock.clone(),
        received: received.clone(),
    };
    let playing = harness.intercept(player);
    let ran = harness.once(&scenario.steps[one.step]).await;
    drop(playing);
    let (times, given) = received.lock().unwrap_or_else(PoisonError::into_inner).clone();
    let wanted = scenario.steps[one.step].expect.clone();
    Ok(Played { ran, given, times, wanted })
}
