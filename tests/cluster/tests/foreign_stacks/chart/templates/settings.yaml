apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "blog.fullname" . }}-settings
data:
  PORT: "8080"
  VERSION: {{ .Values.page | quote }}
---
apiVersion: blog.example/v1
kind: Banner
metadata:
  name: {{ include "blog.fullname" . }}
spec:
  text: {{ .Values.page | quote }}
