//! `cargo xtask tidy`: checks the source layout rules and, with external tools, the host shell scripts and spelling.

mod cycles;
mod dependencies;
mod files;
mod layers;
mod linter;
mod message_matching;
mod shell;
mod spelling;
mod test_targets;

use std::process::Command;

use crate::{
    build::build_embedded,
    plugins,
    profile::Profile,
    setup,
    workspace::{TaskError, cargo, root, run},
};
use files::{crates, entries, files};
use linter::run_linter;

/// Maximum lines per source file. Exceptions are listed in `LENGTH_EXCEPTIONS` with a reason.
const MAX_LINES: usize = 800;
const LENGTH_EXCEPTIONS: &[(&str, &str)] = &[];
/// The names of the integrations' vendors and their products.
const VENDORS: &[&str] = &["cloudflare", "neon", "backblaze", "gitea"];
/// Core crates that may name vendors: the CLI templates, the list of simulated vendors, and these checks.
const MAY_NAME_VENDORS: &[&str] = &["cli", "lab/demo", "lab/vendors", "xtask"];
/// Libraries that only one crate may use, each with that crate.
const ONE_CRATE_ONLY: &[(&str, &str)] =
    &[("wasmtime", "plugin/host"), ("kube::", "adapters/kube"), ("openssh::", "adapters/ssh")];

/// A check that needs an external tool, which may not be installed.
type Check = fn(&mut Vec<String>) -> Result<(), TaskError>;
const TOOL_CHECKS: &[(&str, &str, Check)] =
    &[("shell", shell::PROGRAM, shell::check), ("spelling", spelling::PROGRAM, spelling::check)];

/// Checks the layout and formatting, and lints every target. Checks whose tool is missing are skipped with a note.
pub(crate) fn run_command() -> Result<(), TaskError> {
    run_available_checks()?;
    run(cargo(&["fmt", "--all", "--check"]))?;
    check_dependency_policy()?;
    check_workflows()?;
    lints()
}

/// Runs the lints over every target, and builds the API documentation.
fn lints() -> Result<(), TaskError> {
    build_embedded()?;
    let features = Profile::Drill.features().join(",");
    let lints = |targets: &[&str]| {
        let all = ["clippy", "--workspace", "--features", &features];
        run(cargo(&[&all, targets, &["--", "-D", "warnings"]].concat()))
    };
    lints(&["--all-targets"])?;
    // Lint honey without the lab. Including a test gives the dependencies the same features as above, so they are not
    // checked again.
    lints(&["--no-default-features", "--bin", "honey", "--test", "grammar"])?;
    plugins::lint()?;
    let mut doc = cargo(&["doc", "--workspace", "--no-deps", "--keep-going", "--quiet"]);
    doc.env("RUSTDOCFLAGS", "-D warnings");
    run(doc)
}

/// Runs all checks except formatting and lints, as CI does. Installs missing tools first.
///
/// # Errors
/// Fails if a check fails, or if a missing tool cannot be installed.
pub(crate) fn check() -> Result<(), TaskError> {
    setup::ensure_for_tidy()?;
    run_available_checks()?;
    check_dependency_policy()?;
    check_workflows()
}

fn check_workflows() -> Result<(), TaskError> {
    let program =
        honey_test_services::actionlint().map_err(|failure| TaskError::Message(failure.to_string()))?;
    let mut command = Command::new(program);
    command
        .args(files(&[root().join(".github/workflows"), root().join("docs/workflows")], &["yml"])?)
        .current_dir(root());
    run(command)
}

/// Checks licences, banned crates and sources against `deny.toml`, and advisories if their database is present. Tests
/// have no network access, so the database is not fetched here; `cargo deny fetch` does that.
fn check_dependency_policy() -> Result<(), TaskError> {
    let program =
        honey_test_services::cargo_deny().map_err(|failure| TaskError::Message(failure.to_string()))?;
    let mut command = Command::new(program);
    command.args(["--log-level", "error", "check", "--hide-inclusion-graph", "--disable-fetch"]);
    command.args(["bans", "licenses", "sources"]).current_dir(root());
    if has_advisories() {
        command.arg("advisories");
    } else {
        eprintln!("tidy: skipped advisories: the database is missing; download it with `cargo deny fetch`");
    }
    run(command)
}

fn has_advisories() -> bool {
    // Cargo sets this variable for the programs that it runs.
    let Some(home) = std::env::var_os("CARGO_HOME") else { return false };
    let databases = entries(&std::path::Path::new(&home).join("advisory-dbs"));
    databases.is_ok_and(|all| all.iter().any(|one| one.join(".git").is_dir()))
}

