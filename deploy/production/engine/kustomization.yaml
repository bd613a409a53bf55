# kubectl apply -k deploy/production/engine
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../engine
patches:
  - path: patch.yaml
