/**
 * The next keys to expire (S5), in a binary heap by wall-clock time. A new write of a key leaves its old place in the heap. Such
 * stale places are skipped later. If more than half of the places are stale, a new heap replaces the old one. Each change
 * moves a few places, so no change takes long.
 */
import { addTo, takeEarliest } from '../../heap.js';

interface Due {
  readonly at: number;
  readonly key: string;
}

/** Minimum number of stale places for a sweep. */
const STALE_MIN = 1_024;
/** Number of places that each addition moves during a sweep. */
const SWEPT_PER_ADD = 4;

/** Keys by the time of their expiry. */
export class Expiry {
  private heap: Due[] = [];
  /** Places that the current sweep has not moved yet. */
  private old: Due[] = [];
  private expiring = 0;

  /** `isCurrent` returns false for a stale place. */
  constructor(private readonly isCurrent: (key: string, at: number) => boolean) {}

  /** Number of entries with an expiry. */
  get size(): number {
    return this.expiring;
  }

  /** Call it when the expiry of an entry changes. 0 = never, or no entry. */
  change(key: string, from: number, to: number): void {
    if (from === to) return;
    if (from !== 0) this.expiring--;
    if (to === 0) return;
    this.expiring++;
    if (this.old.length > 0) this.sweep();
    else if (this.heap.length > 2 * this.expiring + STALE_MIN) [this.old, this.heap] = [this.heap, []];
    addTo(this.heap, { at: to, key });
  }

  /** Number of places, including stale ones. */
  get length(): number {
    return this.heap.length + this.old.length;
  }

  /** The earliest possible time of the next expiry. */
  get next(): number {
    return Math.min(this.heap[0]?.at ?? Infinity, this.old[0]?.at ?? Infinity);
  }

  /** The next expired key, or undefined. */
  take(wall: number): string | undefined {
    while (this.next <= wall) {
      const due = takeEarliest(this.heap[0]?.at === this.next ? this.heap : this.old);
      if (due !== undefined && this.isCurrent(due.key, due.at)) return due.key;
    }
    return undefined;
  }

  /** Moves the last leaves of the old heap. The rest is still a heap. */
  private sweep(): void {
    for (let count = 0; count < SWEPT_PER_ADD; count++) {
      const leaf = this.old.pop();
      if (leaf === undefined) return;
      if (this.isCurrent(leaf.key, leaf.at)) addTo(this.heap, leaf);
    }
  }
}
