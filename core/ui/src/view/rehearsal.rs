//! Renders a rehearsal: its steps, their durations, and a comparison with the previous one.

use std::{fmt::Write as _, time::Duration};

use honey_model::{Diagnostic, text::sanitise};
use honey_ports::store::HistoryEntry;
use serde::Serialize;

use crate::{
    Role, Theme,
    view::{
        cutover::{StepState, StepView},
        format_duration,
        run_result::RunResult,
    },
};

/// The result of a rehearsal.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Rehearsal {
    /// The active instance.
    pub from: String,
    /// The standby.
    pub to: String,
    /// `done` or `failed`.
    pub result: RunResult,
    /// Steps in order.
    pub steps: Vec<StepView>,
    /// Seconds from the start until all declared health checks passed; `None` if one failed.
    pub recovery_seconds: Option<f64>,
    /// The previous rehearsal.
    pub previous: Option<HistoryEntry>,
    /// Warnings and notes.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub diagnostics: Vec<Diagnostic>,
}

fn format_seconds(seconds: f64) -> String {
    format_duration(Duration::try_from_secs_f64(seconds).unwrap_or_default())
}

impl Rehearsal {
    /// Renders the result, each step with its current and previous duration, and a summary.
    pub fn human(&self, theme: &Theme) -> String {
        let heading = format!(
            "rehearsal {} → {}: {}",
            sanitise(&self.from, 60),
            sanitise(&self.to, 60),
            self.result.as_str()
        );
        let mut text = format!("{}\n", theme.paint(Role::Strong, &heading));
        for step in &self.steps {
            let (symbol, role) = match step.state {
                StepState::Failed => ("✗", Role::Bad),
                StepState::Skipped => ("–", Role::Dim),
                _ => ("✓", Role::Good),
            };
            let before = self
                .previous_seconds(&step.name)
                .map(|before| format!(", last time {}", format_seconds(before)));
            let _ = writeln!(
                text,
                "  {} {}: {} ({}{})",
                theme.paint(role, symbol),
                step.name,
                sanitise(&step.text, 1000),
                format_seconds(step.seconds),
                before.unwrap_or_default()
            );
        }
        text.push_str(&self.summary());
        text
    }

    fn previous_seconds(&self, step: &str) -> Option<f64> {
        let steps = &self.previous.as_ref()?.steps;
        steps.iter().find(|(name, _)| name == step).map(|(_, seconds)| *seconds)
    }

    fn summary(&self) -> String {
        let last = match &self.previous {
            None => String::new(),
            Some(last) if last.result == "done" => format!("; last time {}", format_seconds(last.seconds)),
            Some(_) => "; the last rehearsal failed".to_owned(),
        };
        match self.recovery_seconds {
            Some(seconds) => format!("recovery time {}{last}", format_seconds(seconds)),
            None => format!("a cutover would fail{last}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use honey_ports::store::HistoryEntry;

    use super::Rehearsal;
    use crate::{
        Theme,
        view::{
            cutover::{StepState, StepView},
            run_result::RunResult,
        },
    };

    #[test]
    fn rehearsal_is_compared_with_previous_one() {
        let step = |state| StepView {
            name: "ready".into(),
            text: "3 workloads".into(),
            state,
            seconds: 2.0,
            point_of_no_return: false,
        };
        let last = HistoryEntry {
            result: "done".into(),
            seconds: 9.0,
            steps: vec![("ready".into(), 4.0)],
            ..HistoryEntry::default()
        };
        let first = Rehearsal {
            from: "a".into(),
            to: "b".into(),
            result: RunResult::Done,
            steps: vec![step(StepState::Done)],
            recovery_seconds: Some(3.0),
            ..Rehearsal::default()
        };
        let text = "rehearsal a → b: done\n  ✓ ready: 3 workloads (2.0 s)\nrecovery time 3.0 s";
        assert_eq!(first.human(&Theme::plain()), text);
        let second = Rehearsal { previous: Some(last), ..first };
        let text = second.human(&Theme::plain());
        assert!(text.contains("(2.0 s, last time 4.0 s)\nrecovery time 3.0 s; last time 9.0 s"), "{text}");
        let failed = Rehearsal { recovery_seconds: None, steps: vec![step(StepState::Failed)], ..second };
        assert!(failed.human(&Theme::plain()).contains("✗ ready"));
    }
}
