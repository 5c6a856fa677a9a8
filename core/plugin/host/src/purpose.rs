//! What a guest may do during a call, so that planning cannot write.

use honey_model::text::sanitise;
use honey_plugin_pack::{Manifest, Route};
use url::Url;

use crate::bindings::honey::plugin::http::Request;

/// Headers with which many servers treat a request as one with another method.
const METHOD_OVERRIDES: [&str; 3] = ["x-http-method-override", "x-http-method", "x-method-override"];

/// Why the host calls a guest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// To check or convert a value, without I/O.
    Validate,
    /// To observe.
    Read,
    /// To change something.
    Write,
}

impl Purpose {
    /// Returns the purpose to enforce. A plugin that lists no read-only routes may need any request to log in.
    pub(crate) fn enforced_for(self, manifest: &Manifest) -> Self {
        if manifest.egress.read_only.is_some() { self } else { Self::Write }
    }

    pub(crate) fn check_io(self) -> Result<(), String> {
        if self == Self::Validate { Err("validation may not do I/O".to_owned()) } else { Ok(()) }
    }

    pub(crate) fn check_secret_change(self) -> Result<(), String> {
        if self == Self::Write {
            Ok(())
        } else {
            Err("planning may not generate or forget secrets".to_owned())
        }
    }

    pub(crate) fn check_request(
        self,
        manifest: &Manifest,
        request: &Request,
        url: &Url,
    ) -> Result<(), String> {
        self.check_io()?;
        if self == Self::Write {
            return Ok(());
        }
        let (method, path) = (request.method.as_str(), url.path());
        let is_listed = |route: &Route| route.matches(method, path);
        if !["GET", "HEAD", "OPTIONS"].contains(&method)
            && !manifest.egress.read_only.iter().flatten().any(is_listed)
        {
            let route = sanitise(&format!("{method} {path}"), 200);
            return Err(format!(
                "planning may not send `{route}`: `egress.read-only` in the manifest does not list it"
            ));
        }
        let is_override = |name: &str| METHOD_OVERRIDES.iter().any(|known| known.eq_ignore_ascii_case(name));
        if request.headers.iter().any(|header| is_override(&header.name)) {
            return Err("planning may not override a request's method".to_owned());
        }
        match request.captures.iter().find(|capture| !manifest.may_capture_while_planning(&capture.into)) {
            Some(capture) => Err(format!(
                "planning may not store the secret `{}`: `captures.while-planning` in the manifest does not list it",
                sanitise(&capture.into, 80)
            )),
            None => Ok(()),
        }
    }
}
