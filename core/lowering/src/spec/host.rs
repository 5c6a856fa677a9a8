//! `host`: packages and settings of a machine.

use std::collections::BTreeMap;

use honey_reach::connect::{Machine, SshSettings};
use serde::{Deserialize, Serialize};

use super::Deferred;

/// The kind of [`Host`].
pub const HOST: &str = "host";

/// What a machine gets before anything runs on it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Host {
    /// Outputs of the machine.
    pub machine: Deferred<Machine>,
    /// How it is reached.
    #[serde(default)]
    pub ssh: SshSettings,
    /// Debian packages.
    pub packages: Vec<String>,
    /// Kernel settings.
    #[serde(default)]
    pub sysctl: BTreeMap<String, String>,
    /// Size of the swap file; 0 for none.
    #[serde(default)]
    pub swap_bytes: u64,
    /// Refuse ssh passwords.
    #[serde(default)]
    pub harden_ssh: bool,
    /// Services that run and are enabled.
    #[serde(default)]
    pub services: Vec<String>,
    /// Install security updates automatically.
    #[serde(default)]
    pub automatic_upgrades: bool,
    /// Have a daemon that synchronises the clock.
    #[serde(default)]
    pub time_sync: bool,
    /// Host name to set; none keeps the one that it has.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hostname: Option<String>,
    /// What its login accepts; none leaves that to others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login_key: Option<LoginKey>,
    /// What it asks before k3s starts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub start_fence: Option<StartFence>,
}

/// A public key that opens a machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoginKey {
    /// As a line of `authorized_keys` begins: `type base64`.
    pub key: String,
    /// Whether the vendor made the machine with its first key at honey's order: then that one is honey's.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub made: bool,
}

/// The name that says whether a cluster may start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StartFence {
    /// The whole name.
    pub name: String,
    /// The instance, for whoever reads the machine's log.
    pub instance: String,
}
