/**
 * Finds nodes by one DNS name: by its addresses (A, AAAA) and a common port, or by its SRV records, which
 * contain ports (D1, D2). Each discovery queries the name. A further query follows soon after the answer
 * expires, with jitter between the nodes.
 *
 * Failures: a name that does not exist, or has no records of the type, gives an empty list, which proves nothing
 * about the other nodes (D6). If a server fails, refuses or does not answer, `discover` rejects: the error is
 * counted, and earlier contact points stay in use (D3). Search domains are not applied, so use the full name.
 */
import type { RecordWithTtl } from 'node:dns';
import { Resolver } from 'node:dns/promises';
import { isIP } from 'node:net';
import type {
  ClusterStrategy,
  ContactPoint,
  StrategyContext,
  StrategyDefinition,
} from '../../backend/cluster-strategy.js';
import {
  CONTROL_PORT,
  contactPoint,
  isHost,
  isPort,
  parseContactPoint,
} from '../../support/contact-point.js';
import { defineStrategy } from '../define-strategy.js';
import type { SettingReader } from '../../support/setting-reader.js';
import { codeOf } from '../../support/unknown-value.js';
import { runtimeOf, type Cancel } from '../../support/runtime.js';

/** Options of `dns()`. An option overrides its variable, and a variable overrides the default. */
export interface DnsOptions {
  /** Full name to query, such as `shop.prod.svc.cluster.local`. `CLUSTER_DNS_QUERY`, no default. */
  readonly query?: string;
  /** Type of the records. `CLUSTER_DNS_TYPE`, default `A`. */
  readonly type?: 'A' | 'AAAA' | 'SRV';
  /** Control port of all nodes, for `A` and `AAAA`. `CLUSTER_DNS_PORT`, default: the same as this node's. */
  readonly port?: number;
  /**
   * DNS servers to use, each as `address` or `address:port`. Also used for the hosts
   * in SRV records. `CLUSTER_DNS_SERVERS`, comma-separated. Default: the system's.
   */
  readonly servers?: string | readonly string[];
}

type DnsType = NonNullable<DnsOptions['type']>;

interface Settings {
  readonly query: string;
  readonly type: DnsType;
  readonly port: number | undefined;
  readonly servers: readonly string[];
}

interface DnsAnswer {
  readonly contacts: readonly ContactPoint[];
  /**
   * Shortest time to live of the records, in seconds; infinite for SRV, where the resolver does not report
   * it.
   */
  readonly ttl: number;
}

type Located = Pick<RecordWithTtl, 'address' | 'ttl'>;

/** Timeout of the first try, in milliseconds, and number of tries. */
const QUERY = { timeout: 2_000, tries: 2 };
/** Minimum and maximum delay of the query after an answer has expired, in milliseconds. */
const REFRESH_MS = { min: 5_000, max: 50_000 };
/** Maximum relative delay. Without it, nodes that share a DNS cache would all query at the same time. */
const JITTER = 0.2;
/** Maximum number of records from one answer (W5). */
const RECORDS_MAX = 4_096;
/** Maximum number of SRV hosts that are resolved here. Further ones stay names, and are resolved on dial. */
const TARGETS_MAX = 256;

/** Finds the nodes behind a DNS name. Missing options come from `CLUSTER_DNS_*`. */
export function dns(options: DnsOptions = {}): StrategyDefinition {
  return defineStrategy(
    'dns',
    (reader) => readSettings(reader, options),
    (settings) => new DnsStrategy(settings),
  );
}

class DnsStrategy implements ClusterStrategy {
  readonly listsAll = true;
  readonly name = 'dns';
  private context: StrategyContext | undefined;
  private refresh: Cancel | undefined;

  constructor(private readonly settings: Settings) {}

  start(context: StrategyContext): void {
    this.context = context;
  }

  async discover(signal: AbortSignal): Promise<readonly ContactPoint[]> {
    signal.throwIfAborted();
    const resolver = new Resolver(QUERY);
    if (this.settings.servers.length > 0) resolver.setServers(this.settings.servers);
    const cancel = (): void => resolver.cancel();
    signal.addEventListener('abort', cancel, { once: true });
    try {
      const { contacts, ttl } = await (this.settings.type === 'SRV'
        ? this.services(resolver)
        : this.hosts(resolver));
      if (Number.isFinite(ttl)) this.refreshAfter(ttl * 1_000);
      return contacts;
    } catch (error) {
      const code = codeOf(error) ?? String(error);
      if (code === 'ENODATA' || code === 'ENOTFOUND') return [];
      const { query, type } = this.settings;
      throw new Error(`the DNS query for ${type} ${query} failed: ${code}`, { cause: error });
    } finally {
      signal.removeEventListener('abort', cancel);
    }
  }

