/**
 * The example of `docs/guides/store.md` compiles and works, and the page names only methods that exist.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterLocks, ClusterStore } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Seats } from './coordination-example.js';
import { readPages } from './pages.js';

const page = readPages('guides/store', 'guides/locks', 'reference/store');

it('shows code that is compiled here', () => {
  const code = readFileSync(join(__dirname, 'coordination-example.ts'), 'utf8');
  expect(page).toContain(`\`\`\`ts\n${code}\`\`\``);
});

it('shows a seat that one guest gets, and a count', async () => {
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node], providers: [Seats] }),
  });
  try {
    const [one, other] = cluster.nodes.map((node) => node.get(Seats));
    await one?.take('12', 'ada');
    await expect(other?.take('12', 'eve')).rejects.toMatchObject({ code: 'CLUSTER_CONDITION_FAILED' });
    await Promise.all([one?.sold(), other?.sold()]);
    expect(await one?.sold()).toBe(3);
  } finally {
    await cluster.close();
  }
});

it('names methods that exist', () => {
  for (const [, part, name = ''] of page.matchAll(/\b(store|locks)\.(\w+)\(/g)) {
    const { prototype } = part === 'store' ? ClusterStore : ClusterLocks;
    expect({ name, exists: name in prototype }).toEqual({ name, exists: true });
  }
});
