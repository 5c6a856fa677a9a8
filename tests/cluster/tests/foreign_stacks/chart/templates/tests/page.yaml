apiVersion: v1
kind: Pod
metadata:
  name: {{ include "blog.fullname" . }}-test
  annotations: { helm.sh/hook: test }
spec:
  containers:
    - name: test
      image: {{ .Values.worker.image }}
