//! `record-set`: all records of one type that a public name has.

use serde::Serialize;

use super::Deferred;

/// A plugin's kind, each a [`RecordSet`].
pub const RECORD_SET: &str = "record-set";

/// One set of records at a DNS vendor.
#[derive(Clone, Debug, Serialize)]
pub struct RecordSet {
    /// The zone, as `example.com`.
    pub zone: String,
    /// The whole name, as `api.example.com`.
    pub name: String,
    /// `A`, `AAAA` or `TXT`.
    #[serde(rename = "type")]
    pub record_type: String,
    /// What the name leads to, or says.
    pub values: Vec<Deferred<String>>,
    /// Behind the vendor's edge.
    pub proxied: bool,
    /// Seconds; 1 lets the vendor choose.
    pub ttl: u32,
}
