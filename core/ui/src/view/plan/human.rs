//! Text rendering of a plan: the instance and its role, the operations by wave with their reasons, and a summary.

use std::{cell::Cell, collections::BTreeMap, fmt::Write as _};

use honey_model::{revision::RevisionSummary, text::sanitise};
use honey_plan::{Action, Operation, PartialScope, Plan, Purpose, Reason};

use super::{
    BUILTIN_DRIVER, Detail, Estimate, count_actions, created,
    fold::{self, OperationGroup, holds_data, is_stack_object},
    reason::{informative_reasons, join_reason, reason},
    rows,
    secret::object_kind,
    size, standby,
    tags::Tags,
    value::Layout,
};
use crate::{
    Role, Theme,
    view::{format_timestamp, pluralise, wrap_lines},
};

const INDENT: &str = "             ";
/// Footer shown when output was folded or truncated.
pub(super) const SHORTENED_NOTE: &str = "output shortened; use `--full` to show every object and field";
/// Maximum number of names listed for a group without `--full`.
const MAX_LISTED_NAMES: usize = 24;

/// Renders the whole plan.
pub fn human(plan: &Plan, estimate: &Estimate, detail: Detail, theme: &Theme) -> String {
    let room = Layout {
        width: width(theme),
        full: detail.all_fields,
        truncated: Cell::new(false),
        tags: Tags::from_plan(plan),
    };
    let mut text = String::with_capacity(plan.operations.len().min(10_000) * 96);
    let verb = match (plan.purpose, plan.rollback) {
        (Purpose::Destroy, _) => "Plan to destroy".to_owned(),
        (Purpose::Apply, Some(number)) if plan.follows_other_instance() => {
            format!("Plan to apply the active instance's revision {number} to")
        }
        (Purpose::Apply, Some(number)) => format!("Plan to roll back to revision {number} on"),
        (Purpose::Apply, None) => "Plan for".to_owned(),
    };
    let heading = format!("{verb} {}", estimate.role(plan).label(&plan.instance));
    let _ = writeln!(text, "{}", theme.paint(Role::Strong, &heading));
    if let Some(revision) = &plan.revision {
        let _ = writeln!(text, "{}", theme.paint(Role::Dim, &describe_revision(revision)));
    }
    if let Some(only) = &plan.only {
        let _ = writeln!(text, "{}", theme.paint(Role::Dim, &describe_selection(only)));
    }
    let mut folded = false;
    if plan.is_empty() {
        let _ = writeln!(text, "\n{}", no_changes_message(plan));
    } else {
        let mut order: Vec<&Operation> = plan.operations.iter().collect();
        order.sort_by_key(|operation| operation.wave);
        folded = operations(&mut text, &order, &room, theme, true);
        let _ = writeln!(text, "\n{}", painted_summary(plan, theme));
        write_unobserved_count(&mut text, plan);
        write_node_disruptions(&mut text, plan);
    }
    if detail.unchanged {
        for address in &plan.unchanged {
            let _ = writeln!(text, "  {}", theme.paint(Role::Dim, &format!("= up to date {address}")));
        }
    }
    if folded || room.truncated.get() {
        let _ = writeln!(text, "{}", theme.paint(Role::Dim, SHORTENED_NOTE));
    }
    size::describe(&mut text, plan, theme);
    for price in &estimate.prices {
        let _ = writeln!(text, "price: {}", sanitise(price, 1000));
    }
    if let Some(calls) = estimate.vendor_calls {
        let _ = writeln!(text, "vendor calls: at least {calls}");
    }
    standby::describe(&mut text, &estimate.standbys, theme);
    text
}

/// Returns the width available for the detail lines below an operation.
pub(super) fn width(theme: &Theme) -> usize {
    theme.width.saturating_sub(INDENT.len()).max(27)
}

