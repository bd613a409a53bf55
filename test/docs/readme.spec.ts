/** The README's example compiles, starts, and behaves as described. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Test } from '@nestjs/testing';
import { ClusterTestingModule, isolatedCluster } from '@nest-cluster/testing';
import { CLUSTER_OPTIONS, ClusterBus, ClusterLocks, type ClusterOptions } from '@nest-cluster/core';
import { AppModule as MeshModule } from './printed/readme-discovery.js';
import { Accounts } from './printed/readme-owners.js';
import { AppModule } from './printed/readme-root-module.js';
import { ReportsModule } from './readme-example.js';
import { coordinate } from './seat-example.js';
import { example } from './message-kinds-example.js';
import { Messenger } from './services.js';
import { startIoApplication } from '../support/io-application.js';
import { time, until } from '../support/virtual-nodes.js';

const README = readFileSync(join(__dirname, '../../README.md'), 'utf8');

it('contains code that is compiled here', () => {
  const code = readFileSync(join(__dirname, 'readme-example.ts'), 'utf8');
  expect(README).toContain(`\`\`\`ts\n${code}\`\`\``);
});

it('has at most 150 lines', () => {
  expect(README.trimEnd().split('\n').length).toBeLessThanOrEqual(150);
});

it.each([
  ['discovery', 'strategy: dns('],
  ['node events', '@OnNodeUp()'],
  ['a leader-only job', '@LeaderOnly()'],
  ['the store', 'store.update'],
  ['Terminus', 'ClusterHealthIndicator'],
  ['metrics', 'ClusterMetricsModule'],
  ['REST', 'ClusterManagementModule'],
  ['an owner for each id', '@OnElectionAcquired('],
])('shows %s in code', (_, code) => {
  expect(README.match(/```ts\n[^]*?```/g)?.join()).toContain(code);
});

it('shows requests that its root module answers', async () => {
  const printed = jest.spyOn(console, 'log').mockImplementation(() => undefined);
  const variables = jest.replaceProperty(process, 'env', {
    ...process.env,
    CLUSTER_MANAGEMENT_TOKEN: 'secret',
  });
  const app = await time.finish(startIoApplication(AppModule, isolatedCluster({ runtime: time.runtime })));
  try {
    const origin = await app.getUrl();
    const requests = Array.from(README.matchAll(/^curl localhost:3001(\S+)( -H)?/gm));
    const ask = ([, path, hasToken]: RegExpMatchArray): Promise<Response> =>
      fetch(origin + path, { headers: hasToken ? { Authorization: 'Bearer secret' } : {} });
    await until('the node is ready', async () => (await ask(requests[0]!)).ok);
    const [health, metrics, cluster] = await Promise.all(requests.map(ask));
    expect(await health?.json()).toMatchObject({ status: 'ok' });
    expect((await metrics?.text())?.match(/^cluster_(?:leader|size) 1$/gm)).toHaveLength(2);
    expect(await cluster?.json()).toMatchObject({ leader: expect.anything(), nodes: [expect.anything()] });
  } finally {
    await time.finish(app.close());
    variables.restore();
    printed.mockRestore();
  }
});

it('shows a module with a strategy', async () => {
  const module = await Test.createTestingModule({ imports: [MeshModule] }).compile();
  expect(module.get<ClusterOptions>(CLUSTER_OPTIONS)).toMatchObject({ strategy: { name: 'dns' }, size: 3 });
});

it('shows calls of all nodes that reach the one with the connection', async () => {
  const [connected, sent] = [jest.fn(), jest.fn()];
  const createMessenger = (node: string): Messenger => ({
    stayConnected: async (account, signal) => {
      connected(account, node);
      await once(signal, 'abort');
    },
    send: async (account) => void sent(account, node),
  });
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node, name) => ({
      imports: [node],
      providers: [Accounts, { provide: Messenger, useValue: createMessenger(name) }],
    }),
  });
  try {
    await cluster.finish(cluster.node('node-1').leadership.openElection('account:7'));
    await cluster.finish(Promise.all(cluster.nodes.map((node) => node.get(Accounts).send('7', 'hello'))));
    expect(connected.mock.calls).toEqual([['account:7', expect.any(String)]]);
    expect(sent.mock.calls).toEqual(Array(3).fill(connected.mock.calls[0]));
  } finally {
    await cluster.close();
  }
});

it('shows a listener that sees each other replica at a cold start', async () => {
  const printed = jest.spyOn(console, 'log').mockImplementation(() => undefined);
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node, ReportsModule] }),
  });
  try {
    const lines = printed.mock.calls.flat().filter((line) => String(line).endsWith(' is up'));
    expect(lines.sort()).toEqual(cluster.nodes.flatMap(({ name }) => [`${name} is up`, `${name} is up`]));
  } finally {
    await cluster.close();
    printed.mockRestore();
  }
});

it.each(['start', 'guides', 'patterns', 'deploy', 'mesh', 'operate', 'runbooks', 'reference'])(
  'links to the section %s',
  (section) => expect(README).toContain(`(docs/${section})`),
);

it('links to a script that is compiled here', () => {
  const page = readFileSync(join(__dirname, '../../docs/patterns/lifecycle.md'), 'utf8');
  expect(page).toContain(readFileSync(join(__dirname, 'script-example.ts'), 'utf8'));
});

// `test/long/package/git.spec.ts` runs the whole module in one process and in three.
it('contains a job whose count every node can read', async () => {
  const printed = jest.spyOn(console, 'log').mockImplementation(() => undefined);
  const cluster = await ClusterTestingModule.start({
    module: (node) => ({ imports: [node, ReportsModule] }),
  });
  try {
    await cluster.eventually('every node holds the count', () =>
      cluster.nodes.every(({ store }) => store.ready && store.peek('reports') !== undefined),
    );
    const findReport = () => printed.mock.calls.find(([word]) => word === 'report');
    await cluster.eventually('the leader has printed it', () => findReport() !== undefined);
    expect(findReport()).toEqual(['report', 1]);
  } finally {
    await cluster.close();
    printed.mockRestore();
  }
});

it('each kind of message reaches its handlers', async () => {
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node] }),
  });
  try {
    const changed: string[] = [];
    for (const { bus, name } of cluster.nodes.map((node) => ({
      bus: node.get(ClusterBus),
      name: node.name,
    }))) {
      bus.handle('price.changed', () => void changed.push(name));
      bus.handle('orders.count', () => name);
      bus.handle('basket.read', ({ key }) => key);
      bus.handle('cache.size', () => 0);
    }
    const buses = cluster.nodes.map((node) => node.get(ClusterBus));
    await cluster.eventually('every node knows the topics', () =>
      buses.every((bus) => bus.handlersOf('cache.size').length === 3),
    );
    expect(await example(cluster.node('node-1').get(ClusterBus))).toMatchObject({
      count: cluster.leader?.name,
      basket: 'basket:7',
      answers: [{ answer: 0 }, { answer: 0 }, { answer: 0 }],
      missing: [],
    });
    await cluster.eventually(
      'every node got the event',
      () => changed.sort().join() === 'node-1,node-2,node-3',
    );
  } finally {
    await cluster.close();
  }
});

it('links to existing pages', () => {
  for (const [, page = ''] of README.matchAll(/\]\((docs\/[a-z./-]+?)(?:#[a-z-]+)?\)/g)) {
    expect(() => readFileSync(join(__dirname, '../..', page))).not.toThrow(/ENOENT/);
  }
});

it.each(['testing-example', 'testing-unit-example', 'testing-application-example'])(
  'contains a test that runs here: %s',
  (example) => {
    const page = readFileSync(join(__dirname, '../../docs/guides/testing.md'), 'utf8');
    const code = readFileSync(join(__dirname, `${example}.spec.ts`), 'utf8');
    expect(page).toContain(`\`\`\`ts\n${code}\`\`\``);
  },
);

it('conditional writes and a lock work together', async () => {
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node] }),
  });
  try {
    const { store } = cluster.node('node-1');
    await cluster.eventually('the store is ready', () => store.ready);
    await coordinate(store, cluster.node('node-1').get(ClusterLocks));
    expect(store.peek('stock:7')).toBe(1);
  } finally {
    await cluster.close();
  }
});
