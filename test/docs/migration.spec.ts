/** The code in `docs/start/migration.md` compiles and works. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Prices } from './migration/redis-after.js';
import { PriceGateway } from './services.js';

const page = readFileSync(join(__dirname, '../../docs/start/migration.md'), 'utf8');

it('shows code that is compiled here', () => {
  const code = readFileSync(join(__dirname, 'migration/redis-after.ts'), 'utf8');
  expect(page).toContain(`\`\`\`ts\n${code}\`\`\``);
});

it('shows a set with a key for each member', async () => {
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node] }),
  });
  try {
    const [one, other] = [cluster.node('node-1').store, cluster.node('node-2').store];
    await Promise.all([
      one.set('online:ada', true),
      other.set('online:ada', true),
      other.set('online:bob', true),
    ]);
    await one.delete('online:bob');
    await cluster.advance(1_000);
    expect([...other.keys('online:*')]).toEqual(['online:ada']);
  } finally {
    await cluster.close();
  }
});

it('shows prices that all nodes share', async () => {
  const notify = jest.fn();
  const cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({
      imports: [node],
      providers: [Prices, { provide: PriceGateway, useValue: { notify } }],
    }),
  });
  try {
    const [one, other] = cluster.nodes;
    await one?.get(Prices).change('7', 12);
    await cluster.eventually('the other node has the price', () => other?.store.has('price:7') === true);
    expect(await other?.get(Prices).price('7')).toBe(12);
    await cluster.eventually('each node got the message', () => notify.mock.calls.join() === '7,7,7');
  } finally {
    await cluster.close();
  }
});
