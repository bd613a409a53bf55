/** The store in a real etcd server. */
import { randomUUID } from 'node:crypto';
import { cp, rm } from 'node:fs/promises';
import { etcdStore, type EtcdFetch } from '@nest-cluster/etcd';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { etcdStoreConformance } from './etcd-conformance.js';
import { ask, base64, describeEtcd, startEtcd, startEtcdCluster, urlOf } from './etcd-server.js';
import { awaitWitness, listVerdicts, reportsLoss } from './nodes.js';
import type { ServerProcess } from './server-process.js';

describeEtcd('the store in etcd', () => {
  let server: ServerProcess;
  let closing: (() => unknown)[];

  beforeAll(async () => void (server = await startEtcd('--max-txn-ops=2000')));
  beforeEach(() => void (closing = []));
  afterEach(async () => {
    for (const close of closing.reverse()) await close();
  });
  afterAll(() => server?.close());

  /** Options for a test that shares no key with others. */
  const options = () => ({ endpoints: [urlOf(server)], prefix: `/${randomUUID()}` });

  etcdStoreConformance(() => [server]);

  /** A node that shares only the store with the others of its cluster. */
  const start = async (own: ReturnType<typeof options>, cluster = 'shop', fetch?: EtcdFetch) => {
    const store = etcdStore({ ...own, ...(fetch && { fetch }) });
    const nodes = await ClusterTestingModule.start({
      module: (node) => ({ imports: [node] }),
      options: { cluster, store },
      nodes: 1,
    });
    closing.push(() => nodes.close());
    const [node] = nodes.nodes as readonly [TestNode];
    await node.store.whenReady(30_000);
    return node.store;
  };

  /** A node whose connections to etcd can be cut. */
  const startCuttable = async (own: ReturnType<typeof options>) => {
    let cut = new AbortController();
    const store = await start(own, 'shop', (url, request) =>
      fetch(url, { ...request, signal: AbortSignal.any([request.signal, cut.signal]) }),
    );
    return { store, cut: () => cut.abort(), mend: () => void (cut = new AbortController()) };
  };

  /** Every revision before this call is gone. */
  const compact = async () => {
    const put = { key: base64(randomUUID()), value: '' };
    const { revision } = (await ask(urlOf(server), '/v3/kv/put', put)).header;
    await ask(urlOf(server), '/v3/kv/compaction', { revision, physical: true });
  };

  it('gives a new node a store with values of 1 MB, and a node that was cut off the changes', async () => {
    const own = options();
    const { store, cut, mend } = await startCuttable(own);
    const writer = await start(own);
    cut();
    for (let index = 0; index < 6; index++) await writer.set(`large-${index}`, 'x'.repeat(1_000_000));
    mend();
    await until('it has the changes', () => store.size === 6);
    expect((await start(own)).size).toBe(6);
  });

  it('sends a burst of writes over a limited number of connections', async () => {
    let [open, most] = [0, 0];
    const store = await start(options(), 'shop', (url, request) => {
      if (!url.endsWith('/txn')) return fetch(url, request);
      most = Math.max(most, ++open);
      return fetch(url, request).finally(() => open--);
    });
    await Promise.all(Array.from({ length: 70 }, (_, index) => store.set(`key-${index}`, index)));
    expect([store.size, most]).toEqual([70, 32]);
  });

  it('gives a node the differences after the changes that it missed were compacted', async () => {
    const own = options();
    const { store, cut, mend } = await startCuttable(own);
    const other = await start(own);
    for (const key of ['same', 'changed', 'deleted']) await store.set(key, 1);
    const events: string[] = [];
    store.subscribe('*', (event) => void events.push(`${event.type} ${'key' in event ? event.key : ''}`));
    cut();
    await other.set('changed', 2);
    await other.delete('deleted');
    await other.set('new', 1);
    await compact();
    mend();
    await until('it has the differences', () => events.length === 3);
    expect(events.sort()).toEqual(['storeDeleted deleted', 'storeWritten changed', 'storeWritten new']);
    expect([store.peek('same'), store.peek('changed')]).toEqual([1, 2]);
    expect(await listVerdicts(store)).toEqual([]);
  });

  it('notices that an operator deleted all keys, also while it was disconnected', async () => {
    const own = options();
    const { store, cut, mend } = await startCuttable(own);
    const other = await start(own);
    const range = { key: base64(own.prefix), range_end: base64(`${own.prefix}0`) };
    const deleteAll = () => ask(urlOf(server), '/v3/kv/deleterange', range);
    await store.set('a', 1);
    await deleteAll();
    await until('both have noticed', () => store.size + other.size === 0);
    await store.set('b', 1);
    cut();
    await deleteAll();
    mend();
    await until('both have noticed again', () => store.size + other.size === 0);
    await store.set('c', 1);
    await until('both have the next entry', () => store.has('c') && other.has('c'));
  });

  it('notices that a restored backup lacks changes, although their revisions are used again', async () => {
    const own = options();
    const { store, cut, mend } = await startCuttable(own);
    const [data, backup] = [`${server.folder}/data`, `${server.folder}/backup`];
    await store.set('kept', 1);
    await server.kill();
    await cp(data, backup, { recursive: true });
    await server.start();
    await until('the next change is written', () => store.set('lost', 1).then(() => true));
    cut();
    await server.kill();
    await rm(data, { recursive: true });
    await cp(backup, data, { recursive: true });
    await server.start();
    const other = await start(own);
    for (let count = 0; count < 50; count++) await other.set('new', count);
    mend();
    await until('it has the same entries', () => !store.has('lost') && store.peek('new') === 49);
    expect(store.peek('kept')).toBe(1);
    await until('it reports the loss', () => reportsLoss(store));
  });

  it.each([
    ['reports a loss if its witness is gone', true, true, ['CLUSTER_STORE_INCOMPLETE']],
    ['reports nothing if its witness is there', false, true, []],
    ['says that it cannot tell what became of its last write', true, false, ['CLUSTER_STORE_UNVERIFIED']],
  ])(
    'after a compaction and other deletions, a node %s (S13)',
    async (_, isRestored, isWitnessed, verdicts) => {
      const own = options();
      const [data, backup] = [`${server.folder}/data`, `${server.folder}/${randomUUID()}`];
      if (isRestored) {
        await server.kill();
        await cp(data, backup, { recursive: true });
        await server.start();
      }
      const { store, cut, mend } = await startCuttable(own);
      await store.set('gone', 1);
      if (isWitnessed) await awaitWitness(store);
      cut();
      if (isRestored) {
        await server.kill();
        await rm(data, { recursive: true });
        await cp(backup, data, { recursive: true });
        await server.start();
      }
      const other = await start(own);
      if (!isRestored) await other.delete('gone');
      // etcd passes the revisions that the node knew. This key shares the trace of its deletions with the other one.
      for (let count = 0; count < 20; count++) await other.delete('key-257');
      await compact();
      mend();
      await until('it has listed again', () => !store.has('gone'));
      expect(await listVerdicts(store)).toEqual(verdicts);
    },
  );

  it('reports a key that is gone without a deletion, also after a compaction (S13)', async () => {
    const own = options();
    const { store, cut, mend } = await startCuttable(own);
    await store.delete('lost');
    await store.set('lost', 1);
    cut();
    const range = { key: base64(`${own.prefix}/shop/store/lost`) };
    expect(await ask(urlOf(server), '/v3/kv/deleterange', range)).toMatchObject({ deleted: '1' });
    await compact();
    mend();
    await until('it reports the loss', () => reportsLoss(store));
  });

  it('uses the next server after one of three is killed', async () => {
    const members = await startEtcdCluster(3);
    closing.push(() => Promise.all(members.map((member) => member.close())));
    const own = { ...options(), endpoints: members.map(urlOf) };
    const [store, other] = [
      await start(own),
      await start({ ...own, endpoints: [...own.endpoints].reverse() }),
    ];
    await store.set('before', 1);
    await members[0]?.kill();
    await until('the next change is written', () => store.set('after', 1).then(() => true));
    await until('both have it', () => store.has('after') && other.has('after'));
  });

  it('keeps the entries of two clusters apart', async () => {
    const own = options();
    const [shop, other] = [await start(own), await start(own, 'shop/store')];
    await shop.set('a', 'of shop');
    await other.set('a', 'of the other');
    await other.clear();
    await other.set('b', 1);
    expect([await shop.get('a'), shop.size]).toEqual(['of shop', 1]);
    expect([other.has('a'), other.size]).toEqual([false, 1]);
  });

  it('loses no increment of 64 concurrent writers', async () => {
    const own = options();
    const stores = await Promise.all([start(own), start(own)]);
    const counters = ['a', 'b', 'c', 'd'];
    const writers = Array.from({ length: 8 }, () =>
      stores.flatMap((store) =>
        counters.map((counter) => store.update<number>(counter, (count = 0) => count + 1)),
      ),
    ).flat();
    expect(await Promise.all(writers)).toHaveLength(64);
    for (const counter of counters) expect(await stores[0].read(counter)).toMatchObject({ value: 16 });
  });

  it('lists 100,000 entries of 100 bytes', async () => {
    const own = options();
    const put = (index: number) => ({
      request_put: { key: base64(`${own.prefix}/shop/store/${index}`), value: base64('x'.repeat(108)) },
    });
    for (let from = 0; from < 100_000; from += 2_000) {
      const success = Array.from({ length: 2_000 }, (_, index) => put(from + index));
      await ask(urlOf(server), '/v3/kv/txn', { success });
    }
    const engine = await etcdStore(own).connectStore('shop');
    const keys = new Set<string>();
    const since = performance.now();
    await engine.list(
      ({ key, bytes }) => void (bytes.length === 100 && keys.add(key)),
      new AbortController().signal,
    );
    process.stdout.write(`etcd lists ${keys.size} entries in ${Math.round(performance.now() - since)} ms\n`);
    expect(keys.size).toBe(100_000);
  });
});
