apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "blog.fullname" . }}-migrate
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers:
        - name: migrate
          image: {{ .Values.worker.image }}
          command: [/answer, need, /answer]
