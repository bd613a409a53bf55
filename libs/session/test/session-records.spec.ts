// Sessions that only the engine holds (Z1, Z9).
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { ClusterLocks, type EngineRecords } from '@nest-cluster/core';
import {
  ClusterTestingModule,
  engineRecordsConformance,
  MemoryEngine,
  type TestNode,
} from '@nest-cluster/testing';
import { ClusterSessions, type ClusterSessionsOptions } from '../src/index.js';
import { keyOf, MARKER_MS } from '../src/session-format.js';

const cookie = { originalMaxAge: 600_000 };
const [ADA, BOB] = [
  { cookie, user: 'ada' },
  { cookie, user: 'bob' },
];

type Method = 'get' | 'set' | 'destroy' | 'all' | 'length' | 'clear' | 'load';

engineRecordsConformance('memory', () => ({ engine: new MemoryEngine() }));

describe('sessions on an engine with records', () => {
  let cluster: ClusterTestingModule;
  let stores: ClusterSessions[];

  const node = (at: number): TestNode => cluster.nodes[at] as TestNode;
  const call = (at: number, method: Method, ...args: unknown[]): Promise<unknown> => {
    const sessions = stores[at] as ClusterSessions;
    return cluster.finish(Reflect.apply(promisify(sessions[method]), sessions, args) as Promise<unknown>);
  };
  const isInStore = (id: string): boolean => node(0).store.has(keyOf(id));
  /** The third node then announces what a node without the permission for records does. */
  async function setEarlierNode(isEarlier: boolean): Promise<void> {
    node(2).store.internals.budget.limits.announceRecords(!isEarlier);
    await cluster.advance(100);
  }
  async function start(options: ClusterSessionsOptions = {}): Promise<void> {
    cluster = await ClusterTestingModule.start({
      backend: 'engine',
      time: 'virtual',
      options: { store: { bytesMax: 200_000 } },
      module: (module) => ({ imports: [module] }),
    });
    stores = cluster.nodes.map(({ store }) => new ClusterSessions(store, options));
  }

  afterEach(() => cluster.close());

  it('keeps each session where it was created, and creates records only while all nodes read them (Z9)', async () => {
    await start();
    await call(0, 'set', 'record', ADA);
    await setEarlierNode(true);
    await call(0, 'set', 'entry', ADA);
    await call(1, 'set', 'record', BOB);
    await setEarlierNode(false);
    await call(1, 'set', 'entry', BOB);
    await call(1, 'set', 'later', ADA);
    expect(['record', 'entry', 'later'].map(isInStore)).toEqual([false, true, false]);
    expect(await call(2, 'all')).toEqual({ record: BOB, entry: BOB, later: ADA });
    await call(2, 'clear');
    for (const id of ['record', 'entry']) await call(0, 'set', id, ADA);
    expect([await call(1, 'length'), await call(1, 'get', 'record'), await call(1, 'get', 'entry')]).toEqual([
      0,
      null,
      null,
    ]);
  });

  it('creates no record on a node that has not joined, and so does not know the earlier nodes (Z9)', async () => {
    await start();
    await setEarlierNode(true);
    await node(1).stop();
    cluster.engine.fault = ({ part, type }) =>
      part === 'members' && type === 'write' ? { delayMs: 3_000 } : undefined;
    await node(1).start();
    stores[1] = new ClusterSessions(node(1).store);
    await call(1, 'set', 'early', ADA);
    expect(node(1).cluster.state).toBe('red');
    cluster.engine.fault = undefined;
    await cluster.eventually('the earlier node finds it', () => node(2).store.has(keyOf('early')));
  });

  it.each([
    ['a record', () => call(0, 'set', '7', ADA)],
    ['an entry of the store', () => setEarlierNode(true).then(() => call(0, 'set', '7', ADA))],
    ['a session of version 0.1', () => cluster.finish(node(0).store.set('session:7', JSON.stringify(ADA)))],
  ])('repeats the logout of %s after a failover to a standby that lags for long (Z1)', async (_, create) => {
    await start();
    await create();
    await call(0, 'set', '8', BOB);
    const failOver = cluster.engine.cutReplica();
    await call(1, 'destroy', '7');
    await cluster.advance(MARKER_MS + 10_000);
    cluster.engine.fault = ({ part }) => (part === 'records' ? { loses: 'request' } : undefined);
    failOver();
    await cluster.advance(15_000);
    cluster.engine.fault = undefined;
    await cluster.advance(15_000);
    expect([await call(2, 'get', '7'), await call(2, 'get', '8')]).toEqual([null, BOB]);
  });

  it('keeps a new session with the id of an old logout in a failover', async () => {
    await start();
    await call(0, 'destroy', '7');
    await cluster.advance(MARKER_MS + 1_000);
    await call(0, 'set', '7', ADA);
    cluster.engine.restart();
    await cluster.advance(15_000);
    expect(await call(1, 'get', '7')).toEqual(ADA);
  });

  it('does not create a loaded session again after the engine has evicted it (Z1)', async () => {
    await start();
    await call(0, 'set', '7', ADA);
    const loaded = (await call(1, 'load', '7')) as object;
    await cluster.finish(node(2).store.clear());
    await call(1, 'set', '7', Object.assign(loaded, { cart: 1 }));
    expect(await call(0, 'get', '7')).toBeNull();
  });

  it('reads and saves a session with one request each, and keeps format 1', async () => {
    await start();
    await call(0, 'set', '7', ADA);
    await call(1, 'set', '8', ADA);
    const requests: string[] = [];
    cluster.engine.fault = ({ part, type, key }) =>
      void (key.endsWith(keyOf('7').slice(-43)) && requests.push(`${part} ${type}`));
    await call(1, 'set', '7', Object.assign((await call(1, 'load', '7')) as object, { cart: 1 }));
    expect(requests).toEqual(['records read', 'records write']);
    const records = cluster.engine.connections[0]?.records as EngineRecords;
    const stored = await records.read(keyOf('8').slice(-43), new AbortController().signal);
    expect(Buffer.from(stored?.bytes ?? []).toString('hex')).toMatchInlineSnapshot(
      `"316103690273013873317b22636f6f6b6965223a7b226f726967696e616c4d6178416765223a3630303030307d2c2275736572223a22616461227d"`,
    );
  });

  it('exports records on request, and imports them without undoing a logout', async () => {
    await start();
    const { store } = node(0);
    const large = { cookie, cart: 'x'.repeat(150_000) };
    for (const id of ['7', '8', '9']) await call(0, 'set', id, large);
    expect(await cluster.finish(text(store.export()))).not.toContain('session:');
    const file = await cluster.finish(text(store.export({ includeTransient: true })));
    await cluster.finish(store.clear());
    await call(0, 'destroy', '9');
    for (const dryRun of [true, false])
      expect(
        await cluster.finish(
          store.import(() => Readable.from([file]), { includeTransient: true, existing: 'keep', dryRun }),
        ),
      ).toMatchObject({ written: 2, kept: 1 });
    expect(await call(1, 'all')).toEqual({ 7: large, 8: large });
  });

  it('warns of a flood and bounds it, while users, logouts, entries and locks go on', async () => {
    await start({ bytesMax: 1_000_000 });
    await call(0, 'set', '7', ADA);
    let [saved, warnedAt] = [0, Infinity];
    const flood = async (): Promise<void> => {
      for (; saved < 200; saved++) {
        if (node(0).cluster.warnings.some(({ code }) => code === 'CLUSTER_STORE_NEARLY_FULL'))
          warnedAt = Math.min(warnedAt, saved);
        await call(saved % 3, 'set', `id-${saved}`, {
          cookie: { originalMaxAge: 10_000 },
          cart: 'x'.repeat(10_000),
        });
      }
    };
    await expect(flood()).rejects.toThrow('no room for a new session');
    expect(saved).toBeGreaterThanOrEqual(95);
    expect(saved).toBeLessThanOrEqual(104);
    expect(warnedAt).toBeLessThan(90);
    await cluster.finish(
      node(0)
        .get(ClusterLocks)
        .run('lock', () => node(0).store.set('order', 1)),
    );
    await call(1, 'set', '7', { ...ADA, cart: 'x'.repeat(20_000) });
    for (const id of ['7', 'unknown']) await call(1, 'destroy', id);
    expect(await call(2, 'get', '7')).toBeNull();
    await cluster.advance(11_000);
    await call(0, 'set', 'later', { cookie, cart: 'x'.repeat(10_000) });
    expect(() => new ClusterSessions(node(0).store, { bytesMax: 0 })).toThrow(
      'bytesMax of ClusterSessions is 0',
    );
  });

  it('stays in the store while a node lacks a permission, and asks for it again', async () => {
    await start();
    const records = cluster.engine.connections[0]?.records as EngineRecords;
    jest.spyOn(records, 'check').mockResolvedValueOnce('grant it');
    for (const at of [0, 1, 2]) await call(at, 'get', 'any');
    await cluster.advance(100);
    for (const at of [0, 1, 2]) await call(at, 'set', `id-${at}`, ADA);
    await cluster.advance(61_000);
    await call(1, 'set', 'later', ADA);
    expect(['id-0', 'id-1', 'id-2', 'later'].map(isInStore)).toEqual([true, true, true, false]);
  });
});
