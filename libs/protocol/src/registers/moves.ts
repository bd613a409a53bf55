/** The keys whose plain entries may be on their way into registers (K6). A key too many only sends a delete to the leader. */
import { hashText } from '../hash.js';
import { ALL_KEYS } from './keys.js';

/** Much longer than a link that transfers nothing stays open, in milliseconds. */
const REMEMBER_MS = 60_000;
const BUCKETS = 65_536;

export class Moves {
  /** By the hash of a key: the monotonic time at which its move is forgotten. */
  private readonly ends = new Map<number, number>();
  private lastEnd = -Infinity;

  add(key: string, mono: number): void {
    if (mono >= this.lastEnd) this.ends.clear();
    this.lastEnd = mono + REMEMBER_MS;
    this.ends.set(bucketOf(key), this.lastEnd);
  }

  has(key: string, mono: number): boolean {
    return mono < this.lastEnd && (key === ALL_KEYS || mono < (this.ends.get(bucketOf(key)) ?? -Infinity));
  }
}

function bucketOf(key: string): number {
  return hashText(key) & (BUCKETS - 1);
}
