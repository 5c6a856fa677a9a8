//! Secrets in a chart's values.

use std::{fs, os::unix::fs::PermissionsExt as _, process::Command};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use honey_tests::scene::Scene;
use serde_json::json;

use super::{chart_project, live, run_honey, set_values};

const SECRET: &str = r#"
{{- if lt (len .Values.password) 8 }}{{ fail (printf "%s is too short" .Values.password) }}{{ end }}
apiVersion: v1
kind: Secret
metadata: { name: login }
data:
  plain: {{ .Values.password | b64enc }}
  file: {{ dict "password" .Values.password | toJson | b64enc }}
"#;

fn project(template: &str) -> Scene {
    let scene = chart_project(&[("login.yaml", template)]);
    scene.write("honey.toml", scene.read("honey.toml") + "\n[secrets.login]\nfile = \"login\"\n");
    set_values(&scene, &json!({ "password": "${secret:login}" }));
    scene
}

fn set_password(scene: &Scene, password: &str) {
    scene.write("login", password);
    fs::set_permissions(scene.directory().join("login"), fs::Permissions::from_mode(0o600)).unwrap();
}

#[test]
fn secret_arrives_byte_for_byte_and_is_stored_nowhere_else() {
    let scene = project(SECRET);
    for password in ["canary7Qz #\"right\\", "*canary9Wm: <x>"] {
        set_password(&scene, password);
        let planned = run_honey(&scene, &["plan", "--json", "-o", "saved.plan"]).success().transcript();
        let applied = run_honey(&scene, &["apply", "--yes"]).success().transcript();
        let data = live(&scene, "", "secrets", "login")["data"].clone();
        let value = |key: &str| STANDARD.decode(data[key].as_str().unwrap()).unwrap();
        assert_eq!(value("plain"), password.as_bytes());
        assert_eq!(
            serde_json::from_slice::<serde_json::Value>(&value("file")).unwrap()["password"],
            password
        );
        run_honey(&scene, &["plan", "--detailed-exitcode"]).success();

        for needle in ["canary", data["plain"].as_str().unwrap(), data["file"].as_str().unwrap()] {
            assert!(!planned.contains(needle) && !applied.contains(needle), "{planned}{applied}");
            let mut grep = Command::new("grep");
            grep.args(["-rlF", "--exclude-dir=secrets", needle, ".honey", "saved.plan"]);
            let found = grep.current_dir(scene.directory()).output().unwrap();
            assert_eq!(found.status.code(), Some(1), "{found:?}");
        }
    }
}

#[test]
fn chart_that_rejects_or_exposes_a_secret_fails_without_quoting_it() {
    let scene = project(SECRET);
    set_password(&scene, "canary");
    let rejected = run_honey(&scene, &["plan"]).exits_with(2).transcript();
    assert!(rejected.contains("short") && !rejected.contains("canary"), "{rejected}");

    let exposed =
        "apiVersion: v1\nkind: ConfigMap\nmetadata: { name: open }\ndata: { a: {{ .Values.password }} }\n";
    scene.write("chart/templates/login.yaml", exposed);
    let rejected = run_honey(&scene, &["plan"]).exits_with(2).transcript();
    assert!(rejected.contains("ConfigMap/open") && !rejected.contains("canary"), "{rejected}");
}
