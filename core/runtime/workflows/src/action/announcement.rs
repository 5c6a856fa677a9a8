//! Tells the webhook of `[notify]` about a cutover, a failover or a failed apply.

use std::time::Duration;

use honey_model::{SecretName, text::sanitise};
use honey_ports::store::HistoryEntry;
use serde_json::json;

use crate::Env;

/// How long the one attempt may take. The run has ended by then, but the operator is still waiting.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Posts `entry` if the team needs to know of it. A failure is only reported.
pub(super) async fn announce(env: &Env, entry: &HistoryEntry) {
    let HistoryEntry { what, instance, result, detail, .. } = entry;
    let is_news = match what.as_str() {
        "cutover" | "failover" => true,
        "apply" | "rollback" => result != "done",
        _ => false,
    };
    let configured = env.config.notify.as_ref().filter(|_| is_news);
    let Some(webhook) = configured.and_then(|notify| SecretName::new(&notify.webhook).ok()) else { return };
    let text =
        format!("{}: {what} {instance}: {result}\n{}", env.config.project.name, chat_text(detail, 400));
    let post = async {
        let address = env.ports.secrets.get(&webhook).await?;
        env.ports.notifier.post(&address, &document(text.trim_end())).await
    };
    match tokio::time::timeout(TIMEOUT, post).await {
        Ok(Ok(())) => {}
        Ok(Err(fault)) => env.notice(format!("no notification was sent: {fault}")),
        Err(_) => env.notice("the webhook did not confirm the notification in time".to_owned()),
    }
}

/// Returns the body that the common chat services accept.
pub(super) fn document(text: &str) -> String {
    json!({ "text": text, "content": text }).to_string()
}

/// Shortens untrusted text to one line, and neutralises `@` and `<`, which trigger mentions in chats.
pub(super) fn chat_text(text: &str, max_length: usize) -> String {
    let text = sanitise(text, max_length).replace('@', "@\u{200b}").replace('<', "<\u{200b}");
    // Truncate again: escaping lengthened the text.
    sanitise(&text, max_length)
}
