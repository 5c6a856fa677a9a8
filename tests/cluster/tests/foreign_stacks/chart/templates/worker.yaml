apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "blog.fullname" . }}-worker
  namespace: {{ .Release.Namespace }}
spec:
  replicas: 1
  selector:
    matchLabels:
      {{- include "blog.labels" . | nindent 6 }}
      app.kubernetes.io/component: worker
  template:
    metadata:
      labels:
        {{- include "blog.labels" . | nindent 8 }}
        app.kubernetes.io/component: worker
    spec:
      containers:
        - name: worker
          image: {{ .Values.worker.image }}
          command: [/answer, tick, /log/ticks, $(MACHINE)]
          env: [{ name: MACHINE, valueFrom: { fieldRef: { fieldPath: status.hostIP } } }]
          envFrom:
            - configMapRef:
                name: {{ include "blog.fullname" . }}-settings
          volumeMounts: [{ name: log, mountPath: /log }]
      volumes: [{ name: log, hostPath: { path: /var/lib/worker-log, type: Directory } }]
