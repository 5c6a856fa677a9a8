//! Generates the JSON Schema for editors and the Markdown reference from the types' doc comments, so each setting is
//! documented once.
//!
//! This module validates nothing. It renders the schema as text, which the `jsonschema` crate does not do.

use std::fmt::{self, Write as _};

use serde_json::{Value as Json, json};

use crate::shape;

/// Returns the file's JSON Schema (draft 2020-12): the types plus `[profile.NAME]`.
pub fn json_schema() -> Json {
    let mut schema = shape::schema().clone();
    if let Some(properties) = schema.get_mut("properties").and_then(Json::as_object_mut) {
        let profile = json!({
            "description": "Settings laid over the file when `--profile NAME` chooses them; any table but `profile`.",
            "type": "object",
            "additionalProperties": { "type": "object" },
        });
        properties.insert("profile".to_owned(), profile);
    }
    schema
}

const PREAMBLE: &str = "\
# Configuration reference

Every key of `honey.toml`. Unknown keys are errors. [Configuration](../configuration.md) explains how honey finds the file
and how profiles, environment variables and `--set` override it.

This page is generated from `core/planning/config/src/schema.rs`. To update it, run
`UPDATE=1 cargo test -p honey-config --test integration reference::`.

Relative paths start from the directory of the file, and `~/` is your home directory.

References are expanded in `shared.*.settings`, machine settings, the `parameters` of the stack and its components,
`stack.secrets.*.data`, `values.*.input`, and the address and keys in `backup`. `${shared.NAME.OUTPUT}` is an output of a shared resource, `${values.NAME}` is
a value, and `${secret:NAME}` is a secret. Write `$${` for a literal `${`.
";

/// Returns the Markdown reference for `honey.toml`, generated from the configuration types.
pub fn markdown() -> String {
    let schema = shape::schema();
    let mut page = PREAMBLE.to_owned();
    let mut queue: Vec<(String, &'static Json)> = vec![(String::new(), schema)];
    let mut next = 0;
    while next < queue.len() {
        let (path, table) = queue[next].clone();
        section(&mut page, &path, table, &mut queue);
        next += 1;
    }
    page
}

/// Renders one table and queues its nested tables as sections of their own.
fn section(page: &mut String, path: &str, table: &'static Json, queue: &mut Vec<(String, &'static Json)>) {
    let title = match path {
        "" => "Top level".to_owned(),
        path => format!("`[{path}]`"),
    };
    let _ = writeln!(page, "\n## {title}\n");
    if let Some(description) = table.get("description").and_then(Json::as_str)
        && !path.is_empty()
    {
        let _ = writeln!(page, "{}\n", one_line(description));
    }
    page.push_str("| Key | Type | Default | |\n|---|---|---|---|\n");
    let required: Vec<&str> = table
        .get("required")
        .and_then(Json::as_array)
        .into_iter()
        .flatten()
        .filter_map(Json::as_str)
        .collect();
    for key in shape::known_keys(table) {
        let Some(entry) = shape::entry(table, key) else { continue };
        let inner = if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
        let kind = describe(entry, &inner, path, queue);
        let default = match entry.get("default") {
            _ if required.contains(&key) => "required".to_owned(),
            Some(Json::Null | Json::Object(_)) | None => String::new(),
            Some(default) => format!("`{default}`"),
        };
        let about = entry.get("description").or_else(|| variant_description(table, key));
        let about = about.and_then(Json::as_str).unwrap_or_default();
        let _ = writeln!(page, "| `{key}` | {kind} | {default} | {} |", one_line(about));
    }
}

/// Returns the description of the `oneOf` variant that has `key`.
fn variant_description(table: &'static Json, key: &str) -> Option<&'static Json> {
    let variants = table.get("oneOf")?.as_array()?;
    variants
        .iter()
        .find(|variant| variant.pointer(&format!("/properties/{key}")).is_some())?
        .get("description")
}

enum TypeDescription {
    /// A table with fixed keys.
    Table,
    /// A table with one of several keys.
    OneOfKeys,
    /// Any other type, as a description.
    Other(String),
}

impl fmt::Display for TypeDescription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Table => "table",
            Self::OneOfKeys => "one of the keys below",
            Self::Other(description) => description.as_str(),
        })
    }
}

/// Describes an entry's type, and queues tables with fixed keys as sections.
fn describe(
    entry: &'static Json,
    path: &str,
    parent: &str,
    queue: &mut Vec<(String, &'static Json)>,
) -> TypeDescription {
    let resolved = shape::resolve(entry);
    if let Some(variants) = resolved.get("oneOf").and_then(Json::as_array) {
        let values: Vec<String> = variants
            .iter()
            .filter_map(|variant| variant.get("const").and_then(Json::as_str))
            .map(|word| format!("`\"{word}\"`"))
            .collect();
        if values.is_empty() {
            queue.push((path.to_owned(), resolved));
            return TypeDescription::OneOfKeys;
        }
        return TypeDescription::Other(values.join(" or "));
    }
    if let Some(choices) = resolved.get("anyOf").and_then(Json::as_array) {
        let descriptions: Vec<String> =
            choices.iter().map(|choice| describe(choice, path, parent, queue).to_string()).collect();
        return TypeDescription::Other(descriptions.join(", or "));
    }
    let description = match shape::type_of(resolved) {
        Some("object") if resolved.get("properties").is_some() => {
            // An instance's `cluster` settings reuse the `[cluster]` section.
            if path.ends_with(".cluster") && !parent.is_empty() {
                return TypeDescription::Other("table as `[cluster]`".to_owned());
            }
            queue.push((path.to_owned(), resolved));
            return TypeDescription::Table;
        }
        Some("object") => match resolved.get("additionalProperties") {
            Some(inner @ Json::Object(_)) => {
                let kind = describe(inner, &format!("{path}.NAME"), path, queue);
                match &kind {
                    TypeDescription::Table | TypeDescription::OneOfKeys => "tables by name".to_owned(),
                    TypeDescription::Other(description) => format!("{description} by name"),
                }
            }
            _ => "table of any values".to_owned(),
        },
        Some("array") => match resolved.get("items") {
            Some(inner) => format!("list of {}", describe(inner, &format!("{path}[]"), path, queue)),
            None => "list".to_owned(),
        },
        Some("string") => "text".to_owned(),
        Some("boolean") => "true or false".to_owned(),
        Some("integer") => "whole number".to_owned(),
        Some(other) => other.to_owned(),
        None => "any value".to_owned(),
    };
    TypeDescription::Other(description)
}

fn one_line(text: &str) -> String {
    text.replace("\n\n", "\n").replace('\n', " ").replace('|', "\\|")
}
