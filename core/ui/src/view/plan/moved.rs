//! Why a saved plan is refused, as people read it.

use honey_model::{Diagnostic, codes};
use honey_plan::{Moved, Movement};

/// The error for one thing that is not as it was when the plan was made.
pub fn moved(thing: &Moved) -> Diagnostic {
    let text =
        format!("infrastructure has changed since the plan: {}: {}", thing.address, describe(&thing.what));
    Diagnostic::error(codes::CHANGED_SINCE_PLAN, text).with_help("make a new plan")
}

fn describe(movement: &Movement) -> String {
    match movement {
        Movement::NotRead => "it was not read".to_owned(),
        Movement::Gone => "it is gone".to_owned(),
        Movement::Deferred => "it cannot be read any more".to_owned(),
        Movement::Failed(fault) => format!("it could not be read: {fault}"),
        Movement::Appeared => "it exists now".to_owned(),
        Movement::Readable => "it can be read now".to_owned(),
        Movement::Exchanged { id } => format!("it is another object now ({id})"),
        Movement::Changed { fields } if fields.is_empty() => "its attributes or outputs changed".to_owned(),
        Movement::Changed { fields } => format!("{} changed", fields.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use honey_plan::Movement;

    use super::describe;

    #[test]
    fn fields_are_named_where_they_are_known() {
        let fields = vec!["size".to_owned(), "ttl".to_owned()];
        assert_eq!(describe(&Movement::Changed { fields }), "size, ttl changed");
        assert_eq!(describe(&Movement::Changed { fields: Vec::new() }), "its attributes or outputs changed");
    }
}
