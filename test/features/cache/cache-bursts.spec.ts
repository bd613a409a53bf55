/** A node of a mesh fills its cache faster than its links carry (S14). */
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterLocks } from '@nest-cluster/core';
import type { TestNode } from '@nest-cluster/testing';
import { VirtualDay } from '../../support/busy-day/virtual-day.js';

const PAGE = 'x'.repeat(100_000);
/** 100 Mbit/s for two peers. */
const BYTES_PER_MS = 6_000;

let day: VirtualDay;
let leader: TestNode;
let cache: ClusterKeyv;

beforeEach(async () => {
  day = await VirtualDay.start(1, 2, BYTES_PER_MS);
  leader = day.cluster.leader as TestNode;
  cache = new ClusterKeyv(leader.store, { bytesMax: 1e8 });
});
afterEach(() => day.cluster.close());

function fillCache(pages: number): void {
  for (let page = 0; page < pages; page++) void cache.set(`page-${page}`, PAGE, 60_000);
}

const readPages = (pages: number): unknown[] =>
  Array.from({ length: pages }, (_, page) => readEverywhere(page)).flat();

const readEverywhere = (page: number): unknown[] =>
  day.cluster.nodes.map(({ store }) => store.peek<string>(`cache:page-${page}`)?.length);

async function measureOrderMs(): Promise<number> {
  const { cluster } = day;
  const since = cluster.now;
  await cluster.finish(leader.get(ClusterLocks).run('wallet', () => leader.store.set('balance', 1)));
  return cluster.now - since;
}

it('lets locks and jobs pass, and caches all values later, with their original expiry', async () => {
  const [since, ran] = [day.cluster.now, day.ticks.length];
  fillCache(200);
  expect(await measureOrderMs()).toBeLessThan(1_000);
  await day.cluster.advance(since + 2_600 - day.cluster.now);
  expect(day.ticks.length).toBeGreaterThan(ran);
  await day.cluster.advance(3_000);
  expect(readPages(200)).toEqual(Array(600).fill(PAGE.length));
  expect(leader.store.ttl('cache:page-199')).toBeCloseTo(since + 60_000 - day.cluster.now, -1);
});

it('would stop locks if the values did not wait', async () => {
  const provider = ['internals', 'access', 'provider'].reduce<object>(
    (parent, name) => Reflect.get(parent, name),
    leader.store,
  );
  Reflect.set(provider, 'fills', undefined);
  fillCache(150);
  expect(await measureOrderMs()).toBeGreaterThan(2_000);
});

it('writes no waiting value over a later change, and serves no older one meanwhile', async () => {
  const { cluster } = day;
  const other = new ClusterKeyv((cluster.nodes.find((node) => node !== leader) as TestNode).store);
  await cluster.finish(cache.set('page-95', 'old'));
  fillCache(100);
  void cache.delete('page-99');
  void cache.set('page-98', 'new');
  await cluster.advance(500);
  expect(readEverywhere(95)).toEqual([undefined, undefined, undefined]);
  void other.delete('page-97');
  void other.set('page-96', 'other');
  await cluster.advance(5_000);
  expect([99, 98, 97, 96, 95].map(readEverywhere)).toEqual(
    [undefined, 3, undefined, 5, PAGE.length].map((length) => [length, length, length]),
  );
});

it('caches all values of a caller that awaits each of them', async () => {
  const warm = async (): Promise<void> => {
    for (let page = 0; page < 60; page++) expect(await cache.set(`page-${page}`, PAGE)).toBe(true);
  };
  await day.cluster.finish(warm());
  await day.cluster.advance(1_000);
  expect(readPages(60)).toEqual(Array(180).fill(PAGE.length));
});

it('keeps the later values of another node, which are still on their way', async () => {
  const { cluster } = day;
  const other = new ClusterKeyv((cluster.nodes.find((node) => node !== leader) as TestNode).store);
  fillCache(60);
  await cluster.advance(100);
  for (let page = 59; page >= 0; page--) void other.set(`page-${page}`, `${PAGE}!`);
  await cluster.advance(5_000);
  expect(readPages(60)).toEqual(Array(180).fill(PAGE.length + 1));
});

it.each([
  ['cache', () => cache.clear()],
  ['store', () => leader.store.clear()],
])('brings back no waiting value after a clear of the %s', async (_what, clear) => {
  fillCache(50);
  await day.cluster.finish(clear());
  await day.cluster.advance(3_000);
  expect(new Set(readPages(50))).toEqual(new Set([undefined]));
  await day.cluster.advance(10_000);
  await day.cluster.finish(clear());
  await day.cluster.advance(100);
  expect(day.cluster.nodes.map(({ store }) => store.size)).toEqual([0, 0, 0]);
});

it.each(['delete', 'clear'])(
  'brings back no value that was on its way during a %s on another node',
  async (call) => {
    const { cluster } = day;
    const other = new ClusterKeyv((cluster.nodes.find((node) => node !== leader) as TestNode).store);
    fillCache(100);
    await cluster.advance(600);
    for (let round = 0; round < 2; round++)
      if (call === 'clear') await cluster.finish(other.clear());
      else for (let page = 0; page < 100; page++) void other.delete(`page-${page}`);
    await cluster.advance(3_000);
    expect(new Set(readPages(100))).toEqual(new Set([undefined]));
  },
);
