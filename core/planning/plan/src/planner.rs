//! Computes a plan from the desired, observed and recorded state, or all errors that prevent one.

use std::collections::{BTreeMap, HashMap};

use honey_model::{
    Address, Diagnostic, Digest, Found, KindSchema, Observation, Ownership, Record, Severity, codes,
    value::{Reference, visit_references},
};

use crate::{
    Action, FieldChange, Input, Operation, PartialScope, Plan, Purpose,
    compare::Resolution,
    decide::{self, Decision},
    edges::{Edges, node_id},
    exclusive,
    failures::Failures,
    graph, hooks, partial_deletion,
    plan::PLAN_VERSION,
    reorder::reordered,
    safety,
    sequence::{Sequence, sequence},
    table::{Node, Table},
};

/// Computes the plan. Pure: the same input gives the same plan, byte for byte.
///
/// # Errors
/// Returns all errors, with the warnings collected so far: dependency cycles, resources that could not be observed or
/// planned, and unsafe changes.
pub fn plan(input: &Input<'_>) -> Result<Plan, Vec<Diagnostic>> {
    let mut found = Vec::new();
    let table = Table::new(input, &mut found);
    let sorted = match graph::topological_order(&table.before) {
        Ok(sorted) => sorted,
        Err(cycle) => {
            found.push(cycle_error(&table, &cycle));
            return Err(found);
        }
    };
    let mut decisions = match input.options.purpose {
        Purpose::Apply => decide_apply(input, &table, &sorted, &mut found),
        Purpose::Destroy => decide_destroy(input, &table, &mut found),
    };
    check_unique_objects(&table, &mut found);
    let delete_after = delete_order(&table, &decisions);
    if let Some(part) = &input.options.only {
        partial_deletion::check(input, part, &table, &mut decisions, &delete_after, &mut found);
    }
    safety::check(&table, &mut decisions, &delete_after, &input.options, &mut found);
    if found.iter().any(|diagnostic| diagnostic.severity == Severity::Error) {
        return Err(found);
    }
    if input.options.purpose == Purpose::Destroy {
        warn_about_dependents(input, &table, &decisions, &mut found);
    }
    let sequence = sequence(&table, &decisions, &sorted, &input.desired.create_first);
    Ok(assemble(input, &table, decisions, sequence, found))
}

/// Rejects two addresses that resolve to the same vendor object, because each would undo the other's changes.
fn check_unique_objects(table: &Table<'_>, found: &mut Vec<Diagnostic>) {
    let mut owners = HashMap::new();
    for node in table.nodes.iter().filter(|node| node.desired.is_some()) {
        let Some(Observation::Found(object)) = node.observation else { continue };
        let names = node.desired.and_then(|desired| node.schema?.existing_name(&desired.desired));
        let key = (node.driver(), node.kind(), object.id.as_str());
        let Some((first, named)) = owners.insert(key, (node.address, names)) else { continue };
        let text = format!("{first} and {} both refer to the {} {}", node.address, node.kind(), object.id);
        // If the names differ, one entry has shifted into the position of a removed one.
        let help = if named == names {
            "list each one only once"
        } else {
            "keep their order: list a replacement in the position of the entry that it replaces"
        };
        found
            .push(Diagnostic::error(codes::ONE_OBJECT_TWO_ADDRESSES, text).at(node.origin()).with_help(help));
    }
}

