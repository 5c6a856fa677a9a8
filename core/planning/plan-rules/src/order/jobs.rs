//! Orders the Jobs that are declared to precede the workloads: migrations, singleton Jobs, Jobs with
//! `honey.dev/phase: jobs`, and pre-hooks. Nothing is inferred for a stack without them.
//!
//! Such a Job cannot precede its own database. `StatefulSet`s with volumes and the workloads at the Job's configured hosts
//! therefore come first. If that is inconclusive, the plan warns.

use std::{collections::BTreeSet, ptr};

use honey_config::schema::Stack;
use honey_desired::pod_of;
use honey_k8s_objects::{active_only, annotations::has_phase, images::image_fields, service::workloads};
use honey_model::{
    Diagnostic, codes,
    helm::{is_hook, is_pre_hook},
    revision::is_job,
    text::sanitise,
    value::items,
};
use honey_stack::{JOBS, PHASE, RenderedObject, STORAGE, WORKLOADS};
use serde_json::Value;

use super::hosts::ConfigData;

/// Moves those Jobs ahead of the workloads, and their databases ahead of them. Returns a warning for each Job whose
/// position is uncertain. Only phases with `prefix` are affected.
pub(super) fn arrange(
    objects: &mut [RenderedObject],
    phases: &[String],
    prefix: &str,
    stack: &Stack,
) -> Vec<Diagnostic> {
    for entry in objects.iter_mut().filter(|entry| is_unordered(entry, prefix)) {
        if is_job(&entry.object) && active_only::belongs_to_active(&entry.object) {
            entry.phase = format!("{prefix}{JOBS}");
        }
    }
    let (first, warnings) = {
        let objects: &[RenderedObject] = objects;
        let all: Vec<&Value> = objects.iter().map(|entry| &entry.object).collect();
        let view = StackView { objects, settings: ConfigData::collect(stack, &all), all, prefix };
        let jobs = view.jobs();
        let mut first = view.prerequisites(&jobs);
        first.extend(view.sets_with_volumes().filter(|_| !jobs.is_empty()));
        first.extend(view.prerequisites_of_hooks());
        let warnings: Vec<Diagnostic> =
            jobs.iter().filter_map(|job| view.ambiguity_warning(*job, &jobs, &first)).collect();
        (first, warnings)
    };
    for at in first {
        objects[at].phase = format!("{prefix}{STORAGE}");
    }
    objects.sort_by_key(|entry| phases.iter().position(|phase| *phase == entry.phase));
    warnings
}

/// Returns whether an object is among the workloads only because of its kind.
fn is_unordered(entry: &RenderedObject, prefix: &str) -> bool {
    entry.phase.strip_prefix(prefix) == Some(WORKLOADS)
        && !has_phase(&entry.object)
        && !is_hook(&entry.object)
}

fn has_claim(workload: &Value) -> bool {
    let mut volumes = pod_of(workload).into_iter().flat_map(|pod| items(&pod["volumes"]));
    items(&workload["spec"]["volumeClaimTemplates"]).next().is_some()
        || volumes.any(|volume| !volume["persistentVolumeClaim"].is_null())
}

/// A stack ordered by kind. Objects are identified by index.
struct StackView<'a> {
    objects: &'a [RenderedObject],
    all: Vec<&'a Value>,
    settings: ConfigData,
    prefix: &'a str,
}

