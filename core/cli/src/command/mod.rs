//! The commands, one file each with its arguments, examples, behaviour and output.

pub(crate) mod adopt;
pub(crate) mod apply;
pub(crate) mod auth;
pub(crate) mod backup;
pub(crate) mod build;
pub(crate) mod completions;
pub(crate) mod cost;
pub(crate) mod cutover;
#[cfg(feature = "lab")]
pub(crate) mod demo;
pub(crate) mod destroy;
pub(crate) mod diff;
pub(crate) mod dns;
pub(crate) mod doctor;
pub(crate) mod etcd;
pub(crate) mod events;
pub(crate) mod exec;
pub(crate) mod explain;
pub(crate) mod failover;
pub(crate) mod help;
pub(crate) mod history;
pub(crate) mod init;
pub(crate) mod kubeconfig;
pub(crate) mod kubectl;
#[cfg(feature = "lab")]
pub(crate) mod lab;
pub(crate) mod lock;
pub(crate) mod logs;
pub(crate) mod man;
pub(crate) mod node;
pub(crate) mod open;
pub(crate) mod plan;
pub(crate) mod plugin;
pub(crate) mod readiness;
pub(crate) mod rehearse;
pub(crate) mod restart;
pub(crate) mod rollback;
pub(crate) mod scale;
pub(crate) mod secrets;
pub(crate) mod ssh;
pub(crate) mod stack;
pub(crate) mod state;
pub(crate) mod status;
pub(crate) mod sync;
pub(crate) mod unlock;
pub(crate) mod validate;
pub(crate) mod verify;
pub(crate) mod version;

use clap::{Args as _, Subcommand};

use crate::{
    context::Context,
    failure::{Exit, Failure},
};

/// Generates the command enum, its dispatcher and the deferred definitions. A command has the name of its module.
macro_rules! commands {
    ($($(#[$condition:meta])? $variant:ident($module:ident),)*) => {
        #[derive(Subcommand)]
        pub(crate) enum Command {
            $($(#[$condition])? $variant($module::Arguments),)*
        }

        pub(crate) fn run(context: &Context, command: Command) -> Result<Exit, Failure> {
            match command {
                $($(#[$condition])? Command::$variant(arguments) => $module::run(context, &arguments),)*
            }
        }

        /// Returns every command with its arguments defined only on use. Unsuitable for help, because the descriptions
        /// come with the arguments.
        pub(crate) fn deferred() -> Vec<clap::Command> {
            vec![$($(#[$condition])? clap::Command::new(stringify!($module)).defer($module::Arguments::augment_args),)*]
        }
    };
}

// `help_groups` arranges them for `honey --help`.
commands! {
    Init(init),
    Validate(validate),
    Doctor(doctor),
    Cost(cost),
    Build(build),
    Plan(plan),
    Apply(apply),
    Adopt(adopt),
    Status(status),
    Verify(verify),
    History(history),
    Diff(diff),
    Rollback(rollback),
    Logs(logs),
    Events(events),
    Exec(exec),
    Restart(restart),
    Scale(scale),
    Open(open),
    Ssh(ssh),
    Kubectl(kubectl),
    Kubeconfig(kubeconfig),
    Stack(stack),
    Node(node),
    Backup(backup),
    Etcd(etcd),
    State(state),
    Lock(lock),
    Secrets(secrets),
    Sync(sync),
    Readiness(readiness),
    Rehearse(rehearse),
    Cutover(cutover),
    Failover(failover),
    Dns(dns),
    Destroy(destroy),
    Plugin(plugin),
    Auth(auth),
    #[cfg(feature = "lab")]
    Demo(demo),
    #[cfg(feature = "lab")]
    Lab(lab),
    Help(help),
    Explain(explain),
    Completions(completions),
    Man(man),
    Unlock(unlock),
    Version(version),
}
