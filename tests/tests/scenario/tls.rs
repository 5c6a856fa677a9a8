//! The certificate for the public names, and the edge that asks for it.

use honey_tests::scene::Scene;

/// How the edge talks to the servers.
fn mode(scene: &Scene) -> String {
    let path = format!("/client/v4/zones/{}/settings/ssl", scene.zone());
    scene.vendor("cloudflare", "GET", &path, None)["result"]["value"].as_str().unwrap().to_owned()
}

#[test]
fn the_edge_asks_for_certificates_once_every_server_has_one() {
    let scene = Scene::start();
    let configuration = scene.read("honey.toml");
    scene.write("honey.toml", format!("{configuration}\n[tls]\nedge-certificate = true\nstrict = true\n"));
    assert_eq!(mode(&scene), "flexible");
    scene.honey(&["apply", "--yes"]).done();
    assert_eq!(mode(&scene), "strict");
    scene.is_settled();
    assert!(!scene.read(".honey/state.json").contains("PRIVATE KEY"));

    scene.edit(r#"names = ["@", "#, r#"names = ["@", "www", "#);
    let plan = scene.honey(&["plan", "--json"]).done().json();
    let mut operations = plan["operations"].as_array().unwrap().iter();
    let certificate = operations.find(|one| one["address"] == "shared/certificate/public-names").unwrap();
    assert_eq!(certificate["action"], "update");
    assert!(certificate["changes"][0]["before"].as_str().unwrap().starts_with("for "), "{certificate:#}");
    scene.honey(&["apply", "--yes"]).done();
    scene.is_settled();

    // A standby has it before the names come.
    scene.honey(&["apply", "--provider", "ovh", "--yes"]).done();
    scene.honey(&["cutover", "--to", "ovh", "--yes"]).done();
    scene.is_settled();
    assert_eq!(mode(&scene), "strict");

    scene.write("honey.toml", configuration);
    let refused = scene.honey(&["plan"]);
    assert!(refused.code != 0 && refused.stderr.contains("HNY0677"), "{}", refused.transcript());
}
