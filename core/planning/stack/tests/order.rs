//! Tests the apply order of plain manifests: by kind, unless `honey.dev/phase` overrides it.

use std::collections::BTreeMap;

use honey_model::Diagnostic;
use honey_stack::{Catalogue, RenderedObject};

fn render(objects: &[(&str, &str, &str)]) -> Result<Vec<RenderedObject>, Vec<Diagnostic>> {
    let object = |(version, kind, metadata): &(&str, &str, &str)| {
        format!("---\napiVersion: {version}\nkind: {kind}\nmetadata: {{ {metadata} }}\n")
    };
    let home = tempfile::tempdir().unwrap();
    std::fs::write(home.path().join("all.yaml"), objects.iter().map(object).collect::<String>()).unwrap();
    Catalogue::open("all.yaml", home.path()).unwrap().render(&BTreeMap::new())
}

fn in_phase(name: &str, phase: &str) -> String {
    format!("name: {name}, annotations: {{ honey.dev/phase: {phase} }}")
}

#[test]
fn phase_annotation_overrides_phase_of_kind() {
    let (late, early) = (in_phase("seed", "resources"), in_phase("proxy", "storage"));
    let objects = render(&[
        ("batch/v1", "Job", &late),
        ("batch/v1", "Job", "name: migrate"),
        ("apps/v1", "Deployment", "name: web"),
        ("apps/v1", "Deployment", &early),
        ("v1", "ConfigMap", "name: settings"),
    ]);
    let objects = objects.unwrap();
    let order: Vec<(&str, &str)> =
        objects.iter().map(|entry| (entry.identity().3, entry.phase.as_str())).collect();
    let expected = [
        ("settings", "config"),
        ("proxy", "storage"),
        ("migrate", "workloads"),
        ("web", "workloads"),
        ("seed", "resources"),
    ];
    assert_eq!(order, expected);
}

#[test]
fn hooks_of_unsupported_events_are_dropped_before_they_are_checked() {
    let objects = render(&[
        ("v1", "Pod", "name: Not_Valid, annotations: { helm.sh/hook: test }"),
        ("batch/v1", "Job", "name: wipe, annotations: { helm.sh/hook: pre-delete }"),
        ("batch/v1", "Job", "generateName: seed-, annotations: { helm.sh/hook: Post-Install }"),
    ]);
    assert_eq!(objects.unwrap().iter().map(|entry| entry.identity().3).collect::<Vec<_>>(), ["seed-hook"]);
}

#[test]
fn name_may_repeat_only_for_identical_objects_and_hooks() {
    let count = |first: &str, second: &str| {
        render(&[("v1", "ServiceAccount", first), ("v1", "ServiceAccount", second)]).map(|all| all.len()).ok()
    };
    let hook = |events: &str| format!("name: a, annotations: {{ helm.sh/hook: '{events}' }}");
    assert_eq!(count("name: a", "name: a"), Some(1));
    assert_eq!(count("name: a", &hook("pre-install")), Some(2));
    assert_eq!(count(&hook("pre-upgrade"), &hook("pre-install")), Some(2));
    assert_eq!(count(&hook("pre-upgrade"), &hook("pre-install,pre-upgrade")), None);
    assert_eq!(count("name: a", "name: a, labels: { b: c }"), None);
}

#[test]
fn unknown_phase_is_rejected_with_valid_phases() {
    let wrong = render(&[("v1", "ConfigMap", &in_phase("settings", "first"))]).unwrap_err();
    assert!(wrong[0].code == "HNY0630" && wrong[0].summary.contains("`first`"), "{wrong:?}");
    assert!(wrong[0].help.as_ref().unwrap().contains("config, storage, jobs"), "{wrong:?}");
}
