//! `cargo xtask dist`: builds the release files into `target/release-files`.

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Command,
};

use clap::ValueEnum;
use serde_json::json;
use sha2::{Digest as _, Sha256};

use crate::{
    build::{build_embedded, build_honey},
    cross, setup,
    workspace::{TaskError, output, root, run, target_directory},
};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The oldest glibc that the binaries run on: that of Debian 11 and Ubuntu 20.04.
const GLIBC: &str = "2.31";

/// Each shell, and the path of its completion script below the installation prefix.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "share/bash-completion/completions/honey"),
    ("fish", "share/fish/vendor_completions.d/honey.fish"),
    ("zsh", "share/zsh/vendor-completions/_honey"),
];

/// Build the release files.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Only this architecture. May be repeated.
    #[arg(long = "arch", value_enum, default_values = ["amd64", "arm64"])]
    architectures: Vec<Architecture>,
    /// Print JSON instead of a list.
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy, ValueEnum)]
enum Architecture {
    Amd64,
    Arm64,
}

impl Architecture {
    /// Returns Debian's name and Rust's name for it.
    fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::Amd64 => ("amd64", "x86_64"),
            Self::Arm64 => ("arm64", "aarch64"),
        }
    }
}

/// The two programs of a release.
struct Programs {
    /// honey without the lab.
    honey: PathBuf,
    /// honey with the lab, to which the first forwards the lab's commands.
    lab: PathBuf,
}

/// Builds the release files. `binary_bytes` in the JSON output is the size of the largest `bin/honey`.
pub(crate) fn run_command(arguments: &Arguments) -> Result<(), TaskError> {
    setup::ensure_for_dist()?;
    build_embedded()?;
    let mut binaries = Vec::new();
    for architecture in &arguments.architectures {
        binaries.push((architecture.names(), compile(*architecture)?));
    }
    // Man pages and completions come from a honey that runs on this machine.
    let host = (std::env::consts::OS, std::env::consts::ARCH);
    let native = binaries.iter().find(|((_, rust), _)| host == ("linux", *rust));
    let generator = native.map_or_else(|| build_honey(false), |(_, programs)| Ok(programs.lab.clone()))?;
    let directory = target_directory().join("release-files");
    let _ = fs::remove_dir_all(&directory);
    let (mut files, mut binary_bytes) = (Vec::new(), 0);
    for ((architecture, _), programs) in &binaries {
        let binary = &programs.honey;
        binary_bytes = binary_bytes.max(binary.metadata().map_err(TaskError::at(binary))?.len());
        files.extend(package(programs, &generator, architecture, &directory)?);
    }
    files.push(write_checksums(&files, &directory)?);
    if arguments.json {
        println!("{}", json!({ "binary_bytes": binary_bytes, "files": files }));
    } else {
        for file in files {
            println!("{}", file.display());
        }
    }
    Ok(())
}

fn compile(architecture: Architecture) -> Result<Programs, TaskError> {
    let target = format!("{}-unknown-linux-gnu", architecture.names().1);
    let build = |features: &[&str]| {
        let mut build = cross::command("zigbuild", &format!("{target}.{GLIBC}"))?;
        build.args(["--profile", "dist"]).args(features);
        run(build)
    };
    let honey = target_directory().join(&target).join("dist/honey");
    let lab = honey.with_file_name("honey-lab");
    build(&[])?;
    fs::copy(&honey, &lab).map_err(TaskError::at(&lab))?;
    build(&["--no-default-features"])?;
    Ok(Programs { honey, lab })
}

/// Writes the archive and the Debian package of `programs` to `directory`, and returns their paths.
fn package(
    programs: &Programs,
    generator: &Path,
    architecture: &str,
    directory: &Path,
) -> Result<[PathBuf; 2], TaskError> {
    let staging = tempfile::tempdir().map_err(TaskError::at(std::env::temp_dir()))?;
    let prefix = staging.path().join("usr");
    stage(programs, generator, &prefix)?;
    write(&staging.path().join("DEBIAN/control"), control_file(architecture).as_bytes())?;
    // Modes must not depend on the builder's umask.
    let mut chmod = Command::new("chmod");
    chmod.args(["-R", "u=rwX,go=rX"]).arg(staging.path());
    run(chmod)?;
    fs::create_dir_all(directory).map_err(TaskError::at(directory))?;

    let name = format!("honey-{VERSION}-linux-{architecture}");
    let archive = directory.join(format!("{name}.tar.gz"));
    let mut tar = Command::new("tar");
    tar.args(["--create", "--gzip", "--sort=name", "--owner=0", "--group=0", "--numeric-owner"]);
    tar.arg(format!("--transform=s,^usr,{name},")).arg("--file").arg(&archive);
    tar.arg("--directory").arg(staging.path()).arg("usr");
    run(tar)?;

    let deb = directory.join(format!("honey_{VERSION}_{architecture}.deb"));
    let mut dpkg = Command::new("dpkg-deb");
    // Debian 11 cannot unpack zstd, which is Ubuntu's default.
    dpkg.args(["--root-owner-group", "-Zxz", "--build"]).arg(staging.path()).arg(&deb);
    run(dpkg)?;
    Ok([archive, deb])
}

