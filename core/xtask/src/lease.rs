//! Builds `honey-lease`, which clusters run: a static program for each processor, `target/plugins/honey-lease.amd64` and the
//! like. The binary embeds it beside the plugins. A machine that cannot build one gets a honey without it, which says so
//! where a configuration wants leases.

use std::{fs, sync::Once};

use crate::{
    plugins::install_target,
    workspace::{Failure, cargo, plugins_directory, run, target_directory},
};

/// Processors as Kubernetes calls them, and Rust's targets for them.
const TARGETS: [(&str, &str); 2] =
    [("amd64", "x86_64-unknown-linux-musl"), ("arm64", "aarch64-unknown-linux-musl")];
/// What a `ConfigMap` can hold, in bytes.
const LARGEST: usize = 1 << 20;

/// Builds those that this machine can, once; says of the others why not.
pub(crate) fn build() {
    static BUILT: Once = Once::new();
    BUILT.call_once(|| {
        for (processor, target) in TARGETS {
            if let Err(failure) = one(processor, target) {
                eprintln!("this honey has no leases for {processor}: {failure}");
            }
        }
    });
}

/// Builds all of them; gives back each processor with its program.
pub(crate) fn programs() -> Result<Vec<(&'static str, Vec<u8>)>, Failure> {
    TARGETS.into_iter().map(|(processor, target)| Ok((processor, compile(target)?))).collect()
}

fn compile(target: &str) -> Result<Vec<u8>, Failure> {
    install_target(target).map_err(|failure| Failure::Holds(failure.to_string()))?;
    let mut command = cargo(&["build", "--quiet", "--package", "honey-lease", "--bin", "honey-lease"]);
    command.args(["--profile", "plugin", "--target", target]);
    // It comes with Rust and links for every processor; a C compiler links for its own.
    let linker = format!("CARGO_TARGET_{}_LINKER", target.replace('-', "_").to_uppercase());
    command.env(linker, "rust-lld");
    run(command)?;
    let built = target_directory().join(target).join("plugin/honey-lease");
    fs::read(&built).map_err(|error| Failure::File { path: built, error })
}

fn one(processor: &str, target: &str) -> Result<(), Failure> {
    let program = compile(target)?;
    if program.len() > LARGEST {
        let text = format!("the program has {} bytes, and a ConfigMap holds {LARGEST}", program.len());
        return Err(Failure::Holds(text));
    }
    let place = plugins_directory().join(format!("honey-lease.{processor}"));
    // Written anew, it would have the binary built anew.
    if fs::read(&place).is_ok_and(|there| there == program) {
        return Ok(());
    }
    fs::write(&place, program).map_err(|error| Failure::File { path: place, error })
}
