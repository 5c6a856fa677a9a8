//! Checks up front that every secret that a run needs exists and is valid, and reports all failures together.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt as _, stream};
use honey_config::{
    Config, Part, Template, path_of,
    schema::{Instance, WebAccess},
};
use honey_model::{Active, Desired, Diagnostic, SecretName, State, text::format_list, value::visit_secrets};
use serde_json::Value;

use crate::{Env, FlowError};

const MAX_LISTED: usize = 3;

#[derive(Clone, Debug, PartialEq, Eq)]
struct Use {
    /// The configuration path.
    at: String,
    as_text: bool,
}

#[derive(Default)]
struct Uses<'a> {
    by_name: BTreeMap<String, Vec<Use>>,
    /// Restricts collection to these names, if set. Secrets that plugins receive from vendors are created later.
    only: Option<BTreeSet<&'a str>>,
}

/// Returns the diagnostics for each secret that an instance needs, by name; empty for a valid secret. Includes the
/// secrets for `dns` even if the instance is not active.
pub(crate) async fn diagnostics_by_secret(env: &Env, instance: &str) -> Vec<(String, Vec<Diagnostic>)> {
    validate_all(env, &instance_uses(Uses::declared(&env.config), &env.config, instance, true)).await
}

/// Returns the configuration paths that use each secret, including secrets that plugins receive and those that no apply
/// needs.
pub(crate) fn usage_paths(config: &Config, instance: &str) -> BTreeMap<String, Vec<String>> {
    let mut uses = instance_uses(Uses::default(), config, instance, true);
    uses.state(config);
    uses.notify(config);
    let paths = |uses: Vec<Use>| -> Vec<String> { uses.into_iter().map(|place| place.at).collect() };
    uses.by_name.into_iter().map(|(name, uses)| (name, paths(uses))).collect()
}

/// Checks every secret needed to plan and apply an instance.
pub(crate) async fn check(env: &Env, instance: &str, active: &Active) -> Result<(), FlowError> {
    let (config, is_active) = (&env.config, active.may_run_singletons(instance));
    ensure_valid(env, &instance_uses(Uses::declared(config), config, instance, is_active)).await
}

/// Checks the registries' secrets, which are needed to resolve images before a partial plan's other inputs are known.
pub(crate) async fn check_registries(env: &Env) -> Result<(), FlowError> {
    let mut uses = Uses::declared(&env.config);
    uses.registries(&env.config);
    ensure_valid(env, &uses).await
}

/// Checks the secrets that a partial plan needs: those that its resources use and those of their plugins. Planning only
/// the stack thus needs no token that could delete machines.
pub(crate) async fn check_part(
    env: &Env,
    instance: &str,
    desired: &Desired,
    part: &honey_plan::PlanScope,
    state: &State,
) -> Result<(), FlowError> {
    let config = &env.config;
    let needed = needed(config, desired, part, state);
    let mut uses = instance_uses(Uses::declared(config), config, instance, true);
    uses.by_name.retain(|name, _| needed.contains(name.as_str()));
    ensure_valid(env, &uses).await
}

fn needed<'a>(
    config: &'a Config,
    desired: &'a Desired,
    part: &honey_plan::PlanScope,
    state: &'a State,
) -> BTreeSet<&'a str> {
    let leaving = state.resources.iter().filter(|(address, _)| part.selection().selects(address));
    let mut plugins: BTreeSet<&str> = leaving.map(|(_, record)| record.driver.as_str()).collect();
    let mut needed = BTreeSet::new();
    for resource in part.observed().iter().filter_map(|address| desired.resources.get(address)) {
        plugins.insert(&resource.driver);
        visit_secrets(&resource.desired, &mut |name, _| needed.extend([name]));
    }
    let plugins = plugins.into_iter().filter_map(|plugin| config.plugins.get(plugin));
    needed.extend(plugins.flat_map(|plugin| plugin.secrets.values()).map(String::as_str));
    needed
}

pub(crate) async fn check_plugins(env: &Env, plugins: &BTreeSet<&str>) -> Result<(), FlowError> {
    let mut uses = Uses::declared(&env.config);
    for plugin in plugins {
        uses.plugin(&env.config, plugin);
    }
    ensure_valid(env, &uses).await
}

async fn ensure_valid(env: &Env, uses: &Uses<'_>) -> Result<(), FlowError> {
    let found: Vec<Diagnostic> =
        validate_all(env, uses).await.into_iter().flat_map(|(_, diagnostics)| diagnostics).collect();
    if found.is_empty() { Ok(()) } else { Err(FlowError::Diagnostics(found)) }
}

