/**
 * A set of keys that lists those with a prefix in the time of its result (S18). Each key is in the range to which it belongs by its order.
 * A range is not sorted inside, so a new key costs one search among the ranges, and one place in an array.
 */

/** A range with more keys is split. A delete searches all its keys. */
const RANGE_MAX = 192;
/** Neighbours with fewer keys together are merged. */
const MERGED_MAX = RANGE_MAX / 3;
/** A range is split at the middle one of so many of its keys. */
const SAMPLES = 7;

export class KeyRanges {
  /** The least possible key of each range, sorted. */
  private readonly starts: string[] = [''];
  private readonly ranges: string[][] = [[]];
  /** The range that was used last. Keys often come in their order. */
  private last = 0;

  /** The key must be new. */
  add(key: string): void {
    const at = this.findRange(key);
    if ((this.ranges[at] as string[]).push(key) > RANGE_MAX) this.split(at);
  }

  delete(key: string): void {
    const at = this.findRange(key);
    const range = this.ranges[at] as string[];
    const place = range.indexOf(key);
    if (place < 0) return;
    range[place] = range[range.length - 1] as string;
    range.pop();
    if (!this.merge(at)) this.merge(at - 1);
  }

  /** Returns each key once that exists all the time. It may also return one that is added or deleted meanwhile. */
  *list(prefix: string): IterableIterator<string> {
    for (let from: string | undefined = prefix; from?.startsWith(prefix);) {
      const least: string = from;
      const at = this.findRange(least);
      from = this.starts[at + 1];
      yield* (this.ranges[at] as string[]).filter((key) => key >= least && key.startsWith(prefix));
    }
  }

  private findRange(key: string): number {
    const { starts, last } = this;
    let low = 0;
    let high = starts.length - 1;
    if (last <= high && (starts[last] as string) <= key) {
      if (last === high || key < (starts[last + 1] as string)) return last;
      low = last + 1;
    } else high = Math.min(high, last - 1);
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((starts[middle] as string) <= key) low = middle;
      else high = middle - 1;
    }
    return (this.last = low);
  }

  private split(at: number): void {
    const range = this.ranges[at] as string[];
    const step = Math.floor(range.length / SAMPLES);
    const samples = Array.from(
      { length: SAMPLES },
      (_, each) => range[each * step + (step >> 1)] as string,
    ).sort();
    const start = samples[SAMPLES >> 1] as string;
    const [lower, upper]: [string[], string[]] = [[], []];
    for (const key of range) (key < start ? lower : upper).push(key);
    // A copy has no spare room.
    this.ranges.splice(at, 1, lower.slice(), upper.slice());
    this.starts.splice(at + 1, 0, start);
  }

  /** Merges this range with the next one, if they are small. */
  private merge(at: number): boolean {
    const { ranges } = this;
    if (at < 0 || at + 1 >= ranges.length) return false;
    const [range, next] = [ranges[at] as string[], ranges[at + 1] as string[]];
    if (range.length + next.length > MERGED_MAX && range.length > 0 && next.length > 0) return false;
    ranges.splice(at, 2, range.concat(next));
    this.starts.splice(at + 1, 1);
    return true;
  }
}

/** A `Map` that can also list the entries with a prefix. */
export class PrefixMap<Value> {
  private readonly values = new Map<string, Value>();
  private readonly ranges = new KeyRanges();

  /** Number of entries. */
  get size(): number {
    return this.values.size;
  }

  /** Undefined without an entry. */
  get(key: string): Value | undefined {
    return this.values.get(key);
  }

  /** Only a new key changes the ranges. */
  set(key: string, value: Value): void {
    if (this.values.size < this.values.set(key, value).size) this.ranges.add(key);
  }

  /** Does nothing without an entry. */
  delete(key: string): void {
    if (this.values.delete(key)) this.ranges.delete(key);
  }

  /** In the order of their insertion. */
  keys(): IterableIterator<string> {
    return this.values.keys();
  }

  /** The entries whose keys have this prefix, unordered. The map may change meanwhile. */
  entries(prefix = ''): IterableIterator<[string, Value]> {
    return prefix === '' ? this.values.entries() : this.list(prefix);
  }

  private *list(prefix: string): IterableIterator<[string, Value]> {
    for (const key of this.ranges.list(prefix)) {
      const value = this.values.get(key);
      if (value !== undefined) yield [key, value];
    }
  }
}
