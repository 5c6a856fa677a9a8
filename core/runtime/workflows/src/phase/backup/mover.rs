//! Runs the Jobs that back up and restore a volume.

use std::time::Duration;

use futures::future::join_all;
use honey_backup::{Destination, Mover, Snapshot, Task, Volume, etcd};
use honey_cluster_ops::recorded::name_of;
use honey_config::schema::Backup;
use honey_desired::kubeconfig_address;
use honey_model::{Fault, FaultClass, State, codes};
use honey_ports::{
    CallContext,
    call::Cancel,
    cluster::{Cluster, ObjectName},
    store::Lock,
};
use serde_json::{Value, json};

use super::{age, moved_volumes};
use crate::{Env, objects::recorded};

/// The timeout of a Job that moves data while production runs.
const TIMEOUT: Duration = Duration::from_hours(12);
/// The timeout of a Job that only reads the list of snapshots.
const LIST_TIMEOUT: Duration = Duration::from_mins(3);
/// The timeout of a Job that copies an etcd snapshot.
const ETCD_TIMEOUT: Duration = Duration::from_mins(15);

/// The volumes of one instance.
#[derive(Clone, Copy)]
pub(crate) struct Movers<'a> {
    env: &'a Env,
    state: &'a State,
    instance: &'a str,
    lock: Option<&'a dyn Lock>,
    timeout: Duration,
}

impl<'a> Movers<'a> {
    /// Creates movers that do not touch a volume.
    pub(crate) fn read_only(env: &'a Env, state: &'a State, instance: &'a str) -> Self {
        Self { env, state, instance, lock: None, timeout: LIST_TIMEOUT }
    }

    /// Creates movers whose Jobs start only while `lock` is held.
    pub(crate) fn new(env: &'a Env, state: &'a State, instance: &'a str, lock: &'a dyn Lock) -> Self {
        Self { env, state, instance, lock: Some(lock), timeout: TIMEOUT }
    }

