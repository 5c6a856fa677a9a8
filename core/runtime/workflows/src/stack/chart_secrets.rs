//! Renders a chart with the real values of its secrets, and confines those values to the data of its Secrets.
//!
//! The chart is rendered a second time with stand-ins. The stack gets the objects of that rendering, and takes only the
//! data of Secrets from the real one. Any other difference between the two would expose a secret, and is an error.
//! Errors also come from the second rendering, because Helm quotes values in them.

use std::collections::BTreeMap;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use honey_model::{Diagnostic, Secret, codes, text::sanitise};
use honey_stack::{RenderOutput, RenderedObject};
use serde_json::{Map, Value};

use super::secrets::values;

type Parameters = BTreeMap<String, Value>;
type RenderResult = Result<RenderOutput, Vec<Diagnostic>>;

/// A secret in a chart's values.
pub(super) struct ChartSecret {
    pub(super) name: String,
    pub(super) placeholder: String,
    /// Always text.
    pub(super) value: Secret,
    /// Whether the value is only an example, because the secret has not been generated yet or cannot be read offline.
    pub(super) is_sample: bool,
}

impl ChartSecret {
    fn text(&self) -> &str {
        self.value.expose_str().unwrap_or_default()
    }

    /// Returns a different text with the same length and character classes, which passes most checks of a format.
    fn lookalike(&self, index: usize) -> String {
        let with = |offset: usize| -> String {
            let pick = |class: &[u8]| char::from(class[offset % class.len()]);
            let replace = |letter: char| match letter {
                '0'..='9' => pick(b"123456789"),
                'A'..='Z' => pick(b"ABCDEF"),
                _ if letter.is_alphanumeric() => pick(b"abcdef"),
                _ => letter,
            };
            self.text().chars().map(replace).collect()
        };
        let different = [with(index), with(index + 1)].into_iter().find(|text| text != self.text());
        different.unwrap_or_else(|| "a".repeat(self.text().len()))
    }
}

/// Returns `parameters` with the real values in place of the placeholders.
pub(super) fn reveal(parameters: &Parameters, secrets: &[ChartSecret]) -> Parameters {
    substitute(parameters, secrets, &secrets.iter().map(ChartSecret::text).collect::<Vec<_>>())
}

fn substitute(parameters: &Parameters, secrets: &[ChartSecret], texts: &[impl AsRef<str>]) -> Parameters {
    fn visit(value: &mut Value, placeholder: &str, with: &str) {
        match value {
            Value::String(text) => *text = text.replace(placeholder, with),
            Value::Array(items) => items.iter_mut().for_each(|item| visit(item, placeholder, with)),
            Value::Object(fields) => fields.values_mut().for_each(|field| visit(field, placeholder, with)),
            _ => {}
        }
    }
    let mut parameters = parameters.clone();
    for (secret, text) in secrets.iter().zip(texts) {
        for value in parameters.values_mut() {
            visit(value, &secret.placeholder, text.as_ref());
        }
    }
    parameters
}

/// Renders `parameters`, which contain the placeholders of `secrets`. `render` also checks its output, and `inspect`
/// does not. `place` is the configuration key of the parameters.
pub(super) fn render(
    parameters: &Parameters,
    secrets: &[ChartSecret],
    place: &str,
    render: impl Fn(&Parameters) -> RenderResult,
    inspect: impl Fn(&Parameters) -> RenderResult,
) -> RenderResult {
    let lookalikes: Vec<String> = secrets.iter().enumerate().map(|(at, one)| one.lookalike(at)).collect();
    let with_lookalikes = substitute(parameters, secrets, &lookalikes);
    let Ok(real) = render(&reveal(parameters, secrets)) else {
        let mut errors =
            render(&with_lookalikes).err().unwrap_or_else(|| vec![rejected_error(secrets, place)]);
        for error in &mut errors {
            for (secret, text) in secrets.iter().zip(&lookalikes).filter(|(_, text)| text.len() > 3) {
                error.summary = error.summary.replace(text, &format!("(secret {})", secret.name));
            }
        }
        return Err(errors);
    };
    let mut reason =
        "the chart renders only with the real secrets, so honey cannot tell where it puts them".to_owned();
    for (parameters, lookalikes) in [(parameters, &[][..]), (&with_lookalikes, &lookalikes[..])] {
        let Ok(mut output) = inspect(parameters) else { continue };
        match (Merge { secrets, lookalikes }).objects(&mut output.objects, &real.objects) {
            Ok(()) => return Ok(output),
            Err(found) => reason = found,
        }
    }
    let help = "create the Secret with `[stack.secrets.NAME.data]`, and give the chart its name (often `existingSecret`)";
    Err(vec![Diagnostic::error(codes::UNUSABLE_REFERENCE, sanitise(&reason, 400)).with_help(help).at(place)])
}

