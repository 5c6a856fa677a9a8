//! The snapshots that `mover.sh` reports.

use honey_model::value::items;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A restic snapshot of one volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Snapshot {
    /// restic's short ID.
    pub id: String,
    /// When it was taken, in seconds since 1970.
    pub taken: i64,
    /// `complete` and what it holds (`live`, `copy`, `dump`, `final` or `restored`); or `kept`; or `pending`.
    pub tags: Vec<String>,
    /// The size of its files.
    pub bytes: u64,
}

impl Snapshot {
    /// Parses the termination message of a finished pod, oldest snapshot first. Ignores malformed lines.
    pub fn reported_by(pod: &Value) -> Vec<Self> {
        let statuses = items(&pod["status"]["containerStatuses"]);
        let messages = statuses.filter_map(|status| status["state"]["terminated"]["message"].as_str());
        let mut all: Vec<Self> = messages.flat_map(str::lines).filter_map(Self::parse).collect();
        all.sort_by_key(|snapshot| snapshot.taken);
        all
    }

    fn parse(line: &str) -> Option<Self> {
        let [id, time, tags, bytes] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
        let is_plain = id.len() == 8
            && id.chars().all(|letter| letter.is_ascii_hexdigit())
            && tags.chars().all(|letter| letter.is_ascii_lowercase() || letter == ',');
        is_plain.then_some(Self {
            id: id.to_owned(),
            taken: format!("{time}Z").parse::<Timestamp>().ok()?.as_second(),
            tags: tags.split(',').map(str::to_owned).collect(),
            bytes: bytes.parse().ok()?,
        })
    }

    /// Returns whether it has `tag`.
    pub fn has(&self, tag: &str) -> bool {
        self.tags.iter().any(|own| own == tag)
    }

    /// Returns the newest complete one of `all`, which are sorted by age.
    pub fn newest_complete(all: &[Self]) -> Option<&Self> {
        all.iter().rfind(|snapshot| snapshot.has("complete"))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Snapshot;

    #[test]
    fn newest_complete_snapshot_is_chosen_and_other_text_is_ignored() {
        let message = "0000000b 2026-01-01T02:00:00 complete,live 20\n0000000a 2026-01-01T01:00:00 complete,dump 10\n\
                       0000000c 2026-01-01T03:00:00 kept 30\n--latest 2026-01-01T04:00:00 complete 1\nFatal: no";
        let pod = json!({ "status": { "containerStatuses": [{ "state": { "terminated": { "message": message } } }] } });
        let all = Snapshot::reported_by(&pod);
        let newest = Snapshot::newest_complete(&all).unwrap();
        assert_eq!((all.len(), newest.id.as_str(), newest.bytes), (3, "0000000b", 20));
    }
}