/// Maps each observed object to its desired address, so that an object with two addresses is recognised as one.
fn desired_addresses<'a>(table: &Table<'a>) -> HashMap<(&'a str, &'a str, &'a str), &'a Address> {
    let desired = table.nodes.iter().filter(|node| node.desired.is_some());
    desired
        .filter_map(|node| match node.observation {
            Some(Observation::Found(object)) => {
                Some(((node.driver(), node.kind(), object.id.as_str()), node.address))
            }
            _ => None,
        })
        .collect()
}

fn cycle_error(table: &Table<'_>, cycle: &[u32]) -> Diagnostic {
    let mut names: Vec<&str> = cycle.iter().map(|number| table.node(*number).address.as_str()).collect();
    names.extend(names.first().copied());
    let origin = cycle.first().map_or("", |number| table.node(*number).origin());
    Diagnostic::error(codes::DEPENDENCY_CYCLE, format!("dependency cycle: {}", names.join(" → ")))
        .at(origin)
        .with_help("remove one of these dependencies")
}

fn decide_apply<'a>(
    input: &Input<'a>,
    table: &Table<'a>,
    sorted: &[u32],
    found: &mut Vec<Diagnostic>,
) -> Vec<Decision> {
    let mut decisions: Vec<Decision> = table.nodes.iter().map(|_| Decision::Ignore).collect();
    let mut failures = Failures::default();
    // Maps each reissued secret's name to the resource that is re-created.
    let mut secrets: HashMap<&str, &Address> = HashMap::new();
    for number in sorted {
        let node = table.node(*number);
        if node.desired.is_none() {
            continue;
        }
        if node.schema.is_none() {
            found.push(unknown_kind_error(node));
            continue;
        }
        let decision = {
            let lookup = |reference: &Reference| resolve_reference(input, table, &decisions, reference);
            decide::resource(node, &lookup)
        };
        match decision {
            Ok(decision) => {
                let decision = decide::complete_abandoned(node, decision, input.state);
                let decision = decide::update_if_secret_reissued(node, decision, &secrets);
                let decision = hooks::decide(node, decision);
                let decision = decide::replace_if_requested(node, decision, &input.options.replace);
                if matches!(decision.action(), Some(Action::Create | Action::Replace)) {
                    secrets.extend(decide::issued_secrets(node).map(|name| (name, node.address)));
                }
                decisions[*number as usize] = decision.shrunk();
            }
            Err(diagnostic) => failures.report(node, rename_error(input, node).unwrap_or(diagnostic), found),
        }
        check_outputs(input, table, &decisions, node, found);
    }
    exclusive::check(table, found);
    let all_absent = |until: &[Address]| are_all_absent(input, table, until);
    let objects = desired_addresses(table);
    for (number, node) in table.nodes.iter().enumerate().filter(|(_, node)| node.desired.is_none()) {
        let desired_address =
            |object: &Found| objects.get(&(node.driver(), node.kind(), object.id.as_str())).copied().cloned();
        match decide::undesired(node, None, &all_absent, &desired_address) {
            Ok(decision) => decisions[number] = decision,
            Err(diagnostic) => failures.report(node, diagnostic, found),
        }
    }
    failures.merge_duplicates(found);
    decisions
}

/// Returns a more specific diagnostic if a conflicting object is honey's own and only its name, or the project name in
/// its ownership labels, has changed.
fn rename_error(input: &Input<'_>, node: &Node<'_>) -> Option<Diagnostic> {
    let Some(Observation::Found(found)) = node.observation else { return None };
    if found.ownership == Ownership::Foreign && node.record.is_some_and(|record| record.id == found.id) {
        let text = format!("{} is in the state, but its ownership labels name another project", node.address);
        let help = "if `project.name` was changed, change it back: honey finds existing resources by it; a second project \
         needs its own state: set `directory` under [state]";
        return Some(Diagnostic::error(codes::FOREIGN_OBJECT, text).with_help(help));
    }
    let is_same_object = |(address, record): &(&Address, &Record)| {
        *address != node.address
            && (record.driver.as_str(), record.kind.as_str()) == (node.driver(), node.kind())
            && record.id == found.id
    };
    let (address, _) = input.state.resources.iter().find(is_same_object)?;
    let text = format!("{} is the object that honey created as {address}", node.address);
    let (was, is) = (address.scope(), node.address.scope());
    let help = if was == is {
        let name = address.name();
        format!("restore its name `{name}`; or remove it, run `honey apply`, and add it under the new name")
    } else {
        format!(
            "if `{was}` was renamed to `{is}`, restore the old name; otherwise configure other machines for `{is}`"
        )
    };
    Some(Diagnostic::error(codes::FOREIGN_OBJECT, text).at(node.origin()).with_help(help))
}

fn decide_destroy(input: &Input<'_>, table: &Table<'_>, found: &mut Vec<Diagnostic>) -> Vec<Decision> {
    let all_absent = |until: &[Address]| are_all_absent(input, table, until);
    let mut failures = Failures::default();
    let mut decisions = Vec::with_capacity(table.nodes.len());
    for node in &table.nodes {
        match decide::undesired(node, Some(&input.options.instance), &all_absent, &|_| None) {
            Ok(decision) => decisions.push(decision),
            Err(diagnostic) => {
                failures.report(node, diagnostic, found);
                decisions.push(Decision::Ignore);
            }
        }
    }
    failures.merge_duplicates(found);
    decisions
}

/// Returns whether all resources through which the object could exist are absent.
fn are_all_absent(input: &Input<'_>, table: &Table<'_>, until: &[Address]) -> bool {
    let absent = |address: &Address| match input.observed.resources.get(address) {
        Some(Observation::Absent) => true,
        Some(_) => false,
        None => !table.index.contains_key(address) && !input.state.resources.contains_key(address),
    };
    !until.is_empty() && until.iter().all(absent)
}