  explainEmptyList(): string {
    const { query, type } = this.settings;
    return `The DNS name ${query} has no ${type} record yet. Check CLUSTER_DNS_QUERY, and that the name also lists nodes that are not ready`;
  }

  stop(): void {
    this.refresh?.();
    this.context = undefined;
  }

  private async hosts(resolver: Resolver): Promise<DnsAnswer> {
    const { query, type } = this.settings;
    const port = this.settings.port ?? this.context?.self.port ?? CONTROL_PORT;
    const answer = await (type === 'A'
      ? resolver.resolve4(query, { ttl: true })
      : resolver.resolve6(query, { ttl: true }));
    const records = answer.slice(0, RECORDS_MAX);
    return { contacts: records.map(({ address }) => contactPoint(address, port)), ttl: shortest(records) };
  }

  /**
   * Hosts stay names, and the system resolves them on dial. With configured servers they are resolved here,
   * because only these servers may know them.
   */
  private async services(resolver: Resolver): Promise<DnsAnswer> {
    const answer = await resolver.resolveSrv(this.settings.query);
    const records = answer.filter(({ name, port }) => isHost(name) && isPort(port)).slice(0, RECORDS_MAX);
    records.sort((a, b) => a.priority - b.priority);
    const unknown = this.settings.servers.length > 0 ? records.map(({ name }) => name) : [];
    const found = await locate(resolver, [...new Set(unknown)].slice(0, TARGETS_MAX));
    const contacts = records.flatMap(({ name, port }) => {
      const addresses = found.get(name)?.map(({ address }) => address) ?? [];
      return (addresses.length > 0 ? addresses : [name]).map((host) => contactPoint(host, port));
    });
    return { contacts, ttl: shortest([...found.values()].flat()) };
  }

  private refreshAfter(ttlMs: number): void {
    this.refresh?.();
    const { context } = this;
    if (!context) return;
    const afterMs = Math.min(Math.max(ttlMs, REFRESH_MS.min), REFRESH_MS.max);
    this.refresh = runtimeOf(context).after(afterMs * (1 + JITTER * runtimeOf(context).random()), () =>
      context.wake(),
    );
  }
}

/** The addresses of each host; none if these servers do not know it. */
async function locate(
  resolver: Resolver,
  hosts: readonly string[],
): Promise<ReadonlyMap<string, readonly Located[]>> {
  const found = hosts.map(async (host) => {
    const families = [resolver.resolve4(host, { ttl: true }), resolver.resolve6(host, { ttl: true })];
    const answers = await Promise.allSettled(families);
    return [host, answers.flatMap((one) => (one.status === 'fulfilled' ? one.value : []))] as const;
  });
  return new Map(await Promise.all(found));
}

function shortest(records: readonly Located[]): number {
  return Math.min(...records.map(({ ttl }) => ttl));
}

function readSettings(reader: SettingReader, options: DnsOptions): Settings {
  reader.expect('dns', options);
  const setting = (name: keyof DnsOptions, variable: string) => ({
    option: `dns.${name}`,
    variable,
    given: options[name],
  });
  const query = setting('query', 'CLUSTER_DNS_QUERY');
  reader.require(query, 'the DNS name of the nodes');
  const servers = reader.list(
    setting('servers', 'CLUSTER_DNS_SERVERS'),
    'comma-separated IP addresses of DNS servers',
    (item) => serverOf(item) !== undefined,
  );
  return {
    query: reader.text(query, 'the DNS name of the nodes', isHost, ''),
    type: reader.read(setting('type', 'CLUSTER_DNS_TYPE'), 'A, AAAA or SRV', typeOf, 'A'),
    port: reader.port(setting('port', 'CLUSTER_DNS_PORT'), undefined),
    servers: servers.flatMap((item) => serverOf(item) ?? []),
  };
}

function typeOf(value: unknown): DnsType | undefined {
  const type = String(value).toUpperCase();
  return type === 'A' || type === 'AAAA' || type === 'SRV' ? type : undefined;
}

function serverOf(text: string): string | undefined {
  const parsed = parseContactPoint(text, 53);
  return parsed && isIP(parsed.host) ? contactPoint(parsed.host, parsed.port) : undefined;
}
