//! Reads host facts over SSH, for providers without an API.

use crate::{
    bindings::honey::plugin::{
        ssh_facts::{Host, Target},
        types::Fault as GuestFault,
    },
    call::CallState,
};

impl Host for CallState {
    async fn read(&mut self, target: Target) -> wasmtime::Result<Result<String, GuestFault>> {
        let guest_fault = |class: &str, message: String| GuestFault {
            class: class.to_owned(),
            code: "host::ssh-facts".to_owned(),
            message,
            help: None,
            retry_after_ms: None,
            vendor: None,
            diagnostics: Vec::new(),
        };
        if let Err(why) = self.purpose.check_io() {
            return Ok(Err(guest_fault("forbidden", why)));
        }
        let Some(reader) = self.plugin.services.ssh_facts.clone().filter(|_| self.plugin.permissions.ssh)
        else {
            return Ok(Err(guest_fault(
                "forbidden",
                "reading host facts over SSH is not granted".to_owned(),
            )));
        };
        let Target { address, port, user, identity } = target;
        let text = [address.as_str(), user.as_str(), identity.as_deref().unwrap_or_default()];
        if text
            .iter()
            .any(|text| text.starts_with('-') || text.len() > 500 || text.chars().any(char::is_control))
        {
            return Ok(Err(guest_fault("invalid", "invalid SSH address, user or key file".to_owned())));
        }
        Ok(match reader.facts(&address, port, &user, identity.as_deref()).await {
            Ok(facts) => Ok(facts.to_string()),
            Err(fault) => {
                let mut failure =
                    guest_fault(fault.class.as_str(), honey_model::text::sanitise(&fault.to_string(), 500));
                failure.help = fault.help;
                Err(failure)
            }
        })
    }
}
