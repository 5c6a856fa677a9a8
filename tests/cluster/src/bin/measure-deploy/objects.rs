//! What is deployed: a folder of plain manifests, the same text for honey and for kubectl.

use honey_cluster_tests::Operator;

/// The namespace of everything.
pub(crate) const NAMESPACE: &str = "bench";

/// Applied first: kubectl takes files by their names.
const FIRST: &str = "apiVersion: v1\nkind: Namespace\nmetadata: { name: bench }\n";

/// One application is one object of each kind. It has no pods, and nobody waits for its controller.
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

/// Three replicas that count once they answer.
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

/// Where the site answers, on every node.
pub(crate) const PORT: u16 = 30080;

/// A site whose pods go one after another, and serve until everybody knows.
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

/// Makes the folder hold the namespace and `size` objects in it. A larger stack has all objects of a smaller one.
pub(crate) fn write(operator: &Operator, size: usize) {
    operator.write("project/k8s/0-namespace.yaml", FIRST);
    for (place, (name, _)) in KINDS.iter().enumerate() {
        operator
            .write(&format!("project/k8s/{}-{name}.yaml", place + 1), &of_kind(place, size).join("---\n"));
    }
}

/// The same objects without the namespace, in the order of their files.
pub(crate) fn manifests(size: usize) -> Vec<String> {
    (0..KINDS.len()).flat_map(|place| of_kind(place, size)).collect()
}

fn of_kind(place: usize, size: usize) -> Vec<String> {
    let numbers = (place..size).step_by(KINDS.len()).map(|index| index / KINDS.len());
    numbers.map(|number| KINDS[place].1.replace("app-N", &format!("app-{number}"))).collect()
}

/// Makes the folder hold the namespace and one workload with pods.
pub(crate) fn write_web(operator: &Operator, name: &str, tag: usize) {
    write_alone(operator, &web(name, tag));
}

/// Makes the folder hold the namespace and the site; `tag` is 1 or 2.
pub(crate) fn write_site(operator: &Operator, tag: usize) {
    write_alone(operator, &SITE.replace("TAG", &tag.to_string()));
}

fn write_alone(operator: &Operator, text: &str) {
    let _ = std::fs::remove_dir_all(operator.project().join("k8s"));
    operator.write("project/k8s/0-namespace.yaml", FIRST);
    operator.write("project/k8s/web.yaml", text);
}

/// A workload with pods; `tag` is 1 or 2.
pub(crate) fn web(name: &str, tag: usize) -> String {
    WEB.replace("NAME", name).replace("TAG", &tag.to_string())
}
