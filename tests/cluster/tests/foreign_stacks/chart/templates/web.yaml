apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "blog.fullname" . }}-web
  namespace: {{ .Release.Namespace }}
spec:
  selector:
    matchLabels:
      {{- include "blog.labels" . | nindent 6 }}
      app.kubernetes.io/component: web
  template:
    metadata:
      labels:
        {{- include "blog.labels" . | nindent 8 }}
        app.kubernetes.io/component: web
    spec:
      containers:
        - name: web
          image: {{ .Values.web.repository }}:{{ .Chart.AppVersion }}
          envFrom:
            - configMapRef:
                name: {{ include "blog.fullname" . }}-settings
          readinessProbe: { httpGet: { path: /, port: 8080 }, periodSeconds: 1 }
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "blog.fullname" . }}-web
spec:
  type: NodePort
  selector:
    {{- include "blog.labels" . | nindent 4 }}
    app.kubernetes.io/component: web
  ports:
    - port: 8080
      nodePort: {{ .Values.web.nodePort }}
