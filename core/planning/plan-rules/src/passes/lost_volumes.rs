//! Reports the local volumes that are lost with a machine. A machine that was deleted outside honey, or that the
//! operator names, is re-created under the same name, so its pods restart with empty volumes. A server or agent is
//! removed only if the operator names it, after being shown what is lost.

use honey_desired::spec::is_k3s;
use honey_k8s_objects::volume;
use honey_model::{Desired, Found, MACHINE, Observation, Observed, Record, State, text::format_list};
use honey_plan::{Action, Operation, Reason};
use serde_json::{Value, json};

use super::power_off::node_record;
use crate::facts::{Facts, Query};

/// Describes what is lost with the last server.
const LAST_SERVER: &str = "its cluster was lost with it: volumes start empty, and objects that existed only there are not re-created";

/// Records which volumes are held by nodes that were removed from the configuration. Queries the cluster only if there
/// are such nodes; if it is unreachable, they still count as holding data.
pub fn record_node_data(
    facts: &Facts,
    instance: &str,
    desired: &Desired,
    observed: &mut Observed,
    state: &State,
) -> Result<(), Query> {
    let mut leaving: Vec<&mut Found> = Vec::new();
    for (address, observation) in &mut observed.resources {
        let is_node = state.resources.get(address).is_some_and(|record| is_k3s(&record.kind));
        if let Observation::Found(found) = observation
            && is_node
            && address.scope() == instance
            && !desired.resources.contains_key(address)
        {
            leaving.push(found);
        }
    }
    if leaving.is_empty() {
        return Ok(());
    }
    let volumes = facts.volumes()?.as_deref();
    for found in leaving {
        let Some(volumes) = volumes else {
            found
                .data
                .get_or_insert_with(|| "the files of any volumes, which the cluster cannot list".to_owned());
            continue;
        };
        let claims = found.outputs["node_name"].as_str().map(|node| claims_on(volumes, node));
        if let Some(claims) = claims.filter(|claims| !claims.is_empty()) {
            found.data = Some(format!("the files of volumes ({})", format_list(&claims, 5)));
        }
    }
    Ok(())
}

/// Adds the lost volumes to the operations that re-create machines. Queries the cluster only if one of them was a node
/// and the cluster still exists.
pub fn explain(
    facts: &Facts,
    operations: &mut [Operation],
    state: &State,
    is_cluster_lost: bool,
) -> Result<(), Query> {
    let mut lost = Vec::new();
    for operation in operations.iter_mut().filter(|operation| is_recreated(operation)) {
        if let Some(node) = node_record(state, &operation.address).and_then(Record::node_name) {
            lost.push((operation, node));
        }
    }
    if lost.is_empty() {
        return Ok(());
    }
    let volumes = match is_cluster_lost {
        true => None,
        false => facts.volumes()?.as_deref(),
    };
    for (operation, node) in lost {
        let what = match volumes {
            Some(volumes) => {
                let claims = claims_on(volumes, node);
                if claims.is_empty() {
                    continue;
                }
                format!(
                    "these volumes were stored only on its disk and start empty: {}",
                    format_list(&claims, 5)
                )
            }
            None if is_cluster_lost => LAST_SERVER.to_owned(),
            None => "volumes that were stored only on its disk start empty".to_owned(),
        };
        operation.reasons.push(Reason::DataLost { what: Some(what) });
    }
    Ok(())
}

/// Returns whether the operation re-creates a machine. Excludes `honey node replace`, which has already confirmed the
/// loss.
fn is_recreated(operation: &Operation) -> bool {
    let has = |predicate: fn(&Reason) -> bool| operation.reasons.iter().any(predicate);
    operation.kind == MACHINE
        && match operation.action {
            Action::Create => has(|reason| matches!(reason, Reason::Gone { .. })),
            Action::Replace => !has(|reason| *reason == Reason::Requested),
            _ => false,
        }
}

/// Returns the claims whose data is only on this node's disk.
fn claims_on(volumes: &[Value], node: &str) -> Vec<String> {
    let node = json!({ "metadata": { "labels": { "kubernetes.io/hostname": node } } });
    let here = volumes.iter().filter(|volume| volume::is_on_disk_of(volume, &node));
    here.filter_map(volume::claim).collect()
}
