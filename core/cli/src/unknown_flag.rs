//! Advice for a flag that a command does not have. clap goes by spelling, so it proposes `--profile` for `--provider`,
//! and passing `--dry-run` as a file name.

use std::ffi::OsString;

use clap::{
    Command, Error,
    error::{ContextKind, ContextValue, ErrorKind},
};

/// Flags that mean the same to a user.
const SYNONYMS: [&[&str]; 3] = [
    &["to", "provider", "instance", "cluster"],
    &["plan-only", "dry-run"],
    &["yes", "confirm", "auto-approve"],
];

/// Replaces clap's advice if `error` is about an unknown flag.
pub(crate) fn advise(mut error: Error, root: &mut Command, argv: &[OsString]) -> Error {
    let given = error.get(ContextKind::InvalidArg).map(ToString::to_string).unwrap_or_default();
    if error.kind() != ErrorKind::UnknownArgument || !given.starts_with('-') {
        return error;
    }
    root.build();
    let command =
        argv.iter().skip(1).fold(&*root, |command, word| command.find_subcommand(word).unwrap_or(command));
    // A command that runs another program does take that program's flags after `--`.
    if !command.get_positionals().any(|one| one.is_last_set() || one.is_trailing_var_arg_set()) {
        error.remove(ContextKind::Suggested);
    }
    if let Some(tip) = tip(command, given.trim_start_matches('-')) {
        error.remove(ContextKind::SuggestedArg);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
        error.insert(ContextKind::Usage, ContextValue::StyledStr(command.clone().render_usage()));
    }
    error
}

fn tip(command: &Command, flag: &str) -> Option<String> {
    let name = command.get_bin_name().unwrap_or(command.get_name());
    let has = |flag: &str| command.get_arguments().any(|one| one.get_long() == Some(flag));
    if has(flag) {
        return Some(format!("put `--{flag}` after `{name}`"));
    }
    let synonyms = SYNONYMS.iter().find(|group| group.contains(&flag))?;
    Some(match synonyms.iter().find(|other| has(other)) {
        Some(other) => format!("`{name}` calls it `--{other}`"),
        None if command.get_name() == "apply" => {
            "`honey plan` shows the changes without making them".to_owned()
        }
        None => format!("`{name} --help` lists what the command takes"),
    })
}

#[cfg(test)]
mod tests {
    use crate::arguments::Arguments;

    #[test]
    fn advice_names_what_the_user_means() {
        for (line, expected) in [
            ("--provider ovh plan", "put `--provider` after `honey plan`"),
            ("cutover --provider ovh", "calls it `--to`"),
            ("cutover --to ovh --dry-run", "calls it `--plan-only`"),
            ("node replace node-1 --yes", "calls it `--confirm`"),
            ("apply --dry-run", "`honey plan`"),
            ("apply --resum", "--resume"),
        ] {
            let argv: Vec<_> = ["honey"].into_iter().chain(line.split(' ')).map(Into::into).collect();
            let text = Arguments::read(&argv).err().unwrap().to_string();
            assert!(
                text.contains(expected) && !text.contains("--profile") && !text.contains("-- --"),
                "{text}"
            );
        }
    }
}
