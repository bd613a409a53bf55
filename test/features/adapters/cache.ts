import { randomUUID } from 'node:crypto';
import KeyvRedis from '@keyv/redis';
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterStore } from '@nest-cluster/core';
import { createCache } from 'cache-manager';
import { Keyv } from 'keyv';
import { until } from '../../support/until.js';
import { callOne, compareSteps, mapPair, SEEDS, VALUES, type Pair, type Setup } from './comparison.js';

const LONG_KEY = `/search?q=${'ż'.repeat(400)}`;
const KEYS = ['user:7', '/items?page=2&sort=*', 'ż 🍵', '', '__proto__', `${LONG_KEY}1`, `${LONG_KEY}2`];
const CACHED = [...VALUES, undefined, NaN, new Date(7), Buffer.from('bytes'), new Map([[1, 2]])];
const HOUR_MS = 3_600_000;
/** A variable of the environment is a text. */
const TTLS = [undefined, 0, HOUR_MS, 365 * 24 * HOUR_MS, String(HOUR_MS) as never];

async function listEntries(keyv: Keyv): Promise<[string, unknown][]> {
  const entries: [string, unknown][] = [];
  for await (const entry of keyv.iterator()) entries.push(entry as [string, unknown]);
  return entries;
}

export function compareCaches(setup: Setup): void {
  function openSides(namespace: string): Pair<Pair<Keyv>> {
    const original = new Keyv({ namespace, store: new KeyvRedis(setup.url) });
    setup.scope.defer(() => original.disconnect());
    const stores = mapPair(setup.apps, (app) => new ClusterKeyv(app.get(ClusterStore), { ack: 'quorum' }));
    return [mapPair(stores, (store) => new Keyv({ namespace, store })), [original, original]];
  }

  /** A node reads its own copy, which gets the writes in their order. */
  async function awaitCopies(): Promise<void> {
    const stores = mapPair(setup.apps, (app) => app.get(ClusterStore));
    const mark = randomUUID();
    await stores[0].set(mark, true);
    await until('both nodes have all writes', () => stores.every((store) => store.has(mark)));
  }

  it.each(SEEDS)('answers like @keyv/redis with seed %i', (seed) =>
    compareSteps(seed, 40, openSides(`seed-${seed}`), async (nodes, choose) => {
      const keyv = choose(nodes);
      const cache = createCache({ stores: [keyv] });
      const results: unknown[] = [await cache.mget(KEYS)];
      for (let count = 0; count < 6; count++) {
        const [key, other, value, ttl] = [choose(KEYS), choose(KEYS), choose(CACHED), choose(TTLS)];
        const result = await callOne(choose, {
          get: () => cache.get(key),
          has: () => keyv.hasMany([key, other]),
          set: () => keyv.set(key, value, ttl),
          mset: () => cache.mset([key, other].map((each) => ({ key: each, value, ttl }))),
          wrap: () => cache.wrap(key, () => value, ttl),
          ttl: async () => Math.round((Number(await cache.ttl(key)) - Date.now()) / HOUR_MS),
          delete: () => keyv.delete(key),
          remove: () => (choose([true, false, false]) ? cache.clear() : cache.mdel([key, other])),
          list: async () =>
            (await listEntries(keyv)).map(([name, held]) => JSON.stringify([name.slice(0, 99), held])).sort(),
        });
        results.push(result);
      }
      await awaitCopies();
      return results;
    }),
  );

  it('differs as its guide says', async () => {
    const results = mapPair(openSides('differences'), async ([keyv]) => {
      await keyv.set(LONG_KEY, 1);
      const [listed] = (await listEntries(keyv))[0]!;
      await keyv.set('old', 1);
      await keyv.set('old', 2, -1);
      return {
        listsWholeKey: listed === LONG_KEY,
        ofListedKey: await keyv.get<number>(listed),
        deletesSome: await keyv.deleteMany([listed, 'missing']),
        afterNegativeTtl: await keyv.get<number>('old'),
        takesFraction: await keyv.set('fraction', 1, HOUR_MS + 0.5).then(() => keyv.has('fraction')),
        takesLarge: await keyv.set('large', 'x'.repeat(2 ** 20)),
      };
    });
    const alike = { ofListedKey: 1, deletesSome: [true, false], takesFraction: true };
    expect(await Promise.all(results)).toEqual([
      { ...alike, listsWholeKey: false, takesLarge: false },
      { ...alike, listsWholeKey: true, takesLarge: true },
    ]);
  });
}
