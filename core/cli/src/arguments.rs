//! The command line as types.
#![allow(clippy::doc_markdown, reason = "these comments are the help text that users read")]

use std::{
    any::TypeId,
    ffi::OsString,
    path::{Path, PathBuf},
};

use clap::{
    Arg, Args as _, CommandFactory as _, FromArgMatches as _, Parser,
    builder::{PathBufValueParser, TypedValueParser as _},
    error::ErrorKind,
};
use honey_connections::resolve_path;

use crate::{
    command::{self, Command},
    global::Global,
    help_groups, unknown_flag,
};

/// Build k3s clusters on any VPS host, deploy a stack, and move traffic between clusters.
///
/// One configuration file describes the cluster, the application stack and the DNS records. `plan` shows the
/// changes, `apply` makes exactly those changes, and `cutover` moves live traffic to another cluster.
///
/// An instance is a place where the cluster is built. One instance is active; the others are standbys. A
/// singleton is a workload that must never run twice, so it runs only on the active instance.
#[derive(Parser)]
#[command(
    name = "honey",
    version,
    disable_help_subcommand = true,
    max_term_width = 100,
    after_long_help = EXAMPLES
)]
pub(crate) struct Arguments {
    #[command(flatten)]
    pub(crate) global: Global,
    #[command(subcommand)]
    pub(crate) command: Command,
}

impl Arguments {
    /// Parses a command line whose first word is the program name.
    ///
    /// # Errors
    /// Returns the usage error, help or version text to print instead of running.
    pub(crate) fn read(argv: &[OsString]) -> Result<Self, clap::Error> {
        let mut arguments = Self::parse_fast(argv).map_or_else(|| Self::parse_full(argv), Ok)?;
        if !arguments.global.set.is_empty() {
            arguments.global.set = settings(argv)?;
        }
        Ok(arguments)
    }

    /// Parses a valid command line without `~` using only that command's definition. Defining all commands takes a
    /// tenth of a short command's run time.
    fn parse_fast(argv: &[OsString]) -> Option<Self> {
        if argv.iter().any(|word| word.as_encoded_bytes().contains(&b'~')) {
            return None;
        }
        let line = clap::Command::new("honey").disable_help_subcommand(true).subcommands(command::deferred());
        Self::from_arg_matches_mut(&mut Global::augment_args(line).try_get_matches_from(argv).ok()?).ok()
    }

    fn parse_full(argv: &[OsString]) -> Result<Self, clap::Error> {
        let mut line = expand_home_in_paths(Self::command());
        let mut found = line.try_get_matches_from_mut(argv).map_err(|error| match error.kind() {
            ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
                help_groups::apply(Self::command()).try_get_matches_from(argv).err().unwrap_or(error)
            }
            _ => unknown_flag::advise(error, &mut line, argv),
        })?;
        Self::from_arg_matches_mut(&mut found).map_err(|error| error.format(&mut line))
    }
}

/// Expands a leading `~/` in every path argument, as the configuration does. Shells do not expand it in
/// `--merge=~/.kube/config`.
fn expand_home_in_paths(line: clap::Command) -> clap::Command {
    let path = PathBufValueParser::new().map(|path| match path.to_str() {
        Some(written) => resolve_path(Path::new(""), written),
        None => path,
    });
    let is_path = |argument: &Arg| argument.get_value_parser().type_id() == TypeId::of::<PathBuf>();
    line.mut_args(|argument| if is_path(&argument) { argument.value_parser(path.clone()) } else { argument })
        .mut_subcommands(expand_home_in_paths)
}

/// Collects every `--set` on a command line, in order. For a global option clap keeps only the values of one command
/// level, so each level gets its own option here.
fn settings(argv: &[OsString]) -> Result<Vec<(String, String)>, clap::Error> {
    let line = Arguments::command().mut_arg("set", |set| set.global(false));
    let set: Vec<Arg> = line.get_arguments().filter(|argument| argument.get_id() == "set").cloned().collect();
    let found = add_to_subcommands(line, &set).try_get_matches_from(argv)?;
    let (mut settings, mut level) = (Vec::new(), Some(&found));
    while let Some(matches) = level {
        settings.extend(matches.get_many::<(String, String)>("set").into_iter().flatten().cloned());
        level = matches.subcommand().map(|(_, inner)| inner);
    }
    Ok(settings)
}

