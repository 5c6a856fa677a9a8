//! Parses a file's documents into objects by kubectl's rules, expands lists, and reports invalid objects with their
//! location.

use honey_model::{Code, Diagnostic, helm, kubernetes::declares_secret, text::sanitise};
use honey_yaml::{Budget, Document, ERROR_LIMIT, Position};
use serde_json::Value;

use crate::{
    BAD_YAML,
    file::source,
    hooks,
    lines::LineMap,
    list::{self, Item},
    object::{self, Problem},
};

/// An object parsed from a file.
pub(crate) struct Manifest {
    pub(crate) object: Value,
    /// The template line at which it begins, counted from 1.
    pub(crate) line: Option<usize>,
}

/// A source file and its rendered text.
struct File<'a> {
    display_path: &'a str,
    template: &'a str,
    rendered: &'a str,
    lines: LineMap,
    /// The offset of each line of `rendered`.
    line_starts: Vec<usize>,
}

/// Parses a rendered file into an object or error per document, skipping empty documents. `template` is empty if `helm`
/// or `kustomize` produced the text.
pub(crate) fn read(
    display_path: &str,
    template: &str,
    rendered: &str,
    budget: &mut Budget,
) -> Vec<Result<Manifest, Diagnostic>> {
    let documents = match template {
        "" => honey_yaml::rendered_within(rendered, budget),
        _ => honey_yaml::documents_within(rendered, budget),
    };
    if let Some(Err(error)) = documents.last().filter(|_| budget.is_exhausted()) {
        // The limit is on the whole source, so no line is at fault.
        let help = "split the stack into components, or remove what is repeated";
        return vec![Err(Diagnostic::error(BAD_YAML, format!("{display_path}: {error}")).with_help(help))];
    }
    let line_starts = std::iter::once(0).chain(rendered.match_indices('\n').map(|(at, _)| at + 1)).collect();
    let file =
        File { display_path, template, rendered, lines: LineMap::new(template, rendered), line_starts };
    let mut errors = 0;
    let results = documents.into_iter().flat_map(|document| {
        let error = document.as_ref().err().map(|error| Err(file.yaml_error(error)));
        document.into_iter().flat_map(|document| file.objects(document)).chain(error)
    });
    results
        .take_while(|result| {
            errors += usize::from(result.is_err());
            errors <= ERROR_LIMIT
        })
        .collect()
}

fn check(object: &mut Value) -> Option<Problem> {
    hooks::set_name(object);
    if helm::is_skipped(object) { None } else { object::check(object) }
}

