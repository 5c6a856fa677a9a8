//! Detects a second ingress controller on the ports of the Traefik that k3s starts.

use honey_desired::pod_of;
use honey_model::{Diagnostic, codes, text::sanitise, value::items};
use serde_json::Value;

use super::check::{Check, report};

pub(super) const CHECK: Check = Check {
    codes: &[codes::INGRESS_PORTS_TAKEN],
    run: |cx, draft, _| {
        report(draft.manifests.iter().filter_map(|entry| conflict(&entry.object, cx.disabled())))
    },
};

fn conflict(object: &Value, disabled: &[String]) -> Option<Diagnostic> {
    let metadata = &object["metadata"];
    let is_bundled = metadata["namespace"] == "kube-system" && metadata["name"] == "traefik";
    if is_bundled || disabled.iter().any(|part| part == "traefik" || part == "servicelb") {
        return None;
    }
    let port = node_ports(object).into_iter().find(|port| [80, 443].contains(port))?;
    let (kind, name) = (object["kind"].as_str()?, metadata["name"].as_str()?);
    let text = format!("{kind}/{name} needs port {port} of the nodes, on which the Traefik of k3s listens");
    let help = "to replace that ingress controller, set `disable = [\"traefik\"]` under [cluster.k3s]";
    Some(Diagnostic::warning(codes::INGRESS_PORTS_TAKEN, sanitise(&text, 400)).with_help(help).at("stack"))
}

/// Returns the TCP ports that a load balancer or a workload opens on the nodes themselves.
fn node_ports(object: &Value) -> Vec<u64> {
    let number = |port: &Value, field: &str| port[field].as_u64().filter(|_| port["protocol"] != "UDP");
    let spec = &object["spec"];
    if spec["type"] == "LoadBalancer" && spec["loadBalancerClass"].is_null() {
        return items(&spec["ports"]).filter_map(|port| number(port, "port")).collect();
    }
    let Some(pod) = pod_of(object) else { return Vec::new() };
    let field = if pod["hostNetwork"] == true { "containerPort" } else { "hostPort" };
    items(&pod["containers"])
        .flat_map(|one| items(&one["ports"]))
        .filter_map(|port| number(port, field))
        .collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::conflict;

    #[test]
    fn web_port_conflicts_unless_traefik_is_disabled() {
        let object =
            |kind: &str, spec| json!({ "kind": kind, "metadata": { "name": "nginx" }, "spec": spec });
        let service =
            |kind: &str, port: u16| object("Service", json!({ "type": kind, "ports": [{ "port": port }] }));
        let pod = json!({ "hostNetwork": true, "containers": [{ "ports": [{ "containerPort": 80 }] }] });
        for taken in
            [service("LoadBalancer", 443), object("DaemonSet", json!({ "template": { "spec": pod } }))]
        {
            assert!(conflict(&taken, &[]).is_some());
            assert_eq!(conflict(&taken, &["traefik".to_owned()]), None);
        }
        assert_eq!(conflict(&service("ClusterIP", 80), &[]), None);
        assert_eq!(conflict(&service("LoadBalancer", 8443), &[]), None);
    }
}
