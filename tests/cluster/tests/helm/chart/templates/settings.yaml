apiVersion: v1
kind: ConfigMap
metadata: { name: settings }
data:
  colour: {{ .Values.colour }}
  operation: {{ .Release.IsInstall | ternary "install" "upgrade" }}
  revision: {{ .Release.Revision | quote }}
{{- if eq .Values.colour "blue" }}
---
apiVersion: v1
kind: ConfigMap
metadata: { name: only-blue }
{{- end }}
