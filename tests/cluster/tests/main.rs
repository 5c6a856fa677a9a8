//! The integration tests of this crate, one module per suite.
#![allow(clippy::unwrap_used, reason = "a failed step fails the test")]

mod simulated_api;

#[cfg(any(feature = "traefik", feature = "drill"))]
mod panels;

#[cfg(feature = "cluster")]
mod adopt;
#[cfg(feature = "cluster")]
mod agents;
#[cfg(feature = "cluster")]
mod build;
#[cfg(feature = "cluster")]
mod commands;
#[cfg(feature = "cluster")]
mod crash;
#[cfg(feature = "cluster")]
mod cutovers;
#[cfg(feature = "cluster")]
mod everyday;
#[cfg(feature = "cluster")]
mod faults;
#[cfg(feature = "cluster")]
mod helm;
#[cfg(feature = "cluster")]
mod k3s_stand_in;
#[cfg(feature = "cluster")]
mod parity;
#[cfg(feature = "cluster")]
mod scale;
#[cfg(feature = "cluster")]
mod second_day;

#[cfg(feature = "drill")]
mod acme;
#[cfg(feature = "drill")]
mod alerts;
#[cfg(feature = "drill")]
mod bad_days;
#[cfg(feature = "drill")]
mod bare_machines;
#[cfg(feature = "drill")]
mod data;
#[cfg(feature = "drill")]
mod flannel;
#[cfg(feature = "drill")]
mod foreign_stacks;
#[cfg(feature = "drill")]
mod lease;
#[cfg(feature = "drill")]
mod logs;
#[cfg(feature = "drill")]
mod network_policies;

#[cfg(feature = "gitea")]
mod buildah;
#[cfg(feature = "gitea")]
mod registry;

#[cfg(feature = "traefik")]
mod ingress;
#[cfg(feature = "traefik")]
mod observability;