/// Installs the programs, man pages, completions and licence below `prefix`.
fn stage(programs: &Programs, generator: &Path, prefix: &Path) -> Result<(), TaskError> {
    let copy = |from: &Path, to: &str| write(&prefix.join(to), &fs::read(from).map_err(TaskError::at(from))?);
    for (program, path) in [(&programs.honey, "bin/honey"), (&programs.lab, "lib/honey/honey-lab")] {
        copy(program, path)?;
        let installed = prefix.join(path);
        fs::set_permissions(&installed, fs::Permissions::from_mode(0o755))
            .map_err(TaskError::at(installed))?;
    }
    copy(&root().join("LICENSE"), "share/doc/honey/copyright")?;
    copy(&root().join("README.md"), "share/doc/honey/README.md")?;
    let mut man = Command::new(generator);
    man.args(["man", "--directory"]).arg(prefix.join("share/man/man1"));
    run(man)?;
    for (shell, path) in COMPLETIONS {
        let mut completions = Command::new(generator);
        completions.args(["completions", shell]);
        match output(completions)? {
            (Some(0), script) => write(&prefix.join(path), script.as_bytes())?,
            _ => return Err(TaskError::Tool(format!("honey completions {shell}"))),
        }
    }
    Ok(())
}

fn control_file(architecture: &str) -> String {
    format!(
        "Package: honey\nVersion: {VERSION}\nArchitecture: {architecture}\nSection: admin\nPriority: optional\n\
         Maintainer: honey maintainers <honey@example.invalid>\n\
         Depends: libc6 (>= {GLIBC}), ca-certificates, openssh-client\n\
         Description: build k3s clusters on VPS hosts and move production between them\n"
    )
}

/// Writes `SHA256SUMS` in the format of `sha256sum`, and returns its path.
fn write_checksums(files: &[PathBuf], directory: &Path) -> Result<PathBuf, TaskError> {
    let mut text = String::new();
    for file in files {
        let digest = hex::encode(Sha256::digest(fs::read(file).map_err(TaskError::at(file))?));
        text.push_str(&format!("{digest}  {}\n", file.file_name().unwrap_or_default().display()));
    }
    let path = directory.join("SHA256SUMS");
    write(&path, text.as_bytes())?;
    Ok(path)
}

/// Writes a file, and creates its directory if necessary.
fn write(path: &Path, content: &[u8]) -> Result<(), TaskError> {
    path.parent()
        .map_or(Ok(()), fs::create_dir_all)
        .and_then(|()| fs::write(path, content))
        .map_err(TaskError::at(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str, directory: &Path) -> String {
        let output = Command::new("sh").args(["-ec", script]).current_dir(directory).output().unwrap();
        assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    #[test]
    fn archive_and_deb_have_same_files_and_valid_checksums() {
        let directory = tempfile::tempdir().unwrap();
        let directory = directory.path();
        let stub = r#"#!/bin/sh
            if [ "$1" = man ]; then mkdir -p "$3" && echo page >"$3/honey.1"; else echo "$*"; fi"#;
        shell(&format!("cat >honey <<'END'\n{stub}\nEND\nchmod 700 honey"), directory);
        let honey = directory.join("honey");
        let programs = Programs { honey: honey.clone(), lab: honey.clone() };
        let files = package(&programs, &honey, "arm64", directory).unwrap();
        write_checksums(&files, directory).unwrap();

        assert_eq!(shell("sha256sum --check SHA256SUMS", directory).matches(": OK").count(), 2);
        assert_eq!(shell("dpkg-deb --field *.deb Architecture", directory), "arm64\n");
        shell(
            "mkdir tar && tar -xf *.tar.gz -C tar --strip-components 1 && dpkg-deb -x *.deb deb",
            directory,
        );
        shell("diff -r tar deb/usr && test -s tar/share/man/man1/honey.1", directory);
        assert_eq!(shell("cat tar/share/zsh/vendor-completions/_honey", directory), "completions zsh\n");
        assert_eq!(
            shell(
                "stat -c %a deb/usr/bin/honey deb/usr/lib/honey/honey-lab deb/usr/share/doc/honey/copyright",
                directory
            ),
            "755\n755\n644\n"
        );
    }
}
