//! The application stack: objects phase by phase, and its secrets.

use std::collections::{BTreeMap, BTreeSet};

use honey_config::schema::{Conflicts, KubeSecret, Stack};
use honey_k8s_objects::{
    active_only,
    annotations::{has_phase, is_kept},
    autoscaler, singleton,
};
use honey_model::{
    Address, Diagnostic, Lifecycle, Record, Resource, codes, helm, kube_object,
    kubernetes::{NO_NAMESPACE, ObjectIdentity, group_of, is_built_in_group},
    revision::is_job,
    value,
};
use serde_json::{Value, json};

use super::{
    AFTER_RELEASE, Builder, Scopes, built_in_resource, cluster::kubeconfig_output, hooks::ReleaseBuilder,
    parameters, phase_barrier, registries::add_pull_secrets, template::fill_text, uses,
};

use crate::spec::{self, KUBE_OBJECT, KUBE_SECRET, KubeObject, affects_pod_placement};

impl Builder<'_> {
    pub(super) fn add_stack(&mut self) {
        let (Some(stack), Some(rendered)) = (&self.input.config.stack, self.input.stack) else { return };
        let instance = self.input.instance;
        let mut by_phase: BTreeMap<&str, Vec<Address>> = BTreeMap::new();
        let base = self.base_dependencies();
        let mut objects: Vec<Value> = rendered
            .objects
            .iter()
            .enumerate()
            .map(|(at, entry)| {
                let mut object = with_effective_namespace(
                    &entry.object,
                    self.input.scopes,
                    rendered.default_namespaces.get(&at),
                );
                if let Err(problem) = parameters::fill(self.input.config, &rendered.placeholders, &mut object)
                {
                    self.problems.push(problem);
                }
                if entry.singleton || singleton::is_singleton_job(&object) {
                    singleton::prevent_overlap(&mut object, &self.input.config.cluster.k3s.version);
                }
                object
            })
            .collect();
        let registry_secrets = add_pull_secrets(&self.input.config.registries, &mut objects);
        let registry_secrets = registry_secrets.iter().map(|(name, secret)| (name, secret));
        let secrets: Vec<(&String, &KubeSecret)> = stack.secrets.iter().chain(registry_secrets).collect();
        let kinds = kinds(&objects);
        let autoscalers: Vec<Value> =
            objects.iter().filter(|object| autoscaler::is_autoscaler(object)).cloned().collect();
        let phase_index = |phase: &String| match phase.as_str() {
            AFTER_RELEASE => rendered.phases.len(),
            _ => rendered.phases.iter().position(|known| known == phase).unwrap_or(0),
        };
        // The phase that creates each namespace.
        let mut namespaces: BTreeMap<String, usize> = BTreeMap::new();
        for (entry, object) in rendered.objects.iter().zip(&objects) {
            let name = object.pointer("/metadata/name").and_then(Value::as_str);
            if let ("Namespace", Some(name)) = (object["kind"].as_str().unwrap_or_default(), name) {
                namespaces.insert(name.to_owned(), phase_index(&entry.phase));
            }
        }
        let secrets_phase =
            rendered.phases.iter().position(|phase| Some(phase) == rendered.secrets_phase.as_ref());
        // Workloads of the first phase may need the secrets. Those for a later namespace are created with it.
        let secrets_at =
            |namespace: &str| secrets_phase.max(namespaces.get(namespace).copied()).unwrap_or_default();
        let namespace_before = |name: &str, place: usize| {
            let created_in = namespaces.get(name).is_some_and(|created_in| *created_in <= place);
            created_in.then(|| Address::for_object(instance, NO_NAMESPACE, "Namespace", name))
        };
        let mut sources = uses::Sources::new();
        // The phase that creates each source.
        let mut created_in: BTreeMap<(String, String), usize> = BTreeMap::new();
        for (at, (entry, object)) in rendered.objects.iter().zip(&objects).enumerate() {
            let is_copy = rendered.hooks.get(&at).is_some_and(|step| step.is_copy);
            if let Some((source, values)) = uses::source(object).filter(|_| !is_copy) {
                created_in.insert(source.clone(), phase_index(&entry.phase));
                sources.insert(source, values);
            }
        }
        for (name, secret) in secrets.iter().copied() {
            if let Ok(data) = self.secret_data(secret, "") {
                let namespace = stack.namespace_of(secret);
                let source = (namespace.to_owned(), kube_object::secret_source(name));
                created_in.insert(source.clone(), secrets_at(namespace));
                sources.insert(source, data.into_iter().collect());
            }
        }
        // The previous active-only Job, on which the next one depends.
        let mut migration: Option<Address> = None;
        let mut releases: BTreeMap<Option<&String>, ReleaseBuilder> =
            rendered.releases.iter().map(|one| (one.component.as_ref(), ReleaseBuilder::new(one))).collect();
        for (at, (entry, object)) in rendered.objects.iter().zip(objects).enumerate() {
            let Some(address) = self.object_address(&object, &kinds) else { continue };
            let of = rendered.components.get(&at);
            let place = phase_index(&entry.phase);
            let ended = at.checked_sub(1).map(|before| rendered.objects[before].phase.as_str());
            if let Some(ended) =
                ended.filter(|ended| *ended != entry.phase).and_then(|ended| by_phase.get_mut(ended))
            {
                phase_barrier::collapse(&mut self.desired, ended);
            }
            let uses = uses::uses(&object, &sources);
            let once = object["kind"] == "Job" && object["spec"].get("ttlSecondsAfterFinished").is_some();
            let desired = KubeObject {
                kubeconfig: kubeconfig_output(instance),
                autoscaled: is_autoscaled(&object, &autoscalers),
                object,
                wait: entry.wait,
                singleton: entry.singleton,
                instance: instance.to_owned(),
                uses,
            };
            let mut resource = match secret_from_manifest(instance, &entry.object, &desired.object) {
                Some(secret) => manifest_secret(address.clone(), &secret),
                None => built_in_resource(
                    address.clone(),
                    KUBE_OBJECT,
                    &desired,
                    origin(&entry.object, of.map(String::as_str)),
                ),
            };
            resource.lifecycle = Lifecycle { once, ..lifecycle(&desired.object, entry.singleton) };
            if stack.conflicts == Conflicts::TakeOver && may_be_bundled(&desired.object) {
                resource.desired[spec::object_attributes::MAY_BE_BUNDLED] = json!(true);
            }
            resource.after.clone_from(&base);
            let (step, is_last) = (rendered.hooks.get(&at), entry.phase == AFTER_RELEASE);
            // A post-hook also waits for the workloads of other sources, such as its database.
            let unordered = rendered.unordered_phase.as_ref();
            let follows = unordered.filter(|_| is_last).map_or(place, |phase| phase_index(phase) + 1);
            if !helm::is_record(&desired.object) {
                resource.after.extend(previous_phase_objects(&rendered.phases, follows, &by_phase));
            }
            if let Some(release) = releases.get_mut(&of) {
                release.add(&mut resource, &desired.object, step, is_last);
            }
            let address = resource.address.clone();
            if unordered == Some(&entry.phase) && step.is_none() {
                self.note_unordered(&address, &desired.object);
            }
            let secrets = secrets.iter().filter(|(_, secret)| place > secrets_at(stack.namespace_of(secret)));
            let secrets = secrets.filter_map(|(name, secret)| self.secret_address(stack, name, secret));
            resource.after.extend(secrets);
            if place >= secrets_at(&stack.namespace) {
                resource.after.extend(self.served_certificate_for(stack, &desired.object));
            }
            // Apply the pods' sources first: pods that start with the old settings would keep them.
            let namespace = desired.object["metadata"]["namespace"].as_str().unwrap_or_default();
            let first = |source: &&String| {
                created_in
                    .get(&(namespace.to_owned(), (*source).clone()))
                    .is_some_and(|created_in| *created_in <= place)
            };
            let first = desired
                .uses
                .keys()
                .filter(first)
                .filter_map(|source| kube_object::source_address(instance, namespace, source));
            let first: Vec<Address> = first.chain(namespace_before(namespace, place)).collect();
            resource.after.extend(first);
            if is_job(&desired.object) && active_only::belongs_to_active(&desired.object) {
                resource.after.extend(migration.replace(address.clone()));
            }
            if let Some(phase) = rendered.phases.get(place).filter(|_| entry.gate) {
                by_phase.entry(phase).or_default().push(address);
            }
            self.add(resource);
        }
        for release in releases.into_values() {
            release.finish(&mut self.desired, instance);
        }
        let phase_before =
            secrets_phase.map(|place| previous_phase_objects(&rendered.phases, place, &by_phase));
        for (name, secret) in secrets {
            let namespace = stack.namespace_of(secret);
            let mut before = phase_before.clone().unwrap_or_default();
            before.extend(namespace_before(namespace, secrets_at(namespace)));
            self.add_secret(stack, name, secret, &base, &before);
        }
        let mut before = phase_before.unwrap_or_default();
        before.extend(namespace_before(&stack.namespace, secrets_at(&stack.namespace)));
        self.add_certificate_secret(stack, &base, &before);
    }

    /// Notes a Job that declares no order, or a workload whose updates wait for such Jobs.
    fn note_unordered(&mut self, address: &Address, object: &Value) {
        let list = match (object["kind"].as_str().unwrap_or_default(), has_phase(object)) {
            ("Job", false) => &mut self.desired.unordered_jobs,
            ("Deployment" | "DaemonSet" | "StatefulSet" | "CronJob", _) => {
                &mut self.desired.updated_after_jobs
            }
            _ => return,
        };
        list.push(address.clone());
    }

    /// Returns the resources that every object depends on: node labels and taints.
    pub(super) fn base_dependencies(&self) -> Vec<Address> {
        let placing =
            self.desired.resources.values().filter(|resource| affects_pod_placement(&resource.kind));
        placing.map(|resource| resource.address.clone()).collect()
    }

    fn object_address(&mut self, object: &Value, kinds: &Kinds) -> Option<Address> {
        let text = |pointer: &str| object.pointer(pointer).and_then(Value::as_str);
        let namespace = text("/metadata/namespace").unwrap_or(NO_NAMESPACE);
        let name = text("/metadata/name").unwrap_or("?");
        let kind = kind_in_address(object, kinds);
        match Address::new_object(self.input.instance, namespace, &kind, name) {
            Ok(address) => Some(address),
            Err(error) => {
                self.problems.push(super::resource::invalid_name_error(&error, "stack"));
                None
            }
        }
    }

    fn secret_address(&self, stack: &Stack, name: &str, secret: &KubeSecret) -> Option<Address> {
        Address::new_object(self.input.instance, stack.namespace_of(secret), "Secret", name).ok()
    }

    /// Adds one Secret from the configuration.
    pub(super) fn add_secret(
        &mut self,
        stack: &Stack,
        name: &str,
        secret: &KubeSecret,
        base: &[Address],
        before: &[Address],
    ) {
        let origin = match stack.secrets.contains_key(name) {
            true => format!("stack.secrets.{name}"),
            false => "registries".to_owned(),
        };
        let data = match self.secret_data(secret, &origin) {
            Ok(data) => data,
            Err(problem) => return self.problems.push(problem),
        };
        let Some(address) = self.secret_address(stack, name, secret) else {
            return self.push_error(
                codes::UNUSABLE_OBJECT_NAME,
                format!("`{name}` is not a valid Secret name"),
                &origin,
            );
        };
        let makers = self.secret_producers(&data);
        let desired = spec::KubeSecret {
            kubeconfig: kubeconfig_output(self.input.instance),
            namespace: stack.namespace_of(secret).to_owned(),
            name: name.to_owned(),
            secret_type: secret.secret_type.clone(),
            labels: [("app.kubernetes.io/managed-by".to_owned(), "honey".to_owned())].into(),
            annotations: None,
            immutable: false,
            data,
        };
        let mut resource = built_in_resource(address, KUBE_SECRET, &desired, &origin);
        resource.lifecycle.adopt = true;
        resource.after.extend(base.iter().chain(before).cloned().chain(makers));
        self.add(resource);
    }

    /// Returns the resources that may have to be created before these values are known.
    fn secret_producers(&self, data: &BTreeMap<String, Value>) -> Vec<Address> {
        let mut secrets = Vec::new();
        for value in data.values() {
            value::visit_secrets(value, &mut |name, _| secrets.push(name));
        }
        self.producers_of(secrets)
    }

    /// Returns the shared resources that may produce these secrets. A plugin stores secrets that its vendor reveals
    /// only once under the plugin's name.
    pub(super) fn producers_of<'s>(&self, secrets: impl IntoIterator<Item = &'s str>) -> Vec<Address> {
        let plugins = secrets.into_iter().filter_map(|name| name.split_once('.'));
        let plugins: BTreeSet<&str> = plugins.map(|(plugin, _)| plugin).collect();
        let shared = self.desired.resources.values().filter(|one| one.address.scope() == "shared");
        shared.filter(|one| plugins.contains(one.driver.as_str())).map(|one| one.address.clone()).collect()
    }

    fn secret_data(&self, secret: &KubeSecret, origin: &str) -> Result<BTreeMap<String, Value>, Diagnostic> {
        let mut data = BTreeMap::new();
        for (key, text) in &secret.data {
            let filled = fill_text(self.input.config, text, &format!("{origin}.data.{key}"))?;
            data.insert(key.clone(), filled);
        }
        if let Some(registry) = &secret.registry {
            let document = json!({ "$registry": {
                "host": registry.host,
                "username": registry.username,
                "password": value::secret(&registry.password, None),
            } });
            data.insert(".dockerconfigjson".to_owned(), document);
        }
        Ok(data)
    }
}

