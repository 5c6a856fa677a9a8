//! `honey state init`.

use clap::Args;
use serde_json::json;

use super::{opening, shared};
use crate::{
    context::Context,
    failure::{Exit, Failure},
};

/// Begin a state that several operators share.
///
/// Tries first whether the bucket or database that the configuration names keeps what a shared state
/// needs: a write that depends on what was read is done or refused. What was begun stays as it is.
/// Begins no empty state where this machine has the project's: `honey state move` takes that along.
#[derive(Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {}

const EXAMPLES: &str = "\
Examples:
  honey state init";

pub(crate) fn run(context: &Context) -> Result<Exit, Failure> {
    let loaded = context.load(None)?;
    context.block_on(async {
        let opening = opening(&loaded)?;
        let (home, _) = shared(&opening).await?;
        let folder = opening.folder()?;
        let is_new = home.begin_beside(&folder.store).await?;
        let text = match is_new {
            true => format!("began a state in {}: it keeps what several operators need", home.location()),
            false => format!("{} has a state already", home.location()),
        };
        context.output.show(|_| text.clone(), &json!({ "home": home.location(), "new": is_new }))?;
        Ok(Exit::Done)
    })
}
