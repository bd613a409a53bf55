# Your own application on an engine. docs/deploy/kubernetes.md says what its image and its namespace need.
# kubectl apply -k deploy/engine
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - shop.yaml
