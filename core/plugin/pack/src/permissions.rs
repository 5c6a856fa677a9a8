//! Describes what a manifest requests, for the operator to approve.

use crate::{manifest::Manifest, placement::Placement};

impl Manifest {
    /// Returns one sentence for each permission, so that a wider one is always a new sentence. honey.lock stores them,
    /// so rewording one asks every operator to approve it again.
    pub fn permissions(&self) -> Vec<String> {
        let mut all = prefixed("connect to", &self.egress.hosts);
        if self.ssh_facts {
            all.push("read host facts over ssh".to_owned());
        }
        match &self.egress.read_only {
            Some(routes) => all.extend(routes.iter().map(|route| format!("send {route} while planning"))),
            None => all.push("UNRESTRICTED: change anything while planning".to_owned()),
        }
        for (name, secret) in &self.secrets {
            let subject = format!("the secret {name}");
            all.extend(sending(&subject, &secret.hosts, secret.placements.as_deref()));
            all.extend(secret.sign.then(|| format!("sign with {subject}")));
            all.extend(secret.identifier.then(|| format!("see {subject} in responses")));
        }
        let captures = &self.captures;
        all.extend(prefixed("store secrets named", &captures.names));
        all.extend(prefixed("while planning, store secrets named", &captures.while_planning));
        if !captures.names.is_empty() {
            if captures.hosts.is_empty() && captures.placements.is_none() {
                all.push("UNRESTRICTED: send stored secrets to any of its hosts".to_owned());
            }
            all.extend(sending("stored secrets", &captures.hosts, captures.placements.as_deref()));
        }
        all
    }
}

fn prefixed(prefix: &str, items: &[String]) -> Vec<String> {
    items.iter().map(|item| format!("{prefix} {item}")).collect()
}

fn sending(subject: &str, hosts: &[String], placements: Option<&[Placement]>) -> Vec<String> {
    let mut all = prefixed(&format!("send {subject} to"), hosts);
    match placements {
        Some(placements) => all.extend(placements.iter().map(|one| format!("put {subject} into `{one}`"))),
        None => all.push(format!("UNRESTRICTED: put {subject} anywhere in a request, and so read it back")),
    }
    all
}
