//! Whether a plan would do what the steps of a life do: an update where it
//! updates, and a replacement where it replaces, with the field that forces it
//! and the reason that people read.

use std::collections::BTreeSet;

use honey_plan::{FieldChange, differences};
use serde::Serialize;

use crate::{
    Failure,
    harness::{Harness, Setup, Workshop},
    scenario::{Act, Scenario, ScenarioStep},
    subject::Subject,
};

/// Why an object is replaced.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Reason {
    /// The scenario.
    pub scenario: &'static str,
    /// The step.
    pub step: &'static str,
    /// The field that forces it.
    pub field: String,
    /// The plugin's message.
    pub why: String,
}

/// What the plans of all steps would say.
#[derive(Debug, Default)]
pub struct Reasons {
    /// Of every replacement.
    pub replacements: Vec<Reason>,
    /// Steps that a plan would not take.
    pub problems: Vec<String>,
}

/// Looks at every change of a plugin's scenarios as a plan does, right before it.
pub async fn run(workshop: &Workshop, subject: &'static Subject) -> Result<Reasons, Failure> {
    let mut all = Reasons::default();
    let mut replaced = BTreeSet::new();
    for scenario in (subject.scenarios)() {
        one(workshop, subject, &scenario, &mut all, &mut replaced).await?;
    }
    let harness = Harness::start(workshop, subject, Setup::default()).await?;
    for schema in harness.schemas() {
        let fixed = schema.fields.values().any(|field| field.immutable.is_some());
        if fixed && !replaced.contains(schema.kind.as_str()) {
            all.problems.push(format!(
                "no scenario replaces a {}, though some of its fields are immutable",
                schema.kind
            ));
        }
    }
    Ok(all)
}

async fn one(
    workshop: &Workshop,
    subject: &'static Subject,
    scenario: &Scenario,
    all: &mut Reasons,
    replaced: &mut BTreeSet<&'static str>,
) -> Result<(), Failure> {
    let mut harness = Harness::for_scenario(workshop, subject, Setup::default(), scenario).await?;
    for step in &scenario.steps {
        if matches!(step.act, Act::Update | Act::Replace) {
            let place = format!("{}: {}", scenario.name, step.name);
            match planned(&harness, step).await {
                Err(why) => all.problems.push(format!("{place}: {why}")),
                Ok(forcing) => {
                    let paths: Vec<&str> = forcing.iter().map(|change| change.path.as_str()).collect();
                    match (step.act == Act::Replace, paths.is_empty()) {
                        (true, true) => all.problems.push(format!("{place}: a plan would not replace it")),
                        (false, false) => {
                            all.problems
                                .push(format!("{place}: a plan would replace it for {}", paths.join(", ")));
                        }
                        _ => {}
                    }
                    if step.act == Act::Replace {
                        replaced.insert(step.kind);
                    }
                    all.replacements.extend(forcing.into_iter().map(|change| Reason {
                        scenario: scenario.name,
                        step: step.name,
                        field: change.path,
                        why: change.replaces.unwrap_or_default(),
                    }));
                }
            }
        }
        harness.run(step).await;
    }
    Ok(())
}

/// The changes of a step that force a replacement, each with a reason.
async fn planned(harness: &Harness, step: &ScenarioStep) -> Result<Vec<FieldChange>, String> {
    let (desired, found) =
        harness.compared(step).await.map_err(|fault| format!("not to be planned: {fault}"))?;
    let (Some(found), Some(schema)) = (found, harness.schema(step.kind)) else {
        return Err("nothing is found that could be changed".to_owned());
    };
    let forcing: Vec<FieldChange> = differences(schema, &desired, &found)
        .into_iter()
        .filter(|change| change.replaces.is_some())
        .collect();
    match forcing.iter().find(|change| change.replaces.as_deref().is_some_and(|why| why.trim().is_empty())) {
        Some(change) => Err(format!("no reason is given for {}", change.path)),
        None => Ok(forcing),
    }
}
