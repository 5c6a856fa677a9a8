//! What the quick checks of a plan say of each standby, a line each. They can tell that it is not ready, never that it is.

use std::fmt::Write as _;

use honey_model::{StandbyReadiness, text::visible};

use crate::{Role, Theme};

/// Characters of a reason.
const LONGEST: usize = 200;

pub(super) fn describe(text: &mut String, standbys: &[StandbyReadiness], theme: &Theme) {
    for StandbyReadiness { standby, holds, checks, reason, .. } in standbys {
        let (name, score) = (visible(standby, 60), format!("{holds} of {checks} quick checks hold"));
        let line = match reason {
            None => format!("{score}; `honey readiness --to {name}` says whether it is ready"),
            Some(reason) => format!(
                "{} ({score}): {}; `honey readiness --to {name}` says more",
                theme.paint(Role::Bad, "not ready"),
                visible(reason, LONGEST)
            ),
        };
        let _ = writeln!(text, "standby {name}: {line}");
    }
}
