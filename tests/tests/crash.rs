//! Honey is killed at durable writes of a cutover and of a build, and goes on as an operator would. Each run takes another
//! sample of them; `cargo xtask crash` takes every one.

use std::path::PathBuf;

use honey_tests::crash::{self, Choice, Report, Scenario};

/// Every how many kill points of a build.
const OF_A_BUILD: usize = 29;
/// The same of a cutover. Each write has four, before and after it, resumed and aborted: so one of each write is taken at
/// least, and each of the four as often.
const OF_A_CUTOVER: usize = 3;

/// The sample begins where the process's number says.
async fn prove(scenario: Scenario, every: usize) -> Report {
    let offset = usize::try_from(std::process::id()).unwrap_or_default() % every;
    let victim = PathBuf::from(env!("CARGO_BIN_EXE_crash-victim"));
    let choice = Choice { victim, every, offset, seeds: 1, parallel: 2 };
    let report = crash::run(scenario, &choice).await.unwrap_or_else(|failure| panic!("{failure}"));
    assert!(report.holds(), "{report:#?}");
    report
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cutover_killed_at_any_write_is_resumed_or_aborted() {
    let report = prove(Scenario::Cutover, OF_A_CUTOVER).await;
    // Two saves of the state and a journal of six steps, each with its beginning and end.
    assert!(report.points * OF_A_CUTOVER > 4 * 12, "{} kill points leave writes out", report.points);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_build_killed_at_a_write_is_resumed_to_the_same_objects() {
    let report = prove(Scenario::Build, OF_A_BUILD).await;
    assert!(report.points > 5, "{} kill points are no sample", report.points);
}
