//! Checks what clients will get from the target: requests the public hostnames from its nodes, as an edge or browser
//! would, before the DNS records point there.

use std::time::Duration;

use honey_connections::clock::now_seconds;
use honey_k8s_objects::{edge::blocked_networks, pages::PageEvidence};
use honey_model::{Diagnostic, codes, text::format_list};
use honey_ports::capability::EdgeRanges;

use super::{
    check_kind::{self, CheckKind, HTTP},
    checks::CheckOutcome,
};
use crate::{
    FlowError, Session,
    phase::{
        backup::{LACKS_DATA, lacks_data},
        https::{
            certificates::{CertificateStatus, evaluate},
            pages::{self, PageResults, ServedPage},
        },
        prepare::prepare,
        servers::servers,
    },
};

/// Timeout for the pages to be served; short because the workloads are already running.
const PAGE_TIMEOUT: Duration = Duration::from_secs(15);
const MAX_LISTED: usize = 3;

#[derive(Debug, Default)]
pub(super) struct HttpChecks {
    pub(super) checks: Vec<(CheckKind, CheckOutcome)>,
    /// Findings that may be harmless.
    pub(super) warnings: Vec<Diagnostic>,
}

impl HttpChecks {
    /// Returns the result for checks that could not run in time.
    pub(super) fn not_run(why: &str) -> Self {
        Self { checks: vec![(HTTP, CheckOutcome::Unknown(why.to_owned()))], warnings: Vec::new() }
    }
}

/// Requests every public hostname and its certificate from every node of `to`, and checks that the firewalls admit the
/// edge. Changes nothing. Takes a few seconds, and fifteen more if a page is not served.
///
/// # Errors
/// Fails if the state cannot be read.
pub(super) async fn run(session: &Session, to: &str) -> Result<HttpChecks, FlowError> {
    let (state, mut results) = (session.store.state().await?, HttpChecks::default());
    if !state.is_built(to) {
        // Another check reports that the instance is not built.
        return Ok(results);
    }
    if !pages::routes_hostnames(&state, to) {
        results
            .checks
            .push((HTTP, CheckOutcome::Passed("no page to check: the stack has no Ingress".to_owned())));
        return Ok(results);
    }
    let probed = match pages::poll_public(&session.env, &session.store, &state, to, PAGE_TIMEOUT).await {
        Ok(probed) => probed,
        Err(problem) => {
            results.checks.push((HTTP, CheckOutcome::Failed(problem)));
            return Ok(results);
        }
    };
    let pages = match check_pages(&probed, &mut results.warnings) {
        Err(why) if lacks_data(&state, to) => CheckOutcome::Skipped(format!("{LACKS_DATA}; {why}")),
        other => other.into(),
    };
    results.checks.push((HTTP, pages));
    let is_proxied = session.env.config.dns.as_ref().is_some_and(|dns| dns.proxied);
    if let Some(found) = check_certificates(
        &probed.served,
        pages::edge_may_accept_any(&session.env.config),
        &mut results.warnings,
    ) {
        results.checks.push((check_kind::CERTIFICATES, found));
    }
    if is_proxied {
        results.checks.push((check_kind::EDGE, check_edge(session, to, &probed.served).await));
    }
    Ok(results)
}

/// Evaluates the page responses. A bad status from a page without a readiness probe is only a warning: the page may not
/// be meant to work on a standby.
fn check_pages(probed: &PageResults, warnings: &mut Vec<Diagnostic>) -> Result<String, String> {
    let is_conclusive =
        |one: &&ServedPage| one.page.evidence == PageEvidence::Declared || one.response.status.is_none();
    if let Some(problem) = probed.served.iter().filter(is_conclusive).find_map(ServedPage::problem) {
        return Err(problem);
    }
    warnings.extend(probed.served.iter().find_map(ServedPage::problem).map(|problem| {
        let help =
            "add a readiness probe to the workload behind this hostname to declare which page must respond";
        Diagnostic::warning(codes::CHECK_FAILED, problem).with_help(help).at("dns.names")
    }));
    Ok(probed.describe())
}

/// Evaluates the certificates. Returns `None` if no hostname is served over TLS.
fn check_certificates(
    responses: &[ServedPage],
    may_take_any: bool,
    warnings: &mut Vec<Diagnostic>,
) -> Option<CheckOutcome> {
    Some(match evaluate(responses, may_take_any, now_seconds()) {
        CertificateStatus::NotUsed => return None,
        CertificateStatus::Unread => {
            CheckOutcome::Skipped("no node has openssl to read the certificates".to_owned())
        }
        CertificateStatus::Rejected(why) => CheckOutcome::Failed(format!(
            "{why}; if it can be renewed only after the DNS records point there, move anyway with `--out-of-step`"
        )),
        CertificateStatus::Warning(warning) => {
            let text = warning.summary.clone();
            warnings.push(warning);
            CheckOutcome::Passed(text)
        }
        CertificateStatus::Valid(text) => CheckOutcome::Passed(text),
    })
}

/// Checks that the servers' host firewalls admit all of the edge's networks on the ports that serve the hostnames.
async fn check_edge(session: &Session, to: &str, responses: &[ServedPage]) -> CheckOutcome {
    let Session { env, store, cache, .. } = session;
    let EdgeRanges { ipv4, ipv6 } = match Box::pin(prepare(env, cache)).await.map(|prepared| prepared.edge) {
        Ok(Some(ranges)) => ranges,
        Ok(None) => {
            return CheckOutcome::Skipped("the edge's vendor does not publish its address ranges".to_owned());
        }
        Err(error) => return CheckOutcome::Skipped(error.to_string()),
    };
    let has_ipv6 = env.config.dns.as_ref().is_some_and(|dns| dns.ipv6);
    let networks = if has_ipv6 { [ipv4, ipv6].concat() } else { ipv4 };
    let is_used = |secure: bool| responses.iter().any(|one| one.page.secure == secure);
    let machines = match servers(env, store, to).await {
        Ok(machines) => machines,
        Err(error) => return CheckOutcome::Failed(error.to_string()),
    };
    for server in &machines {
        let name = format!("{to}/{}", server.name);
        let context = env.read_context(&server.machine_address(to));
        let firewall = match env.own.connections.facts(&context, &server.target).await {
            Ok(facts) => facts.firewall,
            Err(fault) => return CheckOutcome::Skipped(format!("{name}: {fault}")),
        };
        if firewall.behind {
            return CheckOutcome::Skipped(format!(
                "{name} has firewall rules that take precedence over ufw's"
            ));
        }
        for (port, _) in [("80", false), ("443", true)].into_iter().filter(|(_, secure)| is_used(*secure)) {
            let out = blocked_networks(&firewall, port, &networks);
            if !out.is_empty() {
                let out = format_list(&out, MAX_LISTED);
                return CheckOutcome::Failed(format!(
                    "{name} blocks the edge networks {out} on port {port}; run `honey apply --provider {to}` to allow them"
                ));
            }
        }
    }
    CheckOutcome::Passed(format!("from {} networks to {} servers", networks.len(), machines.len()))
}