/// Writes the operations in order, grouping similar ones, and returns whether any were grouped. If `waves` is set, each
/// wave gets a heading.
pub(super) fn operations(
    text: &mut String,
    order: &[&Operation],
    room: &Layout,
    theme: &Theme,
    waves: bool,
) -> bool {
    let renderer = OperationRenderer { room, theme };
    let body = |operation: &Operation| renderer.body(operation, true).join("\n");
    let (mut folded, mut last) = (false, None);
    for item in fold::items(order, room.full, &body) {
        if waves && last != Some(item.waves) {
            last = Some(item.waves);
            let heading = match item.waves {
                (first, last) if first == last => format!("wave {}", first + 1),
                (first, last) => format!("waves {} to {}", first + 1, last + 1),
            };
            let _ = writeln!(text, "\n{}", theme.paint(Role::Dim, &heading));
        }
        match item.operations.as_slice() {
            [operation] => renderer.write_operation(text, operation),
            _ => {
                folded = true;
                renderer.write_group(text, &item);
            }
        }
    }
    folded
}

/// Describes a revision: when it was applied, by whom, why, and its images.
fn describe_revision(revision: &RevisionSummary) -> String {
    let RevisionSummary { instance, at_ms, who, why, images } = revision;
    let why = if why.is_empty() { String::new() } else { format!(" ({})", sanitise(why, 200)) };
    let images = if images.is_empty() { "none".to_owned() } else { sanitise(&images.join(", "), 2000) };
    format!(
        "applied on {} at {} UTC by {}{why}; images: {images}",
        sanitise(instance, 60),
        format_timestamp(*at_ms),
        sanitise(who, 60)
    )
}

/// Describes the selection of a partial plan and how many resources it leaves unchecked.
fn describe_selection(only: &PartialScope) -> String {
    let rest = match only.not_observed {
        0 => "no resources were excluded".to_owned(),
        count => format!("{} not checked", pluralise(count, "other resource")),
    };
    format!("limited to {} and dependencies; {rest}", sanitise(&only.names.names().join(", "), 400))
}

/// Returns the operation counts, such as `3 to create, 1 to update; 12 unchanged`.
pub fn summary(plan: &Plan) -> String {
    painted_summary(plan, &Theme::plain())
}

fn painted_summary(plan: &Plan, theme: &Theme) -> String {
    if plan.is_empty() {
        return no_changes_message(plan);
    }
    let format_count = |(action, count): &(Action, usize)| {
        let role = match action {
            Action::Replace | Action::Delete => Role::Remove,
            _ => Role::Strong,
        };
        theme.paint(role, &format!("{count} to {}", action.verb()))
    };
    let parts: Vec<String> =
        count_actions(plan).iter().filter(|(_, count)| *count > 0).map(format_count).collect();
    format!("{}; {} unchanged", parts.join(", "), plan.unchanged.len())
}

fn no_changes_message(plan: &Plan) -> String {
    match (plan.purpose, plan.unchanged.len()) {
        (Purpose::Destroy, _) => "No changes: there is nothing left to delete.".to_owned(),
        (Purpose::Apply, 0) => "No changes: there is nothing to manage.".to_owned(),
        (Purpose::Apply, 1) => "No changes: 1 resource is up to date.".to_owned(),
        (Purpose::Apply, count) => format!("No changes: {count} resources are up to date."),
    }
}

fn write_unobserved_count(text: &mut String, plan: &Plan) {
    let count = plan.operations.iter().filter(|operation| operation.is_unobserved()).count();
    let _ = match count {
        0 => Ok(()),
        1 => {
            writeln!(
                text,
                "1 operation depends on resources that do not exist yet; it is checked during apply"
            )
        }
        count => {
            writeln!(
                text,
                "{count} operations depend on resources that do not exist yet; they are checked during apply"
            )
        }
    };
}

