/**
 * The entries of a replica by key. The fields are stored in pages of typed arrays, because an object per entry would need three
 * times as much memory. Reads return copies. Pages never move, so the table grows without pauses (S7).
 */
import {
  storedBytes,
  textOf,
  type Entry,
  type ReadValue,
  type Sibling,
  type StoredValue,
  type Write,
} from './entry.js';
import type { ChangedKeys } from './changed-keys.js';
import { KeyRanges } from '../../key-ranges.js';
import { KeyMap, bucketOf } from './key-map.js';
import type { VersionVector } from './version-vector.js';

/**
 * Entries per page. A power of two. With large pages, V8 compiles the code before it has seen a second page, and has to discard it
 * in the middle of a first copy.
 */
const PAGE = 512;
const PAGE_BITS = 9;

/** Fields of an entry. They are stored next to each other, because a transfer reads entries in no particular order. */
const FIELDS = 4;
const TIME = 0;
const EXPIRES_AT = 1;
const COUNTER = 2;
const ORIGIN = 3;

interface Page {
  readonly keys: (string | undefined)[];
  readonly values: (StoredValue | undefined)[];
  /** `FIELDS` numbers for each entry. */
  readonly fields: Float64Array;
}

export class EntryTable {
  private readonly slots = new KeyMap<number>();
  private readonly ranges = new KeyRanges();
  private readonly pages: Page[] = [];
  /** The siblings of entries that have several. */
  private readonly several = new Map<number, readonly Sibling[]>();
  private readonly free: number[] = [];
  private used = 0;
  /** Estimated memory of all entries. */
  bytes = 0;
  /** Only with a disk. It gets each change except those of `rename`. */
  changed: ChangedKeys | undefined;

  get size(): number {
    return this.slots.size;
  }

  /** The visible value, or undefined. The fast path for reads: it creates no object and rarely reads the clock. */
  value(key: string, readWall: () => number): StoredValue | undefined {
    const slot = this.slots.get(key);
    if (slot === undefined) return undefined;
    const page = this.pages[slot >>> PAGE_BITS] as Page;
    const at = slot & (PAGE - 1);
    const expiresAt = page.fields[at * FIELDS + EXPIRES_AT] as number;
    return expiresAt === 0 || expiresAt > readWall() ? page.values[at] : undefined;
  }

  /** Replaces the visible value by an equal one that the driver has read. */
  cache(key: string, value: ReadValue): void {
    const slot = this.slots.get(key);
    if (slot !== undefined) (this.pages[slot >>> PAGE_BITS] as Page).values[slot & (PAGE - 1)] = value;
  }

  has(key: string): boolean {
    return this.slots.get(key) !== undefined;
  }

  get(key: string): Entry | undefined {
    const slot = this.slots.get(key);
    return slot === undefined ? undefined : this.read(slot);
  }

  /** Like `get`, with a known bucket. */
  getIn(bucket: number, key: string): Entry | undefined {
    const slot = this.slots.getIn(bucket, key);
    return slot === undefined ? undefined : this.read(slot);
  }

  hasIn(bucket: number, key: string): boolean {
    return this.slots.getIn(bucket, key) !== undefined;
  }

  /** Adds a new key. `siblings`: all siblings if there are several. */
  add(bucket: number, key: string, shown: Write, origin: number, siblings?: readonly Sibling[]): void {
    const slot = this.free.pop() ?? this.used++;
    if (slot >>> PAGE_BITS === this.pages.length) this.pages.push(newPage());
    this.slots.add(bucket, key, slot);
    this.ranges.add(key);
    this.bytes += storedBytes(key, 0);
    (this.pages[slot >>> PAGE_BITS] as Page).keys[slot & (PAGE - 1)] = key;
    this.write(slot, shown, origin, siblings);
    this.changed?.add(key, this.valueBytes(slot));
  }

  /**
   * Changes an existing key. Returns the table's own copy of the key, for the change log. Otherwise the log would keep one more
   * string for each write, which costs a seventh of the throughput in garbage collection.
   */
  update(bucket: number, key: string, shown: Sibling, siblings?: readonly Sibling[]): string {
    const slot = this.slots.getIn(bucket, key);
    if (slot === undefined) return key;
    this.bytes -= this.valueBytes(slot);
    this.write(slot, shown, shown.origin, siblings);
    this.changed?.add(key, this.valueBytes(slot));
    return (this.pages[slot >>> PAGE_BITS] as Page).keys[slot & (PAGE - 1)] ?? key;
  }

  delete(bucket: number, key: string): void {
    const slot = this.slots.getIn(bucket, key);
    if (slot === undefined) return;
    this.bytes -= storedBytes(key, this.valueBytes(slot));
    this.slots.delete(bucket, key);
    this.changed?.add(key, 0);
    this.several.delete(slot);
    const page = this.pages[slot >>> PAGE_BITS] as Page;
    const at = slot & (PAGE - 1);
    this.ranges.delete(page.keys[at] ?? key);
    page.keys[at] = undefined;
    page.values[at] = undefined;
    page.fields[at * FIELDS + COUNTER] = 0;
    this.free.push(slot);
    if (this.slots.size === 0) this.reset();
  }

  bucketSize(bucket: number): number {
    return this.slots.bucket(bucket).size;
  }

