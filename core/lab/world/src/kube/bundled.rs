//! The objects bundled with k3s: namespaces, system workloads, a storage class and Traefik's CRDs.

use serde_json::{Value, json};

use super::store::State;

pub(super) fn install(state: &mut State, authority: &str) {
    for name in ["default", "kube-system", "kube-public", "kube-node-lease"] {
        state.create_as_controller(
            json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name}}),
        );
    }
    for kind in ["Middleware", "IngressRoute", "TLSOption", "ServersTransport"] {
        state.create_as_controller(definition("traefik.io", "v1alpha1", kind));
    }
    for kind in ["HelmChart", "HelmChartConfig"] {
        state.create_as_controller(definition("helm.cattle.io", "v1", kind));
    }
    state.create_as_controller(json!({
        "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass",
        "metadata": {"name": "local-path", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
        "provisioner": "rancher.io/local-path", "reclaimPolicy": "Delete", "volumeBindingMode": "WaitForFirstConsumer",
    }));
    state.create_as_controller(json!({
        "apiVersion": "networking.k8s.io/v1", "kind": "IngressClass", "metadata": {"name": "traefik"},
        "spec": {"controller": "traefik.io/ingress-controller"},
    }));
    state.create_as_controller(json!({
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "kube-root-ca.crt", "namespace": "kube-system"},
        "data": {"ca.crt": authority},
    }));
    state.create_as_controller(json!({
        "apiVersion": "v1", "kind": "Service", "metadata": {"name": "kubernetes", "namespace": "default"},
        "spec": {"clusterIP": "10.43.0.1", "ports": [{"name": "https", "port": 443, "targetPort": 6443}]},
    }));
    for (name, image) in [
        ("coredns", "rancher/mirrored-coredns-coredns:1.13.1"),
        ("local-path-provisioner", "rancher/local-path-provisioner:v0.0.34"),
        ("metrics-server", "rancher/mirrored-metrics-server:v0.8.1"),
        ("traefik", "rancher/mirrored-library-traefik:3.6.9"),
    ] {
        state.create_as_controller(json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": name, "namespace": "kube-system"}}));
        state.create_as_controller(json!({
            "apiVersion": "apps/v1", "kind": "Deployment",
            "metadata": {"name": name, "namespace": "kube-system", "labels": {"app.kubernetes.io/name": name}},
            "spec": {
                "replicas": 1, "selector": {"matchLabels": {"app.kubernetes.io/name": name}},
                "template": {
                    "metadata": {"labels": {"app.kubernetes.io/name": name}},
                    "spec": {"serviceAccountName": name, "containers": [{"name": name, "image": image}]},
                },
            },
        }));
    }
    state.create_as_controller(json!({
        "apiVersion": "v1", "kind": "Service", "metadata": {"name": "kube-dns", "namespace": "kube-system"},
        "spec": {"clusterIP": "10.43.0.10", "selector": {"app.kubernetes.io/name": "coredns"}, "ports": [{"name": "dns", "port": 53, "protocol": "UDP"}]},
    }));
    state.create_as_controller(json!({
        "apiVersion": "v1", "kind": "Service", "metadata": {"name": "traefik", "namespace": "kube-system"},
        "spec": {
            "type": "LoadBalancer", "selector": {"app.kubernetes.io/name": "traefik"},
            "ports": [{"name": "web", "port": 80, "targetPort": "web"}, {"name": "websecure", "port": 443, "targetPort": "websecure"}],
        },
    }));
    state.create_as_controller(json!({"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "svclb", "namespace": "kube-system"}}));
    state.create_as_controller(json!({
        "apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "svclb-traefik", "namespace": "kube-system"},
        "spec": {
            "selector": {"matchLabels": {"app": "svclb-traefik"}},
            "template": {
                "metadata": {"labels": {"app": "svclb-traefik"}},
                "spec": {"serviceAccountName": "svclb", "containers": [
                    {"name": "lb-tcp-80", "image": "rancher/klipper-lb:v0.4.15", "ports": [{"containerPort": 80, "hostPort": 80}]},
                    {"name": "lb-tcp-443", "image": "rancher/klipper-lb:v0.4.15", "ports": [{"containerPort": 443, "hostPort": 443}]},
                ]},
            },
        },
    }));
}

/// Removes the objects of a component that `disable` lists, unless a client has taken them over.
pub(super) fn disable(state: &mut State, component: &str) {
    let names: &[&str] = match component {
        "traefik" => &["traefik"],
        "servicelb" => &["svclb", "svclb-traefik"],
        "coredns" => &["coredns", "kube-dns"],
        "local-storage" => &["local-path", "local-path-provisioner"],
        "metrics-server" => &["metrics-server"],
        _ => return,
    };
    for (group, plural) in [
        ("", "services"),
        ("", "serviceaccounts"),
        ("apps", "deployments"),
        ("apps", "daemonsets"),
        ("apiextensions.k8s.io", "customresourcedefinitions"),
        ("networking.k8s.io", "ingressclasses"),
        ("storage.k8s.io", "storageclasses"),
    ] {
        for (key, object) in state.snapshot(group, plural) {
            let is_for_traefik = key.name == "svclb-traefik" || object["spec"]["group"] == "traefik.io";
            let mut managers = object["metadata"]["managedFields"].as_array().into_iter().flatten();
            if ["", "kube-system"].contains(&key.namespace.as_str())
                && (names.contains(&key.name.as_str()) || component == "traefik" && is_for_traefik)
                && !managers.any(|manager| manager["operation"] == "Apply")
            {
                state.remove(&key);
            }
        }
    }
}

fn definition(group: &str, version: &str, kind: &str) -> Value {
    let singular = kind.to_lowercase();
    let plural = format!("{singular}s");
    json!({
        "apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
        "metadata": {"name": format!("{plural}.{group}")},
        "spec": {
            "group": group, "scope": "Namespaced",
            "names": {"kind": kind, "plural": plural, "singular": singular, "listKind": format!("{kind}List")},
            "versions": [{"name": version, "served": true, "storage": true,
                "schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}],
        },
    })
}
