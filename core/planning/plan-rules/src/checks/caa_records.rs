//! Detects CAA records that forbid the CA of `[tls.acme]` from issuing certificates for the DNS names. The CA reports
//! this too, but late and only to the cluster.

use std::{
    collections::{BTreeMap, BTreeSet},
    iter,
};

use honey_config::Config;
use honey_desired::certificate_names;
use honey_model::{Diagnostic, codes, text::sanitise};
use honey_stack::Catalogue;

use super::{
    check::{Check, report},
    unserved_certificate::is_awaited,
};
use crate::facts::{Facts, Query};

pub(super) const CHECK: Check = Check {
    codes: &[codes::CAA_FORBIDS_ISSUER],
    run: |cx, draft, facts| {
        // This lists a whole zone, so skip it if the certificate exists.
        if cx.part.is_some() || !is_awaited(&draft.desired, &draft.observed) {
            return Ok(Vec::new());
        }
        report(check(cx.config, facts)?)
    },
};

/// Returns a warning if CAA records would prevent the certificate from being issued.
///
/// Queries the DNS vendor. Returns `None` if the vendor is unreachable, or if a custom ACME server is configured, whose
/// CAA domain is unknown.
pub fn check(config: &Config, facts: &Facts) -> Result<Option<Diagnostic>, Query> {
    let chosen = config.tls.as_ref().and_then(|tls| tls.acme.as_ref());
    let is_default = config.stack.is_some() && chosen.is_some_and(|chosen| chosen.server.is_none());
    let Some(dns) = config.dns.as_ref().filter(|_| is_default) else { return Ok(None) };
    let (names, Some(authority)) = (certificate_names(dns), authority()) else { return Ok(None) };
    let queries: BTreeSet<&str> = names.iter().flat_map(|name| ancestors_in_zone(name, &dns.zone)).collect();
    let sets = facts.caa_records(queries.iter().copied().map(str::to_owned).collect())?;
    let existing = queries.into_iter().zip(sets.iter().flatten().cloned());
    let records: BTreeMap<&str, Vec<String>> = existing.filter(|(_, values)| !values.is_empty()).collect();
    Ok(names.iter().find_map(|name| {
        let allowed = allowed(name, &dns.zone, &records)?;
        let is_allowed = allowed.iter().any(|domain| is_in_domain(&authority, domain));
        (!is_allowed).then(|| caa_warning(name, &authority, &allowed))
    }))
}

/// Returns the host of the default certificate authority.
pub fn authority() -> Option<String> {
    let catalogue = Catalogue::built_in("acme").ok()?;
    let server = catalogue.declaration().parameters.get("server")?.default.as_ref()?.as_str()?;
    Some(server.strip_prefix("https://")?.split('/').next()?.to_owned())
}

fn caa_warning(name: &str, authority: &str, allowed: &[String]) -> Diagnostic {
    let domains: Vec<&str> = allowed.iter().map(String::as_str).filter(|domain| !domain.is_empty()).collect();
    let issuers = if domains.is_empty() { "no CA".to_owned() } else { sanitise(&domains.join(", "), 200) };
    let text = format!(
        "CAA records allow {issuers} to issue certificates for `{name}`; {authority} is not allowed and will reject the request"
    );
    let help = "add a CAA record for that CA at your DNS vendor, or set another `server` in [tls.acme]";
    Diagnostic::warning(codes::CAA_FORBIDS_ISSUER, text).with_help(help).at("tls.acme")
}

/// Yields `name` and its parent domains, up to and including `zone`.
fn ancestors_in_zone<'a>(name: &'a str, zone: &'a str) -> impl Iterator<Item = &'a str> {
    let first = name.strip_prefix("*.").unwrap_or(name);
    iter::successors(Some(first), |name| name.split_once('.').map(|(_, parent)| parent))
        .take_while(move |name| name.len() >= zone.len())
}

/// Returns the CA domains that may issue for `name`, according to the closest name with CAA records. An empty domain
/// allows no CA; `None` allows any.
fn allowed(name: &str, zone: &str, records: &BTreeMap<&str, Vec<String>>) -> Option<Vec<String>> {
    let values = ancestors_in_zone(name, zone).find_map(|one| records.get(one))?;
    let under = |tag: &str| -> Option<Vec<String>> {
        let domains: Vec<String> = values.iter().filter_map(|value| domain(value, tag)).collect();
        (!domains.is_empty()).then_some(domains)
    };
    let wildcard = if name.starts_with("*.") { under("issuewild") } else { None };
    wildcard.or_else(|| under("issue"))
}

/// Extracts the domain from a value such as `0 issue "authority.example; account=1"`, if its tag is `tag`.
fn domain(value: &str, tag: &str) -> Option<String> {
    let mut words = value.splitn(3, ' ').skip(1);
    let has_tag = words.next()?.eq_ignore_ascii_case(tag);
    let domain = words.next()?.trim_matches('"').split(';').next()?.trim();
    has_tag.then(|| domain.to_ascii_lowercase())
}

fn is_in_domain(host: &str, domain: &str) -> bool {
    host == domain || host.strip_suffix(domain).is_some_and(|front| front.ends_with('.'))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::allowed;

    #[test]
    fn closest_caa_records_determine_allowed_cas() {
        let records = BTreeMap::from([
            ("shop.example", vec!["0 issue \"a.example; account=1\"".to_owned()]),
            ("free.shop.example", vec!["0 iodef \"mailto:ops@shop.example\"".to_owned()]),
            ("all.shop.example", vec!["0 issue \"a.example\"".to_owned(), "0 issuewild \";\"".to_owned()]),
        ]);
        let allowed_for = |name: &str| allowed(name, "shop.example", &records);
        for name in ["shop.example", "*.shop.example", "www.shop.example", "all.shop.example"] {
            assert_eq!(allowed_for(name), Some(vec!["a.example".to_owned()]), "{name}");
        }
        assert_eq!(allowed_for("free.shop.example"), None);
        assert_eq!(allowed_for("*.all.shop.example"), Some(vec![String::new()]), "no CA is allowed");
    }
}
