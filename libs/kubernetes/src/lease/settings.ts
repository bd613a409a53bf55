/** Settings of leadership by a Kubernetes Lease: option, variable and default of each. */
import type { Environment, WithDurations } from '@nest-cluster/core';
import { readSettings, type SettingReader } from '@nest-cluster/core/internal';
import type { LoadKubeConfig } from '../api/kube-access.js';
import { isNamespace, isObjectName } from '../api/names.js';

/** Options of `kubernetesLease()`. An option overrides its variable, and a variable overrides the default. */
export interface KubernetesLeaseOptions {
  /** Name of the Lease, one per election. `CLUSTER_KUBERNETES_LEASE`, default `nest-cluster-<name of the cluster>`. */
  readonly name?: string;
  /**
   * Namespace of the Lease. `CLUSTER_KUBERNETES_NAMESPACE`; default: that of the pod, or of the kubeconfig's
   * context.
   */
  readonly namespace?: string;
  /**
   * Duration of the lease after its last renewal, in whole seconds, from 2 to 3600. A shorter one fails over
   * sooner. A longer one tolerates longer outages of the API server, and causes fewer writes, which are five
   * per lease. `CLUSTER_KUBERNETES_LEASE_SECONDS`, default 10.
   */
  readonly leaseSeconds?: number;
  /**
   * Provides address and credentials of the API. Default: the pod's service account or `KUBECONFIG`. Called
   * again when the server rejects them or does not respond.
   */
  readonly kubeConfig?: LoadKubeConfig;
}

export interface KubernetesLeaseSettings {
  readonly name: string;
  readonly namespace: string | undefined;
  readonly leaseSeconds: number;
}

/** Leaves time to repeat a failed renewal. */
const LEASE_SECONDS_MIN = 2;
const LEASE_SECONDS_MAX = 3_600;

/** Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveLease(
  options: WithDurations<KubernetesLeaseOptions>,
  env: Environment,
  cluster: string,
): KubernetesLeaseSettings {
  return readSettings(env, (reader) => readLease(reader, options, cluster));
}

function readLease(
  reader: SettingReader,
  options: WithDurations<KubernetesLeaseOptions>,
  cluster: string,
): KubernetesLeaseSettings {
  reader.expect('kubernetesLease', options, 'kubeConfig');
  const at = (name: keyof KubernetesLeaseOptions, variable: string) => ({
    option: `kubernetesLease.${name}`,
    variable,
    given: options[name],
  });
  const ofCluster = `nest-cluster-${cluster.toLowerCase().replace(/[^a-z0-9.-]/g, '-')}`;
  const nameRule =
    'a valid Kubernetes name: lower-case letters, digits and dashes, with single dots between letters or digits';
  const settings: KubernetesLeaseSettings = {
    name: reader.text(at('name', 'CLUSTER_KUBERNETES_LEASE'), nameRule, isObjectName, ofCluster),
    namespace: reader.text(
      at('namespace', 'CLUSTER_KUBERNETES_NAMESPACE'),
      'the name of a namespace',
      isNamespace,
      undefined,
    ),
    leaseSeconds: reader.integer(
      at('leaseSeconds', 'CLUSTER_KUBERNETES_LEASE_SECONDS'),
      LEASE_SECONDS_MIN,
      LEASE_SECONDS_MAX,
      10,
    ),
  };
  if (!isObjectName(settings.name))
    reader.problem({ ...at('name', 'CLUSTER_KUBERNETES_LEASE'), given: settings.name }, nameRule);
  return settings;
}