/// Returns a stack object's lifecycle. Existing objects are adopted, and kept when they leave the stack. So are objects
/// marked to be kept, except singletons and active-only objects, which must never run untracked.
pub(super) fn lifecycle(object: &Value, singleton: bool) -> Lifecycle {
    let may_be_untracked = !singleton && !active_only::belongs_to_active(object);
    // As in Helm, what a hook created outlives it: a chart may render a Secret only for the install.
    let outlives_source = is_kept(object) || helm::is_hook(object) && !helm::is_task(object);
    Lifecycle { adopt: true, keep: may_be_untracked && outlives_source, ..Lifecycle::default() }
}

/// Returns whether k3s installs an object of this name with its Traefik.
fn may_be_bundled(object: &Value) -> bool {
    let name = object["metadata"]["name"].as_str().unwrap_or_default();
    let is_definition =
        [".traefik.io", ".gateway.networking.k8s.io"].iter().any(|group| name.ends_with(group));
    object["kind"] == "CustomResourceDefinition" && is_definition
        || object["kind"] == "IngressClass" && name == "traefik"
}

pub(super) fn is_autoscaled(object: &Value, autoscalers: &[Value]) -> bool {
    autoscalers.iter().any(|autoscaler| autoscaler::targets(autoscaler, object))
}

