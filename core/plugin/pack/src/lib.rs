//! Builds plugin artifacts from compiled guests, and reads them without running them.
//!
//! An artifact is one WebAssembly component with three top-level custom sections: `honey:interface`, `honey:manifest`
//! and `honey:kinds`. A provider may add a fourth, `honey:init`. This crate does not depend on a runtime.

pub mod componentize;
pub mod init;
pub mod manifest;
mod permissions;
mod placement;
pub mod sections;
mod syntax;

pub use componentize::{PackError, componentize, componentize_with};
pub use init::Init;
pub use manifest::{Limits, Manifest, ManifestError, Rate, Role, SecretUse};
pub use placement::{Placement, Route};
pub use sections::{Artifact, SectionError};
pub use syntax::from_toml;
