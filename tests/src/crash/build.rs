//! A build from nothing, and a standby beside a running instance: killed at
//! every durable write, each in a lab of its own.

use std::sync::Arc;

use futures::future::try_join_all;

use super::{
    After, Choice, Ledger, Point, Report, Scenario, Verdict,
    lab::{CrashLab, Ended, Living},
    points,
};
use crate::{Failure, kill_point::Side};

/// The instance that is built first and active.
const ACTIVE: &str = "hetzner";

/// What all points of one seed share.
struct Proof {
    scenario: Scenario,
    choice: Choice,
    seed: u64,
    /// What exists after a run that nobody killed.
    expected: Living,
}

impl Proof {
    fn instance(&self) -> &'static str {
        if self.scenario == Scenario::Standby { "ovh" } else { ACTIVE }
    }

    async fn lab(&self) -> Result<CrashLab, Failure> {
        let lab = CrashLab::new(&self.choice.victim, self.seed).await?;
        if self.scenario == Scenario::Standby {
            lab.done("apply", ACTIVE).await?;
        }
        Ok(lab)
    }

    async fn point(&self, point: Point) -> Result<Verdict, Failure> {
        let lab = self.lab().await?;
        let (outcome, unreached) = match lab.victim("apply", self.instance(), Some(point)).await? {
            Ended::Killed => (lab.done("resume", self.instance()).await?, false),
            Ended::Done(outcome) => (outcome, true),
        };
        let mut verdict = lab.judge(&outcome, ACTIVE).await?;
        verdict.unreached = unreached;
        let living = lab.living();
        if living != self.expected {
            let only = |one: &Living, other: &Living| {
                one.iter()
                    .filter(|entry| !other.iter().any(|known| known == *entry))
                    .map(|entry| format!("{entry:?}"))
                    .collect::<Vec<_>>()
            };
            verdict.problems.push(format!(
                "other objects than without a crash: too many {:?}, missing {:?}",
                only(&living, &self.expected),
                only(&self.expected, &living)
            ));
        }
        Ok(verdict)
    }
}

pub(super) async fn run(
    scenario: Scenario,
    choice: &Choice,
    seed: u64,
    report: &mut Report,
) -> Result<(), Failure> {
    let mut proof = Proof { scenario, choice: choice.clone(), seed, expected: Living::new() };
    let lab = proof.lab().await?;
    let outcome = lab.done("apply", proof.instance()).await?;
    let whole = lab.judge(&outcome, ACTIVE).await?;
    if !whole.problems.is_empty() {
        return Err(format!("without any crash: {}", whole.problems.join("; ")).into());
    }
    proof.expected = lab.living();
    drop(lab);
    let writes = usize::try_from(outcome["written"].as_u64().unwrap_or_default())?;
    let ledger =
        Ledger::new(points(choice, writes, &[Side::Before, Side::After], &[After::Resume]), report, seed);
    let proof = Arc::new(proof);
    let lanes = (0..choice.parallel.max(1)).map(|_| {
        let (proof, ledger) = (proof.clone(), ledger.clone());
        tokio::spawn(async move {
            while let Some(point) = ledger.next().await {
                ledger.record(point, proof.point(point).await).await;
            }
        })
    });
    try_join_all(lanes).await?;
    ledger.close(report).await;
    Ok(())
}
