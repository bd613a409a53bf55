/**
 * The load of an overloaded day, on top of what users do. Its calls arrive at fixed rates, whether or not the earlier ones have ended.
 * They are too many for a note each, so it counts their outcomes. It needs a real process.
 */
import { randomBytes } from 'node:crypto';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { ClusterKeyv } from '@nest-cluster/cache';
import { Cluster, ClusterLocks, ClusterRateLimiter, ClusterStore, type Lock } from '@nest-cluster/core';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';
import { Inject, Injectable } from '@nestjs/common';
import type { CrowdOrder, Tally } from '../story/notes.js';
import { holdRight } from './calls/lock-calls.js';
import { nameError, WORLD, type Surroundings } from './surroundings.js';

/** By its kind: a number of calls, and the call. */
type Load = Readonly<Record<string, readonly [number, () => Promise<unknown>]>>;

/** The import of a surge exceeds it. */
export const WRITES_MAX = 500;
/** What the crowd writes expires after this time, so memory must level off. */
const TTL_MS = 10_000;
const SLOW_MS = 1_000;
const PAGE = randomBytes(37_500).toString('base64');
const DOCUMENT = randomBytes(150_000).toString('base64');
const QUOTA = { limit: 5, intervalMs: 1_000, waitMs: 1_000 };

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

@Injectable()
export class Crowd {
  private readonly cache: ClusterKeyv;
  private readonly tallies = new Map<string, Tally>();
  private timers: NodeJS.Timeout[] = [];
  private open = 0;
  private keys = 0;

  constructor(
    @Inject(WORLD) private readonly world: Surroundings,
    private readonly cluster: Cluster,
    private readonly limiter: ClusterRateLimiter,
    private readonly locks: ClusterLocks,
    private readonly store: ClusterStore,
  ) {
    this.cache = new ClusterKeyv(store, { bytesMax: 4_000_000 });
  }

  obey({ step }: CrowdOrder): void {
    switch (step) {
      case 'come':
        for (const [kind, [rate, call]] of Object.entries(this.listSteadyCalls()))
          this.timers.push(setInterval(() => void this.count(kind, call), 1_000 / rate));
        return;
      case 'surge':
        for (const [kind, [count, call]] of Object.entries(this.listSurgeCalls()))
          for (let index = 0; index < count; index++) void this.count(kind, call);
        return;
      case 'leave':
        return this.timers.splice(0).forEach(clearInterval);
      case 'weigh':
        return void this.weigh();
    }
  }

  /** The numbers are for a second. Three nodes ask for more deposits, lanes and turns than there can be. */
  private listSteadyCalls(): Load {
    const { cluster, limiter, locks, store, world } = this;
    const throttler = new ClusterThrottlerStorage(store, cluster, { exact: false });
    const exactThrottler = new ClusterThrottlerStorage(store, cluster);
    const throttle = (storage: ClusterThrottlerStorage, client: string): Promise<unknown> =>
      storage.increment(client, 5_000, 50, 1_000, 'default');
    const enterVault = (lock: Lock): Promise<void> => holdRight(world, 'vault', lock, () => world.sleep(0));
    const useLane = (lock: Lock): Promise<void> =>
      holdRight(world, `lane ${lock.slot}`, lock, () => world.sleep(500));
    return {
      'try a held lock': [6, () => locks.run('vault', enterVault, { waitMs: 0 })],
      'wait for a held lock': [3, () => locks.run('vault', enterVault, { waitMs: 200 })],
      'give up a held lock': [2, () => locks.run('vault', enterVault, { signal: this.giveUpSoon() })],
      'hot lock': [8, () => locks.run('till', (lock) => this.deposit(lock), { waitMs: 1_000 })],
      'new lock': [4, () => this.lockOrder()],
      permit: [3, () => locks.run('lane', useLane, { permits: 3, waitMs: 1_000 })],
      'rate limit': [3, () => limiter.take('offers', QUOTA)],
      'give up a turn': [1, () => limiter.take('offers', { ...QUOTA, signal: this.giveUpSoon() })],
      'hot set': [20, () => store.set('price', this.keys)],
      'hot update': [5, () => store.update<number>('hot update', (count = 0) => count + 1)],
      'large value': [0.25, () => store.set(`document:${world.pid}`, DOCUMENT + this.keys, { ttl: TTL_MS })],
      'cache hit': [10, () => this.readPage()],
      throttler: [10, () => throttle(throttler, world.random() < 0.7 ? 'crawler' : this.makeKey('client'))],
      'exact throttler': [1, () => throttle(exactThrottler, 'login')],
    };
  }

  private listSurgeCalls(): Load {
    return {
      'new lock': [300, () => this.lockOrder()],
      'cache warming': [64, () => this.cache.set(this.makeKey('warm'), PAGE, TTL_MS)],
      import: [600, () => this.store.set(this.makeKey('row'), this.keys, { ttl: TTL_MS })],
    };
  }

  private async count(kind: string, call: () => Promise<unknown>): Promise<void> {
    const since = this.world.now();
    this.open++;
    const outcome = await call().then(() => 'done', nameError);
    this.open--;
    const { count = 0, slow = 0 } = this.tallies.get(`${kind}: ${outcome}`) ?? {};
    const isSlow = this.world.now() - since > SLOW_MS;
    this.tallies.set(`${kind}: ${outcome}`, { kind, outcome, count: count + 1, slow: slow + Number(isSlow) });
  }

  private async weigh(): Promise<void> {
    const { cluster, store, open } = this;
    const tallies = [...this.tallies.values()];
    this.tallies.clear();
    // V8 frees dead buffers in the background, and `external` may count them until the next collection.
    for (let pass = 0; pass < 2; pass++) collectGarbage();
    const { heapUsed, external } = process.memoryUsage();
    this.world.note({
      type: 'weighed',
      tallies,
      open,
      sums: {
        'hot lock': (await store.get<number>('hot lock')) ?? 0,
        'hot update': (await store.get<number>('hot update')) ?? 0,
      },
      memory: heapUsed + external,
      sentBytes: (await cluster.counters()).transport.bytesOut + store.counters().transport.bytesOut,
    });
  }

  private deposit(lock: Lock): Promise<void> {
    const { store, world } = this;
    return holdRight(world, 'till', lock, async () => {
      await store.set('hot lock', ((await store.get<number>('hot lock')) ?? 0) + 1);
      await world.sleep(50);
    });
  }

  private lockOrder(): Promise<void> {
    return this.locks.run(this.makeKey('order'), ({ isHeld }) => {
      if (!isHeld) throw new Error('a new lock is not held');
    });
  }

  private async readPage(): Promise<void> {
    const key = `page:${Math.floor(this.world.random() ** 2 * 300)}`;
    if ((await this.cache.get(key)) !== undefined) return;
    await this.cache.set(key, PAGE.slice(0, 5_000), TTL_MS);
    throw Object.assign(new Error('the page was not cached'), { code: 'CACHE_MISS' });
  }

  private giveUpSoon(): AbortSignal {
    const user = new AbortController();
    void this.world.sleep(100).then(() => user.abort('USER_LEFT'));
    return user.signal;
  }

  private makeKey(prefix: string): string {
    return `${prefix}:${this.world.pid}:${this.keys++}`;
  }
}
