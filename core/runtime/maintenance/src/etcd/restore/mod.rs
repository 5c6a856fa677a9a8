//! `honey etcd restore`: restores a snapshot after quorum was lost or the data was damaged (runbook 8).
//!
//! No other server may run while one is reset, or it would form a second cluster with the same name. The user must
//! therefore name every unreachable server, and honey powers it off if the vendor can.
//!
//! Order: fence → stop all → reset one server → start only its API and hold back singletons → start its node → rejoin
//! the other servers one by one with clean data → agents → verify.

mod fence;
mod prepare;
mod quarantine;
mod rejoin;
mod stale;
mod step;

use std::time::Duration;

use honey_connections::wait::wait;
use honey_engine::{RunKind, procedure::Procedure};
use honey_model::{Fault, FaultClass, codes};
use honey_ports::{CallContext, etcd::EtcdStep, host::Step, store::Lock};
use honey_workflows::{
    FlowError, Session,
    action::procedure,
    phase::servers::{Server, nodes},
};
use serde::Serialize;
use serde_json::{Value, json};

pub use prepare::{Preview, RestorePlan, prepare};
use step::RestoreStep;

use super::singletons;

/// Timeout for a server to become ready and vote.
const READY_TIMEOUT: Duration = Duration::from_mins(10);

/// The result of a completed etcd restore.
#[derive(Clone, Debug, Serialize)]
pub struct Restored {
    /// The plan that was executed.
    #[serde(flatten)]
    pub plan: RestorePlan,
    /// Number of voting etcd members.
    pub voters: usize,
    /// Singletons that were scaled to zero.
    pub held: Vec<String>,
    /// Objects that an apply had deleted since the snapshot. The next apply deletes them again.
    pub returned: Vec<String>,
}

/// Restores an etcd snapshot: fences the abandoned servers, stops the others, resets the one that has the snapshot,
/// holds back singletons that may not run here, and rejoins the other servers one by one.
///
/// All changes since the snapshot are lost. Takes the state lock. The run is journalled, so repeating the call resumes
/// it. A call with another snapshot or an additional abandoned server replaces an unfinished restore and starts over,
/// because a snapshot may prove corrupt after everything has been stopped.
///
/// # Errors
/// HNY0857 if not every server votes afterwards; `Suspended` if the command must be repeated to finish the run.
pub async fn run(session: &Session, plan: &RestorePlan) -> Result<Restored, FlowError> {
    let lock = session.store.backend.lock("etcd restore").await?;
    let result = run_locked(session, lock.as_ref(), plan).await;
    lock.release().await?;
    result
}

fn command(plan: &RestorePlan) -> String {
    let without = plan.without.iter().fold(String::new(), |text, name| text + " --without " + name);
    format!("honey etcd restore {} --provider {}{without}", plan.snapshot, plan.instance)
}

async fn run_locked(session: &Session, lock: &dyn Lock, plan: &RestorePlan) -> Result<Restored, FlowError> {
    let Session { env, store, .. } = session;
    let is_replaced =
        |earlier: &RestorePlan| earlier.instance == plan.instance && !earlier.can_resume_as(plan);
    procedure::replace(env, store, lock, RunKind::EtcdRestore, is_replaced).await?;
    let same = |earlier: &RestorePlan| earlier.can_resume_as(plan);
    let request = procedure::RunRequest {
        kind: RunKind::EtcdRestore,
        resumes: &[RunKind::EtcdRestore],
        params: plan.clone(),
        command: command(plan),
    };
    let (procedure, plan) = procedure::open(env, store, lock, request, same).await?;
    let all = nodes(env, store, &plan.instance).await?;
    let mut work = RestoreRun { session, procedure, nodes: all, plan };
    match work.perform().await {
        Ok(restored) => {
            procedure::seal(env, store, work.procedure, &work.plan.instance).await?;
            Ok(restored)
        }
        Err(fault) => {
            let command = command(&work.plan);
            let next = format!("run `{command}` to resume, or name another snapshot to start over");
            Err(FlowError::Suspended(fault.append_help(next)))
        }
    }
}

struct RestoreRun<'a> {
    session: &'a Session,
    procedure: Procedure<'a>,
    nodes: Vec<Server>,
    plan: RestorePlan,
}

