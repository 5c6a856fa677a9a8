apiVersion: apps/v1
kind: Deployment
metadata: { name: notes-web }
spec:
  selector: { matchLabels: { app: notes-web } }
  template:
    metadata: { labels: { app: notes-web } }
    spec:
      containers:
        - name: web
          image: shop.test/web:1
          envFrom: [{ configMapRef: { name: notes-settings } }]
          readinessProbe: { httpGet: { path: /, port: 8080 }, periodSeconds: 1 }
---
apiVersion: v1
kind: Service
metadata: { name: notes-web }
spec:
  type: NodePort
  selector: { app: notes-web }
  ports: [{ port: 8080, nodePort: 30081 }]
