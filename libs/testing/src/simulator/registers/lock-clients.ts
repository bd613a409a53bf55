/** Clients that take locks. Checks that no two of them hold one at the same time (X1), and that tokens grow (X2). */
import type { Instant, Random } from '@nest-cluster/protocol';
import type { World } from '../world.js';
import type { RegisterImplementation } from './register-fleet.js';
import type { RegisterNode } from './register-node.js';

type Client = Pick<RegisterNode, 'name' | 'process' | 'call' | 'ended' | 'isResponsive'>;

const LOCKS = 2;
const POLL_MS = 20;

interface Held {
  readonly node: Client;
  readonly revision: number;
  /** Clock readings of its host from which the holder considers the lock lost. */
  readonly monoUntil: number;
  readonly wallUntil: number;
}

export class LockClients {
  private readonly held = new Map<string, Held[]>();
  /** The highest token of each lock that a client got. */
  private readonly tokens = new Map<string, number>();
  private count = 0;

  constructor(
    private readonly world: World,
    private readonly random: Random,
    private readonly implementation: RegisterImplementation,
    private readonly living: () => readonly Client[],
  ) {
    this.poll();
  }

  /** `longMs`: takes another lock, and holds it for this time. */
  act(node: Client, longMs?: number): void {
    const { random, world } = this;
    const key = longMs ? 'lock:long' : `lock:${Math.floor(random() * LOCKS)}`;
    const ttlMs = longMs ?? 300 + random() * 4_000;
    const waitMs = random() < 0.3 ? 0 : random() * 4_000;
    const value = this.implementation.valueOf(`${node.name} ${++this.count}`);
    const condition = { type: 'absent' } as const;
    const calledAt = node.process.host.read();
    const known = this.tokens.get(key) ?? 0;
    node.call({ type: 'write', key, value, condition, ttlMs, waitMs, isUnique: true }, (outcome) => {
      if (outcome.type !== 'done' || outcome.register === undefined) return;
      const { revision } = outcome.register;
      const before = Math.min(known, this.tokens.get(key) ?? 0);
      if (revision <= before) world.violate('X2', `${key} has token ${revision} after ${before}`);
      this.tokens.set(key, Math.max(revision, this.tokens.get(key) ?? 0));
      // The leader counts the time to live from the end of the wait. A renewal provides an earlier time.
      if (node.process.host.mono() - calledAt.mono < ttlMs / 2)
        return this.hold(key, node, revision, calledAt, ttlMs);
      const renewedAt = node.process.host.read();
      node.call({ type: 'renew', key, revision }, (renewed) => {
        if (renewed.type === 'done') this.hold(key, node, revision, renewedAt, ttlMs);
      });
    });
  }

  /** Replicas have forgotten the tokens, and wall clocks differ. */
  mayLose(): void {
    this.tokens.clear();
  }

  /** `since`: clock readings before the time to live began. */
  private hold(key: string, node: Client, revision: number, since: Instant, ttlMs: number): void {
    const lock: Held = { node, revision, monoUntil: since.mono + ttlMs, wallUntil: since.wall + ttlMs };
    this.held.set(key, [...(this.held.get(key) ?? []), lock]);
    this.check();
    this.world.scheduler.in(key === 'lock:long' ? ttlMs : this.random() * 1_500, () =>
      this.release(key, lock),
    );
  }

  private release(key: string, lock: Held): void {
    const { node, revision } = lock;
    if (node.ended || !node.isResponsive) {
      this.world.scheduler.in(100, () => this.retry(key, lock));
      return;
    }
    this.held.set(key, this.held.get(key)?.filter((other) => other !== lock) ?? []);
    node.call({ type: 'delete', key, condition: { type: 'revision', revision } }, () => {});
  }

  private retry(key: string, lock: Held): void {
    if (lock.node.ended) this.held.set(key, this.held.get(key)?.filter((other) => other !== lock) ?? []);
    else this.release(key, lock);
  }

  private poll(): void {
    this.check();
    this.world.scheduler.in(POLL_MS, () => this.poll());
  }

  private check(): void {
    const living = this.living();
    for (const [key, locks] of this.held) {
      const holders = locks.filter(({ node, monoUntil, wallUntil }) => {
        if (!living.includes(node) || node.process.halted) return false;
        const { mono, wall } = node.process.host.read();
        return mono < monoUntil && wall < wallUntil;
      });
      if (holders.length > 1)
        this.world.violate('X1', `${holders.map(({ node }) => node.name).join(' and ')} hold ${key}`);
    }
  }
}