impl StackView<'_> {
    fn jobs(&self) -> Vec<usize> {
        let is_ordered_job = |at: &usize| {
            self.objects[*at].phase.strip_prefix(self.prefix) == Some(JOBS) && is_job(self.all[*at])
        };
        (0..self.all.len()).filter(is_ordered_job).collect()
    }

    fn is_late(&self, at: usize) -> bool {
        is_unordered(&self.objects[at], self.prefix)
    }

    fn sets_with_volumes(&self) -> impl Iterator<Item = usize> {
        (0..self.all.len()).filter(|at| {
            self.is_late(*at) && self.all[*at]["kind"] == "StatefulSet" && has_claim(self.all[*at])
        })
    }

    /// Returns the databases that pre-hooks may need in other sources. As in Helm, a hook precedes its own source.
    fn prerequisites_of_hooks(&self) -> Vec<usize> {
        let hooks = (0..self.all.len()).filter(|at| is_job(self.all[*at]) && is_pre_hook(self.all[*at]));
        let needed_by = |hook: usize| {
            let source = &self.objects[hook].component;
            let is_application = source.is_none() || active_only::is_marked(self.all[hook]);
            let sets = self.sets_with_volumes().filter(move |_| is_application);
            sets.chain(self.prerequisites(&[hook])).filter(move |at| self.objects[*at].component != *source)
        };
        hooks.flat_map(needed_by).collect()
    }

    /// Resolves `host` to a Service, as seen from the object at `client`.
    fn service(&self, host: &str, client: usize) -> Option<usize> {
        let mut labels = host.split('.');
        let name = labels.next()?;
        let own = self.all[client]["metadata"]["namespace"].as_str();
        let namespace = labels.next().or(own);
        self.all.iter().position(|one| {
            let metadata = &one["metadata"];
            one["kind"] == "Service"
                && metadata["name"] == name
                && metadata["namespace"].as_str() == namespace
        })
    }

    /// Returns the Services that the object at `client` connects to.
    fn services(&self, client: usize) -> BTreeSet<usize> {
        let hosts = self.settings.hosts(self.all[client]).services;
        hosts.iter().filter_map(|host| self.service(host, client)).collect()
    }

    fn backends(&self, service: usize) -> Vec<usize> {
        let found = workloads(&self.all, self.all[service]).into_iter();
        found.filter_map(|one| self.all.iter().position(|other| ptr::eq(*other, one))).collect()
    }

    fn shares_image(&self, one: usize, other: usize) -> bool {
        let images = |at: usize| image_fields(self.all[at]).into_iter().map(|place| place.text);
        let own: BTreeSet<String> = images(one).collect();
        images(other).any(|image| own.contains(&image))
    }

    /// Returns the workloads that `jobs` connect to, directly or transitively. A workload that shares a dependency or
    /// an image with a Job counts as the application and stays after the Job.
    fn prerequisites(&self, jobs: &[usize]) -> BTreeSet<usize> {
        let direct: BTreeSet<usize> = jobs.iter().flat_map(|job| self.services(*job)).collect();
        let mut open: Vec<usize> = direct.iter().copied().collect();
        let mut first = BTreeSet::new();
        while let Some(service) = open.pop() {
            for at in self.backends(service) {
                let needs = self.services(at);
                let shares_dependency =
                    needs.iter().any(|other| direct.contains(other) && !self.backends(*other).contains(&at));
                let is_application = shares_dependency || jobs.iter().any(|job| self.shares_image(*job, at));
                let is_application = is_application && self.all[at]["kind"] != "StatefulSet";
                if self.is_late(at) && !is_application && first.insert(at) {
                    open.extend(needs);
                }
            }
        }
        first
    }

    fn ambiguity_warning(&self, job: usize, jobs: &[usize], first: &BTreeSet<usize>) -> Option<Diagnostic> {
        if has_phase(self.all[job]) {
            return None;
        }
        let is_migration = active_only::is_marked(self.all[job]);
        let hosts = self.settings.hosts(self.all[job]);
        let is_application = |at: &usize| jobs.iter().any(|job| self.shares_image(*job, *at));
        let comes_later = |at: &usize| self.is_late(*at) && !first.contains(at) && !is_application(at);
        let later = |host: &String| -> Vec<usize> {
            let service = self.service(host, job);
            service.into_iter().flat_map(|one| self.backends(one)).filter(comes_later).collect()
        };
        if hosts.services.iter().all(|host| !later(host).is_empty()) {
            // A Job without known hosts may get its database address from a Secret that honey cannot read.
            let named = hosts.services.iter().chain(&hosts.web).flat_map(later).next();
            let hidden = || (0..self.all.len()).filter(comes_later).find(|at| has_claim(self.all[*at]));
            if let Some(other) = named.or_else(|| hidden().filter(|_| is_migration)) {
                return Some(self.dependency_warning(job, other));
            }
        }
        let named = self.services(job);
        let is_twin = |at: &usize| {
            first.contains(at)
                && self.all[*at]["kind"] == "StatefulSet"
                && self.shares_image(job, *at)
                && !named.iter().any(|service| self.backends(*service).contains(at))
        };
        let twin = (0..self.all.len()).filter(|_| is_migration).find(is_twin)?;
        Some(self.same_image_warning(job, twin))
    }

    fn title(&self, at: usize) -> String {
        let (_, kind, _, name) = self.objects[at].identity();
        sanitise(&format!("{kind}/{name}"), 120)
    }

    fn dependency_warning(&self, job: usize, other: usize) -> Diagnostic {
        let (job, other) = (self.title(job), self.title(other));
        let text = format!(
            "{job} is applied before {other}: if it depends on that workload, the apply never completes"
        );
        let help = format!(
            "if it does, set the annotation `{PHASE}: storage` on {other} or `{PHASE}: resources` on {job}; \
             otherwise set `{PHASE}: jobs` on {job}"
        );
        Diagnostic::warning(codes::JOB_ORDER_UNSPECIFIED, text).with_help(help).at("stack")
    }

    fn same_image_warning(&self, job: usize, set: usize) -> Diagnostic {
        let (job, set) = (self.title(job), self.title(set));
        let text = format!(
            "{set} is applied before {job}, which has the same image: a new release would start before the Job runs"
        );
        let help = format!(
            "if {job} is its migration, annotate {set} with `{PHASE}: workloads`; if the Job depends on it, use \
             `{PHASE}: storage`"
        );
        Diagnostic::warning(codes::JOB_ORDER_UNSPECIFIED, text).with_help(help).at("stack")
    }
}

