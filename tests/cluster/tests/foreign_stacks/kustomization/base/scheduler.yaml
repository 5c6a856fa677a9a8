apiVersion: apps/v1
kind: Deployment
metadata: { name: scheduler }
spec:
  replicas: 1
  selector: { matchLabels: { app: scheduler } }
  template:
    metadata: { labels: { app: scheduler } }
    spec:
      containers:
        - name: scheduler
          image: docker.io/library/answer:1
          command: [/answer, tick, /log/ticks, $(MACHINE)]
          env: [{ name: MACHINE, valueFrom: { fieldRef: { fieldPath: status.hostIP } } }]
          envFrom: [{ configMapRef: { name: settings } }]
          volumeMounts: [{ name: log, mountPath: /log }]
      volumes: [{ name: log, hostPath: { path: /var/lib/worker-log, type: Directory } }]
