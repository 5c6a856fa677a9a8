//! Development commands, one module per subcommand.
#![expect(clippy::print_stdout, clippy::print_stderr, reason = "development commands print to the terminal")]

mod bench;
mod boxes;
mod build;
mod cases;
mod contract;
mod control_plane;
mod crash;
mod cross;
mod demo;
mod dist;
mod hostile;
mod image;
mod model;
mod plugins;
mod profile;
mod setup;
mod test;
mod tidy;
mod workspace;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

#[derive(Parser)]
#[command(name = "cargo xtask", about = "Development commands for honey")]
struct Arguments {
    #[command(subcommand)]
    verb: Task,
}

#[derive(Subcommand)]
enum Task {
    /// Build the plugins in providers/ and plugins/.
    Plugins(plugins::Arguments),
    /// Build honey with its embedded plugins.
    Build {
        /// Build with optimisation.
        #[arg(long)]
        release: bool,
    },
    /// Build release archives and Debian packages for Linux.
    Dist(dist::Arguments),
    /// Build a multi-architecture image of the lease program, and print how to push it.
    Image,
    /// Run every test.
    Test(test::Arguments),
    /// Run a cutover and a failover in the lab.
    Demo(demo::Arguments),
    /// Run the benchmarks.
    Bench(bench::Arguments),
    /// Check the plugins against their vendors' API specifications.
    Contract(contract::Arguments),
    /// Kill honey at every durable write of a run and check that it recovers.
    Crash(crash::Arguments),
    /// Model-check the handoff of the active role.
    Model(model::Arguments),
    /// Check that misbehaving plugins can neither misplace a secret nor write while planning.
    Hostile(hostile::Arguments),
    /// Manage test hosts.
    Boxes(boxes::Arguments),
    /// Run the external regression cases against the built honey.
    Cases(cases::Arguments),
    /// Check the source layout, the host shell scripts and spelling.
    Tidy,
    /// Install the system packages that tests and checks need.
    Setup,
}

fn main() -> ExitCode {
    let result = match Arguments::parse().verb {
        Task::Plugins(arguments) => plugins::build(&arguments.only),
        Task::Build { release } => build::build_honey(release).map(|path| println!("{}", path.display())),
        Task::Dist(arguments) => dist::run_command(&arguments),
        Task::Image => image::run_command(),
        Task::Test(arguments) => test::run_command(&arguments),
        Task::Demo(arguments) => demo::run(&arguments),
        Task::Bench(arguments) => bench::run(&arguments),
        Task::Contract(arguments) => contract::run(&arguments),
        Task::Crash(arguments) => crash::run(&arguments),
        Task::Model(arguments) => model::run(&arguments),
        Task::Hostile(arguments) => hostile::run(&arguments),
        Task::Boxes(arguments) => boxes::run(&arguments),
        Task::Cases(arguments) => cases::run(&arguments),
        Task::Tidy => tidy::run_command(),
        Task::Setup => setup::run_command(),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            eprintln!("error: {failure}");
            ExitCode::FAILURE
        }
    }
}
