# Headless, so that the witness sees the address of each pod.
apiVersion: v1
kind: Service
metadata: { name: witness }
spec: { clusterIP: None, selector: { app: witness }, publishNotReadyAddresses: true }
---
apiVersion: v1
kind: Pod
metadata: { name: witness, labels: { app: witness } }
spec:
  terminationGracePeriodSeconds: 1
  containers:
    - name: witness
      image: application # the test puts its image here
      imagePullPolicy: Never
      command: [sleep, '7200']
      resources: { requests: { cpu: 100m } }
