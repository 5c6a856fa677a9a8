//! The steps of a restore. Most run once per server and include its name.

use honey_engine::procedure::ProcedureStep;
use serde::{Serialize, Serializer};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RestoreStep<'a> {
    Fence(&'a str),
    Stop(&'a str),
    ArchiveIdentity(&'a str),
    Reset(&'a str),
    StartApi(&'a str),
    HoldSingletons,
    Start(&'a str),
    RemoveStale,
    ArchiveData(&'a str),
    Join(&'a str),
    AwaitReady(&'a str),
}

/// Serialises the step's journal name, which must never change.
impl Serialize for RestoreStep<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Fence(server) => serializer.collect_str(&format_args!("fence {server}")),
            Self::Stop(server) => serializer.collect_str(&format_args!("stop {server}")),
            Self::ArchiveIdentity(server) => {
                serializer.collect_str(&format_args!("archive identity {server}"))
            }
            Self::Reset(server) => serializer.collect_str(&format_args!("reset {server}")),
            Self::StartApi(server) => {
                serializer.collect_str(&format_args!("start the API of {server} alone"))
            }
            Self::HoldSingletons => serializer.serialize_str("hold singletons back"),
            Self::Start(server) => serializer.collect_str(&format_args!("open {server}")),
            Self::RemoveStale => serializer.serialize_str("remove machines that are gone"),
            Self::ArchiveData(server) => {
                serializer.collect_str(&format_args!("set the old data of {server} aside"))
            }
            Self::Join(server) => serializer.collect_str(&format_args!("join {server}")),
            Self::AwaitReady(server) => serializer.collect_str(&format_args!("wait for {server}")),
        }
    }
}

impl ProcedureStep for RestoreStep<'_> {
    fn title(&self) -> String {
        match self {
            Self::Fence(server) => format!("fence {server}"),
            Self::Stop(server) => format!("stop k3s on {server}"),
            Self::ArchiveIdentity(server) => format!("move the old certificates of {server} aside"),
            Self::Reset(server) => format!("reset etcd on {server} to the snapshot"),
            Self::StartApi(server) => format!("start the API of {server} alone"),
            Self::HoldSingletons => "hold back singletons that must not run here".to_owned(),
            Self::Start(server) => format!("start k3s on {server}"),
            Self::RemoveStale => "remove the nodes of deleted machines".to_owned(),
            Self::ArchiveData(server) => format!("move the old etcd data of {server} aside"),
            Self::Join(server) => format!("rejoin {server}"),
            Self::AwaitReady(server) => format!("wait until {server} is ready"),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::RestoreStep;

    #[test]
    fn journal_step_names_are_stable() {
        for (step, name) in [
            (RestoreStep::Fence("node-2"), "fence node-2"),
            (RestoreStep::Stop("node-1"), "stop node-1"),
            (RestoreStep::Reset("node-1"), "reset node-1"),
            (RestoreStep::StartApi("node-1"), "start the API of node-1 alone"),
            (RestoreStep::HoldSingletons, "hold singletons back"),
            (RestoreStep::Start("node-1"), "open node-1"),
            (RestoreStep::RemoveStale, "remove machines that are gone"),
            (RestoreStep::ArchiveData("node-3"), "set the old data of node-3 aside"),
            (RestoreStep::Join("node-3"), "join node-3"),
            (RestoreStep::AwaitReady("node-3"), "wait for node-3"),
        ] {
            assert_eq!(json!(step), name);
        }
    }
}
