/** The recipes of written stories for a lock that is held for long, and for plain and conditional writes of two nodes to one key. */
import { equal } from 'node:assert/strict';
import {
  Cluster,
  ClusterBus,
  ClusterLocks,
  ClusterStore,
  OnClusterMessage,
  type ClusterMessage,
  type Lock,
} from '@nest-cluster/core';
import { Inject, Injectable } from '@nestjs/common';
import type { Call, DrillVerb } from '../../story/notes.js';
import { WORLD, type Surroundings } from '../surroundings.js';
import { holdRight } from './lock-calls.js';

/** With so rare renewals, the holder does not notice soon that the engine has lost its lock. */
const UNWATCHED = { ttlMs: 120_000 };
const LOOK_MS = 200;

@Injectable()
export class DrillCalls implements Record<DrillVerb, (call: Call) => unknown> {
  /** A shutdown would wait for the vault before it calls any hook. */
  isClosing = false;

  constructor(
    @Inject(WORLD) private readonly world: Surroundings,
    private readonly cluster: Cluster,
    private readonly bus: ClusterBus,
    private readonly locks: ClusterLocks,
    private readonly store: ClusterStore,
  ) {}

  /** Resolves with whether it got the vault. */
  async guard(): Promise<boolean> {
    const losesData = this.world.story.acts.some(({ type }) => type === 'wipe' || type === 'failover');
    const lock = await this.locks.acquire('vault', { waitMs: 0, ...(losesData && UNWATCHED) });
    if (lock === null) return false;
    holdRight(this.world, 'vault', lock, () => this.keepVault(lock))
      .catch(() => undefined)
      .then(() => lock.release())
      .catch(() => undefined);
    return true;
  }

  /** This node writes plainly, and another one conditionally. In either order of the race, the plain value is the last one (K6). */
  async shelve({ id, key }: Call): Promise<void> {
    const { bus, store } = this;
    const others = bus.handlersOf('shelf').filter((name) => name !== this.cluster.self.name);
    const other = others[id % others.length] ?? this.cluster.self.name;
    await store.set(`${key}-stock`, 10, { ack: 'all' });
    equal(await bus.request(other, 'shelf', `${key}-stock`), 9, 'an update misses a plain write');
    await Promise.all([bus.request(other, 'label', `${key}-label`), store.set(`${key}-label`, 'plain')]);
    if (id % 2 === 0) for (const part of ['stock', 'label']) await store.delete(`${key}-${part}`);
  }

  @OnClusterMessage('shelf', { concurrency: 100 })
  takeItem({ body: key }: ClusterMessage<string>): Promise<number> {
    return this.store.update<number>(key, (count = 0) => count - 1);
  }

  @OnClusterMessage('label', { concurrency: 100 })
  async labelShelf({ body: key }: ClusterMessage<string>): Promise<void> {
    await Promise.allSettled([this.store.set(key, 'conditional', { if: 'absent' })]);
  }

  async listShelves(): Promise<void> {
    const items: string[] = [];
    for (const key of this.store.keys('shelve-*')) items.push(`${key}=${await this.store.get<string>(key)}`);
    this.world.note({ type: 'listed', what: 'shelves', items });
  }

  /** A holder gives the vault up when another node leads, so that a fault of the leader also hits a holder. */
  private async keepVault(lock: Lock): Promise<void> {
    const { now, note, sleep } = this.world;
    do {
      await sleep(LOOK_MS);
      const since = now();
      if (lock.isHeld) note({ type: 'held', token: lock.token, since });
    } while (!lock.signal.aborted && !this.isClosing && !this.isLedByAnother());
  }

  private isLedByAnother(): boolean {
    const { leader, self } = this.cluster;
    return leader !== null && leader.name !== self.name;
  }
}
