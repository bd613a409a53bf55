/**
 * Several nodes of an application in one process, for the application's tests. Modules, handlers and
 * leadership are real. The network is in memory, and tests can partition it. There are no sockets or worker
 * threads. Time is real, with short leases and probes, or virtual.
 */
import type { ClusterOptions, WithDurations, Duration } from '@nest-cluster/core';
import {
  leadershipSettings,
  MemoryDisk,
  MemoryNetwork,
  NODE_RUNTIME,
  RegisterLease,
  startOf,
  VirtualTime,
  type VirtualTimeOptions,
} from '@nest-cluster/core/internal';
import { eventually } from './eventually.js';
import { forTests } from './isolated-cluster.js';
import { openNode, type Logging, type OfApplication, type OfModules } from './open-node.js';
import { TestNode } from './test-node.js';
import type { MemoryEngine } from '../engine/index.js';
import { TestEngine } from './test-engine.js';

/** The application and the nodes. */
export type ClusterTestingOptions = (OfModules | OfApplication) & NodesOptions;

/** Number and options of the nodes. */
export interface NodesOptions extends VirtualTimeOptions {
  /** `virtual`: the clocks of the nodes stand still until the test moves them. Default `real`; `virtual` with `seed` or `now`. */
  readonly time?: 'real' | 'virtual';
  /** `engine`: the nodes talk only to an engine in memory, as with `CLUSTER_ENGINE`. Default `mesh`, or `engine` with `options.engine`. */
  readonly backend?: 'mesh' | 'engine';
  /** Names of the nodes, or their number: `node-1`, `node-2`, … Default 3. */
  readonly nodes?: number | readonly string[];
  /** Options of every node. Default `size`: the number of nodes. In real time, leases last 500 ms. */
  readonly options?: ClusterOptions;
  /** Gives each node a disk in memory, which it finds again when it restarts. Default false. */
  readonly disks?: boolean;
  /** Nest's logger for all nodes; default: none. */
  readonly logger?: Logging;
}

const PORT = 20_001;
/** The nodes start so many virtual milliseconds before `now`. By then, they have the store and their jobs are scheduled. */
const STARTUP_MS = 10_000;

/**
 * Several nodes of an application in one process, with an in-memory network that the test can partition. Call
 * `close()` at the end of the test.
 */
export class ClusterTestingModule {
  private readonly time: VirtualTime | undefined;
  private readonly network: MemoryNetwork;
  private readonly testEngine: TestEngine | undefined;
  private readonly byName = new Map<string, TestNode>();

  private constructor(private readonly options: ClusterTestingOptions) {
    this.time = timeOf(options);
    this.network = new MemoryNetwork(this.time?.runtime);
    this.testEngine = usesEngine(options)
      ? new TestEngine(options.options?.engine, this.time?.runtime)
      : undefined;
  }

  /** Starts all nodes. Resolves when they see each other and have a leader; in virtual time, at the date `now`. */
  static async start(options: WithDurations<ClusterTestingOptions>): Promise<ClusterTestingModule> {
    const cluster = new ClusterTestingModule(options as ClusterTestingOptions);
    const startedAt = cluster.now;
    const { nodes = 3 } = options;
    const names =
      typeof nodes === 'number' ? Array.from({ length: nodes }, (_, index) => `node-${index + 1}`) : nodes;
    names.forEach((name, index) => cluster.byName.set(name, cluster.create(name, `127.0.0.${index + 1}`)));
    try {
      await Promise.all(cluster.nodes.map((node) => node.start()));
      await cluster.settled();
      await cluster.time?.advance(Math.max(0, startedAt + STARTUP_MS - cluster.now));
      return cluster;
    } catch (error) {
      await cluster.close();
      throw error;
    }
  }

  /** All nodes in the order of their first start, including stopped ones. */
  get nodes(): readonly TestNode[] {
    return [...this.byName.values()];
  }

  /** The engine of the nodes, which the test can stop or restart. Throws unless it is one in memory. */
  get engine(): MemoryEngine {
    if (this.testEngine !== undefined) return this.testEngine.memory;
    throw new Error("the nodes have no engine: pass backend: 'engine' to ClusterTestingModule.start()");
  }

  /** The node with this name. Throws if there is none. */
  node(name: string): TestNode {
    const node = this.byName.get(name);
    if (!node) throw new Error(`there is no node ${name}, only ${[...this.byName.keys()].join(', ')}`);
    return node;
  }

  /** The node whose `isLeader()` is currently true, if there is one. */
  get leader(): TestNode | undefined {
    return this.nodes.find((node) => node.isLeader);
  }

  /** Resolves when all running nodes see each other and agree on a running leader. */
  settled(timeoutMs?: Duration): Promise<void> {
    return this.eventually('the cluster has settled', () => this.isSettled(), timeoutMs);
  }

  /** The date on the nodes, in milliseconds since 1970. */
  get now(): number {
    return this.time?.now ?? Date.now();
  }

  /** Lets `ms` milliseconds of virtual time pass, with every timer of the nodes at its time. */
  async advance(ms: Duration): Promise<void> {
    await this.virtualTime('advance').advance(ms);
  }

