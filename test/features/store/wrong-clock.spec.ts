/** One wrong clock among the nodes changes no result of the store (S16). */
import {
  ClusterModule,
  type ClusterEngine,
  type ClusterOptions,
  type ClusterStore,
} from '@nest-cluster/core';
import type { Runtime } from '@nest-cluster/core/internal';
import { ClusterTestingModule, type NodesOptions } from '@nest-cluster/testing';

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const BACKENDS = ['a mesh', 'an engine with a clock', 'an engine without a clock'] as const;
type Backend = (typeof BACKENDS)[number];

let cluster: ClusterTestingModule;
/** By how much the wall clock and the monotonic clock of each node are wrong. */
let wallErrors: Record<string, number>;
let monoErrors: Record<string, number>;

afterEach(async () => {
  await cluster.close();
  jest.restoreAllMocks();
});

function withClock(engine: ClusterEngine, { wall }: Runtime): ClusterEngine {
  return {
    name: engine.name,
    async connect(name) {
      const connection = await engine.connect(name);
      const store = { ...connection.space('store'), readClock: () => Promise.resolve(wall() * 1_000) };
      return { ...connection, space: (part) => (part === 'store' ? store : connection.space(part)) };
    },
  };
}

async function start(
  backend: Backend,
  errors: Record<string, number>,
  more: NodesOptions = {},
): Promise<void> {
  [wallErrors, monoErrors] = [errors, {}];
  const forRoot = ClusterModule.forRoot.bind(ClusterModule);
  jest.spyOn(ClusterModule, 'forRoot').mockImplementation((given) => {
    const options = given as unknown as ClusterOptions & {
      name: string;
      runtime: Runtime;
      engine: ClusterEngine;
    };
    const { name, runtime, engine } = options;
    const wall = (): number => runtime.wall() + (wallErrors[name] ?? 0);
    const mono = (): number => runtime.mono() + (monoErrors[name] ?? 0);
    return forRoot({
      ...options,
      runtime: { ...runtime, wall, mono, clocks: () => ({ mono: mono(), wall: wall() }) },
      ...(backend === 'an engine with a clock' && { engine: withClock(engine, runtime) }),
    });
  });
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend: backend === 'a mesh' ? 'mesh' : 'engine',
    nodes: ['a', 'b', 'c'],
    module: (node) => ({ imports: [node] }),
    ...more,
  });
}

const storeOf = (name: string): ClusterStore => cluster.node(name).store;
const sizes = (): number[] => cluster.nodes.map(({ store }) => [...store.keys()].length);

/** Each node writes a plain and a conditional entry. */
async function writeEntries(prefix: string, ttl: number): Promise<void> {
  for (const { name, store } of cluster.nodes) {
    await cluster.finish(store.set(`${prefix}:plain:${name}`, 1, { ttl }));
    await cluster.finish(store.set(`${prefix}:conditional:${name}`, 1, { ttl, if: 'absent' }));
  }
}

/** The distinct sizes of the stores shortly before this time, and after it. */
async function measureSizesAround(time: number): Promise<number[]> {
  await cluster.advance(time - 1_000 - cluster.now);
  const before = new Set(sizes());
  // A leader adds a margin for the drift of clocks.
  await cluster.advance(5_000);
  return [...before, ...new Set(sizes())];
}