async fn validate_all(env: &Env, uses: &Uses<'_>) -> Vec<(String, Vec<Diagnostic>)> {
    let results = stream::iter(&uses.by_name).map(|(name, uses)| validate_secret(env, name, uses));
    let found: Vec<Vec<Diagnostic>> = results.buffered(16).collect().await;
    uses.by_name.keys().cloned().zip(found).collect()
}

/// Returns the diagnostics for one secret, at its source or at each use for which it is unsuitable.
async fn validate_secret(env: &Env, name: &str, uses: &[Use]) -> Vec<Diagnostic> {
    // Loading the configuration rejects invalid names.
    let Ok(checked) = SecretName::new(name) else { return Vec::new() };
    let secrets = &env.ports.secrets;
    let diagnostic = |fault: honey_model::Fault, at: String, text: &str| {
        let mut diagnostic = Diagnostic::error(fault.code, format!("{}{text}", fault.message)).at(at);
        diagnostic.help = fault.help;
        diagnostic
    };
    if let Err(fault) = secrets.check(&checked, false).await {
        let text = format!(" (used by {})", places(uses));
        return vec![diagnostic(fault, path_of(&["secrets", name]), &text)];
    }
    let mut found = Vec::new();
    for place in uses.iter().filter(|place| place.as_text) {
        if let Err(fault) = secrets.check(&checked, true).await {
            found.push(diagnostic(fault, place.at.clone(), ""));
        }
    }
    found
}

fn places(uses: &[Use]) -> String {
    let mut places: Vec<String> = uses.iter().map(|place| format!("`{}`", place.at)).collect();
    places.dedup();
    format_list(&places, MAX_LISTED)
}

fn instance_uses<'a>(mut uses: Uses<'a>, config: &Config, name: &str, active: bool) -> Uses<'a> {
    for (name, resource) in &config.shared {
        uses.plugin(config, &resource.plugin);
        uses.table(&resource.settings, &path_of(&["shared", name, "settings"]));
    }
    for (name, value) in &config.values {
        uses.tree(&value.input, &path_of(&["values", name, "input"]));
    }
    let Some((name, instance)) = config.instances.get_key_value(name) else { return uses };
    uses.instance(config, name, instance);
    uses.registries(config);
    // DNS records belong to the active instance, but any instance may need the edge's ranges or certificate.
    let needs_edge = config.cluster.firewall.web == WebAccess::Edge
        || config.tls.as_ref().is_some_and(|tls| tls.edge_certificate);
    if let Some(dns) = config.dns.as_ref().filter(|_| active || needs_edge) {
        uses.plugin(config, &dns.plugin);
    }
    if let Some(stack) = &config.stack {
        uses.table(&stack.parameters, "stack.parameters");
        for (name, component) in &stack.components {
            uses.table(&component.parameters, &path_of(&["stack", "components", name, "parameters"]));
        }
        for (name, secret) in &stack.secrets {
            for (key, text) in &secret.data {
                uses.text(text, &path_of(&["stack", "secrets", name, "data", key]));
            }
            if let Some(registry) = &secret.registry {
                // It is embedded in a JSON document.
                uses.add(
                    &registry.password,
                    path_of(&["stack", "secrets", name, "registry", "password"]),
                    true,
                );
            }
        }
    }
    for (key, _, text) in config.backup.iter().flat_map(honey_config::schema::Backup::variables) {
        uses.text(text, &path_of(&["backup", key]));
    }
    // These secrets are deployed to the clusters.
    if config.notify.as_ref().is_some_and(|notify| notify.schedule.is_some()) {
        uses.notify(config);
    }
    uses
}

impl<'a> Uses<'a> {
    /// Creates a collector restricted to the secrets under `[secrets]`.
    fn declared(config: &'a Config) -> Self {
        Self { by_name: BTreeMap::new(), only: Some(config.secrets.keys().map(String::as_str).collect()) }
    }

    fn add(&mut self, name: &str, at: String, as_text: bool) {
        if self.only.as_ref().is_none_or(|only| only.contains(name)) {
            let (uses, place) = (self.by_name.entry(name.to_owned()).or_default(), Use { at, as_text });
            if !uses.contains(&place) {
                uses.push(place);
            }
        }
    }

    /// Adds the credentials for resolving and pulling images.
    fn registries(&mut self, config: &Config) {
        for (name, registry) in &config.registries {
            if let Some((_, password)) = registry.account() {
                // It is embedded in JSON documents.
                self.add(password, path_of(&["registries", name, "password"]), true);
            }
            if config.stack.is_some() {
                self.plugin(config, &registry.plugin);
            }
        }
    }

    fn notify(&mut self, config: &Config) {
        let Some(notify) = &config.notify else { return };
        self.add(&notify.webhook, path_of(&["notify", "webhook"]), true);
        if let Some(schedule) = &notify.schedule {
            self.add(&schedule.key, path_of(&["notify", "schedule", "key"]), true);
        }
    }

