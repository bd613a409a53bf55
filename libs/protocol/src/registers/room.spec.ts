import { ANY, RegisterCluster, type RegisterNode } from './cluster.fixture.js';
import type { RegisterOptions } from './machine.js';

function led(options: Partial<RegisterOptions>): [RegisterCluster, RegisterNode, RegisterNode] {
  const cluster = new RegisterCluster('abc', options);
  const [a, b] = cluster.nodes as [RegisterNode, RegisterNode];
  cluster.lead(a, 10);
  return [cluster, a, b];
}

describe('room in the registers', () => {
  it.each([{ registersMax: 10 }, { bytesMax: 4_000 }])(
    'is left for each more important kind with %j',
    (options) => {
      const [cluster, , b] = led(options);
      for (const prefix of ['store:throttler:', 'store:', 'schedule:', 'lock:', 'cron:']) {
        const ids = Array.from({ length: 50 }, (_, index) => b.write(`${prefix}${index}`, 'v'));
        cluster.pass(20);
        expect([...new Set(ids.map((id) => b.outcomes.get(id)?.type))]).toEqual(['done', 'refused']);
      }
      const sameSize = b.write('store:0', 'w');
      cluster.pass(20);
      expect(b.outcomes.get(sameSize)?.type).toBe('done');
    },
  );

  it.each(['store:nest-cluster:session:', 'store:nest-cluster:rate:', 'store:', 'lock:', 'cron:'])(
    'is the same for %s with and without a flood of the throttler',
    (prefix) => {
      const countAccepted = (prefixes: readonly string[]): number[] => {
        const [cluster, , b] = led({ bytesMax: 8_000 });
        return prefixes.map((each) => {
          const ids = Array.from({ length: 200 }, (_, index) => b.write(`${each}${index}`, 'v'));
          cluster.pass(20);
          return ids.filter((id) => b.outcomes.get(id)?.type === 'done').length;
        });
      };
      const [counts = 0, accepted] = countAccepted(['store:throttler:', prefix]);
      expect(counts).toBeGreaterThan(0);
      expect(countAccepted([prefix, 'store:throttler:'])).toEqual([accepted, counts]);
    },
  );

  it('is left for a session while calls of the throttler wait', () => {
    const [cluster, , b] = led({ callsMax: 4 });
    for (let index = 0; index < 8; index++) b.write(`store:throttler:${index}`, 'v');
    const login = b.write('store:nest-cluster:session:1', 'v');
    cluster.pass(20);
    expect(b.outcomes.get(login)?.type).toBe('done');
  });

  it('is left for a lock while calls for entries wait', () => {
    const [cluster, , b] = led({ callsMax: 4 });
    const ids = ['store:1', 'store:2', 'store:3', 'store:4', 'store:5', 'lock:1'].map((key) =>
      b.write(key, 'v'),
    );
    cluster.pass(20);
    expect(ids.slice(-2).map((id) => b.outcomes.get(id)?.type)).toEqual(['refused', 'done']);
  });

  it('is freed in steps when many registers expire at once', () => {
    const [cluster, a, b] = led({});
    for (let index = 0; index < 12_000; index++) a.write(`store:${index % 3_000}`, 'v', ANY, { ttlMs: 100 });
    cluster.pass(20);
    const sizes: number[] = [];
    cluster.letThrough = (message, _from, to) => {
      if (message.type === 'changes' && to === b) sizes.push(message.changes.length);
      return true;
    };
    cluster.pass(500);
    expect(sizes).toEqual([1_024, 1_024, 952]);
  });
});
