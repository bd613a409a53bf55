/** Servers whose clocks differ from those of the nodes (L1, L3, S5). */
import { ClusterTestingModule } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { describeEngines } from './engines.js';

const HOUR_MS = 3_600_000;

describeEngines(({ start, optionsAt }) => {
  afterEach(() => jest.restoreAllMocks());

  it('works although the clocks of the nodes are an hour ahead of its own, and then an hour behind', async () => {
    const now = Date.now.bind(Date);
    const server = await start();
    const tokens: number[] = [];
    try {
      for (const offMs of [HOUR_MS, -HOUR_MS]) {
        jest.spyOn(Date, 'now').mockImplementation(() => now() + offMs);
        const nodes = await ClusterTestingModule.start({
          module: (node) => ({ imports: [node] }),
          options: { cluster: 'shop', ...optionsAt([server.port], { leaseMs: 2_000 }) },
          nodes: 2,
        });
        try {
          tokens.push(nodes.leader?.leadership.leader?.token ?? 0);
          const stores = nodes.nodes.map(({ store }) => store);
          await Promise.all(stores.map((store) => store.whenReady()));
          await stores[0]?.set('kept', offMs);
          await stores[0]?.set('expires', 1, { ttl: 500 });
          await until('both have the entries', () => stores.every((store) => store.peek('kept') === offMs));
          await until('one has expired', () => stores.every((store) => !store.has('expires')));
        } finally {
          await nodes.close();
        }
      }
      expect(tokens[1]).toBeGreaterThan(tokens[0] ?? Infinity);
    } finally {
      await server.close();
    }
  });
});
