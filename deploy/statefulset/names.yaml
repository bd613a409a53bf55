# Lets the namePrefix or nameSuffix of an overlay reach CLUSTER_SERVICE. Kustomize changes each variable of the StatefulSet whose
# whole value is the name of a Service, so put a variable that must keep such a value into a Secret or a ConfigMap.
nameReference:
  - kind: Service
    fieldSpecs:
      - kind: StatefulSet
        path: spec/template/spec/containers/env/value
