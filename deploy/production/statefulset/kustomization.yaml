# kubectl apply -k deploy/production/statefulset
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../statefulset
patches:
  - path: patch.yaml
