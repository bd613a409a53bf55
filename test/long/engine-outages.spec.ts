/**
 * A cluster of two nodes during the outages of the system that keeps its leases, addresses and entries (L1, L3, S1).
 * The systems are tested at the same time, because the test mostly waits.
 */
import { randomUUID } from 'node:crypto';
import { ClusterModule } from '@nest-cluster/core';
import { MemoryNetwork } from '@nest-cluster/core/internal';
import { isolatedCluster, TestNode } from '@nest-cluster/testing';
import { NestFactory } from '@nestjs/core';
import { describeEngines, type Engine } from '../integration/engines/engines.js';
import { until } from '../support/until.js';

const AWAY_MS = 60_000;
const SLOW_MS = 5_000;
const WRITE_INTERVAL_MS = 20;
const TEST_MS = 300_000;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

class Observed {
  /** Of all terms, in their order. */
  readonly tokens: number[] = [];
  /** Keys of writes that were acknowledged. */
  readonly written: string[] = [];
  private hadTwoLeaders = false;
  private isOver = false;
  private readonly tasks: readonly Promise<void>[];

  constructor(readonly nodes: readonly [TestNode, TestNode]) {
    this.tasks = [this.watch(), this.write()];
  }

  get hasLeader(): boolean {
    return this.nodes.some((node) => node.isLeader);
  }

  async end(): Promise<void> {
    this.isOver = true;
    await Promise.all(this.tasks);
    expect(this.hadTwoLeaders).toBe(false);
    expect(this.tokens).toEqual([...new Set(this.tokens)].sort((one, other) => one - other));
  }

  private async watch(): Promise<void> {
    while (!this.isOver) {
      const leaders = this.nodes.filter((node) => node.isLeader);
      this.hadTwoLeaders ||= leaders.length > 1;
      const token = leaders[0]?.leadership.leader?.token;
      if (token !== undefined && token !== this.tokens.at(-1)) this.tokens.push(token);
      await pause(1);
    }
  }

  private async write(): Promise<void> {
    const [{ store }] = this.nodes;
    for (let count = 0; !this.isOver; count++) {
      const key = `key-${count}`;
      const isWritten = await store.set(key, count).then(
        () => true,
        () => false,
      );
      if (isWritten) this.written.push(key);
      await pause(WRITE_INTERVAL_MS);
    }
  }
}

async function startNodes(options: ReturnType<Engine['optionsAt']>): Promise<readonly [TestNode, TestNode]> {
  const cluster = randomUUID();
  const { transport } = new MemoryNetwork();
  const start = async (name: string, bind: string): Promise<TestNode> => {
    const own = { ...options, cluster, name, size: 2, port: 20_001, bind, transport };
    class App {}
    const module = { module: App, imports: [ClusterModule.forRoot(isolatedCluster(own))] };
    const node = new TestNode(name, bind, () =>
      NestFactory.createApplicationContext(module, { logger: false }),
    );
    await node.start();
    return node;
  };
  return [await start('a', '127.0.0.1'), await start('b', '127.0.0.2')];
}

const all = <Each>(list: readonly Each[], act: (each: Each) => unknown) => Promise.all(list.map(act));

describeEngines(({ start, startCluster, optionsAt }) =>
  it.concurrent(
    'may be away, slow, or restart',
    async () => {
      const servers = (await startCluster?.()) ?? [await start()];
      await all(servers, (server) => server.kill());
      const nodes = await startNodes(optionsAt(servers.map(({ port }) => port)));
      const cluster = new Observed(nodes);
      const leads = () => until('a node leads', () => cluster.hasLeader);
      try {
        await pause(AWAY_MS);
        expect([cluster.tokens, cluster.written]).toEqual([[], []]);
        await all(servers, (server) => server.start());
        await leads();
        await until('they see each other', () => nodes.every((node) => node.seenUp.length === 2));
        await until('entries are written', () => cluster.written.length > 10);

        // One of them leads the others.
        for (const server of servers) {
          const before = cluster.written.length;
          await server.kill();
          await server.start();
          await until('entries are written again', () => cluster.written.length > before + 10);
        }
        expect([cluster.hasLeader, cluster.tokens.length]).toEqual([true, 1]);

        await all(servers, (server) => server.signal('SIGSTOP'));
        await pause(SLOW_MS);
        await all(servers, (server) => server.signal('SIGCONT'));
        await leads();

        await all(servers, (server) => server.kill());
        await until('the lease has expired', () => !cluster.hasLeader);
        await pause(AWAY_MS);
        expect(cluster.hasLeader).toBe(false);
        expect(nodes.map(({ store }) => store.has(cluster.written[0] ?? ''))).toEqual([true, true]);
        await all(servers, (server) => server.start());
        await leads();
        const before = cluster.written.length;
        await until('entries are written again', () => cluster.written.length > before + 10);

        await cluster.end();
        for (const { store } of nodes)
          await until('it has all entries', () => cluster.written.every((key) => store.has(key)));
      } finally {
        await all(nodes, (node) => node.stop());
        await all(servers, (server) => server.close());
      }
    },
    TEST_MS,
  ),
);
