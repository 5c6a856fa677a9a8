//! The `[backup]` table.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Backups of the stack's volumes with restic. A cutover or failover moves these volumes.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Backup {
    /// S3 address of the bucket, optionally with a prefix: `https://s3.example.com/shop-backups`. May contain
    /// `${shared.NAME.OUTPUT}`.
    pub url: String,
    /// The bucket's region, if the store requires one.
    #[serde(default)]
    pub region: Option<String>,
    /// Access key ID: text, `${secret:NAME}` or `${shared.NAME.OUTPUT}`.
    pub access_key: String,
    /// Secret access key: `${secret:NAME}`.
    pub secret_key: String,
    /// Password that encrypts the backups: `${secret:NAME}`. Nothing can be restored without it.
    pub password: String,
    /// Time between backups: minutes that divide an hour, such as `15m`, or hours that divide a day, such as `6h`.
    #[serde(default = "hourly")]
    pub schedule: String,
    /// Retention of each instance's backups.
    #[serde(default)]
    pub keep: Retention,
    /// Longest time in seconds that a cutover keeps the writers stopped for its final copy. It then rolls back.
    #[serde(default = "ten_minutes")]
    pub copy_timeout_seconds: u64,
    /// Image with restic 0.18 or newer, `sh`, `sed` and `find`.
    #[serde(default = "restic")]
    pub image: String,
    /// Commands for single volumes, by the name of the claim, optionally after a namespace and `/`.
    #[serde(default)]
    pub volumes: BTreeMap<String, VolumeCommands>,
}

fn hourly() -> String {
    "1h".to_owned()
}

fn ten_minutes() -> u64 {
    600
}

fn restic() -> String {
    "docker.io/restic/restic:0.18.1".to_owned()
}

impl Backup {
    /// Returns the schedule in crontab syntax and its period in seconds, or `None` if it is invalid.
    pub fn period(&self) -> Option<(String, i64)> {
        let divisor = |unit: char, whole: i64| {
            let number: i64 = self.schedule.strip_suffix(unit)?.parse().ok()?;
            (number > 0 && whole % number == 0).then_some(number)
        };
        let minutes = divisor('m', 60).map(|minutes| (format!("*/{minutes} * * * *"), minutes * 60));
        minutes.or_else(|| divisor('h', 24).map(|hours| (format!("0 */{hours} * * *"), hours * 3600)))
    }

    /// Returns the settings that may contain references, each with its key and restic's environment variable.
    pub fn variables(&self) -> impl Iterator<Item = (&'static str, &'static str, &String)> {
        let region = self.region.iter().map(|region| ("region", "AWS_DEFAULT_REGION", region));
        [
            ("url", "BUCKET_URL", &self.url),
            ("access-key", "AWS_ACCESS_KEY_ID", &self.access_key),
            ("secret-key", "AWS_SECRET_ACCESS_KEY", &self.secret_key),
            ("password", "RESTIC_PASSWORD", &self.password),
        ]
        .into_iter()
        .chain(region)
    }

    /// Returns the name of the secret that encrypts the backups.
    pub fn password_secret(&self) -> Option<&str> {
        self.password.strip_prefix("${secret:")?.strip_suffix('}')
    }

    /// Returns the commands for a claim.
    pub fn commands(&self, namespace: &str, claim: &str) -> VolumeCommands {
        let found = self.volumes.get(&format!("{namespace}/{claim}")).or(self.volumes.get(claim));
        found.cloned().unwrap_or_default()
    }
}

/// How many backups to keep, as with `restic forget`.
#[derive(Clone, Debug, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Retention {
    /// Number of newest backups; at least 1.
    pub last: u32,
    /// Number of days for which the last backup of the day is kept.
    pub daily: u32,
    /// The same for weeks.
    pub weekly: u32,
    /// The same for months.
    pub monthly: u32,
}

impl Default for Retention {
    fn default() -> Self {
        Self { last: 24, daily: 7, weekly: 4, monthly: 6 }
    }
}

/// Shell commands that run in a copy of the container that mounts the volume, with its image, variables and mounts.
#[derive(Clone, Debug, Default, Deserialize, Serialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct VolumeCommands {
    /// Writes a consistent copy of the data to `/dump` while the workload runs. Backups then hold that directory
    /// instead of the live files.
    pub dump: Option<String>,
    /// Fills the empty volume from `/dump` during a restore. Without it, the files in `/dump` become the volume's.
    pub load: Option<String>,
    /// Fails if the restored data is unusable. `honey rehearse` runs it.
    pub check: Option<String>,
}
