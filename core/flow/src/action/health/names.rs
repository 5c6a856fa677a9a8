//! The public names of an instance: on each of its nodes, from outside, the certificates that these show, and the way of its
//! visitors.

use honey_model::{Check, Diagnostic, Outcome, State, codes};
use honey_reach::clock::now_seconds;
use honey_rules::pages::Page;

use super::{
    occasion::{Occasion, warned},
    outside::{self, Outside},
};
use crate::{
    Session,
    phase::{
        certificates::{Certificates, judge},
        pages::{self, Served},
    },
};

const ON_NODES: &str = "public names on each node";
const CERTIFICATES: &str = "certificates on each node";
const EDGE: &str = "public names through the edge";

/// Whether every node serves every name, and with a certificate that lasts; whether servers do so at their public addresses,
/// too; and whether visitors get there through the edge. Beside the checks what each node served. Takes the patience of the
/// occasion and a minute at most.
pub(super) async fn ask(
    session: &Session,
    state: &State,
    instance: &str,
    occasion: Occasion<'_>,
) -> (Vec<Check>, Vec<Served>) {
    let undeclared = |why: &str| (vec![Check::undeclared(ON_NODES, why)], Vec::new());
    let public = pages::public(session, state, instance);
    if public.is_empty() {
        return undeclared("no public name has a page here");
    }
    if !pages::lead_anywhere(state, instance) {
        return undeclared("the stack has no Ingress for the public names");
    }
    let is_proxied = session.config.dns.as_ref().is_some_and(|dns| dns.proxied);
    let edge = async {
        match without_edge(session, state.active.may_run_singletons(instance), occasion) {
            Some(why) => Check::left_out(EDGE, why),
            None => match through_the_edge(session, &public).await {
                // The names may not have come round yet, or this machine does not get there.
                (check, false) if occasion.is_change() => warned(check, instance),
                (check, _) => check,
            },
        }
    };
    let on_nodes = Box::pin(pages::ask(session, state, instance, occasion.patience()));
    let outside = Box::pin(outside::check(session, instance, &public));
    let (on_nodes, outside, edge) = futures::join!(on_nodes, outside, edge);
    let (on_nodes, served) = match on_nodes {
        Ok(asked) => (Check::judged(ON_NODES, codes::NAMES_NOT_SERVED, asked.verdict()), asked.served),
        Err(why) => (Check::judged(ON_NODES, codes::CHECK_NOT_MADE, Err(why)), Vec::new()),
    };
    let nodes_serve = on_nodes.outcome == Outcome::Ok;
    let mut checks = vec![on_nodes];
    if served.is_empty() {
        checks.push(Check::left_out(CERTIFICATES, "no node could be asked"));
    } else {
        let judged = judge(&served, pages::edge_may_take_any(session), now_seconds());
        checks.push(certificates(judged));
    }
    let outside = match outside {
        Outside::Judged(check) => check,
        Outside::Closed { why, in_reach } => {
            let gets_in = match edge.outcome {
                // Where the nodes themselves serve the names, only a firewall can be in the way.
                Outcome::Undeclared if nodes_serve && is_proxied && session.config.verify.edge => {
                    through_the_edge(session, &public).await.0.outcome == Outcome::Ok
                }
                outcome => outcome == Outcome::Ok,
            };
            match gets_in {
                true => outside::edge_alone(),
                false if nodes_serve && !in_reach => outside::not_seen(&why),
                false => outside::not_served(session, why),
            }
        }
    };
    checks.extend([outside, edge]);
    (checks, served)
}

/// Why the edge is not asked; none where it is.
fn without_edge(session: &Session, leads: bool, occasion: Occasion<'_>) -> Option<&'static str> {
    if !session.config.dns.as_ref().is_some_and(|dns| dns.proxied) {
        Some("the names stand behind none")
    } else if !session.config.verify.edge {
        Some("`edge = false` under [verify]")
    } else if !leads {
        Some("it leads to the active instance alone")
    } else if matches!(occasion, Occasion::Applied { new_names: true, .. }) {
        // Of a name that is asked for too early resolvers go on saying for long that there is none.
        Some("the names have only just changed; `honey verify` asks in a few minutes")
    } else {
        None
    }
}

fn certificates(found: Certificates) -> Check {
    match found {
        Certificates::NotUsed => Check::undeclared(CERTIFICATES, "no Ingress has TLS for a public name"),
        Certificates::Unread => {
            let text = "nobody can tell: no node has openssl to read one";
            let finding = Diagnostic::warning(codes::CHECK_NOT_MADE, text);
            Check::found(CERTIFICATES, finding.with_help("install the package `openssl` on the nodes"))
        }
        Certificates::Refused(why) => Check::judged(CERTIFICATES, codes::CERTIFICATE_UNFIT, Err(why)),
        Certificates::Doubtful(warning) => Check::found(CERTIFICATES, warning),
        Certificates::Fit(text) => Check::ok(CERTIFICATES, text),
    }
}

/// Each name as its visitors ask for it: by the public DNS, over TLS. Beside it whether the edge itself gave a wrong answer.
async fn through_the_edge(session: &Session, pages: &[Page]) -> (Check, bool) {
    let probe = session.ports.probe.as_ref();
    let asked = pages.iter().map(async |page| {
        let url = format!("https://{}{}", page.host, page.path);
        match probe.http(&url).await {
            Ok(answer) if page.is_served(Some(answer.status)) => None,
            Ok(answer) => Some((format!("{url}: HTTP {}", answer.status), true)),
            Err(fault) => Some((fault.message, false)),
        }
    });
    let (problems, answered): (Vec<String>, Vec<bool>) =
        futures::future::join_all(asked).await.into_iter().flatten().unzip();
    let found =
        if problems.is_empty() { Ok(format!("{} answer", pages.len())) } else { Err(problems.join("; ")) };
    (Check::judged(EDGE, codes::CHECK_FAILED, found), answered.contains(&true))
}

#[cfg(test)]
mod tests {
    use honey_model::Outcome;
    use honey_ports::{
        host::WebAnswer,
        probe::{Certificate, Validity},
    };
    use honey_rules::certificate::DAY;

    use super::{Page, certificates, judge};
    use crate::phase::pages::Served;

    #[test]
    fn the_days_of_the_nodes_certificates_are_told_and_few_are_a_warning() {
        let found = |days: i64| {
            let (host, path) = ("www.shop.example".to_owned(), "/".to_owned());
            let valid = Validity { from: (days - 90) * DAY, until: days * DAY };
            let certificate = Some(Certificate { names: vec![host.clone()], valid, self_signed: false });
            let served = Served {
                node: "north/node-1".to_owned(),
                page: Page { host, path, secure: true, is_declared: false },
                answer: WebAnswer { status: Some(200), certificate },
            };
            let check = certificates(judge(&[served], false, 0));
            (check.outcome, check.text)
        };
        assert_eq!(found(63), (Outcome::Ok, "the first one ends in 63 days".to_owned()));
        let late = "north/node-1: the certificate for www.shop.example ends in 9 days".to_owned();
        assert_eq!(found(9), (Outcome::Warning, late));
        let nothing = certificates(judge(&[], false, 0));
        assert_eq!(nothing.outcome, Outcome::Undeclared, "nothing is served over TLS");
    }
}
