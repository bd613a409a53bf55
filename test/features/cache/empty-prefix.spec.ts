/** Only a prefix or a namespace tells the entries of a cache from those of the application, for evictions, backups and `clear()`. */
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterStore } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { Keyv } from 'keyv';
import { Keyv as Keyv5 } from 'keyv-5';

type Wrap = (store: ClusterKeyv) => unknown;

let cluster: ClusterTestingModule | undefined;
afterEach(() => cluster?.close());

async function start(wrap?: Wrap): Promise<ClusterTestingModule> {
  const useFactory = (store: ClusterStore): unknown => wrap?.(new ClusterKeyv(store, { prefix: '' }));
  return (cluster = await ClusterTestingModule.start({
    nodes: ['a'],
    module: (node) => ({
      imports: [node],
      providers: [{ provide: 'cache', inject: [ClusterStore], useFactory }],
    }),
  }));
}

const REFUSAL = { code: 'CLUSTER_OPTIONS_INVALID', message: expect.stringContaining('prefix') };

describe.each<[string, Wrap]>([
  ['Keyv 6', (store) => new Keyv({ store, namespace: 'pages' })],
  ['Keyv 5 without a namespace', (store) => new Keyv5({ store, namespace: undefined })],
])('an empty prefix with %s', (_name, wrap) => {
  it('stops the start', async () => {
    await expect(start(wrap)).rejects.toMatchObject(REFUSAL);
  });

  it('is refused at each call of a cache that is made later, and deletes nothing', async () => {
    const { store } = (await start()).node('a');
    await cluster?.finish(store.set('order', 1));
    const adapter = new ClusterKeyv(store, { prefix: '' });
    wrap(adapter);
    for (const call of [() => adapter.set('page', 1), () => adapter.clear(), () => adapter.delete('order')])
      await expect(cluster?.finish<unknown>(call())).rejects.toMatchObject(REFUSAL);
    expect([...store.keys()]).toEqual(['order']);
  });
});

it('an empty prefix works with a namespace of Keyv 5', async () => {
  const node = (await start((store) => new Keyv5({ store, namespace: 'pages' }))).node('a');
  await cluster?.finish(node.app.get<Keyv5>('cache').set('home', 1));
  expect([...node.store.keys()]).toEqual(['pages:home']);
});
