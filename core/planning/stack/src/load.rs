//! Loads catalogues from a directory or from those built into honey.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use honey_files::SizeLimit;
use honey_model::Diagnostic;

use crate::{
    Declaration, EmptyInput, Interrupt, PhaseFile,
    file::{MANIFEST_LIMIT, has_entry, place, read, read_all, unreadable_error},
    plain::{self, Release, SourceDirectory, SourceKind},
};

macro_rules! built_in {
    ($($name:literal: [$($file:literal),* $(,)?]),* $(,)?) => {
        /// Names of the built-in catalogues.
        pub const BUILT_IN: &[&str] = &[$($name),*];

        fn built_in_files(name: &str) -> Option<BTreeMap<String, String>> {
            match name {
                $($name => Some(BTreeMap::from([
                    $(($file.to_owned(), include_str!(concat!("../../../../manifests/", $name, "/", $file)).to_owned())),*
                ])),)*
                _ => None,
            }
        }
    };
}

built_in! {
    "acme": ["catalogue.toml", "controller.yaml", "certificate.yaml"],
    "honeydue": [
        "catalogue.toml",
        "namespace.yaml",
        "accounts.yaml",
        "network-policies/baseline.yaml",
        "network-policies/ingress.yaml",
        "network-policies/egress.yaml",
        "config.yaml",
        "storage.yaml",
        "redis.yaml",
        "ingress-controller.yaml",
        "middlewares.yaml",
        "ingress.yaml",
        "migration.yaml",
        "kratos/migration.yaml",
        "kratos/server.yaml",
        "workloads/api.yaml",
        "workloads/web.yaml",
        "workloads/admin.yaml",
        "workloads/worker.yaml",
        "disruption-budgets.yaml",
        "observability/kube-state-metrics.yaml",
        "observability/node-exporter.yaml",
        "observability/vmagent.yaml",
        "observability/alloy-logs.yaml",
        "observability/alerts.yaml",
        "observability/dashboard-overview.json",
        "observability/dashboard-red.json",
        "observability/dashboard-logs.json",
    ],
}

/// A declaration and its templates.
#[derive(Clone, Debug)]
pub struct Catalogue {
    pub(crate) declaration: Declaration,
    pub(crate) files: BTreeMap<String, String>,
    /// The source directory, so that messages show paths that can be opened.
    pub(crate) directory: Option<PathBuf>,
    /// The source type, if there is no `catalogue.toml`.
    pub(crate) plain: Option<SourceKind>,
    pub(crate) release: Release,
    /// The empty inputs that were found without rendering.
    pub(crate) empty_inputs: Vec<EmptyInput>,
    pub(crate) interrupt: Interrupt,
}

impl Catalogue {
    /// Opens a configured source: `builtin:NAME`, or a path relative to `base`. The path is a manifest file, or a
    /// directory with a `catalogue.toml`, manifests, a kustomization or a Helm chart.
    ///
    /// # Errors
    /// HNY0630 if there is no such source or it cannot be read.
    pub fn open(source: &str, base: &Path) -> Result<Self, Vec<Diagnostic>> {
        if let Some(name) = source.strip_prefix("builtin:") {
            return Self::built_in(name);
        }
        let path = base.join(source);
        if path.exists() && !has_entry(&path, "catalogue.toml") {
            let SourceDirectory { kind, directory, files, declaration, empty_inputs } = plain::open(&path)?;
            let (release, interrupt) = (Release::default(), Interrupt::default());
            Ok(Self {
                declaration,
                files,
                directory: Some(directory),
                plain: Some(kind),
                release,
                empty_inputs,
                interrupt,
            })
        } else {
            Self::from_directory(&path)
        }
    }

    /// Makes rendering fail with HNY0385, and kill the programs that it runs, once `interrupt` is requested.
    #[must_use]
    pub fn with_interrupt(self, interrupt: Interrupt) -> Self {
        Self { interrupt, ..self }
    }

    /// Sets the Helm release name and the default namespace.
    #[must_use]
    pub fn with_release(self, name: &str, namespace: &str) -> Self {
        let (name, namespace) = (name.to_owned(), namespace.to_owned());
        Self { release: Release { name, namespace, ..self.release }, ..self }
    }

    /// Sets the Kubernetes version passed to a Helm chart, which affects its requirements and output.
    #[must_use]
    pub fn for_kubernetes(self, version: &str) -> Self {
        Self { release: Release { kubernetes: version.to_owned(), ..self.release }, ..self }
    }

    /// Adds the Traefik 3 kinds to the capabilities passed to a Helm chart.
    #[must_use]
    pub fn with_traefik(self) -> Self {
        Self { release: Release { has_traefik: true, ..self.release }, ..self }
    }

    /// Adds API versions (`example.org/v1`) and kinds (`example.org/v1/Thing`) to the capabilities passed to a Helm
    /// chart.
    #[must_use]
    pub fn with_api_versions(self, kinds: &[String]) -> Self {
        Self { release: Release { defined: kinds.to_vec(), ..self.release }, ..self }
    }