    fn state(&mut self, config: &Config) {
        let backend = &config.state;
        let mut named = Vec::new();
        if let Some(bucket) = &backend.bucket {
            named.push((["state", "bucket", "access-key"], &bucket.access_key));
            named.push((["state", "bucket", "secret-key"], &bucket.secret_key));
        }
        named.extend(backend.postgres.as_ref().map(|database| (["state", "postgres", "url"], &database.url)));
        named.extend(backend.keys.as_ref().map(|keys| (["state", "keys", "own"], &keys.own)));
        for (path, name) in named {
            self.add(name, path_of(&path), false);
        }
    }

    fn plugin(&mut self, config: &Config, id: &str) {
        for (own, name) in config.plugins.get(id).iter().flat_map(|plugin| &plugin.secrets) {
            self.add(name, path_of(&["plugins", id, "secrets", own]), false);
        }
    }

    fn instance(&mut self, config: &Config, name: &str, instance: &Instance) {
        self.plugin(config, &instance.plugin);
        for machine in instance.machine_settings() {
            self.table(machine.settings, &machine.path(name));
        }
    }

    fn table(&mut self, settings: &BTreeMap<String, Value>, at: &str) {
        for (key, value) in settings {
            self.tree(value, &format!("{at}.{}", path_of(&[key])));
        }
    }

    fn tree(&mut self, value: &Value, at: &str) {
        match value {
            Value::String(text) => self.text(text, at),
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.tree(item, &format!("{at}[{index}]"));
                }
            }
            Value::Object(entries) => {
                for (key, item) in entries {
                    self.tree(item, &format!("{at}.{}", path_of(&[key])));
                }
            }
            _ => {}
        }
    }

    fn text(&mut self, text: &str, at: &str) {
        if Template::is_plain(text) {
            return;
        }
        for part in Template::parse(text).unwrap_or_default() {
            if let Part::Secret { name } = part {
                self.add(&name, at.to_owned(), false);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use honey_config::Config;
    use serde_json::json;

    use super::{Uses, instance_uses};

    /// Returns each secret's name and number of uses, followed by `!` if a use requires text.
    fn used(config: &Config, instance: &str, active: bool) -> Vec<String> {
        let uses = instance_uses(Uses::declared(config), config, instance, active);
        let line = |(name, uses): (&String, &Vec<super::Use>)| {
            let text = if uses.iter().any(|place| place.as_text) { "!" } else { "" };
            format!("{name} {}{text}", uses.len())
        };
        uses.by_name.iter().map(line).collect()
    }

    #[test]
    fn only_secrets_used_by_instance_are_required() {
        let source = |name: &str| (name.to_owned(), json!({ "env": "X" }));
        let secrets: serde_json::Map<_, _> =
            ["a-token", "b-token", "dns-token", "db-token", "registry", "key", "value", "unused"]
                .map(source)
                .into_iter()
                .collect();
        let config: Config = serde_json::from_value(json!({
            "version": 1,
            "project": { "name": "x" },
            "secrets": secrets,
            "plugins": {
                "a": { "secrets": { "token": "a-token" } },
                "b": { "secrets": { "token": "b-token" } },
                "dns": { "secrets": { "token": "dns-token" } },
                "db": { "secrets": { "token": "db-token" } },
                "registry": { "secrets": { "password": "registry" } },
            },
            "instances": {
                "one": { "plugin": "a", "machine": { "user_data": ["x ${secret:key}"] } },
                "two": { "plugin": "b" },
            },
            "dns": { "plugin": "dns", "zone": "example.com", "names": ["@"] },
            "shared": {
                "db": { "plugin": "db", "kind": "database" },
                "db2": { "plugin": "db", "kind": "database" },
            },
            "registries": { "main": { "host": "h", "plugin": "registry" } },
            "values": { "v": { "input": { "deep": "${secret:value}" } } },
            "stack": {
                "source": "s",
                "namespace": "n",
                "secrets": {
                    "app": { "data": { "A": "${secret:key}", "B": "$${secret:unused} ${secret:db.x.password}" } },
                    "pull": { "registry": { "host": "h", "username": "u", "password": "registry" } },
                },
            },
        }))
        .unwrap();
        let stack = ["db-token 1", "key 2", "registry 2!", "value 1"];
        assert_eq!(
            used(&config, "one", true),
            [&["a-token 1"], &stack[..1], &["dns-token 1"], &stack[1..]].concat()
        );
        assert_eq!(
            used(&config, "two", false),
            ["b-token 1", "db-token 1", "key 1", "registry 2!", "value 1"]
        );
        assert_eq!(used(&config, "", false), ["db-token 1", "value 1"]);
    }
}
