//! Application stacks: a `catalogue.toml` with phases and typed parameters, and the templates it lists.
//!
//! Renders parameters into Kubernetes objects in apply order. Needs no cluster and no secret values: templates only
//! name secrets, and honey creates them in the designated phase. Stacks without a `catalogue.toml` are ordered by kind
//! (`plain`, `order`).

#![allow(clippy::result_large_err, reason = "errors are rare and carry the full diagnostic")]
#![allow(clippy::format_push_string, reason = "only used for messages and paths, outside hot paths")]

mod archive;
mod capabilities;
mod chart_revision;
mod comments;
mod declaration;
mod directory;
mod empty;
mod file;
mod foreign_fields;
mod hooks;
mod interrupt;
mod lines;
mod list;
mod load;
mod manifest;
mod object;
mod order;
mod parameters;
mod plain;
mod process_tree;
mod program;
mod pull;
mod render;
mod rendered;
mod renderer_inputs;
mod schema_check;
mod template;

use honey_model::{Code, codes};

pub use archive::{MAX_ARCHIVE_MIB, unpack};
pub use capabilities::defined;
pub use declaration::{Declaration, ExpectedSecret, Parameter, ParameterType, Phase, PhaseFile};
pub use empty::EmptyInput;
pub use interrupt::Interrupt;
pub use load::{BUILT_IN, Catalogue};
pub use order::{DEFINITIONS, JOBS, RESOURCES, STORAGE, WORKLOADS};
pub use pull::pull_chart;
pub use rendered::{RenderOutput, RenderedObject, find_duplicates, remove_repetitions};
pub use schema_check::{KNOWN_MINOR, unknown_fields};

/// The annotation that overrides an object's kind-based phase in a plain directory.
pub const PHASE: &str = "honey.dev/phase";

/// The catalogue cannot be read.
pub const UNREADABLE: Code = codes::CATALOGUE_UNREADABLE;
/// A parameter is unknown, missing or of the wrong type.
pub const BAD_PARAMETER: Code = codes::CATALOGUE_BAD_PARAMETER;
/// A template cannot be rendered.
pub const BAD_TEMPLATE: Code = codes::CATALOGUE_BAD_TEMPLATE;
/// A rendered file is YAML that kubectl cannot read, or reads only with data loss.
pub const BAD_YAML: Code = codes::MANIFEST_BAD_YAML;
/// An object is defined twice.
pub const DUPLICATE: Code = codes::MANIFEST_DUPLICATE;
/// A document is not an object.
pub const NOT_AN_OBJECT: Code = codes::MANIFEST_NOT_AN_OBJECT;
/// A `{#` is not a comment on lines of its own.
pub const INLINE_COMMENT: Code = codes::TEMPLATE_COMMENT_IN_LINE;
/// An object has `generateName` and no name.
pub const GENERATED_NAME: Code = codes::MANIFEST_GENERATED_NAME;
/// A list of objects cannot be expanded.
pub const BAD_LIST: Code = codes::MANIFEST_BAD_LIST;
/// A field that requires a string has another type.
pub const NOT_A_STRING: Code = codes::MANIFEST_NOT_TEXT;
const WRONG_TYPE: Code = codes::MANIFEST_SCHEMA_MISMATCH;
/// The name is invalid for the object's kind.
const BAD_NAME: Code = codes::UNUSABLE_OBJECT_NAME;
