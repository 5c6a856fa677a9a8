//! Groups the commands in `honey --help` by task.

use std::fmt::Write as _;

use clap::Command;

/// Each group's title and commands.
const GROUPS: [(&str, &str); 8] = [
    ("Every day", "status plan apply logs rollback"),
    ("Set up", "init validate doctor cost auth adopt build"),
    ("Inspect", "verify events history diff open stack"),
    ("Work in a cluster", "restart scale exec ssh kubectl kubeconfig"),
    ("Move production", "sync readiness rehearse cutover failover dns"),
    ("Maintain", "node backup etcd secrets state lock plugin destroy"),
    ("Practise", "demo lab"),
    ("About honey", "help explain completions version"),
];

/// Returns `line` with a help page that lists its commands in groups. Use it only to print help: clap cannot group
/// commands, so they are hidden from its own list.
pub(crate) fn apply(line: Command) -> Command {
    let listed =
        GROUPS.iter().flat_map(|(_, names)| names.split(' ')).filter_map(|name| line.find_subcommand(name));
    let listed = listed.enumerate().map(|(order, command)| command.clone().display_order(order));
    let list = Command::new("honey").disable_help_subcommand(true).max_term_width(100).subcommands(listed);
    let list = list.help_template("{subcommands}").render_help();
    let heading = *line.get_styles().get_header();
    let mut template =
        format!("{{about-with-newline}}\n{{usage-heading}} {{usage}}\n\n{heading}Commands:{heading:#}\n");
    for (plain, styled) in list.to_string().lines().zip(list.ansi().to_string().lines()) {
        let name = plain.strip_prefix("  ").and_then(|rest| rest.split(' ').next());
        if let Some((title, _)) = GROUPS.iter().find(|(_, names)| names.split(' ').next() == name) {
            let _ = writeln!(template, " {title}:");
        }
        let _ = writeln!(template, "{styled}");
    }
    line.help_template(template + "\n{all-args}{after-help}")
        .override_usage("honey [OPTIONS] <COMMAND>")
        .mut_subcommands(|command| command.hide(true))
}
