/** Settings of discovery through the Kubernetes API: option, variable and default of each. */
import { isHost, type SettingReader } from '@nest-cluster/core/internal';
import type { LoadKubeConfig } from '../api/kube-access.js';
import { isNamespace, isObjectName } from '../api/names.js';
import type { WithDurations } from '@nest-cluster/core';

/** Options of `kubernetes()`. An option overrides its variable, and a variable overrides the default. */
export interface KubernetesOptions {
  /**
   * Label selector of the Service of the pods, such as `kubernetes.io/service-name=shop`. With the `lookup` `pods`, it
   * matches the labels of the pods. `CLUSTER_KUBERNETES_SELECTOR`, no default.
   */
  readonly selector?: string;
  /**
   * Namespace of the objects. `CLUSTER_KUBERNETES_NAMESPACE`; default: that of the pod, or of the
   * kubeconfig's context.
   */
  readonly namespace?: string;
  /**
   * `endpoints` reads the endpoint slices of a Service, which include the port; `pods` needs no Service.
   * `CLUSTER_KUBERNETES_LOOKUP`, default `endpoints`.
   */
  readonly lookup?: Lookup;
  /**
   * Format of contact points: `ip`; `dns` for `1-2-3-4.<namespace>.pod.<domain>`; or `hostname` for
   * `<hostname>.<service>.<namespace>.svc.<domain>`, which only pods with a subdomain have.
   * `CLUSTER_KUBERNETES_MODE`, default `ip`.
   */
  readonly mode?: Mode;
  /** First part of this node's name, `<basename>@<name of the pod>`. `CLUSTER_KUBERNETES_NODE_BASENAME`, default `cluster`. */
  readonly basename?: string;
  /**
   * Name of the pod from the downward API (`metadata.name`). `CLUSTER_KUBERNETES_POD_NAME`; default: the name
   * in the token of the service account.
   */
  readonly podName?: string;
  /** DNS domain of the Kubernetes cluster. `CLUSTER_DOMAIN`, default `cluster.local`. */
  readonly domain?: string;
  /**
   * Maximum time without data in a watch before it is restarted, in milliseconds. Servers send a bookmark
   * about once a minute. Lower values cause unnecessary lists. `CLUSTER_KUBERNETES_WATCH_SILENCE_MS`, default
   * 100000.
   */
  readonly watchSilenceMs?: number;
  /**
   * Provides address and credentials of the API. Default: the pod's service account or `KUBECONFIG`. Called
   * again when the server rejects them or does not respond.
   */
  readonly kubeConfig?: LoadKubeConfig;
}

export const LOOKUPS = ['endpoints', 'pods'] as const;
export const MODES = ['ip', 'dns', 'hostname'] as const;
/** Objects that `kubernetes()` reads: endpoint slices of a Service, or pods. */
export type Lookup = (typeof LOOKUPS)[number];
/** Address format of `kubernetes()`: IP address, DNS name of the pod, or host name of the pod. */
export type Mode = (typeof MODES)[number];

export interface KubernetesSettings {
  readonly selector: string;
  /** Undefined for the namespace in the API's configuration. */
  readonly namespace: string | undefined;
  readonly lookup: Lookup;
  readonly mode: Mode;
  readonly basename: string;
  readonly podName: string | undefined;
  readonly domain: string;
  readonly watchSilenceMs: number;
}

const BASENAME = /^[A-Za-z0-9][\w.-]{0,62}$/;

export function readKubernetesSettings(
  reader: SettingReader,
  options: WithDurations<KubernetesOptions>,
): KubernetesSettings {
  reader.expect('kubernetes', options, 'kubeConfig');
  const at = (name: keyof KubernetesOptions, variable: string) => ({
    option: `kubernetes.${name}`,
    variable,
    given: options[name],
  });
  const selector = at('selector', 'CLUSTER_KUBERNETES_SELECTOR');
  const selectorRule = 'a label selector, such as kubernetes.io/service-name=shop';
  if (reader.given(selector) === undefined) reader.problem(selector, selectorRule);
  const isSelector = (text: string): boolean => text.trim() !== '' && text.length <= 1_000;
  return {
    selector: reader.text(selector, selectorRule, isSelector, ''),
    namespace: reader.text(
      at('namespace', 'CLUSTER_KUBERNETES_NAMESPACE'),
      'the name of a namespace',
      isNamespace,
      undefined,
    ),
    lookup: reader.choice<Lookup, 'endpoints'>(
      at('lookup', 'CLUSTER_KUBERNETES_LOOKUP'),
      LOOKUPS,
      'endpoints',
    ),
    mode: reader.choice<Mode, 'ip'>(at('mode', 'CLUSTER_KUBERNETES_MODE'), MODES, 'ip'),
    basename: reader.text(
      at('basename', 'CLUSTER_KUBERNETES_NODE_BASENAME'),
      'letters, digits, dots, dashes and underscores, at most 63',
      (text) => BASENAME.test(text),
      'cluster',
    ),
    podName: reader.text(
      at('podName', 'CLUSTER_KUBERNETES_POD_NAME'),
      'the name of a pod',
      isObjectName,
      undefined,
    ),
    domain: reader.text(at('domain', 'CLUSTER_DOMAIN'), 'a DNS domain', isHost, 'cluster.local'),
    watchSilenceMs: reader.integer(
      at('watchSilenceMs', 'CLUSTER_KUBERNETES_WATCH_SILENCE_MS'),
      100,
      3_600_000,
      100_000,
    ),
  };
}
