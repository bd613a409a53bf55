/**
 * Counts the writes that one transfer hides from subscribers (S6). A transfer carries only the latest state of each key. Each key
 * that it changes accounts for one new dot. The other new dots are writes that subscribers on this node never get.
 */
import type { StoreState } from '../state/store-state.js';
import type { VersionVector } from '../state/version-vector.js';
import type { WriteDelivery } from './delivery.js';

export class MissedWrites {
  private readonly skippedBefore: number;
  private newDots = 0;
  private changedKeys = 0;

  constructor(
    private readonly target: StoreState,
    private readonly delivery: WriteDelivery,
  ) {
    this.skippedBefore = delivery.skipped;
  }

  /** Wraps each merge of the transfer. */
  counting(merge: () => void): void {
    const { entries } = this.target;
    const before = entries.merges;
    merge();
    this.changedKeys += entries.merges - before;
  }

  /** Call it before the transfer raises the clock. */
  raising(clock: VersionVector): void {
    for (const { index, counter } of this.target.origins.list)
      this.newDots += Math.max(0, (clock[index] ?? 0) - counter);
  }

  /** The dots of a bucket that is ahead of the clock cannot be counted. Such a bucket may hide a write, so it counts as one. */
  get count(): number {
    const skipped = this.delivery.skipped - this.skippedBefore;
    return Math.max(this.newDots + skipped - this.changedKeys, Number(this.target.knowledge.isPartial));
  }
}
