/**
 * The dots that this node knows. The clock is valid for every bucket. A transfer completes the buckets one by one. Completed
 * buckets know more than the clock until the whole transfer is complete. If the transfer fails, they stay ahead. The dot of each
 * sibling is therefore always known in its bucket (I1), and a partial copy can be merged with any replica.
 */
import { hashText, mix } from '../../hash.js';
import { BUCKETS } from './key-map.js';
import type { Origins } from './origins.js';
import { covers, union, type VersionVector } from './version-vector.js';

export class Knowledge {
  /** The clocks of buckets that are ahead. The vectors are shared and immutable. */
  private readonly ahead: (VersionVector | undefined)[] = [];
  private count = 0;
  /** The digest, until the clock or a bucket is raised. */
  private cached: { readonly clock: VersionVector; readonly digest: number } | undefined;

  constructor(private readonly origins: Origins) {}

  /** Whether any bucket is ahead of the clock. */
  get isPartial(): boolean {
    return this.count > 0;
  }

  has(bucket: number, origin: number, counter: number): boolean {
    if (counter <= this.origins.at(origin).counter) return true;
    return this.count > 0 && counter <= (this.ahead[bucket]?.[origin] ?? 0);
  }

  /** Whether a bucket is ahead of the clock for this origin, and knows the dot. */
  isAhead(bucket: number, origin: number, counter: number): boolean {
    const known = this.ahead[bucket]?.[origin] ?? 0;
    return counter <= known && known > this.origins.at(origin).counter;
  }

  /** The clock of a bucket that is ahead. It is another object after each change. */
  vectorOf(bucket: number): VersionVector | undefined {
    return this.ahead[bucket];
  }

  /** The dots that a bucket knows beyond the clock, as pairs of origin and counter. */
  beyond(bucket: number): readonly number[] | undefined {
    const vector = this.count > 0 ? this.ahead[bucket] : undefined;
    if (vector === undefined) return undefined;
    const pairs: number[] = [];
    for (let origin = 0; origin < vector.length; origin++) {
      const counter = vector[origin] ?? 0;
      if (counter > this.origins.at(origin).counter) pairs.push(origin, counter);
    }
    return pairs.length === 0 ? undefined : pairs;
  }

  /** A transfer has completed a bucket. */
  raiseBucket(bucket: number, vector: VersionVector): void {
    if (this.origins.covers(vector)) return;
    const before = this.ahead[bucket];
    if (before === undefined) this.count++;
    this.cached = undefined;
    this.ahead[bucket] = before === undefined || covers(vector, before) ? vector : union(before, vector);
  }

  /** A transfer has completed all buckets. Raises the clock. */
  raiseAll(vector: VersionVector): void {
    for (let origin = 0; origin < vector.length; origin++)
      this.origins.raise(this.origins.at(origin), vector[origin] ?? 0);
    this.settle();
  }

  /** Forgets all dots of these origins. No sibling may have one (I1). */
  erase(indexes: ReadonlySet<number>): void {
    for (const index of indexes) this.origins.reset(this.origins.at(index));
    const erased = new Map(
      [...new Set(this.ahead)].map((vector) => [
        vector,
        vector?.map((counter, index) => (indexes.has(index) ? 0 : counter)),
      ]),
    );
    for (const [bucket, vector] of this.ahead.entries()) this.ahead[bucket] = erased.get(vector);
    this.cached = undefined;
  }

  /** Removes bucket clocks that the clock covers now. */
  settle(): void {
    if (this.count === 0) return;
    const isCovered = new Map<VersionVector, boolean>();
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      const vector = this.ahead[bucket];
      if (vector === undefined) continue;
      let covered = isCovered.get(vector);
      if (covered === undefined) isCovered.set(vector, (covered = this.origins.covers(vector)));
      if (!covered) continue;
      this.ahead[bucket] = undefined;
      this.count--;
    }
  }

  /** Digest of the dots that buckets know beyond the clock. 0 if no bucket is ahead. */
  get digest(): number {
    if (this.count === 0) return 0;
    if (this.cached === undefined || !this.origins.coveredBy(this.cached.clock))
      this.cached = { clock: this.origins.vector(), digest: this.computeDigest() };
    return this.cached.digest;
  }

  private computeDigest(): number {
    let digest = 0;
    // Most buckets share a vector.
    const hashes = new Map<VersionVector, readonly number[]>();
    for (let bucket = 0; bucket < BUCKETS; bucket++) {
      const vector = this.ahead[bucket];
      if (vector === undefined) continue;
      let pairs = hashes.get(vector);
      if (pairs === undefined) hashes.set(vector, (pairs = this.hashesOf(bucket)));
      for (let at = 0; at < pairs.length; at += 2)
        digest = (digest + mix(mix(pairs[at] as number, bucket), pairs[at + 1] as number)) >>> 0;
    }
    return digest;
  }

  /** The dots that a bucket knows beyond the clock, as pairs of hashes. */
  private hashesOf(bucket: number): number[] {
    const pairs = this.beyond(bucket) ?? [];
    return pairs.map((part, at) => (at % 2 === 0 ? this.origins.at(part).hash : hashText(String(part))));
  }

  /** The highest known counters of all buckets. */
  highest(): VersionVector {
    let highest = this.origins.vector();
    for (const vector of new Set(this.ahead)) if (vector !== undefined) highest = union(highest, vector);
    return highest;
  }
}