    /// Renders a Helm chart only once, so random output is not rejected. For callers that only inspect its objects.
    #[must_use]
    pub fn for_inspection(self) -> Self {
        Self { release: Release { is_inspection: true, ..self.release }, ..self }
    }

    /// Sets a chart's `.Release.Revision`. Any revision after 1 renders as an upgrade.
    #[must_use]
    pub fn with_revision(self, revision: u64) -> Self {
        Self { release: Release { revision, ..self.release }, ..self }
    }

    /// Returns the release's name and namespace.
    pub fn release(&self) -> (&str, &str) {
        (&self.release.name, &self.release.namespace)
    }

    /// Checks whether the source has no `catalogue.toml`. The configuration then defines its images, singletons and
    /// namespace.
    pub fn is_plain(&self) -> bool {
        self.plain.is_some()
    }

    /// Checks whether the source is a Helm chart, the only type that uses a release name.
    pub fn is_chart(&self) -> bool {
        self.plain == Some(SourceKind::Chart)
    }

    /// Loads a built-in catalogue.
    ///
    /// # Errors
    /// HNY0630 if there is none with this name.
    pub fn built_in(name: &str) -> Result<Self, Vec<Diagnostic>> {
        let files = built_in_files(name).ok_or_else(|| {
            let summary =
                format!("there is no built-in catalogue `{}`", honey_model::text::sanitise(name, 60));
            vec![unreadable_error(summary).with_help(format!("built-in catalogues: {}", BUILT_IN.join(", ")))]
        })?;
        Self::from_files(files)
    }

    /// Loads `catalogue.toml` and the files it lists from a directory.
    ///
    /// # Errors
    /// HNY0630 for each unreadable file, and the errors of [`Catalogue::from_files`].
    pub fn from_directory(directory: &Path) -> Result<Self, Vec<Diagnostic>> {
        let text =
            read(directory, "catalogue.toml", SizeLimit::SMALL).map_err(|diagnostic| vec![diagnostic])?;
        let declaration = parse(&directory.join("catalogue.toml").to_string_lossy(), &text)?;
        let names = declaration.phases.iter().flat_map(|phase| &phase.files).map(|file| file.path.clone());
        let mut files = read_all(directory, names.collect(), |name| read(directory, name, MANIFEST_LIMIT))?;
        files.insert("catalogue.toml".to_owned(), text);
        let catalogue = Self::from_files(files)?;
        Ok(Self { directory: Some(directory.to_owned()), ..catalogue })
    }

    /// Builds a catalogue from file contents by path, which must include `catalogue.toml`.
    ///
    /// # Errors
    /// HNY0630 if `catalogue.toml` is missing or invalid, and for each missing or duplicate file or phase.
    pub fn from_files(files: BTreeMap<String, String>) -> Result<Self, Vec<Diagnostic>> {
        let text =
            files.get("catalogue.toml").ok_or_else(|| vec![unreadable_error("catalogue.toml not found")])?;
        let declaration = parse("catalogue.toml", text)?;
        let mut errors = Vec::new();
        let mut phases = BTreeSet::new();
        let mut named = BTreeSet::new();
        for phase in &declaration.phases {
            if !phases.insert(&phase.name) {
                errors.push(unreadable_error(format!(
                    "phase `{}` is defined twice in catalogue.toml",
                    phase.name
                )));
            }
            for PhaseFile { path: file, .. } in &phase.files {
                if !files.contains_key(file) {
                    errors.push(unreadable_error(format!(
                        "phase `{}` lists `{file}`, which does not exist",
                        phase.name
                    )));
                }
                if !named.insert(file) {
                    errors.push(unreadable_error(format!("`{file}` is listed twice in catalogue.toml")));
                }
            }
        }
        if !errors.is_empty() {
            return Err(errors);
        }
        Ok(Self {
            declaration,
            files,
            directory: None,
            plain: None,
            release: Release::default(),
            empty_inputs: Vec::new(),
            interrupt: Interrupt::default(),
        })
    }

    /// Returns what the stack's `catalogue.toml` declares.
    pub fn declaration(&self) -> &Declaration {
        &self.declaration
    }

    pub(crate) fn text(&self, file: &str) -> &str {
        self.files.get(file).map_or("", String::as_str)
    }

    /// Returns a file's path in a form that the user can open.
    pub(crate) fn display_path(&self, file: &str) -> String {
        match &self.directory {
            Some(directory) => directory.join(file).to_string_lossy().into_owned(),
            None => file.to_owned(),
        }
    }

    /// Returns the path and text of every source file.
    pub fn texts(&self) -> impl Iterator<Item = (&str, &str)> {
        self.files.iter().map(|(file, text)| (file.as_str(), text.as_str()))
    }

    /// Returns every template's path.
    pub fn files(&self) -> impl Iterator<Item = &str> {
        self.files.keys().map(String::as_str)
    }
}

fn parse(file: &str, text: &str) -> Result<Declaration, Vec<Diagnostic>> {
    toml::from_str(text).map_err(|error| {
        let mut diagnostic = unreadable_error(format!("catalogue.toml: {}", error.message()));
        if let Some(span) = error.span() {
            diagnostic.source = Some(place(file, text, span.start, span.len().max(1)));
        }
        vec![diagnostic]
    })
}
