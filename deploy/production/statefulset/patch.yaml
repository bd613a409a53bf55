apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: demo
spec:
  template:
    spec:
      # Each pod needs a machine of its own, so that the loss of one costs one vote. A pod without such a machine stays Pending.
      # So does a pod whose local volume is on the machine of another pod.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: demo
