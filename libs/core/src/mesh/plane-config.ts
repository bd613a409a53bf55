/**
 * Configuration of both planes, from the options and from the strategy's facts about this node. Options take
 * precedence.
 */
import { isIP } from 'node:net';
import { STORE_DEFAULTS } from '@nest-cluster/protocol';
import { directoryIn } from './registers/register-rows.js';
import { QUORUM_LEASE } from './control-plane/quorum-leadership.js';
import type { ControlPlaneConfig } from './control-plane/config.js';
import type { DataPlaneConfig } from './data-plane/config.js';
import type { AwaitedWrites } from '../channels/bus/awaited-writes.js';
import { TopicHandlers } from '../channels/bus/topic-handlers.js';
import { DEFAULTS } from '../options/defaults.js';
import type { ConflictResolver } from '../backend/store-provider.js';
import { addressToAdvertise } from '../options/node-address.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import type { StrategyFacts } from '../options/strategy-facts.js';
import { traceparent } from '../telemetry/traced.js';
import { isLoopback, PORT_MAX } from '../support/contact-point.js';
import { runtimeOf } from '../support/runtime.js';
import { listOptions, votingConfig } from './voting-options.js';

export function planeConfig(
  options: ResolvedOptions,
  facts: StrategyFacts,
  dataPort: number,
  disk?: DataPlaneConfig['disk'],
): ControlPlaneConfig {
  const { cluster, bind, priority, role, size, security, membership, thread, transport } = options;
  const advertise = options.advertise ?? hostFor(bind, facts) ?? addressToAdvertise(bind);
  const { voters } = facts;
  const leadership = leadershipOf(options, facts);
  return {
    name: options.name ?? facts.name ?? options.fallbackName,
    cluster,
    ...(disk && { directory: directoryIn(disk.peekRows('voters'), runtimeOf(options)) }),
    features: sharedSettings(options),
    host: facts.loopback ?? bind,
    port: controlPort(options, facts),
    ...(advertise === undefined ? {} : { advertise }),
    priority,
    // Other nodes see a client as an observer, so they give it no vote and no job.
    role: role === 'client' ? 'observer' : role,
    dataPort: options.advertiseData ?? dataPort,
    ...(size === undefined ? {} : { size }),
    ...(voters === undefined ? {} : { voters }),
    security,
    membership,
    // With another leadership provider, this node is not a candidate in the election by quorum.
    leadership: options.leadershipProvider === undefined ? leadership : { ...leadership, candidate: false },
    votes: options.leadershipProvider === undefined,
    voting: votingConfig(options, facts),
    thread,
    ...(options.runtime && { runtime: options.runtime }),
    ...(transport === undefined ? {} : { transport }),
  };
}

/** On a single host, the list of processes shows at once who else starts, so the first election need not wait for a stable view. */
function leadershipOf(
  { leadership, leadershipGiven, singleHost }: ResolvedOptions,
  { listsAll }: StrategyFacts,
): ResolvedOptions['leadership'] {
  if (!singleHost || !listsAll || leadershipGiven.has('stableViewMs')) return leadership;
  return { ...leadership, stableViewMs: Math.min(leadership.stableViewMs, leadership.leaseMs) };
}

/**
 * With different ones, there could be two leaders (L1), and writes would not reach all nodes. An observer has no part in
 * elections (N8).
 */
function sharedSettings({ role, leadershipProvider, storeEngine }: ResolvedOptions): readonly string[] {
  const name = leadershipProvider?.name ?? QUORUM_LEASE;
  const feature = (setting: string, value: string): string =>
    `${setting}:${value.replace(/[^\w-]/g, '_').slice(0, 40)}`;
  const store = feature('store', storeEngine?.name ?? 'embedded');
  return role === 'observer' ? [store] : [store, feature('leadership', name)];
}

/** Parts of the application that outlive an incarnation of the node. */
export interface DataPlaneParts extends Pick<DataPlaneConfig, 'registers' | 'machines' | 'leads'> {
  readonly handlers: TopicHandlers;
  readonly writes: AwaitedWrites;
}

export function dataPlaneConfig(
  options: ResolvedOptions,
  facts: StrategyFacts,
  resolver: ConflictResolver | undefined,
  { handlers, writes, registers, machines, leads }: DataPlaneParts,
): DataPlaneConfig {
  const { cluster, bind, security, store, bus, transport, recovery, minority } = options;
  return {
    name: options.name ?? facts.name ?? options.fallbackName,
    cluster,
    host: facts.loopback ?? bind,
    port: options.dataPort ?? portBeside(controlPort(options, facts), bind),
    mayMove: options.dataPort === undefined,
    security,
    ...(facts.voters && { voters: facts.voters }),
    isClient: options.role === 'client',
    isCounted: (options.size ?? facts.voters) !== undefined,
    list: listOptions(options, facts),
    options: {
      ...STORE_DEFAULTS,
      valueBytesMax: store.maxValueBytes,
      writeTimeoutMs: store.writeTimeoutMs,
      writesMax: store.writesMax,
      clockIntervalMs: store.clockIntervalMs,
      recovery,
      minority,
    },
    ...(resolver && { resolve: (key, writes) => resolver.resolve(key, writes) }),
    bus: { ...bus, handlers, writes, traceparent },
    registers,
    machines,
    leads,
    runtime: runtimeOf(options),
    ...(typeof transport === 'function' && { transport }),
  };
}

/**
 * True if neither an option nor the strategy sets the address and all addresses are bound. One address of the
 * host was chosen.
 */
export function isAddressGuessed({ advertise, bind }: ResolvedOptions, facts: StrategyFacts): boolean {
  const isFixed = (advertise ?? hostFor(bind, facts) ?? facts.voters) !== undefined;
  return !isFixed && addressToAdvertise(bind) !== undefined;
}

/** The name comes from an option or the strategy, so the node must keep it. */
export function isNameChosen({ name }: ResolvedOptions, facts: StrategyFacts): boolean {
  return (name ?? facts.name) !== undefined;
}

function controlPort({ port }: ResolvedOptions, { carriesPort, membersPort }: StrategyFacts): number {
  if (membersPort !== undefined) return 0;
  return port ?? (carriesPort ? 0 : DEFAULTS.port);
}

/** On loopback, neighbouring ports often belong to other nodes, and any port will do. */
function portBeside(control: number, bind: string): number {
  return control === 0 || control >= PORT_MAX || isLoopback(bind) ? 0 : control + 1;
}

/** If a single address is bound, only a host name from the strategy is used, not another address. */
function hostFor(bind: string, { host }: StrategyFacts): string | undefined {
  const isOneAddress = addressToAdvertise(bind) === undefined;
  return isOneAddress && host !== undefined && isIP(host) !== 0 ? undefined : host;
}
