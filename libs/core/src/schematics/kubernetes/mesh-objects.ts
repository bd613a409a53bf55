/** The objects that stand beside the pods of a mesh. */
import { onlyIf, type Files, type Workload } from './workload.js';

/** A real application may also serve gRPC, WebSockets or metrics on ports that we do not know. */
const OTHER_PORTS = `\
        # The other ports of the application stay open.
        - port: 1
          endPort: 45892
          protocol: TCP
        - port: 45895
          endPort: 65535
          protocol: TCP
        - protocol: UDP
`;

/** What both meshes have. */
export function renderMeshObjects({ name, isExample }: Workload): Files {
  return {
    'service-account.yaml': `apiVersion: v1
kind: ServiceAccount
metadata:
  name: ${name}
# Pods that need the API mount the token themselves.
automountServiceAccountToken: false
`,
    'service.yaml': `# Nodes find each other through this Service. It is headless: each pod has its own DNS name and endpoint.
apiVersion: v1
kind: Service
metadata:
  name: ${name}
  labels:
    app.kubernetes.io/name: ${name}
spec:
  clusterIP: None
  # Readiness depends on the cluster, so nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: ${name}
  ports:
    # The strategy kubernetes() looks for a port of this name.
    - name: cluster
      port: 45893
    - name: cluster-data
      port: 45894
`,
    'service-http.yaml': `# Clients reach the application here. Contains only ready pods.
apiVersion: v1
kind: Service
metadata:
  name: ${name}-http
  labels:
    app.kubernetes.io/component: http
spec:
  selector:
    app.kubernetes.io/name: ${name}
  ports:
    - name: http
      port: 80
      targetPort: http
`,
    'pod-disruption-budget.yaml': `# Drains and upgrades evict one node at a time, so a quorum remains.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ${name}
spec:
  maxUnavailable: 1
  # Otherwise pods that never become ready, such as those of a failed rollout, block the drain of their host.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: ${name}
`,
    'network-policy.yaml': `# Links between nodes come from nodes alone; HTTP may come from anywhere. What leaves is not restricted: the nodes need DNS, each
# other and, with kubernetes() or kubernetesLease(), the API server, which a policy cannot name portably.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: ${name}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: ${name}
  policyTypes:
    - Ingress
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: ${name}
      ports:
        - port: 45893
          protocol: TCP
        - port: 45894
          protocol: TCP
    - ports:
        - port: http
          protocol: TCP
${onlyIf(!isExample, OTHER_PORTS)}`,
  };
}

export function renderRole({ name }: Workload): string {
  return `# All permissions that kubernetes() and kubernetesLease() need.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: ${name}
rules:
  # kubernetes() with lookup "endpoints". With lookup "pods": apiGroups [''], resources ['pods'], the same verbs.
  - apiGroups: ['discovery.k8s.io']
    resources: ['endpointslices']
    verbs: ['list', 'watch']
  # kubernetesLease(): this one Lease. Lists and watches of it name it, too, and it is created by a PUT to its name.
  # Each election by name needs another one: @LeaderOnly('billing') needs '${name}.billing'.
  - apiGroups: ['coordination.k8s.io']
    resources: ['leases']
    resourceNames: ['${name}']
    verbs: ['get', 'list', 'watch', 'create', 'update', 'patch']
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: ${name}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: ${name}
subjects:
  - kind: ServiceAccount
    name: ${name}
`;
}
