/** What to check when the API lists no pod, although this process runs in one (N7). */
import type { KubernetesSettings } from './settings.js';

type Search = Pick<KubernetesSettings, 'selector' | 'lookup' | 'mode'> & { readonly namespace: string };

const LABELS = {
  endpoints:
    'It must match the labels of a Service that selects the pods, as kubernetes.io/service-name=<name of the Service> does. ' +
    'To match the labels of the pods instead, set CLUSTER_KUBERNETES_LOOKUP=pods',
  pods: 'It must match the labels of the pods',
};
const HOSTNAMES = '. The mode hostname finds only pods that have a hostname and a subdomain';

export function adviseOnEmptyList({ selector, namespace, lookup, mode }: Search): string {
  return `The selector ${selector} finds no pod in the namespace ${namespace}. ${LABELS[lookup]}${mode === 'hostname' ? HOSTNAMES : ''}`;
}
