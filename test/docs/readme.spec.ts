/** The README's example compiles, starts, and behaves as described. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { ClusterBus, ClusterLocks } from '@nest-cluster/core';
import { ReportsModule } from './readme-example.js';
import { coordinate } from './seat-example.js';
import { example } from './message-kinds-example.js';

const README = readFileSync(join(__dirname, '../../README.md'), 'utf8');

it('contains code that is compiled here', () => {
  const code = readFileSync(join(__dirname, 'readme-example.ts'), 'utf8');
  expect(README).toContain(`\`\`\`ts\n${code}\`\`\``);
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
