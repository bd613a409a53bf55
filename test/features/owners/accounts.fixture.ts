/** Replicas in virtual time that hold one connection for each account, and what an outside witness sees of them. */
import { Injectable, type LoggerService, type Provider } from '@nestjs/common';
import {
  Cluster,
  ClusterLeadership,
  ElectionAcquiredEvent,
  LeaderOnly,
  OnElectionAcquired,
  type ClusterOptions,
} from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { RUNTIME, type Runtime, unwrapLeadership } from '@nest-cluster/core/internal';

export type Backend = 'mesh' | 'engine';
export const BACKENDS: readonly Backend[] = ['mesh', 'engine'];

export interface Held {
  readonly election: string;
  readonly node: string;
  readonly token: number;
  readonly signal: AbortSignal;
}

export class World {
  cluster!: ClusterTestingModule;
  /** The connections whose handler has not returned. */
  readonly held = new Set<Held>();
  /** Each connection that was made, in order. */
  readonly connects: Held[] = [];
  /** The elections in which a node began while the signal of another one had not aborted. */
  readonly doubles: string[] = [];
  readonly log: string[] = [];
  cleanUpMs = 0;
  fails: (node: string, election: string) => boolean = () => false;
  onConnect: (held: Held, leadership: ClusterLeadership) => unknown = () => undefined;

  ownerOf(election: string): string | undefined {
    return [...this.held].find((each) => each.election === election && !each.signal.aborted)?.node;
  }

  /** The number of connections of each running node. */
  get spread(): number[] {
    return this.running.map(({ name }) => [...this.held].filter(({ node }) => node === name).length);
  }

  get running(): TestNode[] {
    return this.cluster.nodes.filter(({ isRunning }) => isRunning);
  }

  sleep(ms: number, node = this.running[0]): Promise<void> {
    return new Promise((resolve) => node?.get<Runtime>(RUNTIME).after(ms, resolve));
  }

  /** Opens them at once on one node, and waits for their connections. */
  async open(names: readonly string[], node = this.running[0]): Promise<void> {
    await this.cluster.finish(Promise.all(names.map(async (name) => node?.leadership.openElection(name))));
    await this.cluster.eventually(
      'all are connected',
      () => names.every((name) => this.ownerOf(name)),
      20_000,
    );
  }
}

export let world = new World();

@Injectable()
export class Accounts {
  constructor(
    private readonly cluster: Cluster,
    private readonly leadership: ClusterLeadership,
  ) {}

  @OnElectionAcquired('account:*')
  async connect({ election, token, signal }: ElectionAcquiredEvent): Promise<void> {
    const held = { election, token, signal, node: this.cluster.self.name };
    if (world.fails(held.node, election)) throw new Error('the browser does not start');
    if (world.ownerOf(election) !== undefined) world.doubles.push(election);
    world.held.add(held);
    world.connects.push(held);
    const aborted = new Promise((resolve) => signal.addEventListener('abort', resolve));
    await world.onConnect(held, this.leadership);
    await aborted;
    if (world.cleanUpMs > 0) await this.sleep(world.cleanUpMs);
    world.held.delete(held);
  }

  /** Resolves with the name of its node, and rejects unless that has the connection all the time. */
  @LeaderOnly((id) => `account:${id}`, { forward: true })
  async send(id: number | string, ms = 0): Promise<string> {
    if (ms > 0) await this.sleep(ms);
    const { name } = this.cluster.self;
    if (world.ownerOf(`account:${id}`) !== name) throw new Error(`${name} has no connection for ${id}`);
    return name;
  }

  @LeaderOnly((id) => `account:${id}`, { forward: true })
  logOut(id: number): Promise<void> {
    return this.leadership.closeElection(`account:${id}`);
  }

  private sleep(ms: number): Promise<void> {
    return new Promise((resolve) =>
      (Reflect.get(unwrapLeadership(this.leadership), 'runtime') as Runtime).after(ms, resolve),
    );
  }
}

export interface Setup {
  readonly nodes?: readonly string[];
  /** These nodes are stopped again after the start. */
  readonly spare?: readonly string[];
  readonly providers?: (node: string) => Provider[];
  readonly options?: ClusterOptions;
  readonly disks?: boolean;
  readonly seed?: number;
}

export async function startWorld(backend: Backend, setup: Setup = {}): Promise<ClusterTestingModule> {
  const {
    nodes = ['a', 'b', 'c'],
    spare = [],
    providers = () => [Accounts],
    options,
    disks = false,
    seed = 1,
  } = setup;
  world = new World();
  const note = (message: unknown): void => void world.log.push(String(message));
  const logger: LoggerService = { log: note, warn: note, error: note };
  const cluster = (world.cluster = await ClusterTestingModule.start({
    backend,
    seed,
    logger,
    nodes: [...nodes, ...spare],
    disks: disks && backend === 'mesh',
    options: { ...(backend === 'mesh' && { size: nodes.length }), ...options },
    module: (node, name) => ({ imports: [node], providers: providers(name) }),
  }));
  for (const name of spare) await cluster.node(name).stop();
  await cluster.advance(10_000);
  return cluster;
}

export const listNames = (count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, at) => `account:${from + at}`);

/** Deletes the record of one election in the engine, as an operator could. */
export async function deleteRecord(name: string): Promise<void> {
  const { cluster } = world;
  const { lease: server } = cluster.engine.connections.find(({ isReachable }) => isReachable) ?? {};
  const { signal } = new AbortController();
  const remove = async (): Promise<void> => {
    const { lease } = (await server?.register(name).read(signal)) ?? {};
    if (lease) await server?.elections?.remove(name, lease, signal);
  };
  await cluster.finish(remove());
}

afterEach(() => world.cluster?.close());