describe.each(BACKENDS)('on %s', (backend) => {
  describe.each([5 * MINUTE_MS, -5 * MINUTE_MS])('a clock that is wrong by %i ms', (ms) => {
    it.each(['a', 'c'])('from the start of %s lets one claim succeed, and moves no expiry', async (name) => {
      await start(backend, { [name]: ms });
      const since = cluster.now;
      await writeEntries('seat', MINUTE_MS);
      for (const { store } of cluster.nodes) {
        const claim = store.set(`seat:conditional:${name}`, 2, { if: 'absent', ttl: MINUTE_MS });
        await expect(cluster.finish(claim)).rejects.toMatchObject({ code: 'CLUSTER_CONDITION_FAILED' });
        expect(store.ttl(`seat:plain:${name}`)).toBeGreaterThan(MINUTE_MS - 1_000);
        expect(store.ttl(`seat:plain:${name}`)).toBeLessThan(MINUTE_MS + 5);
      }
      expect(await measureSizesAround(since + MINUTE_MS)).toEqual([6, 0]);
    });

    it('for a while leaves no trace, not even in the events', async () => {
      await start(backend, {});
      const since = cluster.now;
      await writeEntries('before', MINUTE_MS);
      const deleted: string[] = [];
      for (const { store } of cluster.nodes)
        store.subscribe('*', (event) => event.type === 'storeDeleted' && deleted.push(event.key));
      wallErrors['c'] = ms;
      expect(sizes()).toEqual([6, 6, 6]);
      await writeEntries('during', since + MINUTE_MS - cluster.now);
      await cluster.advance(25_000);
      wallErrors['c'] = 0;
      await cluster.advance(15_000);
      expect(deleted).toEqual([]);
      expect(await measureSizesAround(since + MINUTE_MS)).toEqual([12, 0]);
    });

    it('on a node that joins takes no entry from it or from the others', async () => {
      await start(backend, {}, { disks: backend === 'a mesh' });
      const since = cluster.now;
      await writeEntries('before', 2 * MINUTE_MS);
      await cluster.node('c').stop();
      wallErrors['c'] = ms;
      await cluster.node('c').start();
      await cluster.finish(storeOf('c').set('first', 1, { ttl: since + 2 * MINUTE_MS - cluster.now }));
      expect(await measureSizesAround(since + 2 * MINUTE_MS)).toEqual([7, 0]);
    });
  });

  it('follows a step of all clocks of the nodes, unless the engine has a clock', async () => {
    await start(backend, {});
    await cluster.finish(storeOf('a').set('code', 1, { ttl: 10 * MINUTE_MS }));
    wallErrors = { a: HOUR_MS, b: HOUR_MS, c: HOUR_MS };
    await cluster.advance(15_000);
    expect(sizes()).toEqual(backend === 'an engine with a clock' ? [1, 1, 1] : [0, 0, 0]);
  });

  it('gives the right expiry to the first write after a suspend', async () => {
    await start(backend, {});
    await cluster.advance(15_321);
    // A machine that wakes up finds its wall clock ahead of the monotonic one, like after a step.
    monoErrors['c'] = -2_000;
    await cluster.finish(storeOf('c').set('code', 1, { ttl: 10_000, ack: 'all' }));
    expect(storeOf('a').ttl('code')).toBeGreaterThan(9_000);
  });

  it('keeps the first write after a step of all clocks', async () => {
    await start(backend, {});
    await cluster.advance(15_321);
    wallErrors = { a: HOUR_MS, b: HOUR_MS, c: HOUR_MS };
    await cluster.finish(storeOf('c').set('code', 1, { ttl: 10 * MINUTE_MS }));
    await cluster.advance(15_000);
    expect(sizes()).toEqual([1, 1, 1]);
  });

  it('takes no revision of an expired entry (S5)', async () => {
    await start(backend, {});
    const failure = { code: 'CLUSTER_CONDITION_FAILED' };
    for (const name of ['a', 'b']) {
      // The cleaner pauses after this one.
      await storeOf('a').set('other', 1, { ttl: 950 });
      const [offer, token] = await cluster.finish(
        Promise.all(['offer', 'token'].map((key) => storeOf('a').set(key, 1, { if: 'absent', ttl: 1_000 }))),
      );
      await cluster.advance(1_100);
      await expect(
        cluster.finish(storeOf(name).set('offer', 2, { if: Number(offer) })),
      ).rejects.toMatchObject(failure);
      await expect(
        cluster.finish(storeOf(name).delete('token', { if: Number(token) })),
      ).rejects.toMatchObject(failure);
    }
  });
});

it.each([300, -300])(
  'lets the later of two concurrent writes win, although a clock is wrong by %i ms',
  async (ms) => {
    await start('a mesh', { c: ms });
    const [earlier, later] = ms > 0 ? (['c', 'a'] as const) : (['a', 'c'] as const);
    cluster.split(['a', 'b'], ['c']);
    await storeOf(earlier).set('price', 'earlier', { ack: 'local' });
    await cluster.advance(20);
    await storeOf(later).set('price', 'later', { ack: 'local' });
    cluster.heal();
    await cluster.advance(20_000);
    expect(cluster.nodes.map(({ store }) => store.peek('price'))).toEqual(['later', 'later', 'later']);
  },
);

it.each(['a', 'b'])('ignores a step of the clock of %s in a mesh of two', async (name) => {
  await start('a mesh', {}, { nodes: ['a', 'b'] });
  const since = cluster.now;
  await writeEntries('before', MINUTE_MS);
  wallErrors[name] = HOUR_MS;
  expect(await measureSizesAround(since + MINUTE_MS)).toEqual([4, 0]);
});

it.each([HOUR_MS, -HOUR_MS])(
  'keeps the expiries on the disks if all nodes restart, and one clock is then wrong by %i ms',
  async (ms) => {
    await start('a mesh', {}, { disks: true });
    for (const name of ['a', 'b', 'c']) {
      wallErrors = {};
      const since = cluster.now;
      await writeEntries(name, 2 * MINUTE_MS);
      await cluster.close();
      wallErrors[name] = ms;
      await cluster.restart();
      expect(await measureSizesAround(since + 2 * MINUTE_MS)).toEqual([6, 0]);
    }
  },
);

it('gives a lone node the time of its engine, also for a write before it has the store', async () => {
  await start('an engine with a clock', {}, { nodes: ['a'] });
  await cluster.node('a').stop();
  wallErrors['a'] = -HOUR_MS;
  await cluster.node('a').start();
  const since = cluster.now;
  const store = storeOf('a');
  await cluster.finish(
    Promise.all([
      store.set('code', 1, { ttl: MINUTE_MS }),
      store.set('gone', 1, { ttl: HOUR_MS }),
      store.delete('gone'),
    ]),
  );
  await cluster.node('a').stop();
  wallErrors['a'] = HOUR_MS;
  await cluster.node('a').start();
  expect(await measureSizesAround(since + MINUTE_MS)).toEqual([1, 0]);
});
