# What a team has beside deploy/engine: its usual Service, and its database.
apiVersion: v1
kind: Service
metadata: { name: shop }
spec: { selector: { app: shop }, ports: [{ port: 80, targetPort: 3000 }] }
---
apiVersion: v1
kind: Service
metadata: { name: db }
spec: { selector: { app: db }, ports: [{ port: 5432 }] }
---
apiVersion: v1
kind: Pod
metadata: { name: db, labels: { app: db } }
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: db
      image: postgres:17
      env:
        - { name: PGDATA, value: /data/postgres }
        - { name: POSTGRES_PASSWORD, valueFrom: { secretKeyRef: { name: shop, key: password } } }
      resources: { requests: { cpu: 100m } }
      readinessProbe: { tcpSocket: { port: 5432 }, periodSeconds: 2 }
      volumeMounts: [{ name: data, mountPath: /data }]
  volumes: [{ name: data, emptyDir: {} }]
