/**
 * Nodes at fixed addresses (D1). These are exactly the voters (L5).
 *
 * Failures: `discover` sends no request, so it cannot fail. The cluster keeps dialling a host that is down. A
 * node outside the list can join through one that is in it, but never votes, and logs that.
 */
import { lookup } from 'node:dns/promises';
import { hostname, networkInterfaces } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import type {
  ClusterStrategy,
  ContactPoint,
  Identity,
  StrategyContext,
  StrategyDefinition,
} from '../../backend/cluster-strategy.js';
import { CONTROL_PORT, contactPoint, parseContactPoint, addressesIn } from '../../support/contact-point.js';
import { defineStrategy } from '../define-strategy.js';
import type { SettingReader } from '../../support/setting-reader.js';
import { choiceOf, numberOf } from '../../support/typed-value.js';

/**
 * Timeout of name resolution, in milliseconds. Names without an address by then do not belong to this
 * machine.
 */
const LOOK_UP_MS = 2_000;

/** Options of `staticHosts()`. An option overrides its variable, and a variable overrides the default. */
export interface StaticHostsOptions {
  /**
   * `host:port` of every node, as an array or comma-separated; if no entry has a port, all have that of this
   * node. `CLUSTER_HOSTS`, no default.
   */
  readonly hosts?: string | readonly string[];
}

/** Nodes at fixed addresses. Missing options come from `CLUSTER_HOSTS`. */
export function staticHosts(options: StaticHostsOptions = {}): StrategyDefinition {
  return defineStrategy(
    'static',
    (reader) => readSettings(reader, options),
    (settings) => new StaticStrategy(settings),
  );
}

interface Settings {
  readonly entries: readonly string[];
  /** The port at which others reach this node, if it is set. */
  readonly port: number | undefined;
  readonly advertised: string | undefined;
  /** The port of entries without one, if this node is in the list. */
  readonly commonPort: number;
  /** A client is not meant to be in the list, and its `port` is that of the members. */
  readonly isClient: boolean;
}

class StaticStrategy implements ClusterStrategy {
  readonly name = 'static';
  private hosts: readonly ContactPoint[];

  constructor(private readonly settings: Settings) {
    this.hosts = pointsOf(settings.entries, settings.commonPort);
  }

  start(context: StrategyContext): void {
    const { self } = context;
    const own = contactPoint(self.host, self.port);
    if (this.settings.isClient || this.hosts.includes(own) || this.hosts.includes(self.name)) return;
    const sameHost = this.hosts.find((point) => parseContactPoint(point)?.host === self.host);
    const advice = sameHost === undefined ? '' : `, or correct the port: the list has ${sameHost}`;
    context.note?.(
      `${own} is not in CLUSTER_HOSTS, so this node has no vote: set CLUSTER_ADVERTISE to its entry in the list${advice}`,
    );
  }

  discover(): Promise<readonly ContactPoint[]> {
    return Promise.resolve(this.hosts);
  }

  voters(): readonly string[] {
    return this.hosts;
  }

  /**
   * Other nodes must know this node by its entry in the list: the name of this machine, or a name that
   * resolves to its address. The port distinguishes the entries of several nodes on this machine.
   */
  async identity(): Promise<Identity> {
    const points = this.hosts.flatMap((text) => parseContactPoint(text) ?? []);
    const withPort = points.filter(({ port }) => port === this.settings.port);
    const hosts = [...new Set((withPort.length > 0 ? withPort : points).map(({ host }) => host))];
    const host = hosts.find((name) => name === hostname().toLowerCase()) ?? (await ownAmong(hosts));
    const { entries, advertised = '', isClient } = this.settings;
    // The port of a node outside the list says nothing about the others.
    if (!isClient && host === undefined && !hosts.includes(advertised))
      this.hosts = pointsOf(entries, CONTROL_PORT);
    return host === undefined ? {} : { host };
  }
}

/** The first address or name of this machine in the list. */
async function ownAmong(hosts: readonly string[]): Promise<string | undefined> {
  const own = new Set(
    Object.values(networkInterfaces()).flatMap((addresses) =>
      (addresses ?? []).map(({ address }) => address),
    ),
  );
  const timeout = new AbortController();
  const tooLong = delay(LOOK_UP_MS, false, { signal: timeout.signal }).catch(() => false);
  const isOwn = async (host: string): Promise<boolean> => {
    const found = await lookup(host, { all: true }).catch(() => []);
    return found.some(({ address }) => own.has(address) || address.startsWith('127.'));
  };
  const answers = await Promise.all(hosts.map((host) => Promise.race([isOwn(host), tooLong])));
  timeout.abort();
  return hosts[answers.indexOf(true)];
}

function readSettings(reader: SettingReader, options: StaticHostsOptions): Settings {
  reader.expect('static', options);
  const setting = { option: 'static.hosts', variable: 'CLUSTER_HOSTS', given: options.hosts };
  const rule = 'comma-separated addresses of all nodes, each host:port';
  const entries = addressesIn(reader.list(setting, rule, () => true));
  if (entries.length === 0 || !entries.every((entry) => parseContactPoint(entry, CONTROL_PORT)))
    reader.problem(setting, rule);
  const bound = numberOf(reader.variable('CLUSTER_PORT')) || undefined;
  const advertised = parseContactPoint(reader.variable('CLUSTER_ADVERTISE') ?? '', bound ?? CONTROL_PORT);
  const port = advertised?.port ?? bound;
  const isObserver = choiceOf(reader.variable('CLUSTER_ROLE'), ['observer']) !== undefined;
  const isShared = !isObserver && entries.every((entry) => parseContactPoint(entry) === undefined);
  const commonPort = (isShared ? port : undefined) ?? CONTROL_PORT;
  const isClient = reader.variable('CLUSTER_ROLE') === 'client';
  return { isClient, entries, port, advertised: advertised?.host.toLowerCase(), commonPort };
}

function pointsOf(entries: readonly string[], defaultPort: number): readonly ContactPoint[] {
  const parsed = entries.flatMap((entry) => parseContactPoint(entry, defaultPort) ?? []);
  return [...new Set(parsed.map(({ host, port }) => contactPoint(host, port)))];
}
