//! The Jobs that honey starts to copy, restore or inspect a volume.

use honey_config::schema::VolumeCommands;
use honey_desired::pod_of;
use serde_json::{Value, json};

use crate::{
    Snapshot, Volume,
    pod::{DATA, DUMP, Pod},
};

/// What a Job does.
#[derive(Clone, Copy, Debug)]
pub enum Task<'a> {
    /// Takes a backup as the schedule does, without pruning.
    Backup,
    /// Uploads the live files, so that the final copy has little left to do.
    PreCopy,
    /// Takes a backup while the writers are stopped.
    FinalCopy,
    /// Restores a snapshot.
    Restore(&'a Snapshot, Destination),
    /// Reports the snapshots of an instance.
    List(&'a str),
    /// Reads and checks the whole repository.
    Verify,
}

/// Where a snapshot is restored to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Destination {
    /// Into the volume, whose current data is saved first. The result is the instance's newest snapshot.
    Volume,
    /// Like [`Self::Volume`], after removing the locks that a fenced instance has left.
    VolumeAfterFencing,
    /// Into a directory that disappears with the pod, where the volume's `check` command runs.
    Scratch,
}

/// Builds the Jobs for one volume of an instance.
pub struct Mover<'a> {
    /// The volume.
    pub volume: &'a Volume,
    /// The instance.
    pub instance: &'a str,
    /// The objects that are deployed there.
    pub objects: Vec<&'a Value>,
    /// The volume's configured commands.
    pub commands: VolumeCommands,
}

impl Mover<'_> {
    /// Returns the name of the Job for `task`. Tasks that use the volume share one, so they cannot overlap.
    pub fn job_name(&self, task: Task<'_>) -> String {
        let role = if matches!(task, Task::List(_)) { "list" } else { "mover" };
        format!("honey-{role}-{}", self.volume.id())
    }

    /// Returns the Job, suspended.
    ///
    /// # Errors
    /// Returns the reason if the volume has no schedule here, or a dump cannot be loaded.
    pub fn job(&self, task: Task<'_>, timeout_seconds: u64) -> Result<Value, String> {
        let Self { volume, instance, objects, commands } = self;
        let schedule = objects.iter().find(|object| Volume::of_schedule(object).as_ref() == Some(volume));
        let scheduled = schedule.and_then(|schedule| pod_of(schedule));
        let scheduled = scheduled.ok_or_else(|| format!("`{instance}` has no backup schedule for it"))?;
        let image = scheduled["containers"][0]["image"].as_str().unwrap_or_default();
        let history = if let Task::List(other) = task { other } else { instance };
        let mut pod = Pod::new(volume, image, history, objects);
        match task {
            Task::Backup => pod.backup(commands, ""),
            Task::PreCopy => pod.restic("precopy", Some(DATA), &[]),
            Task::FinalCopy => pod.restic("backup", Some(DATA), &[("KIND", "final")]),
            Task::List(_) => pod.restic("list", None, &[]),
            Task::Verify => pod.restic("verify", None, &[]),
            Task::Restore(snapshot, destination) => pod = self.restore(pod, snapshot, destination)?,
        }
        let mut template = pod.template(matches!(task, Task::Restore(_, to) if to != Destination::Scratch));
        if let Some(secrets) = scheduled.get("imagePullSecrets") {
            template["spec"]["imagePullSecrets"] = secrets.clone();
        }
        Ok(suspended_job(&self.job_name(task), &volume.namespace, &template, timeout_seconds))
    }

    fn restore<'a>(&self, mut pod: Pod<'a>, snapshot: &Snapshot, to: Destination) -> Result<Pod<'a>, String> {
        let VolumeCommands { load, check, .. } = &self.commands;
        let load = load.as_ref().filter(|_| snapshot.has("dump"));
        if snapshot.has("dump") && load.is_none() {
            return Err(format!(
                "snapshot {} is a dump, and [backup.volumes] has no `load` for it",
                snapshot.id
            ));
        }
        let kind = if snapshot.has("pending") { "precopy" } else { "restored" };
        let breaks_locks = if to == Destination::VolumeAfterFencing { "true" } else { "" };
        let variables = [("SNAPSHOT", snapshot.id.as_str()), ("KIND", kind), ("BREAK_LOCKS", breaks_locks)];
        if to == Destination::Scratch {
            pod = pod.without_claims();
            pod.restic("unpack", Some(if load.is_some() { DUMP } else { DATA }), &variables);
            for (name, script) in [("load", load), ("check", check.as_ref())] {
                if let Some(script) = script {
                    pod.command(name, script);
                }
            }
            return Ok(pod);
        }
        match load {
            Some(script) => {
                pod.restic("unpack", Some(DUMP), &variables);
                pod.restic("keep", Some(DATA), &[]);
                pod.command("load", script);
            }
            None => pod.restic("restore", Some(DATA), &variables),
        }
        pod.restic("adopt", Some(DATA), &variables[..2]);
        pod.claim_siblings();
        Ok(pod)
    }
}

pub(crate) fn suspended_job(name: &str, namespace: &str, template: &Value, timeout_seconds: u64) -> Value {
    json!({
        "apiVersion": "batch/v1", "kind": "Job",
        "metadata": { "name": name, "namespace": namespace },
        "spec": { "suspend": true, "backoffLimit": 0, "activeDeadlineSeconds": timeout_seconds, "template": template },
    })
}