/// Writes how many nodes are drained, how many restart k3s, and whether the API becomes unavailable.
fn write_node_disruptions(text: &mut String, plan: &Plan) {
    let count = |predicate: fn(&Reason) -> bool| {
        plan.operations.iter().filter(|operation| operation.reasons.iter().any(predicate)).count()
    };
    let drained = count(|reason| matches!(reason, Reason::PodsLeave { .. }));
    if drained > 0 {
        let _ = writeln!(text, "{} will be drained first", pluralise(drained, "node"));
    }
    let _ = match count(|reason| matches!(reason, Reason::Restarts)) {
        0 => Ok(()),
        1 => writeln!(text, "k3s restarts on 1 node; its pods keep running"),
        many => writeln!(text, "k3s restarts on {many} nodes, one at a time; their pods keep running"),
    };
    if count(|reason| matches!(reason, Reason::ApiPauses)) > 0 {
        let _ = writeln!(text, "{}", reason(&Reason::ApiPauses));
    }
}

fn symbol(action: Action) -> (&'static str, Role) {
    match action {
        Action::Create => ("+", Role::Add),
        Action::Adopt => (">", Role::Add),
        Action::Update => ("~", Role::Change),
        Action::Replace => ("±", Role::Remove),
        Action::Delete => ("-", Role::Remove),
        Action::Forget => ("x", Role::Dim),
    }
}

pub(super) fn is_destructive(operation: &Operation) -> bool {
    match operation.action {
        Action::Replace | Action::Delete => true,
        Action::Forget => holds_data(operation),
        Action::Adopt | Action::Update => operation.reasons.iter().any(Reason::loses_data),
        Action::Create => false,
    }
}

struct OperationRenderer<'a> {
    room: &'a Layout,
    theme: &'a Theme,
}

