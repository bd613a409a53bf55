/**
 * Finds the pods of a Kubernetes StatefulSet by their names in its headless Service (D1). The names are known
 * before the pods have addresses, so they are the voters (L5). A node has the name of its pod.
 *
 * Failures: `discover` sends no request, so it cannot fail. A name may have no address yet, because its pod
 * is not scheduled, or not ready and the Service does not set `publishNotReadyAddresses`. Dialling it fails
 * and is retried.
 */
import type {
  ClusterStrategy,
  ContactPoint,
  Environment,
  StrategyContext,
  StrategyDefinition,
} from '../../backend/cluster-strategy.js';
import { CONTROL_PORT, contactPoint, isHost } from '../../support/contact-point.js';
import { defineStrategy } from '../define-strategy.js';
import type { SettingReader } from '../../support/setting-reader.js';

/** Options of `statefulSet()`. An option overrides its variable, and a variable overrides the default. */
export interface StatefulSetOptions {
  /** Number of pods of the StatefulSet. `CLUSTER_SIZE`, no default. */
  readonly size?: number;
  /** Namespace of the pods. `CLUSTER_NAMESPACE`, no default. */
  readonly namespace?: string;
  /** Name of the headless Service and of the StatefulSet. `CLUSTER_SERVICE`, no default. */
  readonly service?: string;
  /** The cluster's DNS domain. `CLUSTER_DOMAIN`, default `cluster.local`. */
  readonly domain?: string;
  /**
   * Name of the StatefulSet if it differs from the Service. `CLUSTER_STATEFULSET`, default: name of the
   * Service.
   */
  readonly statefulSet?: string;
  /** Control port of all pods. Default: this node's port. */
  readonly port?: number;
}

interface Settings {
  readonly size: number;
  readonly namespace: string;
  readonly service: string;
  readonly domain: string;
  readonly statefulSet: string;
  readonly port: number | undefined;
  readonly isClient: boolean;
  readonly hostname: string | undefined;
}

/**
 * Finds the pods of a StatefulSet. Missing options come from `CLUSTER_SIZE`, `CLUSTER_NAMESPACE`,
 * `CLUSTER_SERVICE`, …
 */
export function statefulSet(options: StatefulSetOptions = {}): StrategyDefinition {
  return defineStrategy(
    'statefulset',
    (reader, env) => readSettings(reader, options, env),
    (settings) => new StatefulSetStrategy(settings),
  );
}

class StatefulSetStrategy implements ClusterStrategy {
  readonly name = 'statefulset';
  private readonly pods: readonly string[];
  private ownPort = CONTROL_PORT;

  constructor(private readonly settings: Settings) {
    this.pods = Array.from({ length: settings.size }, (_, ordinal) => `${settings.statefulSet}-${ordinal}`);
  }

  start(context: StrategyContext): void {
    this.ownPort = context.self.port;
    if (this.settings.isClient || this.pods.includes(context.self.name)) return;
    const { statefulSet: set, size } = this.settings;
    context.note?.(
      `${context.self.name} is none of the ${size} pods of StatefulSet ${set}, so it has no vote: check HOSTNAME, CLUSTER_SIZE and CLUSTER_STATEFULSET`,
    );
  }

  discover(): Promise<readonly ContactPoint[]> {
    const port = this.settings.port ?? this.ownPort;
    return Promise.resolve(this.pods.map((pod) => contactPoint(this.hostOf(pod), port)));
  }

  voters(): readonly string[] {
    return this.pods;
  }

  identity(): { readonly name?: string; readonly host?: string } {
    const { hostname, statefulSet: set } = this.settings;
    if (hostname === undefined || !hostname.startsWith(`${set}-`)) return {};
    return /^\d+$/.test(hostname.slice(set.length + 1))
      ? { name: hostname, host: this.hostOf(hostname) }
      : {};
  }

  private hostOf(pod: string): string {
    const { service, namespace, domain } = this.settings;
    return `${pod}.${service}.${namespace}.svc.${domain}`;
  }
}

function readSettings(reader: SettingReader, options: StatefulSetOptions, env: Environment): Settings {
  reader.expect('statefulSet', options);
  const setting = (name: keyof StatefulSetOptions, variable?: string) => ({
    option: `statefulSet.${name}`,
    given: options[name],
    ...(variable ? { variable } : {}),
  });
  const required = (name: 'namespace' | 'service', variable: string, rule: string): string => {
    reader.require(setting(name, variable), rule);
    return reader.text(setting(name, variable), rule, isLabel, '');
  };
  reader.require(setting('size', 'CLUSTER_SIZE'), 'the number of pods of the StatefulSet');
  const size = reader.integer(setting('size', 'CLUSTER_SIZE'), 1, 1_000, 0);
  const namespace = required('namespace', 'CLUSTER_NAMESPACE', 'the namespace of the pods');
  const service = required('service', 'CLUSTER_SERVICE', 'the name of the headless Service');
  return {
    size,
    namespace,
    service,
    domain: reader.text(setting('domain', 'CLUSTER_DOMAIN'), 'a DNS domain', isHost, 'cluster.local'),
    statefulSet: reader.text(
      setting('statefulSet', 'CLUSTER_STATEFULSET'),
      'the name of a StatefulSet',
      isLabel,
      service,
    ),
    port: reader.port(setting('port'), undefined),
    isClient: env['CLUSTER_ROLE'] === 'client',
    hostname: env['HOSTNAME']?.trim() || undefined,
  };
}

/** A valid label of a DNS name, as Kubernetes requires (RFC 1123). */
function isLabel(text: string): boolean {
  return text.length <= 63 && /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/.test(text);
}
