//! `cargo xtask hostile`: runs the tests in which a plugin tries to break one of the host's promises.

use serde_json::{Value, json};

use crate::workspace::{TaskError, cargo, output};

const MODULE: &str = "hostile::promises::";

/// Check that misbehaving plugins can neither misplace a secret nor write while planning.
#[derive(clap::Args)]
pub(crate) struct Arguments {
    /// Print JSON instead of a table.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(arguments: &Arguments) -> Result<(), TaskError> {
    let (code, printed) =
        output(cargo(&["test", "--package", "honey-tests", "--test", "integration", MODULE]))?;
    let results = parse(&printed);
    if arguments.json {
        let entry = |(promise, name, held): &(String, String, bool)| json!({ "promise": promise, "try": name, "held": held });
        println!("{}", results.iter().map(entry).collect::<Value>());
    } else {
        for (promise, name, held) in &results {
            println!("{:<7}{promise:<19}{name}", if *held { "held" } else { "BROKEN" });
        }
    }
    match code == Some(0) && !results.is_empty() {
        true => Ok(()),
        false => Err(TaskError::Message(format!("the tests failed:\n{printed}"))),
    }
}

/// Returns the promise, the attempt and the outcome of each test in the harness's output.
fn parse(printed: &str) -> Vec<(String, String, bool)> {
    let result = |line: &str| {
        let (path, outcome) = line.strip_prefix("test ")?.strip_prefix(MODULE)?.split_once(" ... ")?;
        let (promise, name) = path.split_once("::")?;
        Some((promise.replace('_', "-"), name.replace('_', " "), outcome == "ok"))
    };
    printed.lines().filter_map(result).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn failed_test_is_a_broken_promise() {
        let printed = "running 1 test\ntest hostile::promises::plan_cannot_write::post_on_read ... FAILED\n";
        assert_eq!(
            super::parse(printed),
            [("plan-cannot-write".to_owned(), "post on read".to_owned(), false)]
        );
    }
}
