/**
 * Back-pressure for writers that wait for no acknowledgement. Without it, they could send faster than the
 * peers read, and subscribers there would miss changes (S6). Writers wait as long as the peers make progress.
 */
import type { Incarnation } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../support/runtime.js';

/** Writers wait above this backlog of a peer, in bytes. */
export const FULL_BYTES = 1024 * 1024;
/** A peer that has not emptied its backlog for this long is ignored, in milliseconds. */
export const STALLED_MS = 500;
/** An overload is over if the backlogs have not been full for this long, in milliseconds. */
const OVERLOAD_MS = 5_000;

export class Backpressure {
  private readonly full = new Set<Incarnation>();
  /** Stalled peers, ignored until their backlog is empty. */
  private readonly late = new Set<Incarnation>();
  private waiting: PromiseWithResolvers<void> | undefined;
  private cancel: Cancel | undefined;
  private overloadedAt = -Infinity;

  constructor(private readonly runtime: Runtime) {}

  /** Resolves when writers may go on; undefined when they need not wait. */
  get opens(): Promise<void> | undefined {
    if (this.full.size === 0) return undefined;
    if (this.waiting === undefined) {
      this.waiting = Promise.withResolvers();
      this.cancel = this.runtime.after(STALLED_MS, () => this.giveUp());
    }
    return this.waiting.promise;
  }

  /** True if no peer has room for more. */
  isFull(peers: number): boolean {
    return this.late.size + this.full.size >= Math.max(1, peers);
  }

  /** True if all peers have stalled. While that load lasts, a full backlog is enough, or the backlogs would grow back after each stall. */
  detectOverload(peers: number): boolean {
    const { late, runtime } = this;
    if (!this.isFull(peers)) return false;
    if (late.size < peers && runtime.mono() > this.overloadedAt + OVERLOAD_MS) return false;
    this.overloadedAt = runtime.mono();
    return true;
  }

  sent(to: Incarnation, backlog: number): void {
    if (backlog > FULL_BYTES && !this.late.has(to)) this.full.add(to);
  }

  /** The peer's backlog is empty, or the peer is gone. */
  free(peer: Incarnation): void {
    this.late.delete(peer);
    if (this.full.delete(peer) && this.full.size === 0) this.end();
  }

  /** Releases all waiting writers. */
  end(): void {
    this.full.clear();
    this.cancel?.();
    this.waiting?.resolve();
    this.waiting = undefined;
  }

  private giveUp(): void {
    for (const peer of this.full) this.late.add(peer);
    this.end();
  }
}
