//! Sets `.Release.Revision`, for which `helm template` has no flag.
//!
//! All templates of a chart and its subcharts share one `.Release` map, and Helm runs the most deeply nested template
//! first. A view of the chart with one more template can therefore set the revision for all of them.

use std::{fs, io, os::unix::fs::symlink, path::Path};

use tempfile::TempDir;

/// Deeper than the templates of any real subchart.
const DEPTH: usize = 32;

/// Creates a directory of links to the files of `chart`, which renders as `revision`.
pub(crate) fn view(chart: &Path, revision: u64) -> io::Result<TempDir> {
    let (chart, view) = (chart.canonicalize()?, tempfile::tempdir()?);
    let deepest = view.path().join("templates/honey-revision").join("d/".repeat(DEPTH));
    fs::create_dir_all(&deepest)?;
    fs::write(deepest.join("set.yaml"), format!("{{{{- $_ := set .Release \"Revision\" {revision} -}}}}"))?;
    for directory in ["", "templates"].into_iter().filter(|name| chart.join(name).is_dir()) {
        for entry in fs::read_dir(chart.join(directory))? {
            let entry = entry?;
            let link = view.path().join(directory).join(entry.file_name());
            if !link.exists() {
                symlink(entry.path(), link)?;
            }
        }
    }
    Ok(view)
}
