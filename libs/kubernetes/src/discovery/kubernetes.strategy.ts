/**
 * Finds nodes as pods through the Kubernetes API, by label (D1, D2, D4).
 *
 * Failures: while the API does not respond, `discover` rejects, the last contact points stay in use, and
 * requests are retried with back-off. Rotated tokens are read again, an expired list is reloaded, and a
 * silent watch is closed. The next list makes up for missed events.
 */
import type {
  ClusterStrategy,
  ContactPoint,
  StrategyContext,
  StrategyDefinition,
  WithDurations,
} from '@nest-cluster/core';
import {
  defineStrategy,
  POLLED_ONLY,
  RequestLog,
  withAnySignal,
  TextLogger,
} from '@nest-cluster/core/internal';
import { kubeConfigFrom, type LoadKubeConfig } from '../api/kube-access.js';
import { isRefused, KubernetesApiError } from '../api/api-error.js';
import { KubernetesApi } from '../api/kubernetes-api.js';
import { Reflector } from '../api/reflector.js';
import { ofEndpointSlice, ofPod, type Naming } from './contact-points.js';
import { adviseOnEmptyList } from './empty-list.js';
import { nodeNameOf } from './pod-name.js';
import { readKubernetesSettings, type KubernetesOptions, type KubernetesSettings } from './settings.js';

/** Finds the pods that match a label selector. Missing options come from `CLUSTER_KUBERNETES_*`. */
export function kubernetes(options: WithDurations<KubernetesOptions> = {}): StrategyDefinition {
  return defineStrategy(
    'kubernetes',
    (reader) => readKubernetesSettings(reader, options),
    (settings, env) =>
      new KubernetesStrategy(
        settings,
        options.kubeConfig ?? kubeConfigFrom(env),
        env['KUBERNETES_SERVICE_HOST'] !== undefined,
      ),
  );
}

export class KubernetesStrategy implements ClusterStrategy {
  readonly listsAll = true;
  readonly name = 'kubernetes';
  private watching: Watching | undefined;
  private nodeName: string | undefined;

  constructor(
    private readonly settings: KubernetesSettings,
    private readonly load: LoadKubeConfig,
    private readonly isInPod: boolean,
  ) {}

  /** Only in a pod. On a developer's machine, the node uses its default name. */
  identity(): { readonly name?: string } {
    if (this.isInPod) this.nodeName ??= nodeNameOf(this.settings);
    return this.nodeName === undefined ? {} : { name: this.nodeName };
  }

  async start(context: StrategyContext): Promise<void> {
    await this.stop();
    const api = new KubernetesApi(this.load);
    const own = await api.namespace();
    const namespace = this.settings.namespace ?? own ?? 'default';
    this.watching = new Watching(api, { ...this.settings, namespace, port: context.self.port }, context);
  }

  async discover(signal: AbortSignal): Promise<readonly ContactPoint[]> {
    return (await this.watching?.discover(signal)) ?? [];
  }

  /** Outside a pod, as on a developer's machine, the list need not have this node. */
  explainEmptyList(): string | undefined {
    return this.isInPod ? this.watching?.advice : undefined;
  }

  async stop(): Promise<void> {
    const { watching } = this;
    this.watching = undefined;
    await watching?.close();
  }
}

/** One run of the strategy: the copy of the API's list, and its contact points. */
class Watching {
  private readonly closing = new AbortController();
  private readonly reflector: Reflector<readonly ContactPoint[]>;
  private running: Promise<void> | undefined;
  readonly advice: string;
  /** Undefined until the API has answered. */
  private contacts: readonly ContactPoint[] | undefined;
  /** The last failure of the watch, and the monotonic time until which it asks for no request. */
  private refusal: { readonly error: KubernetesApiError; readonly until: number } | undefined;

  constructor(
    private readonly api: KubernetesApi,
    naming: Naming & Pick<KubernetesSettings, 'selector' | 'lookup' | 'watchSilenceMs'>,
    private readonly context: StrategyContext,
  ) {
    const { lookup, namespace, selector } = naming;
    this.advice = adviseOnEmptyList(naming);
    const [path, read] = lookup === 'pods' ? ([PODS, ofPod] as const) : ([SLICES, ofEndpointSlice] as const);
    const troubles = new RequestLog(
      new TextLogger('ClusterKubernetes'),
      `${lookup} of ${selector} in ${namespace}`,
      ACTIONS,
    );
    this.reflector = new Reflector(api, {
      path: path(encodeURIComponent(namespace)),
      labelSelector: selector,
      timing: { silenceMs: naming.watchSilenceMs },
      read: (object) => read(object, naming),
      changed: (kept) => this.changed([...new Set([...kept.values()].flat())]),
      watched: () => troubles.succeeded('watch'),
      // `discover` reports other failures to its caller.
      failed: (error, during) => {
        this.refusal = { error, until: api.runtime.clocks().mono + (error.retryAfterMs ?? 0) };
        if (during === 'watch' && isRefused(error)) troubles.failed('watch', error, POLLED_ONLY);
      },
    });
  }

  /**
   * Uses the copy while it is up to date. Otherwise queries the server, whose failure then rejects this call.
   */
  async discover(signal: AbortSignal): Promise<readonly ContactPoint[]> {
    if (!this.reflector.isFresh) await this.list(signal);
    this.running ??= this.reflector.run(this.closing.signal);
    return this.contacts ?? [];
  }

  async close(): Promise<void> {
    this.closing.abort();
    await this.running;
  }

  private async list(signal: AbortSignal): Promise<void> {
    const { error, until = 0 } = this.refusal ?? {};
    const leftMs = until - this.api.runtime.clocks().mono;
    if (error !== undefined && leftMs > 0) throw new KubernetesApiError(error.message, error.status, leftMs);
    await withAnySignal([signal, this.closing.signal], (either) => this.reflector.list(either));
  }

  private changed(contacts: readonly ContactPoint[]): void {
    const isNew = contacts.some((contact) => !this.contacts?.includes(contact));
    const wasEmpty = this.contacts?.length === 0;
    this.contacts = contacts;
    if (!isNew || this.running === undefined || this.closing.signal.aborted) return;
    this.context.found(contacts);
    // The empty list was no answer, and the first node of a cluster waits for one.
    if (wasEmpty) this.context.wake();
  }
}

const ACTIONS = { watch: 'be watched' };
const PODS = (namespace: string): string => `/api/v1/namespaces/${namespace}/pods`;
const SLICES = (namespace: string): string =>
  `/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`;
