apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      containers:
        - name: web
          image: registry.example.com/shop/web:1
          envFrom: [{ configMapRef: { name: settings } }, { secretRef: { name: shop } }]
---
apiVersion: v1
kind: Service
metadata: { name: web }
spec: { selector: { app: web }, ports: [{ port: 80 }] }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: mailer }
spec:
  selector: { matchLabels: { app: mailer } }
  template:
    metadata: { labels: { app: mailer } }
    spec: { containers: [{ name: mailer, image: "registry.example.com/shop/mailer:1" }] }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: queue }
spec:
  serviceName: queue
  selector: { matchLabels: { app: queue } }
  template:
    metadata: { labels: { app: queue } }
    spec: { containers: [{ name: queue, image: "registry.example.com/shop/queue:1" }] }
---
apiVersion: v1
kind: Service
metadata: { name: queue }
spec: { clusterIP: None, selector: { app: queue }, ports: [{ port: 6379 }] }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: report }
spec:
  schedule: "@daily"
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          containers: [{ name: report, image: "registry.example.com/shop/report:1" }]
---
apiVersion: batch/v1
kind: Job
metadata: { name: migrate, annotations: { honey.dev/active-only: "true" } }
spec:
  activeDeadlineSeconds: 600
  podReplacementPolicy: Failed
  template:
    spec:
      restartPolicy: Never
      containers: [{ name: migrate, image: "registry.example.com/shop/migrate:1" }]
