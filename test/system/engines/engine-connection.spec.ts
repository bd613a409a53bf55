/** What each adapter promises to a cluster that its engine decides. */
import { randomUUID } from 'node:crypto';
import type { EngineConnection } from '@nest-cluster/core';
import { until } from '../../support/until.js';
import { lagging, listenTo, mirrorOf, signalOf } from './engine-parts.js';
import { describeEngines, type EngineServer } from './engines.js';
import { Scope } from './nodes.js';
import { ServiceAddress } from './service-address.js';

const scope = Scope.ofEachTest();
const bytes = Buffer.from([0, 255, 10, 32]);
const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

describeEngines(({ name: engine, start, urlAt, engineOf }) => {
  let server: EngineServer;
  let cluster: string;
  const connect = async (port = server.port, name = cluster): Promise<EngineConnection> =>
    scope.own(await engineOf({ url: urlAt(port) }).connect(name));

  beforeAll(async () => void (server = await start()));
  beforeEach(() => void (cluster = randomUUID()));
  afterAll(() => server.close());

  it('delivers packets in their order, only in their channel and cluster', async () => {
    const [a, b, stranger] = [await connect(), await connect(), await connect(server.port, 'other')];
    const signal = signalOf(scope);
    const [own, both, foreign] = [
      await listenTo(a, signal, 'all'),
      await listenTo(b, signal, 'all', 'all-b'),
      await listenTo(stranger, signal, 'all'),
    ];
    const texts = [` '"\\ $1 %s `, ...range(9).map((index) => String(index).repeat(a.pubSub.textMax))];
    const packets = texts.map((text, index) => ({ channel: index % 2 ? 'all' : 'all-b', text }));
    await a.pubSub.publish(packets, signal);
    await stranger.pubSub.publish([{ channel: 'all', text: 'own' }], signal);
    await until('all have arrived', () => both.length >= 10 && own.length >= 5 && foreign.length > 0);
    expect([both, own, foreign]).toEqual([texts, texts.filter((_, index) => index % 2), ['own']]);
  });

  it('knows whether a channel still has a listener, if the engine can tell (C10)', async () => {
    const [a, b, signal] = [await connect(), await connect(), signalOf(scope)];
    const mayHave = async (channel: string) => (await a.pubSub.mayHaveListener?.(channel, signal)) ?? true;
    await listenTo(b, signal, 'node-b');
    await until('the listener is found', () => mayHave('node-b'));
    if (a.pubSub.mayHaveListener === undefined) return;
    expect(await mayHave('node-c')).toBe(false);
    await b.close();
    await until('the listener is gone', async () => !(await mayHave('node-b')));
  });

  it('keeps a subscription that begins while an earlier one ends, and when a request is aborted', async () => {
    const a = await connect();
    const [first, request, signal] = [new AbortController(), new AbortController(), signalOf(scope)];
    const ended = await listenTo(a, first.signal, 'all');
    first.abort();
    const heard = await listenTo(a, signal, 'all');
    await a.space('locks').head(signal);
    const read = a.space('locks').read('a', request.signal);
    request.abort();
    await Promise.allSettled([read]);
    await a.pubSub.publish([{ channel: 'all', text: 'one' }], signal);
    await until('it has arrived', () => heard.length > 0);
    expect([ended, heard]).toEqual([[], ['one']]);
  });

  it('tells how high the next revision of a lock will be, also before the first one (G2)', async () => {
    const [space, signal] = [(await connect()).space('locks'), signalOf(scope)];
    for (const key of ['a', 'b']) {
      const head = await space.head(signal);
      const before = (await space.readClock?.(signal)) ?? head.revision;
      const { revision = NaN } = await space.write({ key, bytes, expected: 'absent' }, signal);
      expect(revision).toBeGreaterThanOrEqual(before);
      expect(revision).toBeLessThanOrEqual((await space.readClock?.(signal)) ?? head.revision + 10);
    }
  });

  it('keeps the spaces apart, and reports one era for each', async () => {
    const [a, signal] = [await connect(), signalOf(scope)];
    for (const name of ['store', 'members', 'locks'] as const) {
      const space = a.space(name);
      const { era } = await space.head(signal);
      const written = await space.write({ key: 'a', bytes, expected: 'absent' }, signal);
      const { revision = NaN } = written;
      // Redis needs a further command for the era, so it names it only where it is used.
      const namesEra = engine !== 'Redis' || name === 'locks';
      expect(written).toEqual({ type: 'written', revision, era: namesEra ? era : undefined });
      expect(await space.read('a', signal)).toEqual({ key: 'a', bytes, revision, era });
      expect((await space.head(signal)).revision).toBeGreaterThanOrEqual(revision);
      const keys: string[] = [];
      await space.list(({ key }) => keys.push(key), signal);
      expect(keys).toEqual(['a']);
    }
  });

  it('needs at most three connections for all parts under load, and closes them', async () => {
    const address = scope.own(await ServiceAddress.start(server.port));
    const inner = scope.own(new Scope());
    const [a, signal] = [await connect(address.port), signalOf(inner)];
    const mirrors = [await mirrorOf(inner, a.space('store')), await mirrorOf(inner, a.space('members'))];
    const heard = await listenTo(a, signal, 'all', 'a');
    for (const index of range(5))
      void a.lease
        .register(`e${index}`)
        .watch?.(() => undefined, signal)
        .catch(() => undefined);
    const load = (round: number): Promise<unknown> =>
      Promise.all(
        range(20).flatMap((index) => [
          ...mirrors.map((mirror) => mirror.write(`k${index}`, round, 0, 'quorum')),
          a.space('locks').read(`k${index}`, signal),
          a.sessions.put(`s${index}`, 'x', 60_000, signal),
          a.pubSub.publish([{ channel: 'a', text: 'x' }], signal),
        ]),
      );
    await load(0);
    // The proxy may see a new connection before the end of the one that it replaces.
    address.connections.most = address.connections.open;
    await load(1);
    await until('all packets have arrived', () => heard.length === 40);
    expect(await a.sessions.list(signal)).toHaveLength(20);
    expect(address.connections.most).toBeLessThanOrEqual(3);
    await inner.close();
    await a.close();
    await until('all are closed', () => address.connections.open === 0);
  });

  it.each(['with', 'without'])(
    'catches up with the writes and deletes of another node, %s `head`',
    async (how) => {
      const writer = await mirrorOf(scope, (await connect()).space('store'));
      const space = (await connect()).space('store');
      const reader = await mirrorOf(scope, {
        ...lagging(space),
        ...(how === 'with' && { head: space.head.bind(space) }),
      });
      await reader.catchUp();
      for (const value of [1, 'large'.repeat(20_000), undefined, 2, undefined]) {
        await (value === undefined ? writer.delete('a', 'quorum') : writer.write('a', value, 0, 'quorum'));
        await reader.catchUp();
        expect(reader.read('a')?.copy()).toBe(value);
        // A refused write may use up a revision.
        await expect(writer.conditions.write('a', 0, 0, 2)).rejects.toMatchObject({
          code: 'CLUSTER_CONDITION_FAILED',
        });
        await Promise.all([reader.catchUp(), writer.catchUp()]);
      }
      expect(reader.size).toBe(0);
    },
  );

  it('rejects a catch-up while the server is gone, and catches up after its restart', async () => {
    const writer = await mirrorOf(scope, (await connect()).space('store'), 1_000);
    const reader = await mirrorOf(scope, (await connect()).space('store'), 1_000);
    await server.kill();
    await expect(reader.catchUp()).rejects.toMatchObject({ code: 'CLUSTER_STORE_UNAVAILABLE' });
    await server.start();
    await until('a write succeeds', () => writer.write('a', 1, 0, 'quorum').then(() => true));
    await until('a catch-up succeeds', () => reader.catchUp().then(() => true));
    expect(reader.read('a')?.copy()).toBe(1);
  });
});
