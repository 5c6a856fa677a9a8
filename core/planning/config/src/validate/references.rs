//! Checks that each `${…}` reference parses and has a target. Plugins check that an output exists, and the planner
//! detects cycles.

use honey_model::{Diagnostic, codes};
use serde_json::Value;

use super::{Collector, expansion::Expansion, secrets, unknown_name_error};
use crate::{
    interpolate::{Part, Template},
    path::{self, Path},
    schema::{Backup, Config},
};

pub(super) fn check(config: &Config, collector: &mut Collector) {
    let expansion = &mut Expansion::new(config);
    for (name, resource) in &config.shared {
        let at = path::from_keys(&["shared", name, "settings"]);
        check_table(&resource.settings, &at, config, expansion, collector);
    }
    for (name, instance) in &config.instances {
        for machine in instance.machine_settings() {
            check_table(machine.settings, &machine.keys(name), config, expansion, collector);
        }
    }
    if let Some(stack) = &config.stack {
        check_table(
            &stack.parameters,
            &path::from_keys(&["stack", "parameters"]),
            config,
            expansion,
            collector,
        );
        for (name, component) in &stack.components {
            let at = path::from_keys(&["stack", "components", name, "parameters"]);
            check_table(&component.parameters, &at, config, expansion, collector);
        }
        for (name, secret) in &stack.secrets {
            for (key, value) in &secret.data {
                text(
                    value,
                    || path::from_keys(&["stack", "secrets", name, "data", key]),
                    config,
                    expansion,
                    collector,
                );
            }
        }
    }
    for (key, _, value) in config.backup.iter().flat_map(Backup::variables) {
        text(value, || path::from_keys(&["backup", key]), config, expansion, collector);
    }
    for (name, value) in &config.values {
        check_value(
            &value.input,
            &|| path::from_keys(&["values", name, "input"]),
            config,
            expansion,
            collector,
        );
        for (index, other) in value.after.iter().enumerate() {
            if !config.values.contains_key(other) {
                let at = path::join_index(&path::from_keys(&["values", name, "after"]), index);
                collector.at_reference(at, "values", unknown_value_error(config, other));
            }
        }
    }
}

fn check_table<'a>(
    entries: impl IntoIterator<Item = (&'a String, &'a Value)>,
    at: &Path,
    config: &Config,
    expansion: &mut Expansion,
    collector: &mut Collector,
) {
    for (key, value) in entries {
        check_value(value, &|| path::join(at, key), config, expansion, collector);
    }
}

/// Checks all strings in `value`. Builds paths lazily, only for strings with a reference.
fn check_value(
    value: &Value,
    at: &dyn Fn() -> Path,
    config: &Config,
    expansion: &mut Expansion,
    collector: &mut Collector,
) {
    match value {
        Value::String(value) => text(value, at, config, expansion, collector),
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                check_value(item, &|| path::join_index(&at(), index), config, expansion, collector);
            }
        }
        Value::Object(entries) => {
            for (key, item) in entries {
                check_value(item, &|| path::join(&at(), key), config, expansion, collector);
            }
        }
        _ => {}
    }
}

fn text(
    text: &str,
    at: impl Fn() -> Path,
    config: &Config,
    expansion: &mut Expansion,
    collector: &mut Collector,
) {
    if Template::is_plain(text) {
        return;
    }
    let parts = match Template::parse(text) {
        Ok(parts) => parts,
        Err(error) => {
            let diagnostic = Diagnostic::error(codes::MALFORMED_REFERENCE, error.to_string())
                .with_help("known: ${shared.NAME.OUTPUT}, ${values.NAME}, ${secret:NAME}");
            collector.at_value(at(), diagnostic);
            return;
        }
    };
    for part in parts {
        match part {
            Part::Shared { name, .. } if !config.shared.contains_key(&name) => {
                let known: Vec<&str> = config.shared.keys().map(String::as_str).collect();
                let diagnostic = unknown_name_error(
                    codes::DANGLING_REFERENCE,
                    "shared resource",
                    &name,
                    known,
                    "add it under [shared]",
                );
                collector.at_reference(at(), "shared", diagnostic);
            }
            Part::Value { name } if !config.values.contains_key(&name) => {
                collector.at_reference(at(), "values", unknown_value_error(config, &name));
            }
            Part::Value { name } => {
                if let Some(diagnostic) = expansion.count(&name) {
                    collector.at_value(at(), diagnostic);
                }
            }
            Part::Secret { name } if !secrets::is_known(config, &name) => {
                collector.add(secrets::unknown_secret(config, &name, at()));
            }
            _ => {}
        }
    }
}

/// Returns the error for an unknown value. Omits suggestions if there are many values, because of their cost.
fn unknown_value_error(config: &Config, name: &str) -> Diagnostic {
    let few = config.values.len() <= 200;
    let known: Vec<&str> = config.values.keys().take_while(|_| few).map(String::as_str).collect();
    unknown_name_error(codes::DANGLING_REFERENCE, "value", name, known, "add it under [values]")
}
