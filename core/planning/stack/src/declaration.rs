//! The schema of `catalogue.toml`.

use std::{collections::BTreeMap, fmt};

use serde::{
    Deserialize, Deserializer,
    de::{MapAccess, Visitor, value::MapAccessDeserializer},
};
use serde_json::Value;

/// What a stack declares about itself in its `catalogue.toml`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Declaration {
    /// Name of the stack.
    pub name: String,
    /// Description of the stack.
    #[serde(default)]
    pub description: String,
    /// Its parameters, by name.
    #[serde(default)]
    pub parameters: BTreeMap<String, Parameter>,
    /// Secrets that its objects refer to and the configuration must create.
    #[serde(default)]
    pub secrets: Vec<ExpectedSecret>,
    /// Volumes that a cutover may leave behind with a warning, such as `PersistentVolumeClaim/cache`.
    #[serde(default)]
    pub disposable_volumes: Vec<String>,
    /// Its phases, in apply order.
    pub phases: Vec<Phase>,
}

/// A parameter of a catalogue.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Parameter {
    /// Its type.
    #[serde(rename = "type")]
    pub kind: ParameterType,
    /// Its description.
    pub description: String,
    /// The default value; without one the parameter is required.
    #[serde(default)]
    pub default: Option<Value>,
    /// For integers: the minimum.
    #[serde(default)]
    pub minimum: Option<i64>,
    /// For integers: the maximum.
    #[serde(default)]
    pub maximum: Option<i64>,
    /// For strings and lists of strings: the allowed values; empty allows any.
    #[serde(default)]
    pub choices: Vec<String>,
    /// For maps: the required keys.
    #[serde(default)]
    pub keys: Vec<String>,
}

/// Types of parameters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ParameterType {
    /// A string.
    String,
    /// An integer.
    Integer,
    /// True or false.
    Boolean,
    /// A list of strings.
    List,
    /// A map of strings.
    Map,
}

/// A secret that objects of the catalogue refer to.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ExpectedSecret {
    /// Its name.
    pub name: String,
    /// What it is for.
    pub description: String,
    /// Keys that workloads need in order to start.
    #[serde(default)]
    pub keys: Vec<String>,
    /// Whether the stack starts without it.
    #[serde(default)]
    pub optional: bool,
    /// The parameter that selects which Secret is used. If it names another one, this secret is not required.
    #[serde(default)]
    pub parameter: Option<String>,
}

/// One step in the apply order.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Phase {
    /// Its name.
    pub name: String,
    /// Its files, in order.
    #[serde(default)]
    pub files: Vec<PhaseFile>,
    /// Whether its files are templates; each file may override this.
    #[serde(default = "yes")]
    pub template: bool,
    /// Whether everything in this phase must be ready before the next begins. Jobs and CRDs are awaited either way.
    #[serde(default)]
    pub gate: bool,
    /// Whether the configuration's secrets are created in this phase.
    #[serde(default)]
    pub secrets: bool,
}

fn yes() -> bool {
    true
}

impl Phase {
    /// Checks whether a file of this phase is a template or is used verbatim.
    pub fn is_template(&self, file: &PhaseFile) -> bool {
        file.template.unwrap_or(self.template)
    }
}

/// A file of a phase: `"x.yaml"`, or `{ path = "x.yaml", template = false }`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PhaseFile {
    /// Relative to the catalogue.
    pub path: String,
    /// Whether it is a template; defaults to the phase's setting.
    pub template: Option<bool>,
}

impl<'de> Deserialize<'de> for PhaseFile {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(PhaseFileVisitor)
    }
}

/// A manual visitor, so that errors name the unknown key. An untagged enum would only report that no variant matches.
struct PhaseFileVisitor;

impl<'de> Visitor<'de> for PhaseFileVisitor {
    type Value = PhaseFile;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a path, or { path = \"…\", template = false }")
    }

    fn visit_str<E>(self, path: &str) -> Result<PhaseFile, E> {
        Ok(PhaseFile { path: path.to_owned(), template: None })
    }

    fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<PhaseFile, A::Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields)]
        struct Table {
            path: String,
            template: Option<bool>,
        }
        let Table { path, template } = Table::deserialize(MapAccessDeserializer::new(map))?;
        Ok(PhaseFile { path, template })
    }
}