impl File<'_> {
    fn objects(&self, mut document: Document<'_>) -> impl Iterator<Item = Result<Manifest, Diagnostic>> {
        let value = std::mem::take(&mut document.value);
        list::expand(value).into_iter().map(move |item| match item {
            Ok(Item { mut value, path }) => match check(&mut value) {
                None => {
                    let offset = document.offset(&path);
                    let line = self.line_starts.partition_point(|start| *start <= offset);
                    Ok(Manifest { line: self.lines.line(line), object: value })
                }
                Some(problem) => Err(self.problem(&document, &path, problem)),
            },
            Err(problem) => Err(self.problem(&document, &[], problem)),
        })
    }

    /// Returns the line of the rendered text at `index`, counted from 0.
    fn line(&self, index: usize) -> &str {
        self.line_starts
            .get(index)
            .and_then(|start| self.rendered[*start..].lines().next())
            .unwrap_or_default()
    }

    fn problem(&self, document: &Document<'_>, path: &[String], problem: Problem) -> Diagnostic {
        let whole: Vec<&str> = path.iter().chain(&problem.path).map(String::as_str).collect();
        let diagnostic = self.diagnostic_at(problem.code, document.position_at(&whole), &problem.message);
        diagnostic.with_help(problem.help)
    }

    fn yaml_error(&self, error: &honey_yaml::Error) -> Diagnostic {
        let mut message = error.message.clone();
        // Keys may be shown, but a Secret's values may not.
        let may_be_quoted = error.first.is_some() || !self.is_secret(error.position.line);
        if let Some(subject) = error.subject.as_ref().filter(|_| may_be_quoted) {
            message.push_str(&format!(": `{}`", sanitise(subject, 60)));
        }
        if let Some(first) = error.first {
            match self.lines.line(first.line) {
                Some(line) => message.push_str(&format!(", first defined on line {line}")),
                None => {
                    message.push_str(&format!(", first defined on line {} of the rendered text", first.line));
                }
            }
        }
        let diagnostic = self.diagnostic_at(BAD_YAML, error.position, &message);
        match error.help {
            Some(_) if self.is_duplicate_from_parameter(error) => {
                diagnostic.with_help("the template already sets it: remove it from `[stack.parameters]`")
            }
            Some(help) => diagnostic.with_help(help),
            None => diagnostic,
        }
    }

    /// Checks whether a duplicate key appears only once in the template, so that the other came from a parameter.
    fn is_duplicate_from_parameter(&self, error: &honey_yaml::Error) -> bool {
        let key = error.subject.as_deref().filter(|_| error.first.is_some() && !self.lines.is_identical());
        key.is_some_and(|key| self.template.matches(key).count() == 1)
    }

    /// Builds a diagnostic for a position in the rendered text, mapped to the template if possible.
    fn diagnostic_at(&self, code: Code, place: Position, message: &str) -> Diagnostic {
        let text = self.line(place.line - 1);
        let (summary, source) = match self.lines.line(place.line) {
            Some(line) => {
                let summary = format!("{}:{line}: {message}", self.display_path);
                (summary, Some(self.template_location(place, line)))
            }
            None => {
                let quotation = match self.is_secret(place.line) {
                    true => String::new(),
                    false => format!(": `{}`", sanitise(text.trim(), 100)),
                };
                let summary = format!(
                    "{}: {message}, in line {} of the rendered text{quotation}",
                    self.display_path, place.line
                );
                (summary, None)
            }
        };
        let mut diagnostic = Diagnostic::error(code, sanitise(&summary, 600));
        diagnostic.source = source;
        diagnostic
    }

    /// Checks whether the document at a line of the rendered text is a `Secret`.
    fn is_secret(&self, line: usize) -> bool {
        let is_inside = |line: &&str| !line.starts_with("---");
        let before = (0..line).rev().map(|index| self.line(index)).take_while(is_inside);
        let after = (line..self.line_starts.len()).map(|index| self.line(index)).take_while(is_inside);
        before.chain(after).any(declares_secret)
    }

    /// Maps a position to the template. Covers the whole line if rendering changed it.
    fn template_location(&self, place: Position, line: usize) -> honey_model::Source {
        if self.lines.is_identical() {
            return source(self.display_path, place);
        }
        let start: usize = self.template.split_inclusive('\n').take(line - 1).map(str::len).sum();
        let template = self.template[start..].lines().next().unwrap_or_default();
        let rendered = self.line(place.line - 1);
        let range = if template == rendered {
            let column: usize = rendered.chars().take(place.column - 1).map(char::len_utf8).sum();
            start + column..start + column + place.length
        } else {
            let indent = template.len() - template.trim_start().len();
            start + indent..start + indent + template.trim().len().max(1)
        };
        source(self.display_path, Position::from_range(self.template, range))
    }
}

#[cfg(test)]
mod tests {
    use super::read;

    /// Uses unquoted values, as a chart renders `PIN: {{ .Values.pin }}`.
    #[test]
    fn errors_never_quote_secret_values() {
        let reported = |kind: &str, field: &str, value: &str| {
            let text = format!(
                "apiVersion: v1\nkind: {kind}\nmetadata: {{ name: app }}\n{field}:\n  PIN: {value}\n---\nkind: Secret\n"
            );
            read("chart", "", &text, &mut honey_yaml::Budget::default()).remove(0).err().unwrap().summary
        };
        assert!(reported("ConfigMap", "data", "4711").contains("`PIN: 4711`"));
        assert!(!reported("Secret", "stringData", "4711").contains("4711"));
        assert!(reported("ConfigMap", "data", "*canary").contains("`canary`"));
        assert!(!reported("Secret", "stringData", "*canary").contains("canary"));
    }
}
