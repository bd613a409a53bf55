# Scales the Deployment by its CPU load. Remove `replicas` from deployment/deployment.yaml, or each apply resets the number.
# kubectl apply -f deploy/autoscaler.example.yaml
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: demo
spec:
  scaleTargetRef:
    apiVersion: apps/v1
    kind: Deployment
    name: demo
  # The state is in the memory of the pods. Three keep a quorum if one restarts while the Kubernetes API is down.
  minReplicas: 3
  maxReplicas: 10
  metrics:
    - type: Resource
      resource:
        name: cpu
        target:
          type: Utilization
          averageUtilization: 70
