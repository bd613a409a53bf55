/**
 * One digest per bucket over the dots of its siblings, updated with every change. Two nodes exchange digests to find buckets that
 * differ (S8). A digest has 64 bits, so collisions are negligible.
 */
import { mix } from '../../hash.js';
import { BUCKETS } from './key-map.js';
import type { Origin } from './origins.js';

export class Digests {
  private readonly low = new Uint32Array(BUCKETS);
  private readonly high = new Uint32Array(BUCKETS);

  /** Adds or removes a sibling. */
  toggle(bucket: number, { hash }: Origin, counter: number): void {
    const upper = Math.floor(counter / 0x1_0000_0000);
    const low = mix(mix(hash, counter >>> 0), upper);
    this.low[bucket] = (this.low[bucket] as number) ^ low;
    this.high[bucket] = (this.high[bucket] as number) ^ mix(low ^ 0x9e3779b9, counter >>> 0);
  }

  /** Two numbers for each bucket. */
  all(): number[] {
    const list: number[] = [];
    for (let bucket = 0; bucket < BUCKETS; bucket++)
      list.push(this.low[bucket] as number, this.high[bucket] as number);
    return list;
  }

  /** One digest of 52 bits for all buckets. Disks store it, so it must not change. */
  total(): number {
    let [low, high] = [0, 0];
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      low ^= this.low[bucket] as number;
      high ^= this.high[bucket] as number;
    }
    return (high >>> 12) * 2 ** 32 + (low >>> 0);
  }

  /** Buckets with different digests on another node. */
  differing(theirs: readonly number[]): number[] {
    const different: number[] = [];
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      if (theirs[2 * bucket] !== this.low[bucket] || theirs[2 * bucket + 1] !== this.high[bucket])
        different.push(bucket);
    }
    return different;
  }
}