fn run_available_checks() -> Result<(), TaskError> {
    let mut problems = Vec::new();
    check_layout(&mut problems)?;
    for (check_name, program, check) in TOOL_CHECKS {
        if setup::is_installed(program) {
            check(&mut problems)?;
        } else {
            eprintln!(
                "tidy: skipped the {check_name} check: `{program}` is missing; install it with `cargo xtask setup`"
            );
        }
    }
    if problems.is_empty() { Ok(()) } else { Err(TaskError::Message(problems.join("\n"))) }
}

fn check_layout(problems: &mut Vec<String>) -> Result<(), TaskError> {
    let vendors = vendors()?;
    let mut lengths = Vec::new();
    for path in files(&["core", "plugins", "providers", "tests"].map(|name| root().join(name)), &["rs"])? {
        let text =
            std::fs::read_to_string(&path).map_err(|error| TaskError::File { path: path.clone(), error })?;
        let relative_path = path.strip_prefix(root()).unwrap_or(&path).to_string_lossy().into_owned();
        lengths.push(text.lines().count());
        check_file(&relative_path, &text, &vendors, problems);
        test_targets::check(&relative_path, &text, problems);
        message_matching::check(&relative_path, &text, problems);
    }
    dependencies::check(problems)?;
    cycles::check(&crates()?, problems)?;
    lengths.sort_unstable();
    let median = lengths.get(lengths.len() / 2).copied().unwrap_or(0);
    eprintln!(
        "tidy: {} source files, median {median} lines, longest {}",
        lengths.len(),
        lengths.last().unwrap_or(&0)
    );
    Ok(())
}

/// Returns the vendor names that core code must not mention, including the name of each directory in providers/.
fn vendors() -> Result<Vec<String>, TaskError> {
    let directories = entries(&root().join("providers"))?;
    let providers = directories.iter().filter_map(|directory| directory.file_name()?.to_str());
    Ok(VENDORS.iter().copied().chain(providers).map(str::to_owned).collect())
}

fn check_file(relative_path: &str, text: &str, vendors: &[String], problems: &mut Vec<String>) {
    let lines = text.lines().count();
    let excused = LENGTH_EXCEPTIONS.iter().any(|(path, _)| *path == relative_path);
    if lines > MAX_LINES && !excused {
        problems.push(format!("{relative_path}: {lines} lines, more than {MAX_LINES}"));
    }
    if !text.trim_start().starts_with("//!") && !text.trim_start().starts_with("#!") {
        problems.push(format!("{relative_path}: does not start with `//!`"));
    }
    let product = text.split("#[cfg(test)]\nmod ").next().unwrap_or(text);
    let core = relative_path.strip_prefix("core/").and_then(|rest| rest.split_once("/src/"));
    let is_product_source =
        |(krate, rest): (&str, &str)| !["lab/world", "xtask"].contains(&krate) && !rest.ends_with("tests.rs");
    if relative_path != "core/planning/model/src/codes.rs"
        && core.is_some_and(is_product_source)
        && has_code_literal(product)
    {
        problems.push(format!(
            "{relative_path}: diagnostic code written as a string; use its constant from core/planning/model/src/codes.rs"
        ));
    }
    let product = product.to_lowercase();
    if let Some((krate, _)) = core {
        if !MAY_NAME_VENDORS.contains(&krate) {
            for (number, line) in
                product.lines().enumerate().filter(|(_, line)| !line.trim_start().starts_with("//"))
            {
                if let Some(vendor) = vendors.iter().find(|vendor| has_word(line, vendor)) {
                    problems.push(format!(
                        "{relative_path}:{}: core code must not name the vendor `{vendor}`",
                        number + 1
                    ));
                }
            }
        }
        for (name, only) in ONE_CRATE_ONLY {
            let used = product.lines().any(|line| {
                line.trim_start().starts_with("use ") && has_identifier(line, name.trim_end_matches("::"))
            });
            let own_kube = *name == "kube::" && matches!(krate, "lab/world" | "runtime/workflows");
            if used && krate != *only && !own_kube {
                problems.push(format!("{relative_path}: `{name}` may be used only in core/{only}"));
            }
        }
    }
}

/// Returns whether the source contains a string literal that is exactly a diagnostic code, such as `"HNY0000"`.
fn has_code_literal(product: &str) -> bool {
    let code = product.lines().filter(|line| !line.trim_start().starts_with("//"));
    code.flat_map(|line| line.split("\"HNY").skip(1)).any(|rest| rest.as_bytes().get(4) == Some(&b'"'))
}

/// Returns whether `line` contains `name` as a whole identifier: `kube_object` does not match `kube`.
fn has_identifier(line: &str, name: &str) -> bool {
    line.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').any(|part| part == name)
}

fn has_word(line: &str, word: &str) -> bool {
    line.split(|c: char| !c.is_ascii_alphanumeric()).any(|part| part == word)
}
