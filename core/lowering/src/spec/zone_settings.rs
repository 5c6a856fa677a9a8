//! `zone-settings`: how the edge of a DNS vendor treats a zone.

use serde::Serialize;

/// A plugin's kind, each a [`ZoneSettings`].
pub const ZONE_SETTINGS: &str = "zone-settings";

/// The edge takes nothing but valid certificates from servers.
pub const STRICT: &str = "strict";

/// Settings of one zone.
#[derive(Clone, Debug, Serialize)]
pub struct ZoneSettings {
    /// The zone, as `example.com`.
    pub zone: String,
    /// How the edge talks to servers: [`STRICT`] is one of the ways.
    pub ssl: String,
}