#[cfg(test)]
mod tests {
    use honey_stack::{JOBS, PHASE, RenderedObject, STORAGE};
    use serde_json::{Value, json};

    use super::arrange;

    fn object(kind: &str, name: &str, image: &str, url: &str) -> Value {
        let container = json!({ "name": "c", "image": image, "env": [{ "name": "URL", "value": url }] });
        let template =
            json!({ "metadata": { "labels": { "app": name } }, "spec": { "containers": [container] } });
        let version = if kind == "Job" { "batch/v1" } else { "apps/v1" };
        json!({ "apiVersion": version, "kind": kind, "metadata": { "name": name, "namespace": "shop",
            "annotations": { "honey.dev/active-only": "true" } }, "spec": { "template": template } })
    }

    fn service(name: &str) -> Value {
        json!({ "apiVersion": "v1", "kind": "Service", "metadata": { "name": name, "namespace": "shop" },
            "spec": { "selector": { "app": name } } })
    }

    /// Returns the workload names in their final order, and the warnings.
    fn arranged(objects: impl IntoIterator<Item = Value>) -> (Vec<String>, Vec<String>) {
        let phases = ["config", STORAGE, JOBS, "workloads"].map(str::to_owned);
        let entry = |object: Value| {
            let by_kind = match object["kind"].as_str().unwrap() {
                "Service" => "config",
                _ => "workloads",
            };
            RenderedObject { phase: by_kind.to_owned(), ..RenderedObject::new("a.yaml", object) }
        };
        let mut objects: Vec<RenderedObject> = objects.into_iter().map(entry).collect();
        objects.sort_by_key(|entry| phases.iter().position(|phase| *phase == entry.phase));
        let stack = serde_json::from_value(json!({ "source": "k8s", "namespace": "shop" })).unwrap();
        let warnings = arrange(&mut objects, &phases, "", &stack);
        let workloads = objects.iter().filter(|entry| entry.object["kind"] != "Service");
        let names = workloads.map(|entry| entry.identity().3.to_owned()).collect();
        let warnings =
            warnings.into_iter().map(|one| format!("{}; {}", one.summary, one.help.unwrap_or_default()));
        (names, warnings.collect())
    }