fn add_to_subcommands(line: clap::Command, options: &[Arg]) -> clap::Command {
    line.mut_subcommands(|inner| add_to_subcommands(inner.args(options), options))
}

const EXAMPLES: &str = "\
Examples:
  honey init                     create a commented honey.toml
  honey doctor                   check credentials, machines and tools
  honey cost                     compare the monthly cost of the instances
  honey plan                     show the changes
  honey apply                    make the changes
  honey apply --provider ovh     build the second cluster from the same file
  honey cutover --to ovh         move traffic and singletons to it

Exit codes:
  0  done, or nothing to do
  1  failed
  2  invalid usage or configuration
  3  changes are pending (plan --detailed-exitcode)
  4  stopped; run `honey apply --resume` to continue
  5  all operations completed, but verification failed
`exec`, `kubectl`, `logs` and `ssh` return the exit code of the program that they run.";

#[cfg(test)]
mod tests {
    use std::ffi::OsString;

    use clap::CommandFactory as _;

    #[test]
    fn clap_definition_is_consistent() {
        super::Arguments::command().debug_assert();
    }

    #[test]
    fn every_visible_command_is_in_a_help_group() {
        let line = super::Arguments::command();
        let help = super::help_groups::apply(line.clone()).render_help().to_string();
        for command in line.get_subcommands().filter(|command| !command.is_hide_set()) {
            assert_eq!(help.matches(&format!("\n  {} ", command.get_name())).count(), 1, "{command}");
        }
    }

    #[test]
    fn set_options_are_collected_from_every_position() {
        for (line, settings) in [
            ("honey --set a=1 --set b=2 plan --set c=3", "abc"),
            ("honey --set a=1 --json plan", "a"),
            ("honey plan --set c=3 --provider x", "c"),
            ("honey --set a=1 node --set b=2 list --set c=3", "abc"),
            ("honey node --set a=1 list", "a"),
            ("honey --set=a=1 -v kubectl get --set x", "a"),
        ] {
            let argv: Vec<OsString> = line.split(' ').map(OsString::from).collect();
            let set = super::Arguments::read(&argv).unwrap().global.set;
            assert_eq!(set.into_iter().map(|(path, _)| path).collect::<String>(), settings, "{line}");
        }
    }

    #[test]
    fn deferred_command_definitions_match_full_definition() {
        let described = |mut line: clap::Command| {
            line.build();
            let help = |command: &mut clap::Command| command.render_long_help().to_string();
            line.get_subcommands_mut().map(help).collect::<Vec<_>>()
        };
        let line = clap::Command::new("honey").disable_help_subcommand(true).max_term_width(100);
        let alone = <super::Global as clap::Args>::augment_args(line.subcommands(super::command::deferred()));
        assert_eq!(described(alone), described(super::Arguments::command()));
        let argv = ["honey", "--json", "node", "list", "-v"].map(OsString::from);
        assert!(
            super::Arguments::parse_fast(&argv)
                .is_some_and(|read| read.global.json && read.global.verbose == 1)
        );
    }

    #[test]
    fn path_arguments_expand_tilde() {
        let argv =
            ["honey", "--config=~/shop.toml", "kubeconfig", "--merge=~/.kube/config"].map(OsString::from);
        let arguments = super::Arguments::read(&argv).unwrap();
        let home = std::env::home_dir().unwrap();
        assert_eq!(arguments.global.config, Some(home.join("shop.toml")));
        let merged = Some(Some(home.join(".kube/config")));
        assert!(matches!(arguments.command, super::Command::Kubeconfig(own) if own.merge == merged));
    }

    #[test]
    fn all_commands_have_descriptions_and_examples() {
        fn check(command: &clap::Command, path: &str) {
            assert!(command.get_about().is_some(), "{path}: no description");
            if !command.has_subcommands() && !command.is_hide_set() {
                let examples = command.get_after_long_help().map(ToString::to_string).unwrap_or_default();
                assert!(examples.contains("Examples:"), "{path}: no examples");
            }
            for argument in command.get_arguments() {
                assert!(argument.get_help().is_some(), "{path} {}: not described", argument.get_id());
            }
            for inner in command.get_subcommands() {
                check(inner, &format!("{path} {}", inner.get_name()));
            }
        }
        check(&super::Arguments::command(), "honey");
    }
}
