//! Adds the objects that implement `[backup]` to the stack. Pure.

use honey_config::{Config, schema::Stack};
use honey_desired::{Placeholders, insert_placeholders};
use honey_model::Diagnostic;
use honey_stack::RenderedObject;

use super::components::PhasedObjects;

/// The last phase. A backup needs its volume, and nothing needs a backup.
const PHASE: &str = "backups";

/// Adds the objects, and returns the placeholders in them.
pub(super) fn add(
    config: &Config,
    stack: &Stack,
    ordered: &mut PhasedObjects,
    instance: &str,
) -> Result<Placeholders, Vec<Diagnostic>> {
    let Some(backup) = &config.backup else { return Ok(Placeholders::new()) };
    let mut environment = honey_backup::settings(backup);
    let placeholders = insert_placeholders(&mut environment);
    let added = honey_backup::add_to_stack(
        &mut ordered.objects,
        backup,
        &environment,
        &stack.disposable_volumes,
        instance,
    )?;
    ordered.phases.push(PHASE.to_owned());
    let entry = |object| RenderedObject {
        phase: PHASE.to_owned(),
        component: Some("builtin:backup".to_owned()),
        ..RenderedObject::new("honey.toml", object)
    };
    ordered.objects.extend(added.into_iter().map(entry));
    Ok(placeholders)
}
