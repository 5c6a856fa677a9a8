//! The steps of a run on one node. Drain, reboot and replace share them, so each can resume another's run.

use honey_engine::procedure::ProcedureStep;
use serde::Serialize;

/// A step of a node run. The names are stored in journals and must never change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) enum NodeStep {
    #[serde(rename = "close the node")]
    Cordon,
    #[serde(rename = "find singletons")]
    FindSingletons,
    #[serde(rename = "stop singletons")]
    StopSingletons,
    #[serde(rename = "start singletons")]
    StartSingletons,
    #[serde(rename = "evict pods")]
    Evict,
    #[serde(rename = "look before")]
    ReadBoot,
    #[serde(rename = "restart")]
    Restart,
    #[serde(rename = "wait until it is back")]
    AwaitBack,
    #[serde(rename = "fence the machine")]
    Fence,
    #[serde(rename = "remove the node")]
    RemoveNode,
    #[serde(rename = "forget the machine")]
    ForgetMachine,
    /// Records the claims whose volumes are lost, while the node still shows which they are.
    #[serde(rename = "find claims")]
    FindClaims,
    #[serde(rename = "re-create claims")]
    RecreateClaims,
    #[serde(rename = "find backups")]
    FindBackups,
    #[serde(rename = "restore volumes")]
    RestoreVolumes,
    #[serde(rename = "start writers")]
    StartWriters,
}

impl ProcedureStep for NodeStep {
    fn title(&self) -> String {
        let title = match self {
            Self::Cordon => "cordon the node",
            Self::FindSingletons => "find its singletons",
            Self::StopSingletons => "stop its singletons",
            Self::StartSingletons => "start its singletons",
            Self::Evict => "evict its pods",
            Self::ReadBoot => "read the machine's boot id",
            Self::Restart => "restart the machine",
            Self::AwaitBack => "wait until the machine is back",
            Self::Fence => "fence the machine",
            Self::RemoveNode => "remove the node",
            Self::ForgetMachine => "forget the machine's host key",
            Self::FindClaims => "find the claims of its volumes",
            Self::RecreateClaims => "re-create the claims of its volumes",
            Self::FindBackups => "find the backups of its volumes",
            Self::RestoreVolumes => "restore its volumes on another node",
            Self::StartWriters => "start the writers of those volumes",
        };
        title.to_owned()
    }
}
