/** The store in a real NATS server. */
import { randomUUID } from 'node:crypto';
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { Logger } from '@nestjs/common';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import type { StoreEngineSource } from '@nest-cluster/core';
import { natsStore } from '@nest-cluster/nats';
import { natsStoreEngine } from '@nest-cluster/nats/internal';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { until } from '../../support/until.js';
import { natsStoreConformance } from './nats-conformance.js';
import { connectCuttable } from './nats-proxy.js';
import { addressOf, ask, describeNats, startNats } from './nats-server.js';
import { awaitWitness, listVerdicts, reportsLoss } from './nodes.js';
import type { ServerProcess } from './server-process.js';

describeNats('the store in NATS', () => {
  let server: ServerProcess;
  let operator: NatsConnection;
  let closing: (() => unknown)[];

  beforeAll(async () => {
    Logger.overrideLogger(false);
    server = await startNats();
    const retry = { maxReconnectAttempts: -1, reconnectTimeWait: 100 };
    operator = await connect({ servers: addressOf(server), ...retry });
  });
  beforeEach(() => void (closing = []));
  afterEach(async () => {
    for (const close of closing.reverse()) await close();
  });
  afterAll(async () => {
    Logger.overrideLogger(['log', 'warn', 'error']);
    await operator?.close();
    await server?.close();
  });

  const settings = () => ({ servers: [addressOf(server)] });
  /** NATS keeps deletions for this time. */
  const storeOf = (connection = operator, deletionsKeptMs?: number): StoreEngineSource => ({
    name: 'nats',
    connectStore: (cluster) => natsStoreEngine({ connection, servers: [] }, cluster, deletionsKeptMs),
  });
  /** A node that shares only the store with the others of its cluster. */
  const start = async (cluster: string, store = storeOf()) => {
    const started = await ClusterTestingModule.start({
      module: (node) => ({ imports: [node] }),
      options: { cluster, store },
      nodes: 1,
    });
    closing.push(() => started.close());
    const [node] = started.nodes as readonly [TestNode];
    await node.store.whenReady(30_000);
    return node.store;
  };
  /** A node whose connection can be cut. */
  const startCuttable = async (cluster: string, deletionsKeptMs?: number) => {
    const link = await connectCuttable(server.port);
    closing.push(() => link.close());
    const store = await start(cluster, storeOf(link.connection, deletionsKeptMs));
    const events: string[] = [];
    store.subscribe('*', (event) => void ('key' in event && events.push(`${event.type} ${event.key}`)));
    return { store, events, cut: () => link.cut(), mend: () => link.mend() };
  };
  const messagesOf = async (): Promise<number> => {
    const { state } = await ask(operator, 'STREAM.INFO.nest-cluster-store', {});
    return state?.messages ?? 0;
  };

  natsStoreConformance(() => [server]);

  it('reports what NATS may lose', async () => {
    const { status } = await start(randomUUID());
    expect(status).toMatchObject({
      guarantee: 'engine',
      limits: [
        'If the power of the NATS server fails, the last writes to the store may be lost, unless sync_interval is always.',
      ],
    });
  });

  it('gives a disconnected node the differences, also after deletions have expired', async () => {
    const cluster = randomUUID();
    const other = await start(cluster, storeOf(operator, 1_000));
    for (const keptMs of [undefined, 1_000]) {
      const { store, events, cut, mend } = await startCuttable(cluster, keptMs);
      for (const key of ['same', 'changed', 'deleted']) await other.set(key, 1);
      await until('it has all', () => store.size === 3);
      events.length = 0;
      cut();
      const before = await messagesOf();
      await other.delete('deleted');
      await other.set('changed', 2);
      await other.set('new', 1);
      if (keptMs !== undefined) await until('it has expired', async () => (await messagesOf()) <= before);
      mend();
      await until('it has the differences', () => events.length === 3);
      expect(events.sort()).toEqual(['storeDeleted deleted', 'storeWritten changed', 'storeWritten new']);
      expect([store.peek('same'), store.peek('changed')]).toEqual([1, 2]);
      await other.clear();
    }
  });

  it.each([
    ['the messages of the cluster', 'STREAM.PURGE', { filter: 'nest-cluster.store.shop.>' }],
    ['the stream', 'STREAM.DELETE', {}],
  ])('continues without entries after an operator has deleted %s', async (_, action, body) => {
    const { store, cut, mend } = await startCuttable('shop');
    const other = await start('shop');
    const revision = await other.set('a', 1, { if: 'absent' });
    await until('both have it', () => store.has('a'));
    cut();
    await ask(operator, `${action}.nest-cluster-store`, body);
    await until('the other is empty', () => other.size === 0);
    const write = () => other.set('b', 1, { if: 'absent' }).catch(() => undefined);
    expect(await until('it can be written', write)).toBeGreaterThan(Number(revision));
    mend();
    await until('both have the same', () => !store.has('a') && store.has('b'));
    await other.clear();
  });

  it('notices that a restored backup lacks changes, although their revisions are used again', async () => {
    const cluster = randomUUID();
    const { store, cut, mend } = await startCuttable(cluster);
    const [data, backup] = [join(server.folder, 'jetstream'), join(server.folder, 'backup')];
    await store.set('kept', 1);
    // The backup has this deletion, which must not explain the loss of the later write.
    await store.delete('lost');
    await server.kill();
    await cp(data, backup, { recursive: true });
    await server.start();
    await until('it can be written', () =>
      store.set('lost', 1).then(
        () => true,
        () => false,
      ),
    );
    cut();
    await server.kill();
    await rm(data, { recursive: true });
    await cp(backup, data, { recursive: true });
    await server.start();
    const other = await start(cluster, natsStore(settings()));
    for (let count = 0; count < 50; count++) await other.set('new', count);
    mend();
    await until('it has the same entries', () => !store.has('lost') && store.peek('new') === 49);
    expect(store.peek('kept')).toBe(1);
    await until('it reports the loss', () => reportsLoss(store));
  });

  it('reports no loss if a key was deleted while it had to list again (S13)', async () => {
    const cluster = randomUUID();
    const { store, cut, mend } = await startCuttable(cluster);
    const other = await start(cluster);
    // The deletion replaces the last message that the node has read, so it cannot follow from there.
    await store.set('deleted', 1);
    cut();
    await other.delete('deleted');
    mend();
    await until('it has the deletion', () => !store.has('deleted'));
    expect(await listVerdicts(store)).toEqual([]);
  });

  it.each([
    ['reports nothing if a later entry is there', 'entry', false, []],
    ['reports nothing if its witness is there', 'witness', false, []],
    ['reports a loss if its witness is gone', 'witness', true, ['CLUSTER_STORE_INCOMPLETE']],
    ['says that it cannot tell what became of its last write', 'none', false, ['CLUSTER_STORE_UNVERIFIED']],
  ])('after NATS has forgotten a deletion, a node %s (S13)', async (_, proof, isPurged, verdicts) => {
    const cluster = randomUUID();
    const { store, cut, mend } = await startCuttable(cluster, 1_000);
    await store.set('gone', 1);
    if (proof === 'entry') await store.set('later', 1);
    if (proof === 'witness') await awaitWitness(store);
    cut();
    const other = await start(cluster, storeOf(operator, 1_000));
    await other.delete('gone');
    const subjects = `nest-cluster.store.${cluster}`;
    await until('the deletion has expired', async () => {
      const filter = { subjects_filter: `${subjects}.gone` };
      return !('subjects' in ((await ask(operator, 'STREAM.INFO.nest-cluster-store', filter)).state ?? {}));
    });
    // With the real time for deletions, the consumer always ends first.
    await until('it has noticed the cut', () => store.status.replicas.inSync === 0);
    if (isPurged) await ask(operator, 'STREAM.PURGE.nest-cluster-store', { filter: `${subjects}.>` });
    mend();
    await until('it has listed again', () => !store.has('gone'));
    expect(await listVerdicts(store)).toEqual(verdicts);
  });

  it('keeps the entries of two clusters apart, whatever their names contain', async () => {
    for (const [one, other] of [
      ['shop', 'shop.mark'],
      ['a*', 'a>'],
    ] as const) {
      const stores = [await start(one), await start(other)] as const;
      await stores[0].set('a', 'of one');
      await stores[1].set('a', 'of the other');
      await stores[1].clear();
      await stores[1].set('mark', 1);
      expect([await stores[0].get('a'), stores[0].size]).toEqual(['of one', 1]);
      expect([stores[1].has('a'), stores[1].size]).toEqual([false, 1]);
    }
  });

  it('loses no increment of 64 concurrent writers', async () => {
    const cluster = randomUUID();
    const [one, other] = [await start(cluster), await start(cluster)];
    const increment = (index: number) =>
      (index % 2 === 0 ? one : other).update<number>('count', (count = 0) => count + 1);
    await Promise.all(Array.from({ length: 64 }, (_, index) => increment(index)));
    expect(await one.read('count')).toMatchObject({ value: 64 });
  });

  it('lists 100,000 entries of 100 bytes, and leaves no consumer', async () => {
    const bytes = Buffer.alloc(100, 'x');
    for (let index = 0; index < 100_000; index++) operator.publish(`nest-cluster.store.many.${index}`, bytes);
    const engine = await natsStore(settings()).connectStore('many');
    closing.push(() => engine.close?.());
    const signal = AbortSignal.timeout(30_000);
    await operator.flush();
    await engine.write({ key: 'last', bytes, expected: 'absent' }, signal);
    const keys = new Set<string>();
    const since = performance.now();
    await engine.list((entry) => void (entry.bytes.length === 100 && keys.add(entry.key)), signal);
    process.stdout.write(`NATS lists ${keys.size} entries in ${Math.round(performance.now() - since)} ms\n`);
    expect(keys.size).toBe(100_001);
    await until('there are no consumers', async () => {
      const { state } = await ask(operator, 'STREAM.INFO.nest-cluster-store', {});
      return state?.consumer_count === 0;
    });
  });
});