/// Returns whether an object is kept when it leaves the stack. Derived from the applied object, since some releases did
/// not record it.
pub fn is_kept_on_removal(record: &Record) -> bool {
    let applied = &record.attributes;
    match record.kind.as_str() {
        KUBE_OBJECT => lifecycle(kube_object::object_of(applied), kube_object::is_singleton(applied)).keep,
        KUBE_SECRET => lifecycle(&json!({ "metadata": applied }), false).keep,
        _ => false,
    }
}

/// Converts a manifest `Secret` whose values honey stores, that is, whose `rendered` data has secret names or
/// references instead of text.
fn secret_from_manifest(instance: &str, rendered: &Value, object: &Value) -> Option<spec::KubeSecret> {
    let data = object["data"]
        .as_object()
        .filter(|_| (&object["apiVersion"], &object["kind"]) == (&json!("v1"), &json!("Secret")))?;
    rendered["data"].as_object()?.values().find(|value| value.is_object())?;
    let texts = |field: &str| -> BTreeMap<String, String> {
        let all = object["metadata"][field].as_object().into_iter().flatten();
        all.filter_map(|(key, text)| Some((key.clone(), text.as_str()?.to_owned()))).collect()
    };
    Some(spec::KubeSecret {
        kubeconfig: kubeconfig_output(instance),
        namespace: object["metadata"]["namespace"].as_str()?.to_owned(),
        name: object["metadata"]["name"].as_str()?.to_owned(),
        secret_type: object["type"].as_str().unwrap_or("Opaque").to_owned(),
        labels: texts("labels"),
        // Manage annotations even if there are none, so that removed ones are deleted.
        annotations: Some(texts("annotations")),
        immutable: object["immutable"] == true,
        data: data.iter().map(|(key, value)| (key.clone(), value.clone())).collect(),
    })
}

