# PostgreSQL with two claims, a client that does not move, and a writer to SQLite. Both log each acknowledged row in a
# directory that all test hosts share.
apiVersion: v1
kind: Service
metadata: { name: db }
spec: { clusterIP: 10.43.0.50, selector: { app: db }, ports: [{ port: 5432 }] }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: db }
spec:
  serviceName: db
  selector: { matchLabels: { app: db } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
    - metadata: { name: files }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
  template:
    metadata: { labels: { app: db } }
    spec:
      containers:
        - name: db
          image: shop.test/postgres:1
          securityContext: { runAsUser: 999 }
          command: [sh, -ec, "[ -d $PGDATA ] || create-database; exec postgres -h '*' -k /tmp"]
          env:
            - { name: PGDATA, value: /data/pg }
            - { name: PGHOST, value: 10.43.0.50 }
            - { name: PGUSER, value: postgres }
            - { name: PATH, value: "/usr/lib/postgresql/bin:/bin" }
          readinessProbe: { tcpSocket: { port: 5432 }, periodSeconds: 1 }
          volumeMounts: [{ name: data, mountPath: /data }, { name: files, mountPath: /files }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: client }
spec:
  selector: { matchLabels: { app: client } }
  template:
    metadata: { labels: { app: client } }
    spec:
      containers:
        - name: client
          image: shop.test/postgres:1
          env:
            - { name: PGCONNECT_TIMEOUT, value: "2" }
            - { name: PGHOST, value: 10.43.0.50 }
            - { name: PGUSER, value: postgres }
            - { name: PATH, value: "/usr/lib/postgresql/bin:/bin" }
          command:
            - sh
            - -c
            - |
              while sleep 0.3; do
                read -r row </proc/sys/kernel/random/uuid
                psql -qc "create table if not exists rows (id text); insert into rows values ('$row')" &&
                  echo $row >>/log/postgres && touch /tmp/ready
              done
          readinessProbe: { exec: { command: [cat, /tmp/ready] }, periodSeconds: 2 }
          volumeMounts: [{ name: log, mountPath: /log }]
      volumes: [{ name: log, hostPath: { path: /var/lib/worker-log } }]
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: notes }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: notes }
spec:
  selector: { matchLabels: { app: notes } }
  template:
    metadata: { labels: { app: notes } }
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: notes
          image: shop.test/tools:1
          command:
            - sh
            - -c
            - |
              while sleep 0.1; do
                read -r row </proc/sys/kernel/random/uuid
                sqlite3 /data/notes.db "create table if not exists rows (id text); insert into rows values ('$row')" &&
                  echo $row >>/log/sqlite
              done
          volumeMounts: [{ name: data, mountPath: /data }, { name: log, mountPath: /log }]
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: notes } }
        - { name: log, hostPath: { path: /var/lib/worker-log } }
