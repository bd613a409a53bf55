/** The recipes for locks, permits and rate limits. */
import { ok } from 'node:assert/strict';
import { ClusterLocks, ClusterRateLimiter, ClusterStore, type Lock } from '@nest-cluster/core';
import { Inject, Injectable } from '@nestjs/common';
import type { Call, LockVerb, Right } from '../../story/notes.js';
import { PERMITS, RATE } from '../../story/story.js';
import { nameError, sleepUnlessAborted, WORLD, type Surroundings } from '../surroundings.js';
import { DataCalls } from './data-calls.js';

/** An import outlasts the time to live of its lock, so that faults take the lock away. */
const IMPORT = { ttlMs: 3_000, holdMinMs: 100, holdMaxMs: 12_000 };
const PAUSE_MS = 3_000;

@Injectable()
export class LockCalls implements Record<LockVerb, (call: Call) => unknown> {
  constructor(
    @Inject(WORLD) private readonly world: Surroundings,
    private readonly store: ClusterStore,
    private readonly locks: ClusterLocks,
    private readonly limiter: ClusterRateLimiter,
    private readonly data: DataCalls,
  ) {}

  deposit({ key }: Call): Promise<void> {
    const { now, sleep, random, story } = this.world;
    return this.locks.run('wallet', (lock) =>
      holdRight(this.world, 'wallet', lock, async () => {
        await this.data.readStore('locked', now());
        await sleep(story.setup.runMs * random() ** 4);
        lock.signal.throwIfAborted();
        await this.store.set(key, true);
        lock.signal.throwIfAborted();
      }),
    );
  }

  async import({ id }: Call): Promise<boolean> {
    const { world } = this;
    const keys = id % 2 ? ['stock', 'catalog'] : ['catalog', 'stock'];
    const lock = await this.locks.acquire(keys, { ...IMPORT, waitMs: id % 3 ? 6_000 : 0 });
    if (lock === null) return false;
    try {
      await holdRight(this.world, 'import', lock, () =>
        sleepUnlessAborted(world, 15_000 * world.random(), lock.signal),
      );
      return true;
    } finally {
      await lock.release();
    }
  }

  export({ id }: Call): Promise<void> {
    const { world } = this;
    return this.locks.run(
      'export',
      (lock) =>
        holdRight(this.world, `export ${lock.slot}`, lock, () =>
          sleepUnlessAborted(world, 8_000 * world.random() ** 2, lock.signal),
        ),
      { permits: PERMITS, waitMs: id % 4 ? 10_000 : 0, signal: this.giveUpSometimes() },
    );
  }

  /** An operator takes a lock from a holder that hangs. */
  unlock({ key }: Call): Promise<void> {
    return this.locks.run(
      key,
      async ({ signal, token }) => {
        const isListed = (await this.locks.listAll()).some((status) => status.key === key);
        if (!isListed || !(await this.locks.forceRelease(key, token))) return;
        await sleepUnlessAborted(this.world, 3_000, signal);
        ok(signal.aborted, 'a holder keeps a lock that was released by force');
      },
      { ttlMs: 2_000 },
    );
  }

  async quote(): Promise<boolean> {
    await this.limiter.take('quotes', { ...RATE, waitMs: 8_000, signal: this.giveUpSometimes() });
    return true;
  }

  async tryQuote(): Promise<boolean> {
    return (await this.limiter.tryTake('quotes', RATE)).allowed;
  }

  /** Resolves with the time by which a call came before the end of its pause. */
  async backOff({ key }: Call): Promise<number> {
    const until = this.world.now() + PAUSE_MS;
    await this.limiter.pause(key, PAUSE_MS);
    await this.limiter.take(key, { ...RATE, localLimit: 1 });
    const earlyMs = until - this.world.now();
    await this.limiter.reset(key);
    return earlyMs;
  }

  private giveUpSometimes(): AbortSignal {
    const user = new AbortController();
    if (this.world.random() < 0.2) void this.world.sleep(500).then(() => user.abort('USER_LEFT'));
    return user.signal;
  }
}

export async function holdRight(
  { note }: Surroundings,
  right: Right,
  { signal, token }: Lock,
  work: () => Promise<void>,
): Promise<void> {
  const give = (): void => {
    note({ type: 'gave', right, token });
    if (nameError(signal.reason) === 'CLUSTER_LOCK_LOST') note({ type: 'lost', right, token });
  };
  signal.throwIfAborted();
  note({ type: 'took', right, token });
  signal.addEventListener('abort', give);
  try {
    await work();
  } finally {
    if (!signal.aborted) give();
    signal.removeEventListener('abort', give);
  }
}
