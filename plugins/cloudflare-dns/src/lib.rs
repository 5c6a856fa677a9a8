//! Cloudflare for honey: record sets, zone settings, certificates for the origin,
//! the swap of live traffic, and the ranges of the edge. What Cloudflare's API says is in `api` and
//! `record`, `name` and `value`; `batch` turns found records into wanted ones.
#![allow(clippy::result_large_err, reason = "a fault carries what an operator needs and is made seldom")]

pub mod api;
pub mod batch;
pub mod capability;
pub mod kind;
pub mod name;
pub mod record;
mod signed;
mod text;
pub mod value;

use honey_sdk::{Fault, Kinds, Plugin};
use serde::Deserialize;

use crate::api::Api;

/// The integration plugin for DNS zones at Cloudflare, with its client of the API.
pub struct CloudflareDns {
    /// The vendor.
    pub(crate) api: Api,
}

/// The plugin's settings.
#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// Base of the API, where it is not Cloudflare's own.
    pub endpoint: Option<String>,
}

impl Plugin for CloudflareDns {
    type Settings = Settings;

    fn configure(settings: Settings) -> Result<Self, Fault> {
        Ok(Self { api: Api::new(settings.endpoint.as_deref()) })
    }

    fn kinds() -> Kinds<Self> {
        Kinds::new().with::<kind::RecordSet>().with::<kind::ZoneSettings>().with::<kind::OriginCertificate>()
    }
}

honey_sdk::export_plugin!(CloudflareDns: record_swap, edge_ranges);
