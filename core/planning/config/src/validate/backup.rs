//! Validates `[backup]`.

use honey_model::{Diagnostic, codes};

use super::Collector;
use crate::{path, schema::Config};

pub(super) fn check(config: &Config, collector: &mut Collector) {
    let Some(backup) = &config.backup else { return };
    if config.stack.is_none() {
        let error = Diagnostic::error(codes::MISSING_KEY, "[backup] needs a [stack]");
        collector.at_key(path::from_keys(&["backup"]), error.with_help("add one, or remove [backup]"));
        return;
    }
    let password = backup.password_secret().and_then(|name| config.secrets.get(name));
    let reference = "define it under [secrets], and write `${secret:NAME}`";
    let problems = [
        (
            "url",
            !["https://", "http://", "${"].iter().any(|start| backup.url.starts_with(start)),
            "is not an S3 address",
            "write `https://HOST/BUCKET`",
        ),
        ("secret-key", !backup.secret_key.starts_with("${secret:"), "must refer to a secret", reference),
        ("password", password.is_none(), "must refer to a secret under [secrets]", reference),
        (
            "password",
            password.is_some_and(|source| {
                source.cluster.is_some() || source.generate.is_some() && !config.state.is_shared()
            }),
            "would exist only on this computer and in the clusters",
            "read it from a file, variable or command, and keep a copy elsewhere",
        ),
        (
            "schedule",
            backup.period().is_none(),
            "must be minutes that divide an hour or hours that divide a day",
            "write `15m`, `1h` or `24h`",
        ),
        ("keep", backup.keep.last == 0, "would delete the newest backup", "set `last` to at least 1"),
        (
            "copy-timeout-seconds",
            !(1..=86_400).contains(&backup.copy_timeout_seconds),
            "must be from 1 to 86400",
            "remove it to allow ten minutes",
        ),
        (
            "volumes",
            backup.volumes.values().any(|one| one.load.is_some() && one.dump.is_none()),
            "has a `load` command without a `dump`",
            "add the command that writes to /dump",
        ),
    ];
    for (key, _, why, help) in problems.into_iter().filter(|(_, applies, ..)| *applies) {
        let error = Diagnostic::error(codes::WRONG_VALUE, format!("`backup.{key}` {why}")).with_help(help);
        collector.at_key(path::from_keys(&["backup", key]), error);
    }
}