/// Resolves a reference, given the decisions made so far.
fn resolve_reference<'a>(
    input: &Input<'a>,
    table: &Table<'a>,
    decisions: &[Decision],
    reference: &Reference,
) -> Resolution<'a> {
    let outputs = input.observed.found(&reference.address).map(|found| &found.outputs);
    let outputs = match table.index.get(&reference.address) {
        Some(number) => match &decisions[*number as usize] {
            Decision::Act { action: Action::Create | Action::Replace, .. } => return Resolution::Pending,
            Decision::Act { changes, .. }
                if affects_output(table.node(*number).schema, changes, &reference.pointer) =>
            {
                return Resolution::Pending;
            }
            _ => outputs,
        },
        None => {
            outputs.or_else(|| input.state.resources.get(&reference.address).map(|record| &record.outputs))
        }
    };
    match outputs.and_then(|outputs| outputs.pointer(&reference.pointer)) {
        Some(value) => Resolution::Known(value),
        None => Resolution::Missing,
    }
}

/// Returns whether the output at `pointer` depends on a changed field, so that its observed value will be stale. An
/// output depends on the field that its schema names in `follows`, or else on the field of the same name. A change made
/// while powered off does not affect how the machine is reached.
fn affects_output(schema: Option<&KindSchema>, changes: &[FieldChange], pointer: &str) -> bool {
    let stays = |change: &FieldChange| schema.is_some_and(|schema| change.requires_power_off(schema));
    let output = pointer.split('/').nth(1).unwrap_or_default();
    let named = schema.and_then(|schema| schema.outputs["properties"][output]["follows"].as_str());
    let field = named.unwrap_or(output);
    changes.iter().any(|change| if pointer.is_empty() { !stays(change) } else { change.field() == field })
}

fn check_outputs<'a>(
    input: &Input<'a>,
    table: &Table<'a>,
    decisions: &[Decision],
    node: &Node<'_>,
    found: &mut Vec<Diagnostic>,
) {
    let Some(desired) = node.desired else { return };
    visit_references(&desired.desired, &mut |reference| {
        let number = table.index.get(&reference.address);
        // After an operation or a failed read, the output may still appear if the kind defines it.
        let settled = number.is_none_or(|number| matches!(decisions[*number as usize], Decision::Keep));
        let known = number.is_some()
            || input.state.resources.contains_key(&reference.address)
            || input.observed.found(&reference.address).is_some();
        let name = reference.pointer.split('/').nth(1);
        let named = number.and_then(|number| table.node(*number).schema?.output_names());
        let never = named.as_ref().zip(name).is_some_and(|(named, name)| !named.contains(&name));
        if never
            || settled
                && known
                && matches!(resolve_reference(input, table, decisions, &reference), Resolution::Missing)
        {
            let summary = format!(
                "{} refers to `{}` of {}, which has no such output",
                node.address,
                reference.pointer.trim_start_matches('/'),
                reference.address
            );
            let mut diagnostic = Diagnostic::error(codes::UNKNOWN_OUTPUT, summary).at(node.origin());
            if let Some(named) = named.filter(|named| !named.is_empty()) {
                diagnostic = diagnostic.with_help(format!("available outputs: {}", named.join(", ")));
            }
            found.push(diagnostic);
        }
    });
}

fn unknown_kind_error(node: &Node<'_>) -> Diagnostic {
    let summary = format!("{}: `{}` has no kind `{}`", node.address, node.driver(), node.kind());
    Diagnostic::error(codes::UNKNOWN_KIND, summary).at(node.origin())
}

/// Returns, for each node, the dependents that must be deleted before it.
fn delete_order(table: &Table<'_>, decisions: &[Decision]) -> Edges {
    let is_removed =
        |number: u32| matches!(decisions[number as usize].action(), Some(Action::Delete | Action::Forget));
    let mut pairs = Vec::new();
    for number in (0..node_id(table.nodes.len())).filter(|number| is_removed(*number)) {
        for dependency in &table.dependencies[number as usize] {
            if let Some(needed) = table.index.get(dependency).filter(|needed| is_removed(**needed)) {
                pairs.push((*needed, number));
            }
        }
    }
    Edges::new(table.nodes.len(), pairs)
}

