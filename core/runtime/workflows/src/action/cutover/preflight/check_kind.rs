//! The preflight checks, each with the source of its facts. A check has no result if it could not query that source.

/// Where a check gets its facts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FactSource {
    /// The state and the configuration; no cluster is queried.
    State,
    /// The active instance.
    Source,
    /// The standby.
    Target,
    /// Both clusters.
    Both,
    /// Something that does not depend on a cluster's API: the DNS vendor, or the machines over ssh.
    Other,
}

/// A preflight check. Its name appears in output and in JSON.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CheckKind {
    pub(crate) name: &'static str,
    pub(crate) basis: FactSource,
}

const fn kind(name: &'static str, basis: FactSource) -> CheckKind {
    CheckKind { name, basis }
}

pub(crate) const NO_UNFINISHED_RUN: CheckKind = kind("no other run is unfinished", FactSource::State);
pub(crate) const VOLUMES: CheckKind = kind("no data is left behind", FactSource::State);

pub(crate) const SOURCE_API: CheckKind = kind("source answers", FactSource::Source);
pub(crate) const SINGLETONS_KNOWN: CheckKind = kind("source's singletons are known", FactSource::Source);
pub(crate) const SINGLETONS_CAN_STOP: CheckKind = kind("source's singletons can end", FactSource::Source);
pub(crate) const MIGRATIONS: CheckKind = kind("source's migrations have ended", FactSource::Source);
pub(crate) const SOURCE_MACHINES: CheckKind = kind("source's machines can be asked", FactSource::Source);
pub(crate) const JOBS: CheckKind = kind("source's jobs are counted", FactSource::Source);
pub(crate) const FENCING: CheckKind = kind("source can be switched off", FactSource::State);

pub(crate) const TARGET_API: CheckKind = kind("target answers", FactSource::Target);
pub(crate) const TAKEOVER: CheckKind = kind("target can take over", FactSource::Target);
pub(crate) const NODES: CheckKind = kind("target's nodes are ready", FactSource::Target);
pub(crate) const WORKLOADS: CheckKind = kind("target's workloads are ready", FactSource::Target);
pub(crate) const SINGLETONS_STOPPED: CheckKind = kind("target's singletons are at rest", FactSource::Target);
pub(crate) const ETCD: CheckKind = kind("target's etcd works", FactSource::Target);
pub(crate) const CAPACITY: CheckKind = kind("target has room", FactSource::Target);
pub(crate) const IMAGES: CheckKind = kind("target can pull the singletons' images", FactSource::Target);
pub(crate) const DEPENDENCIES: CheckKind = kind("target has what singletons start with", FactSource::Target);
pub(crate) const IN_SYNC: CheckKind = kind("target is in step", FactSource::Target);
pub(crate) const HTTP: CheckKind = kind("target serves the public names", FactSource::Target);
pub(crate) const CERTIFICATES: CheckKind = kind("target's certificates fit", FactSource::Other);
pub(crate) const EDGE: CheckKind = kind("edge reaches the target", FactSource::Other);
pub(crate) const CLOCKS: CheckKind = kind("target's clocks are right", FactSource::Other);
pub(crate) const START_GATE: CheckKind = kind("target hears whether it may start", FactSource::Other);

pub(crate) const NO_NEWER_CUTOVER: CheckKind = kind("nobody knows of a newer cutover", FactSource::Both);
pub(crate) const SAME_SECRETS: CheckKind = kind("both have the same secrets", FactSource::Both);
pub(crate) const GUARDS: CheckKind = kind("both refuse a second singleton", FactSource::State);
pub(crate) const SAME_SINGLETONS: CheckKind = kind("both have the same singletons", FactSource::State);
pub(crate) const SAME_IMAGES: CheckKind = kind("both run the same images", FactSource::State);
pub(crate) const SAME_SCHEMA: CheckKind = kind("both have the same schema", FactSource::State);

pub(crate) const DNS_AT_SOURCE: CheckKind = kind("names point to the source", FactSource::Other);
pub(crate) const NO_STRAY_RECORDS: CheckKind = kind("no record stays with the source", FactSource::Other);

/// The checks of a cutover that a failover omits because they involve the source.
pub(crate) const CUTOVER_ONLY: [CheckKind; 8] = [
    SINGLETONS_KNOWN,
    SINGLETONS_CAN_STOP,
    MIGRATIONS,
    SOURCE_MACHINES,
    SAME_SINGLETONS,
    SAME_IMAGES,
    SAME_SECRETS,
    SAME_SCHEMA,
];
