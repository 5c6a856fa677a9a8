//! Computes the dependencies between operations and their overall order.

use std::{collections::BTreeSet, rc::Rc};

use honey_model::{Address, CreateFirst};

use crate::{
    Action,
    decide::Decision,
    edges::{Edges, node_id},
    graph::{topological_order, waves},
    table::Table,
};

/// The operations of a plan in order, by node number.
pub(crate) struct Sequence {
    pub(crate) order: Vec<u32>,
    pub(crate) before: Edges,
    pub(crate) waves: Vec<u32>,
}

/// Orders the operations. `sorted` is a topological order of the desired resources.
pub(crate) fn sequence(
    table: &Table<'_>,
    decisions: &[Decision],
    sorted: &[u32],
    create_first: &[CreateFirst],
) -> Sequence {
    let dependency_edges = dependency_pairs(table, decisions, sorted);
    let successor_edges = successor_pairs(table, decisions);
    let deletion_edges = deletion_pairs(table, decisions, &successor_edges);
    let optional_edges = replacement_pairs(table, decisions, create_first);
    let nodes = table.nodes.len();
    let needed: Vec<(u32, u32)> = dependency_edges.into_iter().chain(successor_edges).collect();
    // The last group is optional: a replacement waits for the deletion of its dependents, unless that creates a cycle.
    let all = needed.iter().chain(&deletion_edges).chain(&optional_edges).copied().collect();
    let edges = Edges::new(nodes, all);
    let (mut before, mut sorted) = match topological_order(&edges) {
        Ok(sorted) => (edges, sorted),
        Err(_) => break_cycles(nodes, &needed, deletion_edges)
            .unwrap_or_else(|| (Edges::new(nodes, Vec::new()), sorted.to_vec())),
    };
    for one in create_first {
        (before, sorted) = apply_create_first(table, decisions, one, before, sorted);
    }
    let waves = waves(&before, &sorted);
    let mut order: Vec<u32> =
        (0..node_id(nodes)).filter(|node| decisions[*node as usize].action().is_some()).collect();
    order.sort_by_key(|node| (waves[*node as usize], *node));
    Sequence { order, before, waves }
}

/// Makes the deletions in `one.old` wait for the operations in `one.new`, except those that themselves wait for one of
/// the deletions.
fn apply_create_first(
    table: &Table<'_>,
    decisions: &[Decision],
    one: &CreateFirst,
    before: Edges,
    sorted: Vec<u32>,
) -> (Edges, Vec<u32>) {
    let numbers = |addresses: &[Address]| -> Vec<u32> {
        addresses.iter().filter_map(|address| table.index.get(address).copied()).collect()
    };
    let is_deleted = |node: &u32| decisions[*node as usize].action() == Some(Action::Delete);
    let deletions: Vec<u32> = numbers(&one.old).into_iter().filter(is_deleted).collect();
    if deletions.is_empty() {
        return (before, sorted);
    }
    // Mark those deletions and everything that waits for them.
    let mut late = vec![false; table.nodes.len()];
    for node in &deletions {
        late[*node as usize] = true;
    }
    for node in &sorted {
        if before.neighbours(*node).iter().any(|end| late[*end as usize]) {
            late[*node as usize] = true;
        }
    }
    let can_run_first = |node: &u32| decisions[*node as usize].action().is_some() && !late[*node as usize];
    let new: Vec<u32> = numbers(&one.new).into_iter().filter(can_run_first).collect();
    let mut pairs: Vec<(u32, u32)> =
        deletions.iter().flat_map(|old| new.iter().map(move |end| (*old, *end))).collect();
    let known = (0..node_id(before.node_count()))
        .flat_map(|node| before.neighbours(node).iter().map(move |end| (node, *end)));
    pairs.extend(known);
    let edges = Edges::new(table.nodes.len(), pairs);
    match topological_order(&edges) {
        Ok(sorted) => (edges, sorted),
        Err(_) => (before, sorted),
    }
}

/// Breaks cycles caused by dependencies recorded at different times, which must never make a deletion impossible.
/// Deletions in a cycle stop waiting for each other; all others keep their order.
fn break_cycles(
    nodes: usize,
    needed: &[(u32, u32)],
    mut deletion_edges: Vec<(u32, u32)>,
) -> Option<(Edges, Vec<u32>)> {
    loop {
        let before = Edges::new(nodes, needed.iter().chain(&deletion_edges).copied().collect());
        let cycle = match topological_order(&before) {
            Ok(sorted) => return Some((before, sorted)),
            Err(cycle) => cycle,
        };
        let known = deletion_edges.len();
        deletion_edges.retain(|(node, end)| !(cycle.contains(node) && cycle.contains(end)));
        if deletion_edges.len() == known {
            return None;
        }
    }
}

