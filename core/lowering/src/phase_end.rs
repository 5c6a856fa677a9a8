//! What the objects of a phase wait for: those of the phase before. With hundreds in both, each naming each would make plans,
//! journals and states grow with the square of a stack.

use honey_model::{Address, Desired, Resource};

/// Up to so many are all named: one that fails then holds up none of its own phase.
const ALL_NAMED: usize = 32;

/// Has one of the many `objects` of a phase wait for the others, and leaves only that one: whoever waits for it waits for all.
///
/// It is the last by address. Records keep what they waited for when they were applied, so this way those of different runs
/// never wait for each other. Nothing changes where one of them has pods or takes time: it may need that last one to get ready.
pub(super) fn narrow(desired: &mut Desired, objects: &mut Vec<Address>) {
    let Some(last) = objects.iter().max().filter(|_| objects.len() > ALL_NAMED).cloned() else { return };
    let is_plain = |one: &Resource| {
        let has_pods =
            ["template", "jobTemplate"].iter().any(|field| !one.desired["object"]["spec"][field].is_null());
        one.desired["wait"] != true && !has_pods
    };
    let may_be = objects.iter().all(|address| desired.resources.get(address).is_some_and(is_plain))
        && !desired.resources.values().any(|one| one.after.contains(&last));
    if let Some(waiting) = desired.resources.get_mut(&last).filter(|_| may_be) {
        waiting.after.extend(objects.drain(..).filter(|other| *other != last));
        objects.push(last);
    }
}
