/** An awaited delete wins over each earlier write of a connected node. */
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Keyv } from 'keyv';
import { IS_ENGINE, itOnMesh } from '../../support/backend.js';

let cluster: ClusterTestingModule;
beforeEach(async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: ['a', 'b', 'c'],
    module: (node) => ({ imports: [node] }),
  });
  if (IS_ENGINE)
    cluster.engine.fault = ({ part, type }) => ({ delayMs: part === 'store' && type === 'event' ? 200 : 1 });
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

itOnMesh('waits only once for a node that does not answer', async () => {
  const cache = cacheOf('a');
  cluster.split(['a', 'b'], ['c']);
  const since = cluster.now;
  for (const key of ['tea', 'coffee', 'milk']) await cluster.finish(cache.delete(key));
  expect(cluster.now - since).toBeLessThan(1_000);
});