fn is_removal(decision: &Decision) -> bool {
    matches!(decision.action(), Some(Action::Delete | Action::Forget))
}

/// Returns edges that make a desired resource's operation wait for those of its dependencies, including through
/// unchanged resources.
fn dependency_pairs(table: &Table<'_>, decisions: &[Decision], sorted: &[u32]) -> Vec<(u32, u32)> {
    let mut pairs = Vec::new();
    let nothing: Rc<[u32]> = Rc::from([]);
    let mut reached: Vec<Rc<[u32]>> = vec![Rc::clone(&nothing); table.nodes.len()];
    for node in sorted {
        if table.node(*node).desired.is_none() || is_removal(&decisions[*node as usize]) {
            continue;
        }
        let acts = decisions[*node as usize].action().is_some();
        let needed = table.before.neighbours(*node);
        if acts {
            for end in needed {
                pairs.extend(reached[*end as usize].iter().map(|end| (*node, *end)));
            }
            reached[*node as usize] = Rc::from([*node]);
            continue;
        }
        let mut busy = needed.iter().map(|end| &reached[*end as usize]).filter(|set| !set.is_empty());
        reached[*node as usize] = match (busy.next(), busy.next()) {
            (None, _) => Rc::clone(&nothing),
            (Some(only), None) => Rc::clone(only),
            (Some(_), Some(_)) => {
                let mut all: Vec<u32> =
                    needed.iter().flat_map(|end| reached[*end as usize].iter().copied()).collect();
                all.sort_unstable();
                all.dedup();
                all.into()
            }
        };
    }
    pairs
}

/// Returns edges that make a successor wait for the deletion of the resource that it replaces.
fn successor_pairs(table: &Table<'_>, decisions: &[Decision]) -> Vec<(u32, u32)> {
    let mut pairs = Vec::new();
    for (number, node) in table.nodes.iter().enumerate() {
        let acts = decisions[number].action().is_some() && !is_removal(&decisions[number]);
        for address in node.desired.filter(|_| acts).map_or(&[][..], |desired| desired.instead_of.as_slice())
        {
            let other = table.index.get(address).filter(|other| is_removal(&decisions[**other as usize]));
            pairs.extend(other.map(|other| (node_id(number), *other)));
        }
    }
    pairs
}

/// Returns edges that make a deletion wait for its dependents' deletions. It also waits for the operations of desired
/// resources that stop depending on it, unless a successor is waiting to replace it.
fn deletion_pairs(
    table: &Table<'_>,
    decisions: &[Decision],
    successor_edges: &[(u32, u32)],
) -> Vec<(u32, u32)> {
    let first: BTreeSet<u32> = successor_edges.iter().map(|(_, earlier)| *earlier).collect();
    let mut pairs = Vec::new();
    for (number, decision) in decisions.iter().enumerate().filter(|(_, decision)| decision.action().is_some())
    {
        // A hook follows its whole release, which may not become ready until the old object is deleted.
        if table.nodes[number].desired.is_some_and(|one| one.lifecycle.run.is_forced()) {
            continue;
        }
        let recorded = table.nodes[number].record.map_or(&[][..], |record| record.dependencies.as_slice());
        let needed = if is_removal(decision) { table.dependencies[number].as_slice() } else { recorded };
        for address in needed {
            if let Some(other) =
                table.index.get(address).filter(|other| is_removal(&decisions[**other as usize]))
                && (is_removal(decision) || !first.contains(other))
            {
                pairs.push((*other, node_id(number)));
            }
        }
    }
    pairs
}

/// Returns edges that make a replacement wait for its dependents' deletions, unless `create_first` orders those after
/// it.
fn replacement_pairs(
    table: &Table<'_>,
    decisions: &[Decision],
    create_first: &[CreateFirst],
) -> Vec<(u32, u32)> {
    let goes_after = |old: &Address, new: &Address| {
        create_first.iter().any(|one| one.old.contains(old) && one.new.contains(new))
    };
    let mut pairs = Vec::new();
    for (number, _) in decisions.iter().enumerate().filter(|(_, decision)| is_removal(decision)) {
        for address in &table.dependencies[number] {
            if let Some(other) = table.index.get(address)
                && decisions[*other as usize].action() == Some(Action::Replace)
                && !goes_after(table.nodes[number].address, address)
            {
                pairs.push((*other, node_id(number)));
            }
        }
    }
    pairs
}
