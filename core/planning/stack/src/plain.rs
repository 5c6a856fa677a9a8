//! Stacks without a `catalogue.toml`: a directory of manifests, a kustomization, or a Helm chart.
//!
//! The last two are rendered by the user's installed programs, so that they behave as they do outside honey.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    thread,
};

use honey_model::{Diagnostic, codes, helm, text::sanitise};
use serde_json::Value;

use crate::{
    Declaration, EmptyInput, Interrupt, capabilities, chart_revision,
    directory::{self, Listing},
    file::{MANIFEST_LIMIT, has_entry, read_all, read_text, unreadable_error},
    order,
    program::{ProgramError, run},
    rendered::{ObjectCollector, RenderOutput, remove_repetitions},
    renderer_inputs::{self, KUSTOMIZATIONS},
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SourceKind {
    /// Manifests, used verbatim.
    Manifests,
    /// A kustomization, rendered by `kustomize build`.
    Kustomization,
    /// A chart, rendered by `helm template`.
    Chart,
}

pub(crate) struct SourceDirectory {
    pub(crate) kind: SourceKind,
    pub(crate) directory: PathBuf,
    pub(crate) files: BTreeMap<String, String>,
    pub(crate) declaration: Declaration,
    pub(crate) empty_inputs: Vec<EmptyInput>,
}

/// A chart's inputs other than its values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Release {
    pub(crate) name: String,
    pub(crate) namespace: String,
    /// The release's revision. Any after 1 is an upgrade.
    pub(crate) revision: u64,
    /// The Kubernetes version. If empty, `helm` uses its default, which is as old as that `helm` build.
    pub(crate) kubernetes: String,
    /// Whether the cluster has Traefik 3.
    pub(crate) has_traefik: bool,
    /// The API versions and kinds that the stack's own CRDs define.
    pub(crate) defined: Vec<String>,
    /// Whether to skip the check that the chart renders deterministically.
    pub(crate) is_inspection: bool,
}

/// Reads a directory or a single manifest file.
pub(crate) fn open(path: &Path) -> Result<SourceDirectory, Vec<Diagnostic>> {
    let kind = match path {
        _ if has_entry(path, "Chart.yaml") => SourceKind::Chart,
        _ if KUSTOMIZATIONS.into_iter().any(|name| has_entry(path, name)) => SourceKind::Kustomization,
        _ => SourceKind::Manifests,
    };
    let without_manifests = |empty| Listing { manifests: Vec::new(), empty };
    let (directory, listing) = match kind {
        SourceKind::Manifests if path.is_dir() => (path, manifests(path)),
        SourceKind::Manifests => {
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            (path.parent().unwrap_or(path), Ok(Listing { manifests: vec![name], empty: Vec::new() }))
        }
        SourceKind::Kustomization => {
            (path, renderer_inputs::find_empty_in_kustomization(path).map(without_manifests))
        }
        SourceKind::Chart => (path, renderer_inputs::find_empty_in_chart(path).map(without_manifests)),
    };
    let Listing { manifests, empty: empty_inputs } = listing.map_err(|problem| vec![problem])?;
    // Links are followed out of the directory: they are the operator's own, as fetched sources have none.
    let files = read_all(directory, manifests, |name| {
        let file = directory.join(name);
        read_text(&file, &file, MANIFEST_LIMIT)
    })?;
    let declaration = order::declaration(&path.file_stem().unwrap_or_default().to_string_lossy());
    Ok(SourceDirectory { kind, directory: directory.to_owned(), files, declaration, empty_inputs })
}