impl RestoreRun<'_> {
    fn server(&self, name: &str) -> Result<Server, Fault> {
        self.nodes.iter().find(|server| server.name == name).cloned().ok_or_else(|| {
            Fault::new(
                FaultClass::NotFound,
                codes::NO_SUCH_SERVER,
                format!("server `{name}` no longer exists"),
            )
        })
    }

    fn context(&self, server: &Server) -> CallContext {
        self.session.env.read_context(&singletons::address(&self.plan.instance, &server.name))
    }

    async fn perform(&mut self) -> Result<Restored, Fault> {
        let chosen = self.server(&self.plan.server)?;
        for name in self.plan.without.clone() {
            let server = self.server(&name)?;
            let (session, instance) = (self.session, self.plan.instance.clone());
            let work = async {
                fence::fence(&session.env, &session.store, &instance, &server).await.map(|how| json!(how))
            };
            self.procedure.step(RestoreStep::Fence(&name), work).await?;
        }
        let mut running = vec![chosen.clone()];
        for name in &self.plan.rejoin {
            running.push(self.server(name)?);
        }
        for server in &running {
            self.run_etcd_step(server, RestoreStep::Stop(&server.name), EtcdStep::Stop).await?;
        }
        self.archive_identity(&chosen).await?;
        let snapshot = self.plan.snapshot.clone();
        self.run_etcd_step(&chosen, RestoreStep::Reset(&chosen.name), EtcdStep::Restore { snapshot }).await?;
        let held = self.hold_singletons(&chosen).await?;
        self.run_etcd_step(&chosen, RestoreStep::Start(&chosen.name), EtcdStep::Start { quarantined: false })
            .await?;
        self.wait_until_ready(&chosen).await?;
        let returned = self.remove_stale(&chosen).await?;
        for name in self.plan.rejoin.clone() {
            let server = self.server(&name)?;
            self.rejoin(&chosen, &server).await?;
        }
        let voters = self.check_voters(&chosen).await?;
        Ok(Restored { plan: self.plan.clone(), voters, held, returned })
    }

    async fn archive_identity(&mut self, server: &Server) -> Result<(), Fault> {
        if self.plan.replaces_identity {
            let step = RestoreStep::ArchiveIdentity(&server.name);
            self.run_etcd_step(server, step, EtcdStep::ArchiveIdentity).await?;
        }
        Ok(())
    }

    /// Runs a journalled etcd step on `server`.
    async fn run_etcd_step(
        &mut self,
        server: &Server,
        step: RestoreStep<'_>,
        how: EtcdStep,
    ) -> Result<(), Fault> {
        let (session, context) = (self.session, self.context(server));
        let work = async {
            session.env.own.connections.run(&context, &server.target, &[Step::Etcd(how)]).await?;
            Ok(Value::Null)
        };
        self.procedure.step(step, work).await.map(|_| ())
    }

    /// Waits until the node is Ready and, for a server, is a voting etcd member.
    async fn wait_until_ready(&mut self, server: &Server) -> Result<(), Fault> {
        let (session, context) = (self.session, self.context(server));
        let work = async {
            wait(&context, READY_TIMEOUT, &server.name, async || {
                let facts = server.read_facts(&session.env, &context).await;
                Ok(match facts {
                    Ok(facts) if facts.k3s.ready && (facts.k3s.etcd_voter || !server.is_server()) => None,
                    Ok(facts) if !facts.k3s.running => Some("k3s to start".to_owned()),
                    Ok(facts) if !facts.k3s.ready => Some("its node to be Ready".to_owned()),
                    Ok(_) => Some("its etcd member to become a voter".to_owned()),
                    Err(fault) if fault.class.is_retriable() => Some(fault.to_string()),
                    Err(fault) => return Err(fault),
                })
            })
            .await?;
            Ok(Value::Null)
        };
        self.procedure.step(RestoreStep::AwaitReady(&server.name), work).await.map(|_| ())
    }

    async fn check_voters(&mut self, chosen: &Server) -> Result<usize, Fault> {
        let mut servers = vec![chosen.clone()];
        for name in &self.plan.rejoin {
            servers.push(self.server(name)?);
        }
        servers.retain(Server::is_server);
        let mut voters = 0;
        for server in &servers {
            let context = self.context(server);
            let facts = server.read_facts(&self.session.env, &context).await?;
            if facts.k3s.etcd_voter && facts.k3s.ready {
                voters += 1;
            }
        }
        if voters < servers.len() {
            let text =
                format!("only {voters} of {} servers are Ready etcd voters after the restore", servers.len());
            return Err(Fault::new(FaultClass::Conflict, codes::SERVER_MISSING_AFTER_RESTORE, text)
                .with_help(
                    "check `honey node list` and `journalctl -u k3s`; run the same command again to recheck",
                ));
        }
        Ok(voters)
    }
}