impl OperationRenderer<'_> {
    fn head(&self, action: Action, rest: &str) -> String {
        let (symbol, role) = symbol(action);
        format!("  {} {rest}", self.theme.paint(role, &format!("{symbol} {:<8}", action.verb())))
    }

    fn write_operation(&self, text: &mut String, operation: &Operation) {
        let destructive = is_destructive(operation);
        let address = operation.address.as_str();
        let painted = if destructive { self.theme.paint(Role::Remove, address) } else { address.to_owned() };
        let mut head = self.head(operation.action, &painted);
        let mut used_width = INDENT.len() + address.chars().count();
        if operation.driver != BUILTIN_DRIVER {
            let driver = format!("({})", sanitise(&operation.driver, 60));
            used_width += driver.chars().count() + 2;
            head = format!("{head}  {}", self.theme.paint(Role::Dim, &driver));
        }
        let body = self.body(operation, false);
        // Print a single short change on the same line as its address.
        match body.as_slice() {
            [line]
                if operation.action == Action::Update
                    && used_width + 2 + visible_width(line) <= self.theme.width =>
            {
                let _ = writeln!(text, "{head}  {line}");
            }
            lines => {
                let _ = writeln!(text, "{head}");
                for line in lines {
                    let _ = writeln!(text, "{INDENT}{line}");
                }
            }
        }
    }

    /// Returns the detail lines shown below an operation. `omit_id` leaves out the resource ID so that the lines apply
    /// to a whole group.
    fn body(&self, operation: &Operation, omit_id: bool) -> Vec<String> {
        let role = if is_destructive(operation) { Role::Remove } else { Role::Dim };
        let mut lines = Vec::new();
        for cause in self.reasons(operation) {
            let text = match operation.id.as_deref().filter(|id| omit_id && !id.is_empty()) {
                Some(id) => reason(cause).replace(id, "it"),
                None => reason(cause),
            };
            let role = if cause.loses_data() { role } else { Role::Dim };
            let reason_lines = wrap_lines(&sanitise(&text, 4000), " ", self.room.width);
            lines.extend(reason_lines.iter().map(|line| self.theme.paint(role, line)));
        }
        if operation.action == Action::Create && !self.room.full {
            let mut parts: Vec<String> = join_reason(operation).map(reason).into_iter().collect();
            parts.extend(created::parts(operation, self.room));
            lines.extend(wrap_lines(&parts.join(", "), ", ", self.room.width));
        } else {
            lines.extend(rows::lines(operation, self.room, self.theme));
        }
        lines
    }

    fn reasons<'a>(&self, operation: &'a Operation) -> Vec<&'a Reason> {
        if self.room.full {
            operation.reasons.iter().collect()
        } else {
            informative_reasons(operation).collect()
        }
    }

    fn write_group(&self, text: &mut String, item: &OperationGroup<'_>) {
        let [first, ..] = item.operations.as_slice() else { return };
        let count = item.operations.len();
        let width = self.room.width;
        let mut lines: Vec<String> = Vec::new();
        let title = if is_stack_object(first) {
            let mut kinds: BTreeMap<&str, usize> = BTreeMap::new();
            for operation in &item.operations {
                *kinds.entry(object_kind(operation).unwrap_or_default()).or_default() += 1;
            }
            let mut kinds: Vec<(&str, usize)> = kinds.into_iter().collect();
            kinds.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
            let parts: Vec<String> =
                kinds.iter().map(|(kind, count)| pluralise(*count, &sanitise(kind, 80))).collect();
            lines.extend(wrap_lines(&parts.join(", "), ", ", width));
            format!("{count} stack objects")
        } else {
            let short_name = |operation: &&Operation| {
                let kind = format!("{}/{}/", operation.address.scope(), operation.kind);
                let address = operation.address.as_str();
                address
                    .strip_prefix(&kind)
                    .or(address.split_once('/').map(|(_, rest)| rest))
                    .unwrap_or(address)
                    .to_owned()
            };
            let mut names: Vec<String> =
                item.operations.iter().take(MAX_LISTED_NAMES).map(short_name).collect();
            if count > MAX_LISTED_NAMES {
                names.push(format!("… {} more", count - MAX_LISTED_NAMES));
            }
            lines.extend(wrap_lines(&names.join(", "), ", ", width));
            let driver = match first.driver == BUILTIN_DRIVER {
                true => String::new(),
                false => {
                    format!(
                        "  {}",
                        self.theme.paint(Role::Dim, &format!("({})", sanitise(&first.driver, 60)))
                    )
                }
            };
            format!("{} of {}{driver}", pluralise(count, &sanitise(&first.kind, 80)), first.address.scope())
        };
        match first.action {
            Action::Create => {
                let mut common = created::parts(first, self.room);
                for operation in item.operations.iter().skip(1) {
                    let other = created::parts(operation, self.room);
                    common.retain(|part| other.contains(part));
                    if common.is_empty() {
                        break;
                    }
                }
                common.splice(0..0, describe_cluster_join(&item.operations));
                lines.extend(wrap_lines(&common.join(", "), ", ", width));
            }
            _ => lines.extend(self.body(first, true)),
        }
        let _ = writeln!(text, "{}", self.head(first.action, &title));
        for line in lines {
            let _ = writeln!(text, "{INDENT}{line}");
        }
    }
}

fn describe_cluster_join(operations: &[&Operation]) -> Option<String> {
    let initialises = |operation: &&&Operation| join_reason(operation) == Some(&Reason::Initialises);
    match operations.iter().find(initialises) {
        Some(first) => {
            Some(format!("{} initialises the cluster and the others join it", first.address.name()))
        }
        None => join_reason(operations.first()?).map(|_| "join the cluster".to_owned()),
    }
}

/// Returns the display width of `line`, ignoring ANSI escape sequences.
fn visible_width(line: &str) -> usize {
    let mut escape = false;
    line.chars()
        .filter(|c| {
            let counts = !escape && *c != '\u{1b}';
            escape = (escape || *c == '\u{1b}') && *c != 'm';
            counts
        })
        .count()
}
