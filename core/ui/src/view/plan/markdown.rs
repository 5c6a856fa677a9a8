//! Renders a plan as a comment for a pull request.

use std::{cell::Cell, fmt::Write as _};

use honey_model::{Diagnostic, text::sanitise};
use honey_plan::{Operation, Plan};

use super::{
    Detail, Estimate,
    human::{human, is_destructive, operations, summary, width},
    tags::Tags,
    value::Layout,
};
use crate::Theme;

/// The most bytes of listings. GitHub accepts 65,536 characters in a comment.
const MAX_LISTING_BYTES: usize = 64_000;

/// Renders the plan with its destructive operations first, then `warnings`, then everything in a folded section.
pub fn markdown(plan: &Plan, estimate: &Estimate, detail: Detail, warnings: &[Diagnostic]) -> String {
    let (theme, mut room) = (Theme::plain(), MAX_LISTING_BYTES);
    let title = estimate.role(plan).label(&plan.instance);
    let mut page = format!("### Plan for {title}\n\n{}\n", summary(plan));
    let destructive: Vec<&Operation> = plan.operations.iter().filter(|one| is_destructive(one)).collect();
    if !destructive.is_empty() {
        let layout = Layout {
            width: width(&theme),
            full: false,
            truncated: Cell::new(false),
            tags: Tags::from_plan(plan),
        };
        let mut text = String::new();
        operations(&mut text, &destructive, &layout, &theme, false);
        let _ =
            write!(page, "\n**Destructive changes: {}**\n\n{}", destructive.len(), listing(&text, &mut room));
    }
    if !warnings.is_empty() {
        let line = |one: &Diagnostic| sanitise(&format!("{} {}", one.code, one.summary), 1000);
        let text = warnings.iter().map(line).collect::<Vec<_>>().join("\n");
        let _ = write!(page, "\n**Warnings**\n\n{}", listing(&text, &mut room));
    }
    if !plan.is_empty() {
        let all = listing(&human(plan, estimate, detail, &theme), &mut room);
        let _ = write!(page, "\n<details><summary>All changes</summary>\n\n{all}\n</details>\n");
    }
    page
}

/// Returns as many lines as fit into `room`, as an indented code block. Unlike a fence, no text can end that early.
fn listing(text: &str, room: &mut usize) -> String {
    let (mut block, mut lines) = (String::new(), text.trim_end().split(['\n', '\r']));
    while let Some(line) = lines.next() {
        let Some(left) = room.checked_sub(line.len() + "    \n".len()) else {
            let _ = writeln!(block, "    … {} more lines; run `honey plan` to see them", lines.count() + 1);
            break;
        };
        *room = left;
        let _ = writeln!(block, "    {line}");
    }
    block
}