  keysIn(bucket: number): Iterable<string> {
    return this.slots.bucket(bucket).keys();
  }

  /** A copy, which is faster than a generator. */
  bucket(bucket: number): (readonly [string, Entry])[] {
    const entries: (readonly [string, Entry])[] = [];
    for (const [key, slot] of this.slots.bucket(bucket)) entries.push([key, this.read(slot)]);
    return entries;
  }

  /** Like the iterator of a `Map`: it may return entries that are added meanwhile, and skips deleted ones. */
  *[Symbol.iterator](): IterableIterator<readonly [string, Entry]> {
    for (const [key, slot] of this.slots) yield [key, this.read(slot)];
  }

  /** Like the iterator, for the keys with this prefix. */
  *startingWith(prefix: string): IterableIterator<readonly [string, Entry]> {
    for (const key of this.ranges.list(prefix)) {
      const entry = this.getIn(bucketOf(key), key);
      if (entry !== undefined) yield [key, entry];
    }
  }

  conflicts(): Iterable<readonly Sibling[]> {
    return this.several.values();
  }

  /**
   * Gives the entries of a bucket the origin `into` and the counter from `renamed`, unless that is 0. It creates no objects, because all
   * buckets change in one step. Returns the entries with several siblings, which it skips.
   */
  rename(
    bucket: number,
    into: number,
    renamed: (origin: number, counter: number) => number,
  ): (readonly [string, Entry])[] {
    const skipped: (readonly [string, Entry])[] = [];
    this.slots.bucket(bucket).forEach((slot, key) => {
      if (this.several.has(slot)) return void skipped.push([key, this.read(slot)]);
      const { fields } = this.pages[slot >>> PAGE_BITS] as Page;
      const at = (slot & (PAGE - 1)) * FIELDS;
      const counter = renamed(fields[at + ORIGIN] as number, fields[at + COUNTER] as number);
      if (counter === 0) return;
      fields[at + ORIGIN] = into;
      fields[at + COUNTER] = counter;
    });
    return skipped;
  }

  /** Whether a clock covers the dots of all siblings. Fast enough for a check after every step of a test. */
  isWithin(clock: VersionVector): boolean {
    for (const [index, { fields }] of this.pages.entries()) {
      const end = Math.min(PAGE, this.used - index * PAGE) * FIELDS;
      // Free places have the counter 0.
      for (let at = 0; at < end; at += FIELDS)
        if (!((fields[at + COUNTER] as number) <= (clock[fields[at + ORIGIN] as number] as number)))
          return false;
    }
    for (const siblings of this.several.values())
      for (const { origin, counter } of siblings) if (!(counter <= (clock[origin] as number))) return false;
    return true;
  }

  /** Keys with siblings that the clock may not cover. It covers all others. */
  *beyond(clock: VersionVector): IterableIterator<readonly [string, Entry]> {
    for (const [key, slot] of this.slots) {
      const { fields } = this.pages[slot >>> PAGE_BITS] as Page;
      const at = (slot & (PAGE - 1)) * FIELDS;
      const isCovered = (fields[at + COUNTER] as number) <= (clock[fields[at + ORIGIN] as number] as number);
      if (!isCovered || this.several.has(slot)) yield [key, this.read(slot)];
    }
  }

  private write(slot: number, shown: Write, origin: number, siblings?: readonly Sibling[]): void {
    const { values, fields } = this.pages[slot >>> PAGE_BITS] as Page;
    const index = slot & (PAGE - 1);
    values[index] = shown.value;
    const at = index * FIELDS;
    fields[at + TIME] = shown.time;
    fields[at + EXPIRES_AT] = shown.expiresAt;
    fields[at + COUNTER] = shown.counter;
    fields[at + ORIGIN] = origin;
    if (siblings !== undefined) this.several.set(slot, siblings);
    else if (this.several.size > 0) this.several.delete(slot);
    this.bytes += this.valueBytes(slot);
  }

  private valueBytes(slot: number): number {
    const siblings = this.several.size === 0 ? undefined : this.several.get(slot);
    if (siblings !== undefined)
      return siblings.reduce((sum, { value }) => sum + storedBytes('', textOf(value).length), 0);
    return textOf((this.pages[slot >>> PAGE_BITS] as Page).values[slot & (PAGE - 1)] as StoredValue).length;
  }

  private read(slot: number): Entry {
    const { values, fields } = this.pages[slot >>> PAGE_BITS] as Page;
    const index = slot & (PAGE - 1);
    const at = index * FIELDS;
    return {
      value: values[index] as StoredValue,
      time: fields[at + TIME] as number,
      expiresAt: fields[at + EXPIRES_AT] as number,
      origin: fields[at + ORIGIN] as number,
      counter: fields[at + COUNTER] as number,
      siblings: this.several.size === 0 ? undefined : this.several.get(slot),
    };
  }

  /** Frees unused pages. */
  private reset(): void {
    this.pages.length = 0;
    this.free.length = 0;
    this.used = 0;
  }
}

/** A manual copy is many times faster than `Array.from`. */
const NO_VALUES: readonly undefined[] = Array.from<undefined>({ length: PAGE });

function newPage(): Page {
  return { keys: [...NO_VALUES], values: [...NO_VALUES], fields: new Float64Array(PAGE * FIELDS) };
}