    pub(crate) fn with_timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    fn mover(&self, volume: &'a Volume) -> Mover<'a> {
        let backup = self.env.config.backup.as_ref();
        let commands =
            backup.map(|backup| backup.commands(&volume.namespace, &volume.claim)).unwrap_or_default();
        Mover {
            volume,
            instance: self.instance,
            objects: recorded(self.state, self.instance).collect(),
            commands,
        }
    }

    fn context(&self) -> CallContext {
        self.env.read_context(&kubeconfig_address(self.instance))
    }

    /// Returns the snapshots in the history of the instance `history`, oldest first.
    pub(crate) async fn list(&self, volume: &'a Volume, history: &str) -> Result<Vec<Snapshot>, Fault> {
        self.with_timeout(LIST_TIMEOUT).run(volume, Task::List(history)).await
    }

    /// Returns the newest complete snapshot of `history`.
    ///
    /// # Errors
    /// HNY0886 if there is none.
    pub(crate) async fn newest(&self, volume: &'a Volume, history: &str) -> Result<Snapshot, Fault> {
        let all = self.list(volume, history).await?;
        Snapshot::newest_complete(&all).cloned().ok_or_else(|| no_backup(volume, history))
    }

    /// Runs a task that takes a snapshot, and returns it.
    pub(crate) async fn save(&self, volume: &'a Volume, task: Task<'_>) -> Result<Snapshot, Fault> {
        let saved = self.run(volume, task).await?.pop();
        let saved =
            saved.ok_or_else(|| self.failed(&describe(volume, task), "its Job reported no snapshot"))?;
        if saved.has("complete") {
            age::record(self.env, self.instance, &age::schedule(volume)).await?;
        }
        Ok(saved)
    }

    /// Restores `snapshot` into the volume, whose writers must be stopped. Saves what it overwrites. Idempotent.
    pub(crate) async fn restore(
        &self,
        volume: &'a Volume,
        snapshot: &Snapshot,
        to: Destination,
    ) -> Result<(), Fault> {
        let (cluster, context) = (self.env.cluster(self.instance).await?, self.context());
        let objects: Vec<_> = recorded(self.state, self.instance).collect();
        // All of them, because the Job also claims the writers' other volumes.
        for claim in moved_volumes(self.state, self.instance)
            .iter()
            .filter_map(|one| one.claim_from_template(&objects))
        {
            let name = name_of(&claim)?;
            if cluster.get(&context, &name).await?.is_none()
                && let Err(fault) = cluster.create(&context, &claim).await
            {
                cluster.get(&context, &name).await?.ok_or(fault)?;
            }
        }
        self.save(volume, Task::Restore(snapshot, to)).await.map(drop)
    }

    /// Runs a Job on `volume`, and returns the snapshots that it reports.
    ///
    /// # Errors
    /// HNY0885, with the end of its log, if the Job fails or times out. HNY0705 if the lock is lost.
    pub(crate) async fn run(&self, volume: &'a Volume, task: Task<'_>) -> Result<Vec<Snapshot>, Fault> {
        let what = describe(volume, task);
        let job = self.mover(volume).job(task, self.timeout.as_secs());
        self.run_job(&job.map_err(|why| self.failed(&what, &why))?, &what).await
    }

    /// Like [`Self::run`], for etcd snapshots.
    pub(crate) async fn run_for_etcd(
        &self,
        backup: &Backup,
        task: etcd::Task<'_>,
    ) -> Result<Vec<Snapshot>, Fault> {
        let (what, timeout) = match task {
            etcd::Task::Upload(_) => ("upload the etcd snapshot", ETCD_TIMEOUT),
            etcd::Task::List => ("list the bucket's etcd snapshots", LIST_TIMEOUT),
            etcd::Task::Download(..) => ("download the etcd snapshot", ETCD_TIMEOUT),
        };
        let job = etcd::job(backup, self.instance, task, timeout.as_secs());
        let reported = self.with_timeout(timeout).run_job(&job, what).await?;
        if matches!(task, etcd::Task::Upload(_)) {
            age::record(self.env, self.instance, &age::etcd_schedule()).await?;
        }
        Ok(reported)
    }

    /// Runs a suspended Job, replacing one that an earlier run left. Deletes it afterwards, also after a failure or
    /// cancellation.
    async fn run_job(&self, job: &Value, what: &str) -> Result<Vec<Snapshot>, Fault> {
        let (cluster, context, name) =
            (self.env.cluster(self.instance).await?, self.context(), name_of(job)?);
        self.check_lock().await?;
        cluster.delete(&context, &name).await?;
        let uid = cluster.apply(&context, job, true).await?["metadata"]["uid"].clone();
        // The Job exists before the lock is checked, and only that very Job is resumed. A process that takes over the
        // lock therefore finds and replaces it, however long this one is frozen.
        self.check_lock().await?;
        let resume = json!({ "metadata": { "uid": uid }, "spec": { "suspend": false } });
        cluster.merge_patch(&context, &name, &resume).await?;
        let result = self.wait(cluster.as_ref(), &name, &uid).await;
        self.check_lock().await?;
        let deleted = cluster.delete(&CallContext { cancel: Cancel::default(), ..context }, &name).await;
        match result {
            Err(fault) if [codes::OBJECT_FAILED, codes::OBJECT_NOT_READY].contains(&fault.code) => {
                Err(self.failed(what, &fault.message))
            }
            other => other.and_then(|snapshots| deleted.map(|()| snapshots)),
        }
    }

    async fn wait(
        &self,
        cluster: &dyn Cluster,
        job: &ObjectName,
        uid: &Value,
    ) -> Result<Vec<Snapshot>, Fault> {
        let context = self.context();
        cluster.wait_ready(&context, job, self.timeout).await?;
        let pods = cluster.pods_of(&context, job).await?;
        let own = pods.iter().find(|pod| {
            pod["metadata"]["ownerReferences"][0]["uid"] == *uid && pod["status"]["phase"] == "Succeeded"
        });
        let gone =
            || Fault::new(FaultClass::Conflict, codes::OBJECT_FAILED, "its Job was deleted or replaced");
        own.map(Snapshot::reported_by).ok_or_else(gone)
    }

    async fn check_lock(&self) -> Result<(), Fault> {
        match self.lock {
            Some(lock) => lock.check_held().await,
            None => Ok(()),
        }
    }

    fn failed(&self, what: &str, why: &str) -> Fault {
        let text = format!("cannot {what} on `{}`: {why}", self.instance);
        Fault::new(FaultClass::Conflict, codes::BACKUP_FAILED, text)
            .with_help("check the bucket, the keys under [backup] and the node's free disk space")
    }
}

fn describe(volume: &Volume, task: Task<'_>) -> String {
    let verb = match task {
        Task::Backup | Task::PreCopy | Task::FinalCopy => "back up",
        Task::Restore(..) => "restore",
        Task::List(_) => "list the backups of",
        Task::Verify => "verify the backups of",
    };
    format!("{verb} {volume}")
}

/// Returns the error for a volume that has no complete backup.
pub(crate) fn no_backup(volume: &Volume, history: &str) -> Fault {
    Fault::new(
        FaultClass::NotFound,
        codes::NO_BACKUP,
        format!("`{history}` has no complete backup of {volume}"),
    )
    .with_help("run `honey explain HNY0886` for the choices")
}

/// Runs `work` for all volumes concurrently. Lets each finish, so that a failure leaves no Job running.
pub(crate) async fn for_each<'a, T, F: Future<Output = Result<T, Fault>>>(
    volumes: &'a [Volume],
    work: impl Fn(&'a Volume) -> F,
) -> Result<Vec<T>, Fault> {
    join_all(volumes.iter().map(work)).await.into_iter().collect()
}
