apiVersion: apps/v1
kind: Deployment
metadata:
  name: demo
spec:
  template:
    spec:
      # Each pod needs a machine of its own, so that the loss of one costs one vote. A pod without such a machine stays Pending.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: demo
              # A rollout adds a pod before it removes one, so pods of two revisions may share a machine. Needs Kubernetes 1.31.
              matchLabelKeys: [pod-template-hash]
