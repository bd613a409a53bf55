/** The busy day on a mesh in virtual time, whose links are too narrow for the load. It checks progress and cost as well as safety. */
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterBus, ClusterLocks, ClusterRateLimiter, type LockOptions } from '@nest-cluster/core';
import type { TestNode } from '@nest-cluster/testing';
import { IDLE_GROWTH_MAX } from '../../days/ledger/overload.js';
import { VirtualDay, type Load } from '../../support/busy-day/virtual-day.js';

const RUSH_MS = 12_000;
const TICK_MS = 2_000;
const PAGE = 'x'.repeat(50_000);
const LARGE = 'x'.repeat(200_000);
const EXPIRING = { ttl: 10_000 };

/** The ends of calls that name an overload, or that the caller has chosen. None of them is a timeout of the cluster. */
const EXPECTED = /: (done|gave up|CLUSTER_(LOCK_TAKEN|RATE_LIMITED|STORE_BUSY|BUSY))$/;

interface Rush {
  /** Sent for each call, with all other traffic of that time. */
  readonly bytesPerCall: number;
  countOf(outcome: string): number;
  findLongestMs(outcome: string): number;
}

jest.setTimeout(300_000);

describe.each([2, 30])('a busy day on a mesh with a round trip of %i ms', (roundTripMs) => {
  let day: VirtualDay;
  let faults: string[];
  let lastKey = 0;
  const createKey = (prefix: string): string => `${prefix}:${++lastKey}`;

  const hold = (node: TestNode, key: string, options: LockOptions, work = async () => {}): Promise<void> =>
    node.get(ClusterLocks).run(
      key,
      async (lock) => {
        await work();
        if (!lock.isHeld) faults.push(`${node.name} has lost ${key}`);
      },
      options,
    );

  function tryReport(node: TestNode, options: LockOptions): Promise<void> {
    const key = `report:node-${1 + Math.floor(3 * day.runtime.random())}`;
    return hold(node, key, options, async () => void faults.push(`${node.name} has taken ${key}`));
  }

  function giveUp(node: TestNode): Promise<void> {
    const controller = new AbortController();
    day.runtime.after(100, () => controller.abort('gave up'));
    return tryReport(node, { signal: controller.signal });
  }

  async function deposit({ store }: TestNode): Promise<void> {
    await store.set('balance', ((await store.get<number>('balance')) ?? 0) + 1);
    await day.sleep(50);
  }

  const setLarge = ({ name, store }: TestNode): Promise<unknown> =>
    store.set(`document:${name}`, createKey(LARGE), EXPIRING);
  const updateLarge = ({ store }: TestNode): Promise<unknown> =>
    store.update(`draft:${++lastKey % 50}`, () => createKey(LARGE));

  const CROWD: Load = {
    try: [12, (node) => tryReport(node, { waitMs: 0 })],
    wait: [12, (node) => tryReport(node, { waitMs: 200 })],
    'give up': [12, giveUp],
  };
  const ONCE: Load = { 'new lock': [125, (node) => hold(node, createKey('order'), { waitMs: 1_000 })] };
  const HOT: Load = {
    'hot lock': [8, (node) => hold(node, 'wallet', { waitMs: 1_000 }, () => deposit(node))],
    permit: [3, (node) => hold(node, 'export', { permits: 3, waitMs: 1_000 }, () => day.sleep(500))],
    turn: [
      3,
      (node) => node.get(ClusterRateLimiter).take('quotes', { limit: 5, intervalMs: 1_000, waitMs: 1_000 }),
    ],
    'hot set': [20, ({ store }) => store.set('price', lastKey)],
    'hot update': [5, ({ store }) => store.update<number>('count', (count = 0) => count + 1)],
  };
  /** The messages alone are more than a link carries. */
  const BULK: Load = {
    'large value': [1, setLarge],
    'large update': [0.25, updateLarge],
    cache: [5, ({ store }) => new ClusterKeyv(store).set(createKey('page'), PAGE, EXPIRING.ttl)],
    message: [45, async (node) => node.get(ClusterBus).publish('news', PAGE)],
  };

  /** Each node holds its report meanwhile, and another one waits for it. Checks what must hold under any load. */
  async function runRush(load: Load): Promise<Rush> {
    const { cluster, links } = day;
    const idleBytes = await day.countIdleBytes();
    const holders = cluster.nodes.map((node) =>
      hold(node, `report:${node.name}`, { ttlMs: 3_000 }, () => day.sleep(RUSH_MS + 2_000)),
    );
    await cluster.advance(200);
    const waiter = hold(cluster.node('node-2'), 'report:node-1', {});
    const [bytes, from] = [links.bytes, cluster.now];
    const outcomes = await day.offerLoad(load, RUSH_MS);
    const bytesPerCall = (links.bytes - bytes) / outcomes.values().reduce((sum, { count }) => sum + count, 0);
    await cluster.finish(Promise.all([...holders, waiter]));
    await cluster.advance(2 * EXPIRING.ttl);

    expect(faults.slice(0, 5)).toEqual([]);
    expect([...outcomes.keys()].filter((outcome) => !EXPECTED.test(outcome))).toEqual([]);
    expect(day.ticks.filter((at) => at >= from && at < from + RUSH_MS)).toHaveLength(RUSH_MS / TICK_MS);
    expect(await day.countIdleBytes()).toBeLessThanOrEqual(idleBytes * IDLE_GROWTH_MAX);
    expect(cluster.nodes.flatMap((node) => node.get(ClusterLocks).list())).toEqual([]);
    return {
      bytesPerCall,
      countOf: (outcome) => outcomes.get(outcome)?.count ?? 0,
      findLongestMs: (outcome) => outcomes.get(outcome)?.longestMs ?? Infinity,
    };
  }

  beforeEach(async () => {
    faults = [];
    day = await VirtualDay.start(roundTripMs, roundTripMs);
  });
  afterEach(() => day.cluster.close());

  it('refuses the tries of held locks in one round trip, and for a few bytes', async () => {
    const rush = await runRush(CROWD);
    expect(rush.findLongestMs('try: CLUSTER_LOCK_TAKEN')).toBeLessThan(2 * roundTripMs + 10);
    expect(rush.bytesPerCall).toBeLessThan(200);
  });

  it('grants thousands of locks that are used once, each for a few bytes', async () => {
    const rush = await runRush(ONCE);
    expect(rush.countOf('new lock: done')).toBeGreaterThan(4_000);
    expect(rush.countOf('new lock: CLUSTER_BUSY') + rush.countOf('new lock: CLUSTER_LOCK_TAKEN')).toBe(0);
    expect(rush.bytesPerCall).toBeLessThan(500);
  });

  it('keeps hot locks, permits and rate limits busy, and refuses the rest', async () => {
    const { countOf } = await runRush(HOT);
    // A deposit takes a round trip each for its grant, its write and its release.
    expect(countOf('hot lock: done')).toBeGreaterThan((0.7 * RUSH_MS) / (50 + 3 * roundTripMs));
    expect(countOf('permit: done')).toBeGreaterThan((0.7 * 3 * RUSH_MS) / 500);
    expect(countOf('turn: done')).toBeGreaterThan((0.7 * 5 * RUSH_MS) / 1_000);
    for (const refusal of [
      'hot lock: CLUSTER_LOCK_TAKEN',
      'permit: CLUSTER_LOCK_TAKEN',
      'turn: CLUSTER_RATE_LIMITED',
    ])
      expect(countOf(refusal)).toBeGreaterThan(0);
  });

  it('serves each kind of call while messages fill the links, and loses no write or message', async () => {
    const { nodes } = day.cluster;
    let received = 0;
    for (const node of nodes) node.get(ClusterBus).handle('news', () => void received++);
    const { countOf } = await runRush({ ...CROWD, ...ONCE, ...HOT, ...BULK });
    expect(Object.keys({ ...HOT, ...BULK }).filter((kind) => countOf(`${kind}: done`) < 3)).toEqual([]);
    expect(countOf('new lock: done')).toBeGreaterThan(4_000);
    expect(received).toBe(nodes.length * countOf('message: done'));
    for (const { store } of nodes)
      expect([store.peek('balance'), store.peek('count')]).toEqual([
        countOf('hot lock: done'),
        countOf('hot update: done'),
      ]);
  });

  it('refuses at once the writes beyond store.writesMax', async () => {
    const rush = await runRush({
      import: [
        0.5,
        ({ store }) =>
          Promise.all(Array.from({ length: 600 }, () => store.set(createKey('row'), 1, EXPIRING))),
      ],
    });
    expect(rush.findLongestMs('import: CLUSTER_STORE_BUSY')).toBe(0);
  });

  it('runs each tick while a cache is filled faster than the links carry it, and serves no replaced value', async () => {
    const { nodes } = day.cluster;
    const latest = new Map<string, string>();
    await runRush({
      cache: [
        100,
        async ({ name, store }) => {
          // The nodes take turns with each key, and replace values that are still on their way.
          const round = Math.floor(day.cluster.now / 100);
          const key = `page:${(round + Number(name.at(-1))) % nodes.length}:${Math.floor(round / 3)}:${++lastKey % 10}`;
          const value = createKey(PAGE);
          latest.set(key, value);
          await new ClusterKeyv(store).set(key, value);
        },
      ],
    });
    for (const { store } of nodes) {
      const served = [...latest].filter(([key]) => store.peek(`cache:${key}`) !== undefined);
      expect(served.filter(([key, value]) => store.peek(`cache:${key}`) !== value).length).toBe(0);
      // The links carry two fifths of the values.
      expect(served.length).toBeGreaterThan(latest.size / 5);
    }
  });

  it('keeps its locks and ticks, and refuses at once the large updates that are more than a link carries', async () => {
    const rush = await runRush({ update: [20, updateLarge] });
    expect(rush.countOf('update: done')).toBeGreaterThan(50);
    expect(rush.countOf('update: CLUSTER_BUSY')).toBeGreaterThan(0);
  });

  it('keeps its locks, and acknowledges no large write that a link has not carried', async () => {
    const { cluster } = day;
    const holders = cluster.nodes.map((node) =>
      hold(node, `report:${node.name}`, { ttlMs: 3_000 }, () => day.sleep(RUSH_MS + 2_000)),
    );
    await cluster.advance(200);
    const outcomes = await day.offerLoad({ write: [20, setLarge] }, RUSH_MS);
    await cluster.finish(Promise.all(holders));
    expect(faults).toEqual([]);
    expect([...outcomes.keys()].sort()).toEqual(['write: CLUSTER_QUORUM_UNAVAILABLE', 'write: done']);
  });
});
