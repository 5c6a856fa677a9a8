//! Builds the pods that run `mover.sh` and the user's commands.

use honey_config::schema::VolumeCommands;
use honey_desired::pod_of;
use honey_model::value::items;
use serde_json::{Value, json};

use crate::volume::{Volume, claim_of, pod_volumes};

/// The name of the Secret with restic's environment, and of the network policy, in each namespace with a volume.
pub(crate) const SHARED_NAME: &str = "honey-backup";
/// The label of these pods.
pub(crate) const LABEL: &str = "honey.dev/backup";
/// The name of the container that reports the result.
pub(crate) const MAIN: &str = "restic";

/// The pod's volume with the data.
pub(crate) const DATA: &str = "honey-data";
/// The pod's scratch volume for a dump.
pub(crate) const DUMP: &str = "honey-dump";

/// A pod under construction. Its containers run one after the other.
pub(crate) struct Pod<'a> {
    volume: &'a Volume,
    image: &'a str,
    instance: &'a str,
    writers: Vec<&'a Value>,
    /// Whether empty directories replace all claims.
    is_scratch: bool,
    containers: Vec<Value>,
    volumes: Vec<Value>,
}

impl<'a> Pod<'a> {
    /// Starts a pod that works on the history of `instance`. `objects` is the stack.
    pub(crate) fn new(volume: &'a Volume, image: &'a str, instance: &'a str, objects: &[&'a Value]) -> Self {
        let writers = volume.writers(objects);
        Self {
            volume,
            image,
            instance,
            writers,
            is_scratch: false,
            containers: Vec::new(),
            volumes: Vec::new(),
        }
    }

    pub(crate) fn without_claims(self) -> Self {
        Self { is_scratch: true, ..self }
    }

    /// Adds a volume of a writer's pod, and returns its name in this pod.
    fn add_volume(&mut self, volume: &Value) -> Value {
        let mut volume = volume.clone();
        if claim_of(&volume) == Some(&self.volume.claim) {
            volume = json!({ "name": DATA, "persistentVolumeClaim": { "claimName": self.volume.claim } });
        }
        if self.is_scratch && claim_of(&volume).is_some() {
            volume = json!({ "name": volume["name"], "emptyDir": {} });
        }
        let name = volume["name"].clone();
        if !self.volumes.iter().any(|known| known["name"] == name) {
            self.volumes.push(volume);
        }
        name
    }

    /// Adds [`DATA`] or [`DUMP`].
    fn add_own_volume(&mut self, name: &str) {
        self.add_volume(&match name {
            DATA => json!({ "persistentVolumeClaim": { "claimName": self.volume.claim } }),
            _ => json!({ "name": name, "emptyDir": {} }),
        });
    }

    /// Also claims the writers' other volumes, so that new local volumes end up on one node.
    pub(crate) fn claim_siblings(&mut self) {
        let all: Vec<Value> = self.writers.iter().flat_map(|writer| pod_volumes(writer)).collect();
        for (number, claim) in all.iter().filter_map(claim_of).enumerate() {
            if claim != self.volume.claim && !self.volumes.iter().any(|known| claim_of(known) == Some(claim))
            {
                let name = format!("honey-sibling-{number}");
                self.volumes.push(json!({ "name": name, "persistentVolumeClaim": { "claimName": claim } }));
            }
        }
    }

    /// Adds an action of `mover.sh`, which sees the pod's volume `mounted` as its data.
    pub(crate) fn restic(&mut self, action: &str, mounted: Option<&str>, variables: &[(&str, &str)]) {
        let volume = self.volume.to_string();
        let common = [("HOST", self.instance), ("VOLUME", &volume)];
        let mut container = restic_container(self.image, action, &[&common, variables].concat());
        if let Some(name) = mounted {
            self.add_own_volume(name);
            let is_read_only = !["keep", "unpack", "restore"].contains(&action);
            container["volumeMounts"] =
                json!([{ "name": name, "mountPath": "/volume/data", "readOnly": is_read_only }]);
        }
        self.containers.push(container);
    }

    /// Adds a user's `script`, in a copy of the first container that mounts the volume.
    pub(crate) fn command(&mut self, name: &str, script: &str) {
        let Some((writer, original)) = self.writer_container() else { return };
        let (available, mut mounts) =
            (pod_volumes(writer), vec![json!({ "name": DUMP, "mountPath": "/dump" })]);
        self.add_own_volume(DUMP);
        for mount in items(&original["volumeMounts"]) {
            if let Some(volume) = available.iter().find(|volume| volume["name"] == mount["name"]) {
                let mut mount = mount.clone();
                mount["name"] = self.add_volume(volume);
                mounts.push(mount);
            }
        }
        // Kubernetes expands `$(NAME)` and `$$` in a command.
        let command = json!(["sh", "-ec", script.replace('$', "$$")]);
        let mut container = json!({
            "name": name, "command": command, "volumeMounts": mounts,
            "terminationMessagePolicy": "FallbackToLogsOnError",
        });
        let kept = ["image", "imagePullPolicy", "env", "envFrom", "workingDir", "securityContext"];
        copy_fields(original, &mut container, &kept);
        self.containers.push(container);
    }

    /// Returns the first writer, and its container that mounts the volume.
    pub(crate) fn writer_container(&self) -> Option<(&'a Value, &'a Value)> {
        let writer = *self.writers.first()?;
        let own = pod_volumes(writer).into_iter().find(|one| claim_of(one) == Some(&self.volume.claim))?;
        let mounts =
            |container: &&Value| items(&container["volumeMounts"]).any(|one| one["name"] == own["name"]);
        Some((writer, items(&pod_of(writer)?["containers"]).find(mounts)?))
    }

    /// Adds the steps of a backup while the writers run.
    pub(crate) fn backup(&mut self, commands: &VolumeCommands, keep: &str) {
        let (kind, mounted) = match (&commands.dump, &commands.load) {
            (None, _) => ("live", DATA),
            (Some(_), None) => ("copy", DUMP),
            (Some(_), Some(_)) => ("dump", DUMP),
        };
        if let Some(script) = &commands.dump {
            self.command("dump", script);
        }
        self.restic("backup", Some(mounted), &[("KIND", kind), ("KEEP", keep)]);
    }

    /// Returns the pod template. With `excludes_writers`, the pod and the volume's writers never run at the same time.
    pub(crate) fn template(mut self, excludes_writers: bool) -> Value {
        let mut last = self.containers.pop().unwrap_or_default();
        last["name"] = json!(MAIN);
        let mut spec = json!({
            "restartPolicy": "Never", "automountServiceAccountToken": false,
            "initContainers": self.containers, "containers": [last], "volumes": self.volumes, "affinity": {},
        });
        if let Some(writer) = self.writers.first().and_then(|writer| pod_of(writer)) {
            // The first pod that uses a local volume decides its node.
            copy_fields(
                writer,
                &mut spec,
                &["nodeSelector", "tolerations", "imagePullSecrets", "securityContext"],
            );
            copy_fields(&writer["affinity"], &mut spec["affinity"], &["nodeAffinity"]);
        }
        if let Some(context) = spec.get_mut("securityContext").and_then(Value::as_object_mut)
            && let Some(group) = context.remove("fsGroup")
        {
            // With `fsGroup`, the kubelet would change the group and mode of every file.
            context.entry("supplementalGroups").or_insert(json!([group]));
        }
        let selector = json!({ "matchLabels": { (self.volume.writer_label()): "true" } });
        let term = |topology: &str| json!({ "labelSelector": selector, "topologyKey": topology });
        if excludes_writers {
            let rules =
                json!({ "requiredDuringSchedulingIgnoredDuringExecution": [term("kubernetes.io/os")] });
            spec["affinity"]["podAntiAffinity"] = rules;
        } else {
            // A network disk is attached to one node at a time.
            let rule = json!({ "weight": 100, "podAffinityTerm": term("kubernetes.io/hostname") });
            spec["affinity"]["podAffinity"] =
                json!({ "preferredDuringSchedulingIgnoredDuringExecution": [rule] });
        }
        json!({ "metadata": { "labels": { (LABEL): self.volume.id() } }, "spec": spec })
    }
}

/// Returns a container that runs an action of `mover.sh`.
pub(crate) fn restic_container(image: &str, action: &str, variables: &[(&str, &str)]) -> Value {
    let variable = |(name, value): &(&str, &str)| json!({ "name": name, "value": value });
    json!({
        "name": action,
        "image": image,
        "command": ["sh", "-c", include_str!("mover.sh"), "mover", action],
        "envFrom": [{ "secretRef": { "name": SHARED_NAME } }],
        "env": variables.iter().map(variable).collect::<Vec<_>>(),
        // Only root can read every file and restore its owner.
        "securityContext": { "runAsUser": 0, "runAsNonRoot": false, "allowPrivilegeEscalation": false },
        "resources": { "requests": { "cpu": "10m", "memory": "64Mi" } },
        "terminationMessagePolicy": "FallbackToLogsOnError",
    })
}

fn copy_fields(from: &Value, to: &mut Value, fields: &[&str]) {
    for field in fields.iter().filter(|field| !from[**field].is_null()) {
        to[*field] = from[*field].clone();
    }
}
