/** An awaited delete wins over each earlier write of a connected node. */
import { ClusterKeyv } from '@nest-cluster/cache';
import { runtimeOf } from '@nest-cluster/core/internal';
import { ClusterTestingModule } from '@nest-cluster/testing';
import * as fc from 'fast-check';
import { Keyv } from 'keyv';
import { IS_ENGINE, itOnMesh } from '../support/backend.js';

let cluster: ClusterTestingModule;
beforeEach(async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: ['a', 'b', 'c'],
    module: (node) => ({ imports: [node] }),
  });
  if (!IS_ENGINE) return;
  // On a server, a write may end with its own event, so that one must arrive before those of the other nodes.
  let writer: unknown;
  cluster.engine.fault = ({ part, type }, connection) => {
    if (part === 'store' && type === 'write') writer = connection;
    return { delayMs: part === 'store' && type === 'event' && connection !== writer ? 200 : 1 };
  };
});
afterEach(() => cluster.close());

const cacheOf = (name: string) =>
  new Keyv({ store: new ClusterKeyv(cluster.node(name).store), namespace: 'shop' });

describe.each<[string, (cache: Keyv) => Promise<unknown>]>([
  ['delete()', (cache) => cache.delete('price')],
  ['clear()', (cache) => cache.clear()],
])('%s', (_, remove) => {
  it('removes a write that has not reached its node, in a cache that was just made', async () => {
    const [a, b, c] = [cacheOf('a'), cacheOf('b'), cacheOf('c')];
    const race = async (): Promise<unknown> => {
      await a.set('price', 'old');
      expect(cluster.node('b').store.size).toBe(0);
      await remove(b);
      return b.get('price');
    };
    expect(await cluster.finish(race())).toBeUndefined();
    await cluster.advance(1_000);
    for (const cache of [a, b, c]) expect(await cache.get('price')).toBeUndefined();
  });

  it('keeps what any node sets after it', async () => {
    const [a, b] = [cacheOf('a'), cacheOf('b')];
    const race = async (): Promise<void> => {
      await a.set('price', 'old');
      await remove(b);
      await a.set('price', 'new');
    };
    await cluster.finish(race());
    await cluster.advance(3_000);
    expect(await cluster.finish(b.get('price'))).toBe('new');
  });
});

it('serves no value that was set before the last delete or clear, in any sequence', async () => {
  const caches = { a: cacheOf('a'), b: cacheOf('b'), c: cacheOf('c') };
  const step = fc.record({
    node: fc.constantFrom('a', 'b', 'c'),
    call: fc.constantFrom('set', 'set', 'set', 'delete', 'clear'),
    pauseMs: fc.constantFrom(0, 0, 0, 1, 3),
  });
  let round = 0;
  const property = fc.property(fc.array(step, { minLength: 2, maxLength: 6 }), async (steps) => {
    const key = `price ${round++}`;
    let allowed: unknown[] = [undefined];
    const play = async (): Promise<void> => {
      for (const [index, { node, call, pauseMs }] of steps.entries()) {
        const cache = caches[node];
        await (call === 'set'
          ? cache.set(key, index)
          : call === 'delete'
            ? cache.delete(key)
            : cache.clear());
        // Concurrent writes may win in any order, but no earlier delete removes them.
        allowed = call === 'set' ? [...allowed.filter((each) => each !== undefined), index] : [undefined];
        if (pauseMs > 0)
          await new Promise<void>((resolve) => runtimeOf(cluster.node(node).store).after(pauseMs, resolve));
      }
    };
    await cluster.finish(play());
    await cluster.advance(500);
    for (const cache of Object.values(caches))
      expect(allowed).toContain(await cluster.finish(cache.get(key)));
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
}, 60_000);

itOnMesh('waits only once for a node that does not answer', async () => {
  const cache = cacheOf('a');
  cluster.split(['a', 'b'], ['c']);
  const since = cluster.now;
  for (const key of ['tea', 'coffee', 'milk']) await cluster.finish(cache.delete(key));
  expect(cluster.now - since).toBeLessThan(1_000);
});
