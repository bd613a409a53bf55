/** On an engine, `delete()` resolves with true once for each value, so it can redeem a single-use code. */
import type { ClusterStore } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
let store: ClusterStore;

beforeAll(async () => {
  cluster = await ClusterTestingModule.start({
    backend: 'engine',
    time: 'virtual',
    module: (module) => ({ imports: [module] }),
  });
  cluster.engine.fault = ({ type }) => ({ delayMs: type === 'event' ? 20 : 2 });
  store = cluster.nodes[0]!.store;
});
afterAll(() => cluster.close());

it('lets one of the simultaneous calls of all nodes win', async () => {
  await cluster.finish(store.set('code', 1, { ack: 'all' }));
  const calls = cluster.nodes.flatMap((node) => [1, 2, 3].map(() => node.store.delete('code')));
  expect((await cluster.finish(Promise.all(calls))).filter(Boolean)).toEqual([true]);
});

it('answers calls that share a request in their order', async () => {
  const calls = ['set', 'delete', 'delete', 'set', 'delete', 'delete'].map(async (call) =>
    call === 'set' ? store.set('again', 1).then(() => call) : store.delete('again'),
  );
  expect(await cluster.finish(Promise.all(calls))).toEqual(['set', true, false, 'set', true, false]);
});

it('does not count a value that has expired', async () => {
  await cluster.finish(store.set('short', 1, { ttl: 50 }));
  await cluster.advance(50);
  expect(await cluster.finish(store.delete('short'))).toBe(false);
});
