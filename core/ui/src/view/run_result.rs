//! How a run ended, in one word.

use serde::{Serialize, Serializer};

/// How an apply, a cutover or a rehearsal ended.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RunResult {
    /// It has not run.
    #[default]
    Planned,
    /// Everything was done.
    Done,
    /// A cutover went back to where it came from.
    Restored,
    /// It ended early, and can be gone on with.
    Stopped,
    /// It failed.
    Failed,
    /// Everything was done, and something still differs from the configuration.
    Unverified,
    /// Everything was done, and a check does not hold.
    Unhealthy,
}

impl RunResult {
    /// Its word, for people and for programs.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Planned => "planned",
            Self::Done => "done",
            Self::Restored => "restored",
            Self::Stopped => "stopped",
            Self::Failed => "failed",
            Self::Unverified => "unverified",
            Self::Unhealthy => "unhealthy",
        }
    }
}

impl Serialize for RunResult {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.word())
    }
}
