/** A lock as the application sees it. If renewals fail, the signal aborts before another node can get the lock (X1). */
/// <reference lib="esnext.disposable" preserve="true" />
import { ClusterError } from '@nest-cluster/protocol';
import type { LockClaim } from './lock-claim.js';

/** What code gets that runs under no lock. */
export const NO_LOCK = {
  token: 0,
  signal: AbortSignal.abort(
    new ClusterError('CLUSTER_LOCK_LOST', 'this code runs neither under @WithLock() nor in locks.run()'),
  ),
};

/** A held lock. */
export class Lock {
  /** @internal */
  constructor(
    /** The locked key; the first of `keys`. */
    readonly key: string,
    /** All locked keys, sorted. */
    readonly keys: readonly string[],
    /**
     * Fencing token. It is greater than those of all earlier holders of each key. Pass it to the resources that the work
     * changes, so they can reject a smaller one.
     */
    readonly token: number,
    private readonly claim: LockClaim,
  ) {}

  /** Which of the `permits` this call holds, from 0. No other holder has the same slot, and tokens grow for each slot. */
  get slot(): number {
    return this.claim.slot;
  }

  /** Aborts when the lock is released, shortly before it is lost, and when a shutdown cannot wait any longer. */
  get signal(): AbortSignal {
    return this.claim.signal;
  }

  /** True while no other node can have the lock. Compares the time to live with the clocks. */
  get isHeld(): boolean {
    return this.claim.isHeld;
  }

  /** Releases the lock. The next node in the queue gets it at once, or when `holdMinMs` has passed. Never rejects. */
  release(): Promise<void> {
    return this.claim.release();
  }

  /** Releases the lock at the end of the block that declares it with `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/** Undefined for the lock of a mock. */
export function claimOf(lock: Lock | undefined): LockClaim | undefined {
  return lock?.['claim'];
}