    #[test]
    fn job_is_ordered_after_its_database_and_before_application() {
        let objects = [
            service("db"),
            service("pool"),
            service("api"),
            // The Job is also configured with the application's address.
            object("Job", "migrate", "migrations:1", "postgres://u@pool/shop api:8080"),
            object("Deployment", "api", "api:1", "postgres://u@pool/shop"),
            object("Deployment", "db", "postgres:17", ""),
            object("Deployment", "pool", "pgbouncer:1", "postgres://u@db/shop"),
        ];
        let (names, warnings) = arranged(objects);
        assert_eq!(names, ["db", "pool", "migrate", "api"]);
        assert_eq!(warnings, [""; 0]);
    }

    #[test]
    fn workload_with_migration_image_counts_as_application() {
        let migrate = || object("Job", "migrate", "shop:1", "shop:8080");
        let shop = object("Deployment", "shop", "shop:1", "");
        let (names, warnings) = arranged([service("shop"), migrate(), shop]);
        assert_eq!((names, warnings.len()), (vec!["migrate".to_owned(), "shop".to_owned()], 0));

        let migrate = || object("Job", "migrate", "shop:1", "");
        let mut set = object("StatefulSet", "shop", "shop:1", "");
        set["spec"]["volumeClaimTemplates"] = json!([{}]);
        let (names, warnings) = arranged([service("shop"), migrate(), set.clone()]);
        assert_eq!(names, ["shop", "migrate"], "it may be a database");
        assert!(warnings.len() == 1 && warnings[0].contains("`honey.dev/phase: workloads`"), "{warnings:?}");
        set["metadata"]["annotations"][PHASE] = json!(STORAGE);
        assert_eq!(arranged([service("shop"), migrate(), set]).1, [""; 0], "the phase is explicit");
    }

    #[test]
    fn nothing_is_reordered_without_a_declared_job() {
        let mut job = object("Job", "report", "report:1", "postgres://u@db/shop");
        job["metadata"]["annotations"] = json!({});
        let mut set = object("StatefulSet", "db", "postgres:17", "");
        set["spec"]["volumeClaimTemplates"] = json!([{}]);
        let (names, _) = arranged([service("db"), object("Deployment", "web", "web:1", ""), job, set]);
        assert_eq!(names, ["web", "report", "db"]);
    }

    #[test]
    fn job_with_http_url_of_later_workload_warns() {
        let check = object("Job", "check", "curl:1", "http://web");
        let (names, warnings) = arranged([service("web"), check, object("Deployment", "web", "web:1", "")]);
        assert_eq!(names, ["check", "web"]);
        assert!(
            warnings.len() == 1 && warnings[0].contains("Job/check is applied before Deployment/web"),
            "{warnings:?}"
        );
    }

    #[test]
    fn migration_with_unknown_database_address_warns() {
        let mut database = object("Deployment", "db", "postgres:17", "");
        database["spec"]["template"]["spec"]["volumes"] =
            json!([{ "persistentVolumeClaim": { "claimName": "data" } }]);
        let warnings = |url: &str| {
            arranged([service("db"), object("Job", "migrate", "shop:1", url), database.clone()]).1
        };
        assert!(warnings("${secret:url}")[0].contains("`honey.dev/phase: storage` on Deployment/db"));
        assert_eq!(warnings("postgres://u@db.example.com/shop"), [""; 0], "it uses an external database");
    }
}
