//! The first cluster of a project whose production runs outside of honey.

use honey_tests::scene::Scene;

#[test]
fn production_elsewhere_is_left_alone_until_it_is_moved() {
    let scene = Scene::start();
    let applied = scene.honey(&["apply", "--as-standby", "--yes"]).done();
    assert!(applied.transcript().contains("production runs outside of honey"), "{}", applied.transcript());
    assert!(scene.workers().is_empty(), "{:?}", scene.workers());
    assert!(scene.records().is_empty(), "{:?}", scene.records());
    assert_eq!(scene.lab().event_log().created("hetzner", "server"), 3);

    // It is remembered, and whoever wants more is told the way.
    scene.honey(&["plan", "--detailed-exitcode"]).done();
    scene.honey(&["apply", "--yes"]).done();
    assert!(scene.workers().is_empty());
    let refused = scene.honey(&["cutover", "--to", "hetzner", "--yes"]);
    assert!(refused.code != 0, "{}", refused.transcript());
    assert!(
        refused.transcript().contains("honey state recover --active hetzner"),
        "{}",
        refused.transcript()
    );

    scene.honey(&["state", "recover", "--active", "hetzner", "--yes"]).done();
    scene.honey(&["apply", "--yes"]).done();
    assert_eq!(scene.workers(), ["hetzner"]);
    assert!(scene.records().values().all(|values| *values == scene.addresses("hetzner")));
    let late = scene.honey(&["apply", "--as-standby", "--yes"]);
    assert!(late.code != 0 && late.transcript().contains("HNY0863"), "{}", late.transcript());
}