  /**
   * Moves virtual time by `ms` milliseconds at once, as if all nodes had been paused: leases and locks expire, and jobs miss their
   * ticks. For hours and days, in which `advance` would renew each lease.
   */
  async skip(ms: Duration): Promise<void> {
    await this.virtualTime('skip').skip(ms);
  }

  /**
   * Lets time pass until `holds` returns true. Rejects with the description after `timeoutMs` milliseconds: by default 60,000 of
   * virtual time, or 10,000 of real time.
   */
  eventually(what: string, holds: () => unknown, timeoutMs?: Duration): Promise<void> {
    return this.time?.eventually(what, holds, timeoutMs) ?? eventually(what, holds, timeoutMs);
  }

  /** Lets time pass until the work has settled, and settles like it. For a call that waits for a timeout or an election. */
  finish<Result>(work: PromiseLike<Result>): Promise<Result> {
    return this.time?.finish(work) ?? Promise.resolve(work);
  }

  /**
   * Partitions the network. Nodes in different groups cannot communicate. Links stay open without an error,
   * as if a cable was unplugged. Nodes in no group can communicate with all others. An engine is on the side of the
   * largest group, or of the first among equal ones.
   */
  split(...groups: readonly (readonly string[])[]): void {
    this.testEngine?.split(groups);
    groups.forEach((group, index) => {
      for (const other of groups.slice(index + 1).flat()) {
        for (const name of group) this.network.cut(this.node(name).host, this.node(other).host);
      }
    });
  }

  /** Ends all partitions. */
  heal(): void {
    this.network.mend();
    this.testEngine?.heal();
  }

  /** Stops all nodes, and starts them again. Resolves when they have a leader and the store. Data survives only with `disks` or an engine. */
  async restart(): Promise<void> {
    await this.close();
    await Promise.all(this.nodes.map((node) => node.start()));
    await this.settled();
    await this.eventually('all nodes have the store', () => this.nodes.every(({ store }) => store.ready));
  }

  /** Closes all running nodes. */
  async close(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.stop()));
  }

  private virtualTime(method: string): VirtualTime {
    if (this.time !== undefined) return this.time;
    throw new Error(`${method}() needs virtual time: pass time: 'virtual' to ClusterTestingModule.start()`);
  }

  private create(name: string, host: string): TestNode {
    const { options = {}, logger = false } = this.options;
    // A listed node that does not run would delay a founding, as in production (V4).
    const hosts = () =>
      [...this.byName.values()]
        .map((node) => `${node.host}:${PORT}`)
        .filter((address) => this.network.at(address) !== undefined);
    const size =
      typeof this.options.nodes === 'number' ? this.options.nodes : (this.options.nodes?.length ?? 3);
    // A disk takes no time, like a message, so a test can await a write while the clocks stand still.
    const { soon } = this.time?.runtime ?? NODE_RUNTIME;
    const disk = this.options.disks ? new MemoryDisk({ after: (_ms, act) => soon(act) }) : undefined;
    const decided: ClusterOptions = this.testEngine?.optionsFor(name, options) ?? {
      size,
      ...forTests({ ...options, ...(this.time && { runtime: this.time.runtime }) }),
      strategy: options.strategy ?? { name: 'test', discover: () => Promise.resolve(hosts()) },
      name,
      port: PORT,
      bind: host,
      transport: this.network.transport,
      ...(disk && { store: { ...options.store, disk: { openDisk: () => disk } } }),
    };
    return new TestNode(
      name,
      host,
      () => openNode(this.options, name, decided, logger),
      (work) => this.finish(work),
      disk,
    );
  }

  private isSettled(): boolean {
    const running = this.nodes.filter((node) => node.isRunning);
    const leaders = new Set(running.map((node) => node.seenLeader));
    const [leader] = leaders;
    const names = running.map(({ name }) => name).sort();
    const seesAll = (node: TestNode) => node.seenUp.join() === names.join();
    return leaders.size === 1 && leader !== undefined && names.includes(leader) && running.every(seesAll);
  }
}

function usesEngine({
  options,
  disks,
  backend = options?.engine ? 'engine' : 'mesh',
}: NodesOptions): boolean {
  if (backend === 'mesh' && !options?.engine) return false;
  if (backend !== 'engine')
    throw new Error(`backend is ${backend}; it must be 'engine', or 'mesh' without options.engine`);
  if (disks)
    throw new Error('nodes with an engine have no disks: leave disks out, because the engine keeps the data');
  return true;
}

/** Undefined for real time. */
function timeOf(given: NodesOptions): VirtualTime | undefined {
  const isImplied = (given.seed ?? given.now) !== undefined;
  const { time = isImplied ? 'virtual' : 'real', options = {} } = given;
  if (time === 'real' && !isImplied) return undefined;
  if (time !== 'virtual')
    throw new Error(`time is ${time}; it must be 'virtual', or 'real' without seed and now`);
  const provider = leadershipSettings(options)?.provider;
  if (typeof provider === 'object' && !(provider instanceof RegisterLease))
    throw new Error(`the leadership provider ${provider.name} reads the real clock; test it in real time`);
  return new VirtualTime({ ...given, now: Math.max(0, startOf(given) - STARTUP_MS) });
}
