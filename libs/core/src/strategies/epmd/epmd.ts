/**
 * Finds nodes through Erlang's port mapper, which knows the names and ports of all nodes on a host (D1, D2,
 * D4). Each node registers its control port on its own host, and queries the configured hosts. Without `epmd`
 * on a host, one of its nodes runs a port mapper.
 *
 * Extra data in each registration contains the name of the cluster, so Erlang nodes and other clusters at the
 * same port mapper are ignored. The port mapper does not authenticate nodes; links do (W1).
 *
 * Failures: a host whose port mapper does not answer is logged, and queried again by the next discovery. If
 * none answers, `discover` rejects (D3). When the port mapper of this host ends, another node on the host
 * takes over within a fraction of a second, and all nodes register again.
 */
import type {
  ClusterStrategy,
  ContactPoint,
  StrategyContext,
  StrategyDefinition,
} from '../../backend/cluster-strategy.js';
import { contactPoint, isHost } from '../../support/contact-point.js';
import { defineStrategy } from '../define-strategy.js';
import type { SettingReader } from '../../support/setting-reader.js';
import { codeOf, messageOf } from '../../support/unknown-value.js';
import { runtimeOf } from '../../support/runtime.js';
import { lookUp, names } from './epmd-client.js';
import { EPMD_PORT } from './epmd-protocol.js';
import { readEntry, writeEntry } from './entry.js';
import { Registrar } from './registrar.js';

/** Options of `epmd()`. An option overrides its variable, and a variable overrides the default. */
export interface EpmdOptions {
  /**
   * Hosts to query, or the names of all nodes (`shop@host1`), which then are the voters.
   * `CLUSTER_EPMD_HOSTS`, comma-separated; default: only this host.
   */
  readonly hosts?: string | readonly string[];
  /** Port of the port mapper, the same on all hosts. `CLUSTER_EPMD_PORT`, default 4369. */
  readonly port?: number;
}

interface Settings {
  readonly hosts: readonly string[];
  readonly voters: readonly string[];
  readonly port: number;
}

const hostOf = (item: string): string => item.slice(item.indexOf('@') + 1);

const HERE = '127.0.0.1';

/** Finds nodes through Erlang's port mapper. Missing options come from `CLUSTER_EPMD_*`. */
export function epmd(options: EpmdOptions = {}): StrategyDefinition {
  return defineStrategy(
    'epmd',
    (reader) => readSettings(reader, options),
    (settings) => new EpmdStrategy(settings),
  );
}

class EpmdStrategy implements ClusterStrategy {
  readonly name = 'epmd';
  readonly carriesPort = true;
  /** Defined if the names of all nodes are configured (L5). */
  readonly voters?: () => readonly string[];
  private context: StrategyContext | undefined;
  private registrar: Registrar | undefined;

  constructor(private readonly settings: Settings) {
    if (settings.voters.length > 0) this.voters = () => settings.voters;
  }

  async start(context: StrategyContext): Promise<void> {
    await this.stop();
    this.context = context;
    const { port, hosts, voters } = this.settings;
    if (voters.length > 0 && !voters.includes(context.self.name))
      context.note?.(
        `${context.self.name} is none of the names in CLUSTER_EPMD_HOSTS, so it has no vote: check CLUSTER_NODE_NAME`,
      );
    // Without configured hosts or a secret, no other host queries this one (W2).
    const mapperHost = context.loopbackOnly || hosts.length === 0 ? HERE : undefined;
    const note = (text: string): void => context.note?.(text);
    this.registrar = new Registrar(
      { host: HERE, port },
      mapperHost,
      writeEntry(context),
      note,
      runtimeOf(context),
    );
    try {
      await this.registrar.register();
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  async discover(signal: AbortSignal): Promise<readonly ContactPoint[]> {
    const { context } = this;
    if (!context) return [];
    const hosts = [...new Set([HERE, ...this.settings.hosts])];
    const asked = await Promise.allSettled(hosts.map((host) => this.ask(host, context, signal)));
    const failures = asked.flatMap((one, at) =>
      one.status === 'rejected' ? [`${hosts[at]}: ${describe(one.reason)}`] : [],
    );
    if (failures.length === hosts.length)
      throw new Error(`no port mapper answered (port ${this.settings.port}): ${failures.join('; ')}`);
    if (failures.length > 0) context.note?.(`port mappers without an answer: ${failures.join('; ')}`);
    return [...new Set(asked.flatMap((one) => (one.status === 'fulfilled' ? one.value : [])))];
  }

  async stop(): Promise<void> {
    const { registrar } = this;
    this.registrar = undefined;
    this.context = undefined;
    await registrar?.stop();
  }

  /** The registered nodes of this cluster on a host, without this node. */
  private async ask(host: string, context: StrategyContext, signal: AbortSignal): Promise<ContactPoint[]> {
    const address = { host, port: this.settings.port };
    const contacts: ContactPoint[] = [];
    for (const name of await names(address, signal)) {
      const registered = await lookUp(address, name, signal);
      const entry = registered && readEntry(registered.extra);
      if (entry?.cluster !== context.cluster || entry.incarnation === context.self.incarnation) continue;
      contacts.push(contactPoint(entry.host ?? host, registered?.port ?? 0));
    }
    return contacts;
  }
}

/** A host with several addresses causes an aggregate error. Only its code is useful. */
function describe(error: unknown): string {
  return codeOf(error) ?? messageOf(error);
}

function readSettings(reader: SettingReader, options: EpmdOptions): Settings {
  reader.expect('epmd', options);
  const setting = { option: 'epmd.hosts', variable: 'CLUSTER_EPMD_HOSTS', given: options.hosts };
  const rule = 'comma-separated hosts, or the names of all nodes as name@host';
  const items = reader.list(setting, rule, (item) => !item.startsWith('@') && isHost(hostOf(item)));
  const named = items.filter((item) => item.includes('@'));
  if (named.length > 0 && named.length < items.length) reader.problem(setting, rule);
  const port = { option: 'epmd.port', variable: 'CLUSTER_EPMD_PORT', given: options.port };
  return {
    hosts: [...new Set(items.map(hostOf))],
    voters: [...new Set(named)],
    port: reader.port(port, EPMD_PORT),
  };
}
