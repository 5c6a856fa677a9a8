//! Renders the list of plugins and the details of one.

use std::fmt::Write as _;

use honey_model::text::sanitise;
use serde::Serialize;

use crate::{Role, Theme, table};

/// A plugin's identity, origin and permissions, for display.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Plugin {
    /// Its id.
    pub id: String,
    /// Its version.
    pub version: String,
    /// `provider` or `integration`.
    pub role: String,
    /// `builtin` or a file.
    pub source: String,
    /// Its digest, as `sha256:…`.
    pub digest: String,
    /// Version of the plugin interface.
    pub interface: String,
    /// `locked`, `not locked` or `differs from the lock`.
    pub lock: String,
    /// A one-sentence description.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub description: String,
    /// Its resource kinds, each with a description.
    pub kinds: Vec<(String, String)>,
    /// Its capabilities other than managing resources.
    pub capabilities: Vec<String>,
    /// The origins that it may connect to: those that it requests and the configuration grants.
    pub egress: Vec<String>,
    /// Its secret names, each with the operator's name for that secret.
    pub secrets: Vec<(String, String)>,
    /// The secrets that it declares, each with a description and the required permissions.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub about_secrets: Vec<(String, String)>,
    /// Everything that its manifest requests, one sentence each.
    pub permissions: Vec<String>,
    /// Its limits, such as `memory 64 MiB` and `time 600 s`.
    pub limits: Vec<String>,
    /// Why it cannot be used.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// Renders the plugins as a table.
pub fn list(plugins: &[Plugin], theme: &Theme) -> String {
    let rows = plugins.iter().map(|plugin| {
        let state = plugin.problem.as_deref().unwrap_or(&plugin.lock);
        vec![
            sanitise(&plugin.id, 60),
            sanitise(&plugin.version, 30),
            plugin.role.clone(),
            sanitise(&plugin.source, 100),
            sanitise(state, 200),
        ]
    });
    table::columns(&rows.collect::<Vec<_>>(), 0, theme)
}

/// Renders all details of one plugin.
pub fn inspect(plugin: &Plugin, theme: &Theme) -> String {
    let mut text = String::new();
    let heading = format!("{} {}", sanitise(&plugin.id, 60), sanitise(&plugin.version, 30));
    let _ = writeln!(text, "{}  {}", theme.paint(Role::Strong, &heading), sanitise(&plugin.description, 300));
    let rows = [
        ("role", plugin.role.clone()),
        ("source", sanitise(&plugin.source, 200)),
        ("digest", sanitise(&plugin.digest, 100)),
        ("lock", plugin.lock.clone()),
        ("interface", sanitise(&plugin.interface, 30)),
        ("limits", plugin.limits.join(", ")),
        ("capabilities", plugin.capabilities.join(", ")),
    ];
    let rows = rows.into_iter().filter(|(_, value)| !value.is_empty());
    let rows: Vec<Vec<String>> = rows.map(|(name, value)| vec![name.to_owned(), value]).collect();
    text.push_str(&table::columns(&rows, 2, theme));
    let mut part = |title: &str, rows: Vec<Vec<String>>| {
        if !rows.is_empty() {
            let _ = writeln!(text, "{}", theme.paint(Role::Strong, title));
            text.push_str(&table::columns(&rows, 2, theme));
        }
    };
    let two = |(name, about): &(String, String)| vec![sanitise(name, 80), sanitise(about, 300)];
    part("kinds", plugin.kinds.iter().map(two).collect());
    part("may connect to", plugin.egress.iter().map(|origin| vec![sanitise(origin, 200)]).collect());
    part("granted secrets", plugin.secrets.iter().map(two).collect());
    part("declared secrets", plugin.about_secrets.iter().map(two).collect());
    part("may", plugin.permissions.iter().map(|one| vec![sanitise(one, 300)]).collect());
    if let Some(problem) = &plugin.problem {
        let _ = writeln!(text, "{} {}", theme.paint(Role::Bad, "✗"), sanitise(problem, 500));
    }
    text
}
