/** Whole nodes in virtual time with clients, and seeded faults that strike one node at a time. */
import { CLUSTER_OPTIONS, ClusterError, type ClusterOptions } from '@nest-cluster/core';
import { RUNTIME, runtimeOf, type Cancel, type Runtime } from '@nest-cluster/core/internal';
import { seededRandom } from '@nest-cluster/protocol';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import type { DynamicModule, FactoryProvider } from '@nestjs/common';

export type Backend = 'mesh' | 'engine';

/** One action of a client. `sleep` takes a random time up to `ms` on the client's node. */
type Client = (context: {
  readonly node: TestNode;
  readonly sleep: (ms: number) => Promise<void>;
}) => Promise<void>;

const FAULTS = ['crash', 'pause', 'cut', 'lateTimers', 'restart'] as const;
const CALM_MS = 12_000;

export class FaultyNodes {
  cluster!: ClusterTestingModule;
  /** Errors of clients that no fault explains. */
  readonly unexpected: string[] = [];
  private readonly clients: Client[] = [];
  /** The timers that are due on paused nodes. */
  private readonly held = new Map<string, (() => void)[]>();

  private constructor(readonly random: () => number) {}

  static async start(backend: Backend, seed: number): Promise<FaultyNodes> {
    const nodes = new FaultyNodes(seededRandom(seed));
    nodes.cluster = await ClusterTestingModule.start({
      backend,
      seed,
      options: { shutdownTimeoutMs: 1_000 },
      module: (module, name) => ({ imports: [nodes.makePausable(module, name)] }),
    });
    return nodes;
  }

  chooseNode(): TestNode {
    const running = this.cluster.nodes.filter(({ isRunning }) => isRunning);
    return running[Math.floor(this.random() * running.length)] as TestNode;
  }

  /** Each node gets so many, also after a restart. */
  addClients(count: number, client: Client): void {
    this.clients.push(...Array<Client>(count).fill(client));
  }

  async injectFaults(): Promise<void> {
    const { cluster, random } = this;
    for (const node of cluster.nodes) this.startClients(node);
    for (const faults = [...FAULTS]; faults.length > 0;) {
      await cluster.advance(1_000 + random() * 2_000);
      const node = (random() < 0.6 && cluster.leader) || this.chooseNode();
      for (const fault of faults.splice(Math.floor(random() * faults.length), 1))
        await this.strikeNode(node, fault);
      await cluster.settled();
    }
    await cluster.advance(CALM_MS);
  }

  /** A history in which nothing succeeds breaks no rule, so it counts as a violation. */
  checkProgress(what: string, lastAt = 0): string[] {
    return this.cluster.now - lastAt < CALM_MS / 2 ? [] : [`no ${what} after the faults`];
  }

  close(): Promise<void> {
    this.held.clear();
    return this.cluster.close();
  }

  private async strikeNode(node: TestNode, fault: (typeof FAULTS)[number]): Promise<void> {
    const { cluster, held } = this;
    const others = cluster.nodes.filter((other) => other !== node).map(({ name }) => name);
    // To the others, a node that stops behind a cut has crashed: it releases nothing.
    if (fault !== 'restart' && fault !== 'lateTimers') cluster.split(others, [node.name]);
    if (fault === 'pause' || fault === 'lateTimers') held.set(node.name, []);
    if (fault === 'crash' || fault === 'restart') await node.stop();
    await cluster.advance(this.random() * 7_000);
    cluster.heal();
    const due = held.get(node.name) ?? [];
    held.delete(node.name);
    for (const act of due) act();
    if (node.isRunning) return;
    await node.start();
    this.startClients(node);
  }

  private startClients(node: TestNode): void {
    const { app } = node;
    const { after } = node.get<Runtime>(RUNTIME);
    const sleep = (ms: number): Promise<void> => new Promise((resolve) => after(this.random() * ms, resolve));
    const isAlive = (): boolean => node.isRunning && node.app === app;
    const repeat = async (client: Client): Promise<void> => {
      while (isAlive())
        await client({ node, sleep }).catch((error: Error) => {
          const isExpected =
            error instanceof ClusterError
              ? !/INVARIANT|INVALID|UNREADABLE/.test(error.code)
              : error.name === 'AbortError';
          if (!isExpected) this.unexpected.push(String(error.stack));
          return sleep(500);
        });
    };
    for (const client of this.clients) void repeat(client);
  }

  private makePausable(module: DynamicModule, name: string): DynamicModule {
    const providers = module.providers as FactoryProvider<ClusterOptions>[];
    const provider = providers.find(({ provide }) => provide === CLUSTER_OPTIONS) as FactoryProvider;
    const options = provider.useFactory() as ClusterOptions;
    const shared = runtimeOf(options);
    const pausable =
      (start: Runtime['after']) =>
      (ms: number, act: () => void): Cancel => {
        let isCancelled = false;
        const fire = (): void => void (isCancelled || act());
        const cancel = start(ms, () => this.held.get(name)?.push(fire) ?? fire());
        return () => {
          isCancelled = true;
          cancel();
        };
      };
    const runtime: Runtime = {
      ...shared,
      after: pausable(shared.after),
      background: pausable(shared.background),
      every: pausable(shared.every),
    };
    provider.useFactory = () => Object.assign(options, { runtime });
    return module;
  }
}
