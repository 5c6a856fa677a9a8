//! What a container runs instead of its command. honey writes it, the program reads it. Pure.

/// Where the containers of a pod find the program: a volume that honey fills.
pub const FOLDER: &str = "/.honey";
/// Its file there.
pub const FILE: &str = "lease";
/// The program there.
pub const PROGRAM: &str = "/.honey/lease";
/// The argument by which it tells, inside a container, whether the command runs there: it ends well only then.
pub const STARTED: &str = "started";
/// The argument by which it copies itself to the path that follows: its image has no other program that could.
pub const COPY: &str = "copy";

/// Arguments around what is held.
const HOLD: &str = "hold";
const START: &str = "start";
const COMMAND: &str = "--";

/// A lease as honey gives it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The name below which it is asked for.
    pub name: String,
    /// Its length in seconds. None for a start fence alone: what was allowed to start runs for good.
    pub seconds: Option<u64>,
}

impl Terms {
    /// The command that holds a lease while another one runs.
    pub fn around(&self, command: &[String]) -> Vec<String> {
        let verb = if self.seconds.is_some() { HOLD } else { START };
        let mut whole = Vec::from([PROGRAM, verb, self.name.as_str()].map(str::to_owned));
        whole.extend(self.seconds.map(|seconds| seconds.to_string()));
        whole.push(COMMAND.to_owned());
        whole.extend_from_slice(command);
        whole
    }

    /// What [`Self::around`] made, taken apart again, whatever the program is called.
    pub fn read(whole: &[String]) -> Option<(Self, &[String])> {
        let (name, seconds, rest) = match whole {
            [_, verb, name, seconds, rest @ ..] if verb == HOLD => (name, Some(seconds.parse().ok()?), rest),
            [_, verb, name, rest @ ..] if verb == START => (name, None, rest),
            _ => return None,
        };
        let (mark, command) = rest.split_first()?;
        (mark == COMMAND && !command.is_empty()).then(|| (Self { name: name.clone(), seconds }, command))
    }
}

#[cfg(test)]
mod tests {
    use super::{FILE, FOLDER, Terms};

    #[test]
    fn what_is_written_is_read_again() {
        let terms = Terms { name: "a.example".to_owned(), seconds: Some(300) };
        let command = ["/app/worker", "--"].map(str::to_owned);
        let whole = terms.around(&command);
        assert_eq!(Terms::read(&whole), Some((terms, command.as_slice())));
        assert_eq!((Terms::read(&whole[1..]), Terms::read(&whole[..5])), (None, None));
        assert_eq!(whole[0], format!("{FOLDER}/{FILE}"));
    }

    #[test]
    fn a_start_fence_has_no_length() {
        let terms = Terms { name: "a.example".to_owned(), seconds: None };
        let command = ["/app/worker".to_owned()];
        let whole = terms.around(&command);
        assert_eq!(whole, ["/.honey/lease", "start", "a.example", "--", "/app/worker"]);
        assert_eq!(Terms::read(&whole), Some((terms, command.as_slice())));
        assert_eq!(Terms::read(&whole[..4]), None);
    }
}
