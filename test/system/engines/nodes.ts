/** Nodes and other resources that end with their test. */
import { randomUUID } from 'node:crypto';
import { Logger, type Provider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  Cluster,
  ClusterBus,
  ClusterLocks,
  ClusterModule,
  type ClusterEngine,
  type ClusterOptions,
  type ClusterStore,
} from '@nest-cluster/core';
import { MemoryNetwork, type MirrorStore } from '@nest-cluster/core/internal';
import { isolatedCluster, TestNode } from '@nest-cluster/testing';
import { until } from '../../support/until.js';

export class Scope {
  /** Warnings and errors of all nodes. */
  readonly lines: string[] = [];
  private readonly closing: (() => unknown)[] = [];

  /** Is emptied after each test of the file. */
  static ofEachTest(): Scope {
    const scope = new Scope();
    const record = (line: unknown): void => void scope.lines.push(String(line));
    beforeEach(() => Logger.overrideLogger({ log: () => undefined, warn: record, error: record }));
    afterEach(() => scope.close());
    return scope;
  }

  defer(close: () => unknown): void {
    this.closing.push(close);
  }

  own<Resource extends { close?(): unknown }>(resource: Resource): Resource {
    this.defer(() => resource.close?.());
    return resource;
  }

  /** A node of the cluster `shop` that has no link to others. Does not wait for a leader or the store. */
  async node(options: ClusterOptions): Promise<TestNode> {
    const { transport } = new MemoryNetwork();
    const own = {
      cluster: 'shop',
      name: 'a',
      size: 1,
      port: 20_001,
      bind: '127.0.0.1',
      transport,
      ...options,
    };
    return this.start(isolatedCluster(own));
  }

  /** A node of the cluster `shop` for each engine, which talks to nothing else. Does not wait for the engine. */
  replicas(
    engines: readonly ClusterEngine[],
    options: ClusterOptions = {},
    providers: Provider[] = [],
  ): Promise<TestNode[]> {
    return Promise.all(
      engines.map((engine) =>
        this.start({ cluster: 'shop', name: randomUUID(), sessionMs: 4_000, engine, ...options }, providers),
      ),
    );
  }

  private async start(options: ClusterOptions, providers: Provider[] = []): Promise<TestNode> {
    class App {}
    const module = { module: App, imports: [ClusterModule.forRoot(options)], providers };
    const node = new TestNode(options.name ?? '', options.bind ?? '', () =>
      NestFactory.createApplicationContext(module, { abortOnError: false }),
    );
    await node.start();
    this.defer(() => node.stop());
    return node;
  }

  logged(text: RegExp): Promise<string> {
    return until(`${text} is logged`, () => {
      const line = this.lines.find((each) => text.test(each));
      if (line === undefined) throw new Error(this.lines.join('\n'));
      return line;
    });
  }

  async close(): Promise<void> {
    for (const close of this.closing.splice(0).reverse()) await close();
    this.lines.length = 0;
  }
}

/** Resolves when the node has written an entry, and leads. */
export async function works(node: TestNode): Promise<void> {
  await until('the node writes', () => node.store.set('works', 1).then(() => node.store.peek('works')));
  await until('the node leads', () => node.isLeader);
}

/** Resolves when the nodes are green, and have used messages, a lock and the store together. */
export async function workTogether(nodes: readonly TestNode[]): Promise<void> {
  const [name, text] = [randomUUID(), 'long'.repeat(5_000)];
  for (const node of nodes) node.get(ClusterBus).handle(name, ({ body }) => body);
  await until('all are green', () =>
    nodes.every(({ cluster }) => cluster.state === 'green' && cluster.size.current === nodes.length),
  );
  const count = async (node: TestNode): Promise<number> => {
    await until(
      'all answer',
      async () => (await node.get(ClusterBus).ask(name, text)).answers.length === nodes.length,
    );
    return node.get(ClusterLocks).run(name, async () => {
      const before = (await node.store.get<number>(name)) ?? 0;
      await node.store.set(name, before + 1);
      return before;
    });
  };
  expect(new Set(await Promise.all(nodes.map(count)))).toEqual(new Set(nodes.keys()));
}

/** Uses each request that a node has for its system, with names that mean something in SQL, Lua, subjects and paths. */
export async function useEverything(node: TestNode): Promise<void> {
  const names = [
    `'; drop table x; --`,
    '$1 "\\ ]] %s',
    'a.* >',
    '../{b}:c/',
    'ä\r\n😀',
    'a\0b',
    '%00',
    '__proto__',
  ];
  await works(node);
  for (const key of names) {
    // One at a time: on a busy machine, many TLS handshakes at once make each other time out.
    node.leadership.election(key);
    await node.store.set(key, 'first');
    await node.store.delete(key);
    await node.store.update(key, () => key);
  }
  for (const key of names)
    expect([(await node.store.read(key)).value, node.store.peek(key)]).toEqual([key, key]);
  await until('it leads all elections', () => {
    const missing = names.filter((name) => !node.leadership.election(name).isLeader());
    if (missing.length > 0) throw new Error(JSON.stringify(missing));
    return true;
  });
}

export function reportsLoss(store: ClusterStore): boolean {
  return store.internals.providers
    .get(Cluster)
    .warnings.some(({ code }) => code === 'CLUSTER_STORE_INCOMPLETE');
}

/** What the node says about entries that the engine lacks, once it has all changes. */
export async function listVerdicts(store: ClusterStore): Promise<string[]> {
  await until('it is current', () => store.internals.access.catchUp().then(() => true));
  const codes = store.internals.providers.get(Cluster).warnings.map(({ code }) => code);
  return codes.filter((code) => code === 'CLUSTER_STORE_INCOMPLETE' || code === 'CLUSTER_STORE_UNVERIFIED');
}

/** Resolves when the only node of a store has seen a witness that it wrote after this call. */
export async function awaitWitness(store: ClusterStore): Promise<void> {
  let isSeen = false;
  (store.internals.access.provider as MirrorStore).reserved.subscribe(
    (key) => (isSeen ||= key.startsWith('witness:')),
  );
  await until('it has a witness', () => isSeen);
}
