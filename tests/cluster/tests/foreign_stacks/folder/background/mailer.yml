apiVersion: apps/v1
kind: Deployment
metadata: { name: notes-mailer }
spec:
  selector: { matchLabels: { app: notes-mailer } }
  template:
    metadata: { labels: { app: notes-mailer } }
    spec:
      containers:
        - name: mailer
          image: docker.io/library/answer:1
          command: [/answer, tick, /log/ticks, $(MACHINE)]
          env: [{ name: MACHINE, valueFrom: { fieldRef: { fieldPath: status.hostIP } } }]
          volumeMounts: [{ name: log, mountPath: /log }]
      volumes: [{ name: log, hostPath: { path: /var/lib/worker-log, type: Directory } }]
