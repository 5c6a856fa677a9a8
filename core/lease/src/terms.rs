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
const COMMAND: &str = "--";

/// A lease as honey gives it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Terms {
    /// The name below which it is asked for.
    pub name: String,
    /// Its length in seconds.
    pub seconds: u64,
}

impl Terms {
    /// The command that holds a lease while another one runs.
    pub fn around(&self, command: &[String]) -> Vec<String> {
        let own = [PROGRAM, HOLD, &self.name, &self.seconds.to_string(), COMMAND].map(str::to_owned);
        own.into_iter().chain(command.iter().cloned()).collect()
    }

    /// What [`Self::around`] made, taken apart again, whatever the program is called.
    pub fn read(whole: &[String]) -> Option<(Self, &[String])> {
        let [_, hold, name, seconds, mark, command @ ..] = whole else { return None };
        let is_one = hold == HOLD && mark == COMMAND && !command.is_empty();
        let seconds = seconds.parse().ok().filter(|_| is_one)?;
        Some((Self { name: name.clone(), seconds }, command))
    }
}

#[cfg(test)]
mod tests {
    use super::{FILE, FOLDER, Terms};

    #[test]
    fn what_is_written_is_read_again() {
        let terms = Terms { name: "a.example".to_owned(), seconds: 300 };
        let command = ["/app/worker", "--"].map(str::to_owned);
        let whole = terms.around(&command);
        assert_eq!(Terms::read(&whole), Some((terms, command.as_slice())));
        assert_eq!((Terms::read(&whole[1..]), Terms::read(&whole[..5])), (None, None));
        assert_eq!(whole[0], format!("{FOLDER}/{FILE}"));
    }
}
