//! The benchmark's manifests: a directory of plain YAML that both honey and kubectl apply.

use honey_cluster_tests::Operator;

pub(crate) const NAMESPACE: &str = "bench";

/// The Namespace manifest. Its file name sorts first, because kubectl applies files in name order.
const NAMESPACE_MANIFEST: &str = "apiVersion: v1\nkind: Namespace\nmetadata: { name: bench }\n";

/// The manifest templates, one per kind. An application consists of one object of each; it has no pods, and honey does
/// not wait for its rollout.
const KINDS: [(&str, &str); 7] = [
    (
        "accounts",
        r"apiVersion: v1
kind: ServiceAccount
metadata: { name: app-N, namespace: bench }
",
    ),
    (
        "roles",
        r#"apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: app-N, namespace: bench }
rules:
  - { apiGroups: [""], resources: [configmaps], resourceNames: [app-N], verbs: [get, watch] }
"#,
    ),
    (
        "bindings",
        r"apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: app-N, namespace: bench }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: app-N }
subjects:
  - { kind: ServiceAccount, name: app-N, namespace: bench }
",
    ),
    (
        "policies",
        r"apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: app-N, namespace: bench }
spec:
  podSelector: { matchLabels: { app: app-N } }
  policyTypes: [Ingress]
  ingress:
    - from: [{ podSelector: {} }]
      ports: [{ protocol: TCP, port: 8080 }]
",
    ),
    (
        "settings",
        r"apiVersion: v1
kind: ConfigMap
metadata: { name: app-N, namespace: bench }
data: { LEVEL: info, NAME: app-N }
",
    ),
    (
        "services",
        r"apiVersion: v1
kind: Service
metadata: { name: app-N, namespace: bench }
spec:
  selector: { app: app-N }
  ports: [{ name: http, protocol: TCP, port: 80, targetPort: 8080 }]
",
    ),
    (
        "workloads",
        r"apiVersion: apps/v1
kind: Deployment
metadata: { name: app-N, namespace: bench, annotations: { honey.dev/wait: 'false' } }
spec:
  replicas: 0
  selector: { matchLabels: { app: app-N } }
  template:
    metadata: { labels: { app: app-N } }
    spec:
      serviceAccountName: app-N
      containers:
        - name: app
          image: docker.io/library/answer:1
          imagePullPolicy: Never
          envFrom: [{ configMapRef: { name: app-N } }]
",
    ),
];

/// A Deployment with three replicas and an HTTP readiness probe.
const WEB: &str = r"apiVersion: apps/v1
kind: Deployment
metadata: { name: NAME, namespace: bench }
spec:
  replicas: 3
  selector: { matchLabels: { app: NAME } }
  template:
    metadata: { labels: { app: NAME } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: docker.io/library/answer:TAG
          imagePullPolicy: Never
          readinessProbe: { httpGet: { path: /, port: 8080 }, periodSeconds: 1 }
";

pub(crate) const PORT: u16 = 30080;

/// A site whose pods are replaced one at a time and keep serving until their endpoints are removed.
const SITE: &str = r"apiVersion: apps/v1
kind: Deployment
metadata: { name: site, namespace: bench }
spec:
  replicas: 4
  selector: { matchLabels: { app: site } }
  template:
    metadata: { labels: { app: site } }
    spec:
      containers:
        - name: site
          image: docker.io/library/answer:TAG
          imagePullPolicy: Never
          readinessProbe: { httpGet: { path: /, port: 8080 }, periodSeconds: 1 }
          lifecycle: { preStop: { sleep: { seconds: 5 } } }
---
apiVersion: v1
kind: Service
metadata: { name: site, namespace: bench }
spec:
  type: NodePort
  selector: { app: site }
  ports: [{ port: 80, targetPort: 8080, nodePort: 30080 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: site, namespace: bench }
spec: { minAvailable: 3, selector: { matchLabels: { app: site } } }
";

/// Writes the namespace and `size` objects to the manifest directory. A larger stack contains all objects of a smaller
/// one.
pub(crate) fn write(operator: &Operator, size: usize) {
    operator.write("project/k8s/0-namespace.yaml", NAMESPACE_MANIFEST);
    for (kind_index, (name, _)) in KINDS.iter().enumerate() {
        operator.write(
            &format!("project/k8s/{}-{name}.yaml", kind_index + 1),
            &manifests_for_kind(kind_index, size).join("---\n"),
        );
    }
}

/// Writes a chart of `size` objects. Its value `level` changes every `ConfigMap` and Deployment.
pub(crate) fn write_chart(operator: &Operator, size: usize) {
    operator.write("project/chart/Chart.yaml", "apiVersion: v2\nname: bench\nversion: 1.0.0\n");
    let text = manifests(size)
        .join("---\n")
        .replace("app-", "chart-")
        .replace("namespace: bench", "namespace: '{{ .Release.Namespace }}'")
        .replace("LEVEL: info", "LEVEL: '{{ .Values.level }}'")
        .replace("answer:1", "answer:{{ .Values.level }}");
    operator.write("project/chart/templates/all.yaml", &text);
}

/// Returns the manifests that [`write()`] writes, in file order and without the namespace.
pub(crate) fn manifests(size: usize) -> Vec<String> {
    (0..KINDS.len()).flat_map(|kind_index| manifests_for_kind(kind_index, size)).collect()
}

fn manifests_for_kind(kind_index: usize, size: usize) -> Vec<String> {
    let numbers = (kind_index..size).step_by(KINDS.len()).map(|index| index / KINDS.len());
    numbers.map(|number| KINDS[kind_index].1.replace("app-N", &format!("app-{number}"))).collect()
}

/// Replaces the manifests with the namespace and one workload that has pods.
pub(crate) fn write_web(operator: &Operator, name: &str, tag: usize) {
    replace_manifests(operator, &web(name, tag));
}

/// Replaces the manifests with the namespace and the site. `tag` is 1 or 2.
pub(crate) fn write_site(operator: &Operator, tag: usize) {
    replace_manifests(operator, &SITE.replace("TAG", &tag.to_string()));
}

fn replace_manifests(operator: &Operator, text: &str) {
    let _ = std::fs::remove_dir_all(operator.project().join("k8s"));
    operator.write("project/k8s/0-namespace.yaml", NAMESPACE_MANIFEST);
    operator.write("project/k8s/web.yaml", text);
}

/// Returns the manifest of a workload that has pods. `tag` is 1 or 2.
pub(crate) fn web(name: &str, tag: usize) -> String {
    WEB.replace("NAME", name).replace("TAG", &tag.to_string())
}