/// Warns about resources in other scopes that depend on something that a destroy removes.
fn warn_about_dependents(
    input: &Input<'_>,
    table: &Table<'_>,
    decisions: &[Decision],
    found: &mut Vec<Diagnostic>,
) {
    for (address, record) in
        input.state.resources.iter().filter(|(address, _)| !table.index.contains_key(*address))
    {
        let removed = record.dependencies.iter().find(|needed| {
            table
                .index
                .get(*needed)
                .is_some_and(|number| decisions[*number as usize].action() == Some(Action::Delete))
        });
        if let Some(removed) = removed {
            found.push(Diagnostic::warning(
                codes::DEPENDS_ON_DELETED,
                format!("{address} is kept but depends on {removed}, which will be deleted"),
            ));
        }
    }
}

fn assemble(
    input: &Input<'_>,
    table: &Table<'_>,
    mut decisions: Vec<Decision>,
    sequence: Sequence,
    found: Vec<Diagnostic>,
) -> Plan {
    let unchanged = table
        .nodes
        .iter()
        .zip(&decisions)
        .filter(|(_, decision)| matches!(decision, Decision::Keep))
        .map(|(node, _)| node.address.clone())
        .collect();
    let reordered = reordered(input, table, &decisions);
    let mut operations = Vec::with_capacity(sequence.order.len());
    for number in &sequence.order {
        let decision = std::mem::replace(&mut decisions[*number as usize], Decision::Ignore);
        if let Decision::Act { action, changes, reasons } = decision {
            let after = sequence
                .before
                .neighbours(*number)
                .iter()
                .map(|end| table.node(*end).address.clone())
                .collect();
            let mut operation = operation(input, table, *number, action);
            operation.changes = changes;
            operation.reasons = reasons;
            operation.after = after;
            operation.wave = sequence.waves[*number as usize];
            operations.push(operation);
        }
    }
    let observed = input.observed.resources.iter();
    let world = observed
        .map(|(address, observation)| (address.clone(), crate::stale::fingerprint(observation)))
        .collect();
    Plan {
        version: PLAN_VERSION,
        honey: input.options.honey_version.clone(),
        purpose: input.options.purpose,
        instance: input.options.instance.clone(),
        configuration: input.desired.configuration.clone().unwrap_or_else(|| Digest::from_bytes(b"")),
        lineage: input.state.lineage.clone(),
        serial: input.state.serial,
        active: input.state.active.clone(),
        operations,
        unchanged,
        reordered,
        world,
        diagnostics: found,
        ahead_of_active: false,
        as_standby: false,
        images: BTreeMap::new(),
        wanted: None,
        machine: None,
        agent: None,
        rollback: None,
        rotates: None,
        revision: None,
        message: None,
        overrides: crate::Overrides::default(),
        only: input.options.only.as_ref().map(|part| PartialScope {
            names: part.selection().clone(),
            not_observed: count_unobserved(input, table),
        }),
    }
}

/// Counts the resources that a full plan would observe and this plan does not.
fn count_unobserved(input: &Input<'_>, table: &Table<'_>) -> usize {
    let in_scope = |address: &Address| input.desired.scopes.iter().any(|scope| scope == address.scope());
    let recorded = input.state.resources.keys();
    let recorded =
        recorded.filter(|address| in_scope(address) && !input.desired.resources.contains_key(*address));
    input
        .desired
        .resources
        .keys()
        .chain(recorded)
        .filter(|address| !table.index.contains_key(address))
        .count()
}

fn operation(input: &Input<'_>, table: &Table<'_>, number: u32, action: Action) -> Operation {
    let node = table.node(number);
    let found = input.observed.found(node.address);
    let removing = matches!(action, Action::Delete | Action::Forget);
    let desired = node.desired.filter(|_| !removing);
    let record = node.record;
    let creating = action == Action::Create;
    let id = found.map(|found| &found.id).or(record.filter(|_| !creating).map(|record| &record.id)).cloned();
    let prior =
        found.map(|found| &found.attributes).or(record.filter(|_| removing).map(|record| &record.attributes));
    Operation {
        address: node.address.clone(),
        kind: node.kind().to_owned(),
        driver: node.driver().to_owned(),
        action,
        id,
        prior: prior.cloned(),
        desired: desired.map(|desired| desired.desired.clone()),
        schema_version: match (desired, node.schema, record) {
            (None, _, Some(record)) => record.schema_version,
            (_, Some(schema), _) => schema.version,
            (_, None, _) => 0,
        },
        changes: Vec::new(),
        reasons: Vec::new(),
        after: Vec::new(),
        dependencies: table.dependencies[number as usize].clone(),
        wave: 0,
        protect: desired
            .map_or(record.is_some_and(|record| record.protect), |desired| desired.lifecycle.protect),
        adopted: node.record.is_some_and(|record| record.adopted),
        keep: desired.map_or(record.is_some_and(|record| record.keep), |desired| desired.lifecycle.keep),
    }
}
