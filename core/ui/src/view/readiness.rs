//! `honey readiness` on one page: the checks of each standby, and below them its score with what holds it down.

use honey_model::{
    Check, Outcome, StandbyReadiness,
    text::{listed, visible},
};
use serde::Serialize;

use super::doctor::Page;
use crate::{Role, Theme};

/// Checks that one line names.
const NAMED: usize = 5;

/// How ready one standby is.
#[derive(Clone, Debug, Serialize)]
pub struct Score {
    /// As a plan has it.
    #[serde(flatten)]
    pub readiness: StandbyReadiness,
    /// The subjects of the checks that failed.
    pub held_down_by: Vec<String>,
}

impl Score {
    /// By the checks of a standby. One that only warns, or was not made, neither holds nor fails: it is not counted.
    pub fn of(standby: &str, checks: &[Check]) -> Self {
        let failed = checks.iter().filter(|check| check.outcome == Outcome::Failed);
        let held_down_by = failed.map(|check| check.subject.clone()).collect();
        let mut counted = checks.to_vec();
        counted.retain(|check| matches!(check.outcome, Outcome::Ok | Outcome::Failed));
        Self { readiness: StandbyReadiness::of(standby, &counted), held_down_by }
    }

    fn human(&self, theme: &Theme) -> String {
        let StandbyReadiness { standby, ready, holds, checks, .. } = &self.readiness;
        let (name, score) = (visible(standby, 60), format!("{holds} of {checks} checks hold"));
        if *ready {
            return format!("standby {name}: {} to take over ({score})", theme.paint(Role::Good, "ready"));
        }
        let failed = visible(&listed(&self.held_down_by, NAMED), 400);
        format!("standby {name}: {} ({score}); these do not: {failed}", theme.paint(Role::Bad, "not ready"))
    }
}

/// Everything that was checked, and what it comes to.
#[derive(Clone, Debug, Serialize)]
pub struct Readiness {
    /// The checks of all standbys.
    #[serde(flatten)]
    pub page: Page,
    /// One for each standby.
    pub standbys: Vec<Score>,
}

impl Readiness {
    /// The page for a terminal: all checks, and below them the score of each standby.
    pub fn human(&self, theme: &Theme) -> String {
        let mut lines = vec![self.page.human(theme)];
        lines.extend(self.standbys.iter().map(|score| score.human(theme)));
        lines.join("\n")
    }
}

#[cfg(test)]
mod tests {
    use honey_model::{Check, Diagnostic};
    use serde_json::json;

    use super::{Page, Readiness, Score};
    use crate::Theme;

    #[test]
    fn each_standby_has_its_score_and_what_holds_it_down() {
        let checks = vec![
            Check::ok("target answers", "v1"),
            Check::found(
                "this computer dies",
                Diagnostic::warning(honey_model::codes::STATE_NOT_SHARED, "only it has the state"),
            ),
            Check::found(
                "target has room",
                Diagnostic::error(honey_model::codes::PREFLIGHT_FAILED, "no node has"),
            ),
        ];
        let standbys = vec![Score::of("south", &checks[..2]), Score::of("west", &checks)];
        let readiness = Readiness { page: Page::new(checks), standbys };
        let lines = [
            "1 failed, 1 warning",
            "standby south: ready to take over (1 of 1 checks hold)",
            "standby west: not ready (1 of 2 checks hold); these do not: target has room",
        ];
        let rendered = readiness.human(&Theme::plain());
        assert!(rendered.ends_with(&lines.join("\n")), "{rendered}");
        let document = serde_json::to_value(&readiness).unwrap();
        assert_eq!(document["outcome"], "failed");
        let west = json!({ "standby": "west", "ready": false, "holds": 1, "checks": 2,
            "reason": "no node has", "held_down_by": ["target has room"] });
        assert_eq!(document["standbys"][1], west);
    }
}
