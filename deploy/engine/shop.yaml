apiVersion: apps/v1
kind: Deployment
metadata: { name: shop }
spec:
  selector: { matchLabels: { app: shop } }
  template:
    metadata: { labels: { app: shop } }
    spec:
      shareProcessNamespace: true # lets SIGTERM end a pod that still loads
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: { matchLabels: { app: shop } }
      containers:
        - name: shop
          image: shop:1.0.0
          env:
            - { name: NODE_ENV, value: production }
            - { name: CLUSTER_NAME, value: shop }
            - { name: CLUSTER_SCHEDULES, value: indexed }
            - { name: CLUSTER_KEEP_RUNS_MS, value: 7d }
            - name: CLUSTER_ENGINE
              valueFrom: { secretKeyRef: { name: shop, key: engine } }
            - name: CLUSTER_MANAGEMENT_TOKEN
              valueFrom: { secretKeyRef: { name: shop, key: management-token } }
          resources: { requests: { cpu: 250m, memory: 256Mi } }
          readinessProbe:
            httpGet: { path: /health/cluster/ready, port: 3000 }
            timeoutSeconds: 2
          livenessProbe:
            httpGet: { path: /health/cluster/live, port: 3000 }
            timeoutSeconds: 5
          startupProbe: # allows two minutes for the start, including migrations
            httpGet: { path: /health/cluster/live, port: 3000 }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 60
          lifecycle: { preStop: { exec: { command: [sleep, '5'] } } }
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: { name: shop }
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: shop }
  minReplicas: 2
  maxReplicas: 20
  metrics:
    - type: Resource
      resource: { name: cpu, target: { type: Utilization, averageUtilization: 70 } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: shop }
spec:
  selector: { matchLabels: { app: shop } }
  maxUnavailable: 1 # one pod keeps serving while a machine is drained
  unhealthyPodEvictionPolicy: AlwaysAllow
