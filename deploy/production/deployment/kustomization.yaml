# kubectl apply -k deploy/production/deployment
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../deployment
patches:
  - path: patch.yaml
