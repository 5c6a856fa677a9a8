//! `served-certificate`: that every server shows a valid certificate for each public name, whoever made it.

use honey_reach::connect::{Machine, SshSettings};
use serde::{Deserialize, Serialize};

use super::Deferred;

/// The kind of [`ServedCertificate`].
pub const SERVED_CERTIFICATE: &str = "served-certificate";

/// What [`ServedCertificate::served`] is where that is so.
pub const EVERYWHERE: &str = "by every server";

/// What the servers of an instance show over TLS.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ServedCertificate {
    /// Outputs of the machines that the names lead to.
    pub machines: Vec<Deferred<Machine>>,
    /// How they are reached.
    #[serde(default)]
    pub ssh: SshSettings,
    /// The whole names; in the place of one that stands for several one of these.
    pub names: Vec<String>,
    /// Whether the edge takes nothing else: then an authority has to have signed it.
    #[serde(default)]
    pub strict: bool,
    /// Who makes it may need the names first, which lead elsewhere: nobody waits for it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub comes_with_names: bool,
    /// [`EVERYWHERE`], or where a certificate is missing and why.
    pub served: String,
}