pub(super) fn manifest_secret(address: Address, secret: &spec::KubeSecret) -> Resource {
    built_in_resource(address, KUBE_SECRET, secret, "stack")
}

/// Returns the object with its effective namespace explicit, so that each object has one address. `default_namespace`
/// applies to an object that names none.
fn with_effective_namespace(object: &Value, scopes: &Scopes, default_namespace: Option<&String>) -> Value {
    let mut object = object.clone();
    let scope = |group: &str, kind: &str| scopes.get(&(group.to_owned(), kind.to_owned())).copied();
    let Some(identity) = ObjectIdentity::from_object(&object, &scope) else { return object };
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        match identity.namespace {
            Some(namespace) => {
                metadata.insert("namespace".to_owned(), json!(default_namespace.unwrap_or(&namespace)));
            }
            None => drop(metadata.remove("namespace")),
        }
    }
    object
}

/// The API groups in which each kind of the stack appears.
type Kinds = BTreeMap<String, BTreeSet<String>>;

fn kinds(objects: &[Value]) -> Kinds {
    let mut kinds = Kinds::new();
    for object in objects {
        let (group, kind) = group_and_kind(object);
        kinds.entry(kind.to_owned()).or_default().insert(group.to_owned());
    }
    kinds
}

fn group_and_kind(object: &Value) -> (&str, &str) {
    let text = |field: &str| object[field].as_str().unwrap_or_default();
    (group_of(text("apiVersion")), text("kind"))
}

