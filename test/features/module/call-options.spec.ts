/** A call refuses options that are no object, because its defaults would do something else than the caller has asked for. */
import { ClusterLocks } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

const REFUSAL = { code: 'CLUSTER_OPTIONS_INVALID', message: expect.stringContaining('pass an object with') };

let cluster: ClusterTestingModule;

beforeEach(async () => {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes: ['a'],
    module: (node) => ({ imports: [node] }),
  });
});
afterEach(() => cluster.close());

it.each([60_000, '1m'])(
  'a write with the ttl %j in place of its options stores no lasting entry',
  async (ttl) => {
    const { store } = cluster.node('a');
    await expect(cluster.finish(store.set('code', 1234, ttl as never))).rejects.toMatchObject(REFUSAL);
    expect(store.has('code')).toBe(false);
  },
);

it('a lock with a time in place of its options is not taken', async () => {
  const locks = cluster.node('a').get(ClusterLocks);
  await expect(cluster.finish(locks.acquire('wallet', 5_000 as never))).rejects.toMatchObject(REFUSAL);
});
