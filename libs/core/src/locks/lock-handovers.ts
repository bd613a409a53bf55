/**
 * Hands the store's data from one holder of a lock to the next (X6). A new holder catches up with the store before its work begins. That
 * costs a round trip, so a node skips it if it has seen that no other node has held the lock since it last caught up.
 */
import { ClusterError, hashText } from '@nest-cluster/protocol';
import type { Decisions } from '../coordination/decisions.js';
import type { StoreAccess } from '../store/store-access.js';
import { holdsWithin } from '../support/with-timeout.js';
import { withoutSlot } from './lock-names.js';

/** Locks share these by the hash of their name. A collision costs only a needless round trip. */
const BUCKETS = 4_096;

export class LockHandovers {
  /** Number of locks of other nodes that have ended. */
  ends = 0;
  /** The value of `ends` after the last such lock in each bucket. */
  private readonly lastEnds = new Float64Array(BUCKETS);
  /** The counters before this node last caught up. */
  private covered: { readonly ends: number; readonly gaps: number | undefined } | undefined;

  constructor(
    private readonly decisions: Decisions,
    private readonly store: StoreAccess,
  ) {}

  noteForeignEnd(name: string): void {
    this.lastEnds[bucketOf(name)] = ++this.ends;
  }

  /** Whether another node may have held this lock since `ends` had that value. */
  hasEndedSince(name: string, ends: number): boolean {
    return ends !== this.ends && (this.lastEnds[bucketOf(name)] as number) > ends;
  }

  /** A new incarnation has a new copy of the store. */
  forgetStore(): void {
    this.covered = undefined;
  }

  /** Whether this node has the writes of all holders before the grant with this token. */
  hasWrites(names: readonly string[], token: number): boolean {
    const { registers } = this.decisions;
    if (registers.hasEarlierWrites()) return true;
    const { covered } = this;
    if (covered?.gaps === undefined || covered.gaps !== registers.gaps) return false;
    if (!registers.hasCopied(token) || !this.store.isReady) return false;
    return !names.some((name) => this.hasEndedSince(name, covered.ends));
  }

  async receiveWrites(token: number): Promise<void> {
    const { decisions } = this;
    const timeoutMs = decisions.timeoutOf({ type: 'read', key: '' });
    // Conditional entries are registers, and a grant can reach a node that still copies them.
    if (!(await holdsWithin(timeoutMs, () => decisions.registers.hasCopied(token), decisions.runtime)))
      throw new ClusterError(
        'CLUSTER_STORE_NOT_READY',
        'this node has not finished copying the conditional entries',
      );
    const covered = { ends: this.ends, gaps: decisions.registers.gaps };
    await this.store.catchUp();
    this.covered = covered;
  }

  /** Returns undefined if the next holder will find this node's writes anyway. */
  passWrites(): Promise<void> | undefined {
    return this.store.spreadWrites();
  }
}

/** The slots of a key share a bucket, so the holder of a permit reads what the earlier holders of all slots wrote. */
function bucketOf(name: string): number {
  return hashText(withoutSlot(name)) & (BUCKETS - 1);
}
