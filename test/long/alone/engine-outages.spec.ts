/**
 * A cluster of two nodes during the outages of the system that keeps its leases, addresses and entries (L1, L3, S1).
 */
import { randomUUID } from 'node:crypto';
import { ClusterModule } from '@nest-cluster/core';
import { MemoryNetwork } from '@nest-cluster/core/internal';
import { isolatedCluster, TestNode } from '@nest-cluster/testing';
import { NestFactory } from '@nestjs/core';
import { describeEngines, type Engine } from '../../system/engines/engines.js';
import { Scope } from '../../system/engines/nodes.js';
import { describeWith } from '../../system/engines/server-process.js';
import { ServiceAddress } from '../../system/engines/service-address.js';
import { until } from '../../support/until.js';
import { LIMITED, REPLICATED } from '../engines/engine-deployments.js';

const AWAY_MS = 60_000;
const SLOW_MS = 5_000;
const WRITE_INTERVAL_MS = 100;
const WRITERS = 8;
/** Of two nodes at one address. Those of etcd are one for each request in flight. */
const CONNECTIONS_MAX: Readonly<Record<string, number>> = { Redis: 24, PostgreSQL: 24, etcd: 48, NATS: 12 };
const TEST_MS = 300_000;

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

class Observed {
  /** Of all terms, in their order. */
  readonly tokens: number[] = [];
  /** Keys of writes that were acknowledged. */
  readonly written: string[] = [];
  readonly failures: string[] = [];
  private hadTwoLeaders = false;
  private isOver = false;
  private readonly tasks: readonly Promise<void>[];

  constructor(readonly nodes: readonly [TestNode, TestNode]) {
    this.tasks = [this.watch(), ...Array.from({ length: WRITERS }, (_, writer) => this.write(writer))];
  }

  get hasLeader(): boolean {
    return this.nodes.some((node) => node.isLeader);
  }

  /** Resolves when both nodes have written again, and one leads. */
  async works(): Promise<void> {
    for (const { store } of this.nodes)
      await until('it writes', () => store.set('works', 1).then(() => true));
    const before = this.written.length;
    await until('the load continues', () => this.hasLeader && this.written.length > before + 100);
  }

  async hasAll(): Promise<void> {
    await this.end();
    for (const { store } of this.nodes)
      await until('it has all entries', () => this.written.every((key) => store.has(key)));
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

  private async write(writer: number): Promise<void> {
    const { store } = this.nodes[writer % 2 === 0 ? 0 : 1];
    for (let count = 0; !this.isOver; count++) {
      const key = `key-${writer}-${count}`;
      const isWritten = await store.set(key, count).then(
        () => true,
        (error: unknown) => void this.failures.push(String(error)),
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

describeEngines(({ name, start, startCluster, optionsAt }) => {
  /** Runs the steps under load. Nothing may be lost, and the connections must stay few. */
  const underLoad = async (
    scope: Scope,
    ports: readonly number[],
    steps: (cluster: Observed, addresses: readonly ServiceAddress[]) => Promise<void>,
  ): Promise<void> => {
    try {
      const addresses = await Promise.all(
        ports.map(async (port) => scope.own(await ServiceAddress.start(port))),
      );
      const nodes = await startNodes(optionsAt(addresses.map(({ port }) => port)));
      scope.defer(() => all(nodes, (node) => node.stop()));
      const cluster = new Observed(nodes);
      scope.defer(() => cluster.end());
      await cluster.works();
      await steps(cluster, addresses);
      await cluster.works();
      await cluster.hasAll();
      const most = Math.max(...addresses.map(({ connections }) => connections.most));
      const opened = addresses.reduce((sum, { connections }) => sum + connections.all, 0);
      process.stdout.write(
        `${name}: ${cluster.written.length} writes, ${opened} connections, at most ${most} at once\n`,
      );
      expect(most).toBeLessThanOrEqual(CONNECTIONS_MAX[name] ?? 0);
    } finally {
      await scope.close();
    }
  };

  it.concurrent(
    'may restart, be silent for a minute, and fail over',
    async () => {
      const scope = new Scope();
      const deployment = await REPLICATED[name]?.(scope);
      const servers = deployment?.servers ?? [];
      await underLoad(
        scope,
        servers.map(({ port }) => port),
        async (cluster, addresses) => {
          await all(servers, (server) => server.kill());
          await all(servers, (server) => server.start());
          await cluster.works();

          for (const address of addresses) address.abandon('silence');
          await pause(AWAY_MS);
          expect(cluster.hasLeader).toBe(false);
          for (const [index, address] of addresses.entries()) address.target = servers[index]?.port;
          await cluster.works();

          const successor = await deployment?.failOver();
          if (successor !== undefined) for (const address of addresses) address.target = successor;
          // A lease from before the fail-over proves nothing.
          const terms = cluster.tokens.length;
          await all(cluster.nodes, (node) => node.leadership.stepDown());
          await until('the next term begins', () => cluster.tokens.length > terms);
        },
      );
    },
    TEST_MS,
  );

  describeWith('root', name !== 'PostgreSQL' || process.getuid?.() === 0)('with little storage', () => {
    it(
      'may be full',
      async () => {
        const scope = new Scope();
        const storage = await LIMITED[name]?.(scope);
        if (storage === undefined) throw new Error(`${name} cannot be filled`);
        await underLoad(scope, [storage.port], async ({ failures }) => {
          await storage.fill();
          await until(
            'many writes were rejected with the remedy',
            () => failures.filter((text) => text.includes(storage.remedy)).length > 500,
          );
          await storage.free();
        });
      },
      TEST_MS,
    );
  });

  it.concurrent(
    // A server must restart before the lease ends.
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

        await cluster.hasAll();
      } finally {
        await all(nodes, (node) => node.stop());
        await all(servers, (server) => server.close());
      }
    },
    TEST_MS,
  );
});
