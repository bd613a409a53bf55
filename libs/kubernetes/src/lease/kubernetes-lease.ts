/**
 * Leadership by a Lease object of the Kubernetes API.
 *
 * Failures: while the API does not respond, the leader leads until its lease expires, and no other node can
 * take over. This is logged once per change.
 */
import {
  registerLease,
  type Environment,
  type LeadershipProvider,
  type LeaseServer,
  type WithDurations,
} from '@nest-cluster/core';
import { leaseTiming, type BackgroundRuntime } from '@nest-cluster/core/internal';
import { kubeConfigFrom } from '../api/kube-access.js';
import { KubernetesApi } from '../api/kubernetes-api.js';
import { leaseOf } from './election-lease.js';
import { KubernetesRegister } from './kubernetes-register.js';
import { resolveLease, type KubernetesLeaseOptions } from './settings.js';

/**
 * The node that holds a Lease leads. Works with any strategy. The pods need permission to get, list, watch,
 * create and update this one Lease, and another one for each election by name. Missing options come from
 * `CLUSTER_KUBERNETES_*`.
 */
export function kubernetesLease(options: WithDurations<KubernetesLeaseOptions> = {}): LeadershipProvider {
  return registerLease('kubernetes-lease', (cluster) => leaseServer(options, process.env, cluster));
}

/**
 * Resolves once address and credentials of the API were read. Rejects if that fails, or if an option is
 * invalid.
 */
export async function leaseServer(
  options: WithDurations<KubernetesLeaseOptions>,
  env: Environment,
  cluster: string,
  runtime?: BackgroundRuntime,
): Promise<LeaseServer> {
  const settings = resolveLease(options, env, cluster);
  const api = new KubernetesApi(options.kubeConfig ?? kubeConfigFrom(env), runtime);
  const own = await api.namespace();
  const namespace = settings.namespace ?? own ?? 'default';
  const leaseMs = settings.leaseSeconds * 1_000;
  const timeoutMs = leaseTiming(leaseMs).requestTimeoutMs;
  return {
    leaseMs,
    register: (election) => {
      const name = election === undefined ? settings.name : leaseOf(settings.name, election);
      return new KubernetesRegister(api, { namespace, name, timeoutMs });
    },
  };
}