fn rejected_error(secrets: &[ChartSecret], place: &str) -> Diagnostic {
    let names: Vec<String> = secrets.iter().map(|secret| format!("`{}`", secret.name)).collect();
    let text = format!("the chart fails with the value of the secret {}", names.join(" or "));
    let help = "Helm's message is hidden because it may quote the value; run `helm template` with it to see the message";
    Diagnostic::error(codes::STACK_NOT_RENDERED, text).with_help(help).at(place)
}

/// Copies the data of Secrets from the real rendering into the one with stand-ins.
struct Merge<'a> {
    secrets: &'a [ChartSecret],
    /// Empty if the stand-ins are the placeholders.
    lookalikes: &'a [String],
}

impl Merge<'_> {
    fn objects(&self, objects: &mut [RenderedObject], real: &[RenderedObject]) -> Result<(), String> {
        if objects.len() != real.len() {
            return Err("the value of a secret decides which objects the chart renders".to_owned());
        }
        for (entry, real) in objects.iter_mut().zip(real) {
            let title = format!("{}/{}", entry.identity().1, entry.identity().3);
            entry.is_volatile = real.is_volatile;
            let is_safe = if (entry.identity().0, entry.identity().1) == ("v1", "Secret") {
                self.data(entry, &real.object)
                    .ok_or_else(|| format!("a secret makes the data of {title} invalid"))?;
                self.is_same(&mut entry.object["metadata"], &real.object["metadata"], true)
            } else if real.is_volatile {
                let text = entry.object.to_string();
                !self.lookalikes.iter().any(|one| text.contains(&honey_model::scrub::json_escape(one)))
            } else {
                self.is_same(&mut entry.object, &real.object, false)
            };
            if !is_safe {
                return Err(format!("a secret would be exposed in {title}, outside the data of a Secret"));
            }
        }
        Ok(())
    }

    /// Returns whether two renderings differ only in checksums, with which charts restart pods when a Secret changes.
    /// honey restarts them itself, and a real checksum in a plan would let its reader test guesses.
    fn is_same(&self, value: &mut Value, real: &Value, is_metadata: bool) -> bool {
        match (value, real) {
            (value, _) if value == real => true,
            (Value::Object(fields), Value::Object(real)) => {
                fields.keys().eq(real.keys())
                    && fields.iter_mut().all(|(key, field)| {
                        self.is_same(
                            field,
                            &real[key],
                            is_metadata || key == "annotations" || key == "labels",
                        )
                    })
            }
            (Value::Array(items), Value::Array(real)) => {
                items.len() == real.len()
                    && items.iter_mut().zip(real).all(|(item, real)| self.is_same(item, real, is_metadata))
            }
            (Value::String(text), _)
                if is_metadata && text.chars().all(|letter| letter.is_ascii_hexdigit()) =>
            {
                let is_checksum = !self.lookalikes.iter().any(|one| text.contains(one));
                if !self.lookalikes.is_empty() {
                    *text = "0".repeat(text.len());
                }
                is_checksum
            }
            _ => false,
        }
    }

    /// Sets the data of a Secret. A value keeps its placeholders if filling them in at apply time gives the same bytes,
    /// because honey can then recover the secret from the cluster.
    fn data(&self, entry: &mut RenderedObject, real: &Value) -> Option<()> {
        let (templates, mut data) = (values(&entry.object).unwrap_or_default(), Map::new());
        for (key, bytes) in values(real)? {
            entry.object["data"].get(&key).or(entry.object["stringData"].get(&key))?;
            let template = String::from_utf8_lossy(templates.get(&key).map_or(&[], Vec::as_slice));
            let used: Vec<&ChartSecret> =
                self.secrets.iter().filter(|one| template.contains(&one.placeholder)).collect();
            let filled = used
                .iter()
                .fold(template.to_string(), |text, one| text.replace(&one.placeholder, one.text()));
            let is_verbatim = |one: &&ChartSecret| template == one.placeholder || !needs_escaping(one.text());
            let encoded = if templates.get(&key) == Some(&bytes) {
                STANDARD.encode(&bytes)
            } else if filled.as_bytes() == bytes && used.iter().all(is_verbatim) {
                STANDARD.encode(&*template)
            } else if let Some(secret) = self.secrets.iter().find(|one| one.value.expose() == bytes) {
                STANDARD.encode(&secret.placeholder)
            } else {
                let sources = self
                    .secrets
                    .iter()
                    .filter(|one| used.is_empty() || one.is_sample || template.contains(&one.placeholder));
                entry.derived.insert(key.clone(), sources.map(|one| one.name.clone()).collect());
                STANDARD.encode(&bytes)
            };
            data.insert(key, encoded.into());
        }
        if !data.is_empty() {
            entry.object.as_object_mut()?.remove("stringData");
            entry.object["data"] = data.into();
        }
        Some(())
    }
}

/// Returns whether honey would escape `text` in a URL or between quotes. Helm leaves that to the chart.
fn needs_escaping(text: &str) -> bool {
    !text.chars().all(|letter| letter.is_ascii_alphanumeric() || "-._".contains(letter))
}
