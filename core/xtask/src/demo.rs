//! `cargo xtask demo`: the runbook's story, start to end, on the lab.
//!
//! Only the honey binary is used, as an operator would; what it did is reported by
//! the lab, which knows nothing of honey.
//!
//! | File | What it has |
//! |---|---|
//! | `story` | what is played |
//! | `player` | runs the commands, notes what a bystander sees |
//! | `lab` | the lab's process and its control address, over `http` |
//! | `call_log`, `names`, `locks` | where a worker ran, where names led, who held the lock |
//! | `report` | what came of it, and whether it holds |
//! | `timeline` | the same as a page with pictures |

mod call_log;
mod http;
mod lab;
mod locks;
mod names;
mod player;
mod report;
mod story;
mod timeline;

use std::path::PathBuf;

use crate::{
    build::build_honey,
    setup,
    workspace::{Failure, target_directory},
};
pub(crate) use lab::{Control, LabProcess};

/// Play the runbook's story on the lab.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// One JSON document instead of a table.
    #[arg(long)]
    json: bool,
    /// Build honey with optimisation.
    #[arg(long)]
    release: bool,
    /// This honey; one is built where none is named.
    #[arg(long, value_name = "FILE", conflicts_with = "release")]
    honey: Option<PathBuf>,
    /// Where the page with the timeline goes [default: target/demo/timeline.html]
    #[arg(long, value_name = "FILE")]
    timeline: Option<PathBuf>,
}

/// Runs the verb.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    setup::ensure()?;
    let honey = match &arguments.honey {
        // It is started in the lab's folder.
        Some(named) => {
            std::path::absolute(named).map_err(|error| Failure::File { path: named.clone(), error })?
        }
        None => build_honey(arguments.release)?,
    };
    let folder = target_directory().join("demo");
    let lab = LabProcess::start(&honey, &folder)?.with_start_fence()?;
    let (mut report, story) = story::play(&lab, !arguments.json)?;
    let path = arguments.timeline.clone().unwrap_or_else(|| folder.join("timeline.html"));
    std::fs::write(&path, timeline::page(&story))
        .map_err(|error| Failure::File { path: path.clone(), error })?;
    report.timeline = path;
    report.print(arguments.json);
    let broken = report.broken();
    if broken.is_empty() { Ok(()) } else { Err(Failure::Holds(broken.join("\n"))) }
}