/// Lists the manifests in `source_dir`. Fails if there are none, or if it contains a kustomization or a chart.
fn manifests(source_dir: &Path) -> Result<Listing, Diagnostic> {
    let listing = directory::list(source_dir)?;
    let found = &listing.manifests;
    let others = KUSTOMIZATIONS.iter().chain(&["Chart.yaml"]);
    let below = |name: &&String| {
        others.clone().any(|other| Path::new(name.as_str()).file_name() == Some(other.as_ref()))
    };
    let nested: Vec<String> = found
        .iter()
        .filter(below)
        .filter_map(|name| Path::new(name).parent())
        .map(|inner| format!("`{}`", source_dir.join(inner).display()))
        .collect();
    if !nested.is_empty() {
        let text = format!("{} contains nested kustomizations or charts", source_dir.display());
        let help = format!("set `source` to the intended one: {}", nested.join(", "));
        return Err(unreadable_error(text).with_help(help));
    }
    if found.is_empty() {
        let text = format!("{} contains no manifests", source_dir.display());
        let help = "a stack is a directory with manifests (.yaml, .yml, .json), a kustomization, a Helm chart, or a catalogue.toml";
        return Err(unreadable_error(text).with_help(help));
    }
    Ok(listing)
}

/// Renders a stack that declares no order, and orders its objects by kind.
pub(crate) fn render(
    kind: &SourceKind,
    directory: &Path,
    files: &BTreeMap<String, String>,
    release: &Release,
    values: &BTreeMap<String, Value>,
    interrupt: &Interrupt,
) -> Result<RenderOutput, Vec<Diagnostic>> {
    if let Some(name) = values.keys().next().filter(|_| *kind != SourceKind::Chart) {
        let text =
            format!("parameter `{}` is set, but these manifests take no parameters", sanitise(name, 80));
        let help = "only a Helm chart or a catalogue.toml takes `[stack.parameters]`";
        return Err(vec![
            Diagnostic::error(codes::CATALOGUE_BAD_PARAMETER, text).with_help(help).at("stack.parameters"),
        ]);
    }
    let mut output = match kind {
        SourceKind::Manifests => read_manifests(directory, files, release, interrupt)?,
        SourceKind::Kustomization => render_kustomization(directory, release, interrupt)?,
        SourceKind::Chart => render_chart(directory, release, values, interrupt)?,
    };
    order::arrange(&mut output.objects).map_err(|problem| vec![problem])?;
    Ok(output)
}

fn read_manifests(
    directory: &Path,
    files: &BTreeMap<String, String>,
    release: &Release,
    interrupt: &Interrupt,
) -> Result<RenderOutput, Vec<Diagnostic>> {
    let (mut collected, mut empty_inputs) = (ObjectCollector::with_namespace(&release.namespace), Vec::new());
    for (file, text) in files {
        interrupt.check().map_err(|problem| vec![problem])?;
        if collected.read(&directory.join(file).to_string_lossy(), file, text, text) == 0 {
            empty_inputs.push(EmptyInput::without_objects(file));
        }
    }
    remove_repetitions(&mut collected.objects);
    Ok(RenderOutput { empty_inputs, ..collected.finish()? })
}

/// Parses what a renderer printed for the source whose main file is `path`.
fn read_output(path: &Path, release: &Release, text: &str) -> Result<RenderOutput, Vec<Diagnostic>> {
    let mut collected = ObjectCollector::with_namespace(&release.namespace);
    collected.read(
        &path.to_string_lossy(),
        &path.file_name().unwrap_or_default().to_string_lossy(),
        "",
        text,
    );
    remove_repetitions(&mut collected.objects);
    collected.finish()
}

/// Renders a kustomization. If that fails, it may include charts, which `kustomize` renders only with `--enable-helm`.
fn render_kustomization(
    directory: &Path,
    release: &Release,
    interrupt: &Interrupt,
) -> Result<RenderOutput, Vec<Diagnostic>> {
    let path = directory.join(KUSTOMIZATIONS[0]);
    let source_dir = directory.to_string_lossy();
    let help = "install `kustomize` or `kubectl` to render a kustomization";
    let build = |arguments: &[&str]| {
        let with = |command: &'static str| [&[command][..], arguments].concat();
        run(&[("kustomize", &with("build")), ("kubectl", &with("kustomize"))], "", help, interrupt)
    };
    match build(&[&*source_dir]) {
        Ok(text) => return read_output(&path, release, &text),
        Err(ProgramError::Aborted(problem)) => return Err(vec![problem]),
        Err(ProgramError::Exited(_)) => {}
    }
    let mut arguments = vec![&*source_dir, "--enable-helm"];
    // Older versions have no flags for the cluster's capabilities.
    if build(&["--help"])?.contains("--helm-api-versions") {
        let kinds = capabilities::kinds(release.has_traefik, &release.defined);
        arguments.extend(kinds.into_iter().flat_map(|kind| ["--helm-api-versions", kind]));
        if !release.kubernetes.is_empty() {
            arguments.extend(["--helm-kube-version", &release.kubernetes]);
        }
    }
    let help = "set a fixed value in the chart's values in the kustomization";
    // One after the other, because the first run may download charts into the directory.
    let first = build(&arguments)?;
    let second = (!release.is_inspection).then(|| build(&arguments)).transpose()?;
    read_deterministic(&path, release, &first, second.as_deref(), help)
}