/// Returns the kind for a resource address. A custom kind that appears in several groups is qualified with its group.
fn kind_in_address(object: &Value, kinds: &Kinds) -> String {
    let (group, kind) = group_and_kind(object);
    let several = kinds.get(kind).is_some_and(|groups| groups.len() > 1);
    if several && !is_built_in_group(group) { format!("{kind}.{group}") } else { kind.to_owned() }
}

/// Returns the objects of the nearest non-empty phase before `place`. That suffices, since they depend on the earlier
/// phases.
fn previous_phase_objects(
    phases: &[String],
    place: usize,
    by_phase: &BTreeMap<&str, Vec<Address>>,
) -> Vec<Address> {
    let nearest =
        phases[..place.min(phases.len())].iter().rev().find_map(|phase| by_phase.get(phase.as_str()));
    nearest.cloned().unwrap_or_default()
}

/// Returns the configuration path to report for problems with an object of `component`.
fn origin(object: &Value, component: Option<&str>) -> &'static str {
    if component == Some("builtin:acme") && object["kind"] == "Issuer" { "tls.acme.dns01" } else { "stack" }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{Scopes, kind_in_address, kinds, lifecycle, origin, with_effective_namespace};

    fn object(api_version: &str, kind: &str, namespace: Option<&str>) -> Value {
        json!({"apiVersion": api_version, "kind": kind, "metadata": {"name": "n", "namespace": namespace}})
    }

    #[test]
    fn effective_namespace_is_made_explicit() {
        let scopes = Scopes::from([(("acme.example".to_owned(), "Tenant".to_owned()), false)]);
        let namespace = |object: &Value| {
            with_effective_namespace(object, &scopes, None).pointer("/metadata/namespace").cloned()
        };
        assert_eq!(namespace(&object("v1", "PersistentVolumeClaim", None)), Some(json!("default")));
        assert_eq!(namespace(&object("v1", "PersistentVolumeClaim", Some("a"))), Some(json!("a")));
        assert_eq!(namespace(&object("rbac.authorization.k8s.io/v1", "ClusterRole", Some("a"))), None);
        assert_eq!(namespace(&object("acme.example/v1", "Tenant", Some("a"))), None);
        assert_eq!(namespace(&object("other.example/v1", "Thing", Some("a"))), Some(json!("a")));
    }

    #[test]
    fn object_gets_source_namespace_only_if_kind_is_namespaced() {
        let (set, default_namespace) =
            (object("x.example/v1", "ClusterResourceSet", None), "shop".to_owned());
        let namespace = |scopes: &[bool]| {
            let kind = ("x.example".to_owned(), "ClusterResourceSet".to_owned());
            let scopes: Scopes = scopes.iter().map(|scope| (kind.clone(), *scope)).collect();
            with_effective_namespace(&set, &scopes, Some(&default_namespace))
                .pointer("/metadata/namespace")
                .cloned()
        };
        assert_eq!(
            [namespace(&[true]), namespace(&[false]), namespace(&[])],
            [Some(json!("shop")), None, None]
        );
    }

    #[test]
    fn keep_policy_is_ignored_for_singletons_and_active_only_objects() {
        let with = |policy: &str| json!({"metadata": {"annotations": {"helm.sh/resource-policy": policy}}});
        assert!(lifecycle(&with("keep"), false).keep);
        assert!(!lifecycle(&with("keep"), true).keep);
        assert!(!lifecycle(&with(""), false).keep && !lifecycle(&json!({"metadata": {}}), false).keep);
        let mut schedule = with("keep");
        schedule["metadata"]["annotations"]["honey.dev/active-only"] = json!("true");
        assert!(
            !lifecycle(&schedule, false).keep,
            "after a cutover, two instances would change the same data"
        );
    }

    #[test]
    fn builtin_issuer_has_its_own_configuration_path() {
        let issuer = object("cert-manager.io/v1", "Issuer", Some("a"));
        assert_eq!(origin(&issuer, Some("builtin:acme")), "tls.acme.dns01");
        assert_eq!(origin(&issuer, None), "stack");
    }

    #[test]
    fn same_kind_in_two_groups_gets_distinct_addresses() {
        let own = object("networking.k8s.io/v1", "Ingress", Some("a"));
        let other = object("acme.example/v1", "Ingress", Some("a"));
        let both = kinds(&[own.clone(), other.clone()]);
        assert_eq!(kind_in_address(&own, &both), "Ingress");
        assert_eq!(kind_in_address(&other, &both), "Ingress.acme.example");
        assert_eq!(kind_in_address(&other, &kinds(std::slice::from_ref(&other))), "Ingress");
    }
}
