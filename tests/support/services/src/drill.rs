//! The programs that only the drill needs.

use crate::{
    CertManager, ServiceError, acme, alerting, busybox, coredns, flannel, gitea, kube_router,
    local_path_provisioner, loki, restic, traefik,
};

/// Installs the programs that the drill suite `suite` needs in addition to those of [`crate::ensure`]. Takes minutes the
/// first time.
///
/// # Errors
/// Fails if a program can be neither downloaded nor built.
pub fn ensure_for_drill(suite: &str) -> Result<(), ServiceError> {
    match suite {
        "acme" => {
            traefik().and_then(|_| acme::programs()).and_then(|_| CertManager::ensure_built()).map(drop)
        }
        "alerts" => alerting().map(drop),
        "bad_days" => busybox().map(drop),
        "bare_machines" => [traefik, gitea, busybox, coredns, local_path_provisioner]
            .iter()
            .try_for_each(|get| get().map(drop)),
        "data" => [restic, busybox, local_path_provisioner].iter().try_for_each(|get| get().map(drop)),
        "flannel" => flannel().map(drop),
        "logs" => loki::ensure_built().map(drop),
        "network_policies" => kube_router().map(drop),
        _ => Ok(()),
    }
}