fn render_chart(
    directory: &Path,
    release: &Release,
    values: &BTreeMap<String, Value>,
    interrupt: &Interrupt,
) -> Result<RenderOutput, Vec<Diagnostic>> {
    let is_upgrade = release.revision > 1;
    let view = is_upgrade.then(|| chart_revision::view(directory, release.revision)).transpose();
    let view = view.map_err(|error| {
        vec![unreadable_error(format!(
            "cannot link {} into a temporary directory: {error}",
            directory.display()
        ))]
    })?;
    let source_dir = view.as_ref().map_or(directory, |view| view.path()).to_string_lossy();
    let mut arguments = vec![
        "template",
        &release.name,
        &source_dir,
        "--namespace",
        &release.namespace,
        "--include-crds",
        "--values",
        "-",
    ];
    arguments.extend(is_upgrade.then_some("--is-upgrade"));
    if !release.kubernetes.is_empty() {
        arguments.extend(["--kube-version", &release.kubernetes]);
    }
    let kinds = capabilities::kinds(release.has_traefik, &release.defined);
    arguments.extend(kinds.into_iter().flat_map(|kind| ["--api-versions", kind]));
    let values = serde_json::to_string(values).unwrap_or_default();
    let render = || run(&[("helm", &arguments)], &values, "install `helm` to render a chart", interrupt);
    let help = "set a fixed value under `[stack.parameters]`, using `${secret:NAME}` for a secret";
    let (first, second) = thread::scope(|scope| {
        let second = (!release.is_inspection).then(|| scope.spawn(render));
        (render(), second.map(|run| run.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))))
    });
    read_deterministic(&directory.join("Chart.yaml"), release, &first?, second.transpose()?.as_deref(), help)
}

/// Parses two renderings and fails on a difference, since random output would change with every plan. A hook Job may
/// differ, because it is re-created for each run anyway. `help` explains where to set the value.
fn read_deterministic(
    path: &Path,
    release: &Release,
    first: &str,
    second: Option<&str>,
    help: &str,
) -> Result<RenderOutput, Vec<Diagnostic>> {
    let mut output = read_output(path, release, first)?;
    let Some(second) = second.filter(|second| *second != first) else { return Ok(output) };
    for (entry, other) in output.objects.iter_mut().zip(read_output(path, release, second)?.objects) {
        entry.is_volatile = entry.object != other.object;
        if entry.is_volatile && !helm::is_task(&entry.object) {
            let (_, kind, _, name) = entry.identity();
            let field = differing_field(&entry.object, &other.object).unwrap_or_default();
            let text = format!(
                "the chart generates a different `{field}` in {kind}/{name} each time it is rendered"
            );
            let error = Diagnostic::error(codes::CHART_NOT_STABLE, sanitise(&text, 400));
            return Err(vec![error.with_help(help).at("stack.source")]);
        }
    }
    Ok(output)
}

/// Returns the innermost key of the first difference.
fn differing_field<'a>(one: &'a Value, other: &Value) -> Option<&'a str> {
    if let Value::Array(items) = one {
        return items.iter().enumerate().find_map(|(at, item)| differing_field(item, &other[at]));
    }
    let (key, value) = one.as_object()?.iter().find(|(key, value)| other[key] != **value)?;
    differing_field(value, &other[key]).or(Some(key))
}
