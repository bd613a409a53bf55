// Discovery and leadership through the Kubernetes API.
export type { LoadKubeConfig } from './api/kube-access.js';
export { kubernetes } from './discovery/kubernetes.strategy.js';
export type { KubernetesOptions, Lookup, Mode } from './discovery/settings.js';
export { kubernetesLease } from './lease/kubernetes-lease.js';
export type { KubernetesLeaseOptions } from './lease/settings.js';
