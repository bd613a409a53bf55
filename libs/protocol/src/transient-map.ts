/**
 * A map for entries that live for a short time, such as pending requests. V8 replaces the table of a `Map` after a few deletes,
 * and allocates the tables of a long-lived `Map` in the old generation. The discarded tables keep their values alive until the next
 * full garbage collection. This map moves its entries to a new `Map` regularly, so its tables stay in the young generation.
 */

/** Minimum number of `set` calls between two moves. */
const SETS_MIN = 256;
/** Further `set` calls for each moved entry. This keeps the average cost of a call constant. */
const SETS_PER_ENTRY = 8;
/** More entries are not moved, because that would cause a pause. */
const MOVED_MAX = 4_096;

/** A map for entries that live for a short time. */
export class TransientMap<Key, Value extends object> {
  private map = new Map<Key, Value>();
  private setsLeft = SETS_MIN;

  /** Number of entries. */
  get size(): number {
    return this.map.size;
  }

  /** The value of a key; undefined without an entry. */
  get(key: Key): Value | undefined {
    return this.map.get(key);
  }

  /** Whether the key has an entry. */
  has(key: Key): boolean {
    return this.map.has(key);
  }

  /** A copy of the keys. */
  keys(): Key[] {
    return [...this.map.keys()];
  }

  /** A copy of the values. */
  values(): Value[] {
    return [...this.map.values()];
  }

  /** Adds or replaces an entry. */
  set(key: Key, value: Value): void {
    if (--this.setsLeft <= 0 && this.map.size <= MOVED_MAX) {
      this.map = new Map(this.map);
      this.setsLeft = SETS_MIN + SETS_PER_ENTRY * this.map.size;
    }
    this.map.set(key, value);
  }

  /** Removes an entry, if there is one. */
  delete(key: Key): void {
    this.map.delete(key);
  }

  /** The entries in the order of their addition. Skips entries that are added or deleted meanwhile. */
  *[Symbol.iterator](): IterableIterator<readonly [Key, Value]> {
    for (const key of Array.from(this.map.keys())) {
      const value = this.map.get(key);
      if (value !== undefined) yield [key, value];
    }
  }
}

/** A set of objects that live for a short time. */
export class TransientSet<Value extends object> {
  private readonly map = new TransientMap<Value, Value>();

  /** Number of members. */
  get size(): number {
    return this.map.size;
  }

  /** Adds a member. */
  add(value: Value): void {
    this.map.set(value, value);
  }

  /** Removes a member, if it is one. */
  delete(value: Value): void {
    this.map.delete(value);
  }

  /** The members at the time of the call. */
  [Symbol.iterator](): Iterator<Value> {
    return this.map.values().values();
  }
}
