/**
 * The entries of a replica, and all operations that change them: own writes, writes of peers, states from transfers, and expiry.
 * Each change of a visible value is reported exactly once (S6).
 */
import type { ChangedEntry, Resolver, StoreEffect } from '../machine.js';
import { Digests } from './digests.js';
import {
  siblingsOf,
  textOf,
  type Entry,
  type Replica,
  type Sibling,
  type StoredValue,
  type Write,
} from './entry.js';
import { Expiry } from './expiry.js';
import { EntryTable } from './entry-table.js';
import { ALL_BUCKETS, BUCKETS, bucketOf } from './key-map.js';
import type { Knowledge } from './knowledge.js';
import { latestFirst, merge } from './merge.js';
import type { Origin, Origins } from './origins.js';
import { earliestExpiry, hasExpired, resolve, resolvedExpiry, sameDots } from './resolve.js';
import type { DotContext } from './version-vector.js';

/** Counts the changes of a merge for the report of a recovery (P3). */
export type Tally = (what: 'merged' | 'conflicts' | 'deletes', key: string, writer: Replica) => void;

/** The origin of a change, as reported to the application. */
export interface Cause {
  readonly node: Replica;
  readonly local: boolean;
  /** The entry expired, here or on the sender (S5). */
  readonly expired: boolean;
}

export class Entries {
  readonly table = new EntryTable();
  readonly digests = new Digests();
  readonly expiry = new Expiry((key, at) => this.table.get(key)?.expiresAt === at);
  /** Number of merged changes that a write has certainly caused. A removed sibling with an expiry may just have expired. */
  merges = 0;
  conflicts = 0;
  resolverFailures = 0;
  private tally: Tally | undefined;
  private readonly causes: Cause[] = [];
  /** Keys with too many siblings. One node of the side writes the resolved value (S3, W5). */
  readonly overfull = new Set<string>();
  /** Subscribers know the buckets below this one. The others were loaded from a disk, and their changes are not reported yet. */
  reportedBuckets = BUCKETS;

  constructor(
    private readonly origins: Origins,
    private readonly knowledge: Knowledge,
    private readonly emit: (effect: StoreEffect) => void,
    private readonly hasSubscriber: (key: string) => boolean,
    private readonly resolver: Resolver | undefined,
    private readonly siblingsMax: number,
    private readonly skewMaxMs: number,
  ) {}

  /** Tells `tally` of each change that `act` makes. */
  tallyDuring(act: () => void, tally: Tally): void {
    this.tally = tally;
    act();
    this.tally = undefined;
  }

  get size(): number {
    return this.table.size;
  }

  get isReported(): boolean {
    return this.reportedBuckets === BUCKETS;
  }

  isObserved(key: string): boolean {
    if (this.isReported) return this.hasSubscriber(key);
    return this.reportedBuckets > 0 && bucketOf(key) < this.reportedBuckets && this.hasSubscriber(key);
  }

  /** Adds a key from a disk. */
  restore(key: string, siblings: Sibling[]): void {
    if (siblings.length > 1) siblings.sort(latestFirst(this.origins));
    this.install(key, bucketOf(key), undefined, siblings, this.causeOf(this.origins.self.index), false);
  }

  /** Reports the entries of the next loaded bucket, and returns their number. */
  reportBucket(): number {
    const bucket = this.reportedBuckets++;
    for (const key of this.table.keysIn(bucket)) {
      const entry = this.hasSubscriber(key) ? this.table.getIn(bucket, key) : undefined;
      if (entry !== undefined) this.written(key, entry, undefined, this.causeOf(entry.origin));
    }
    return this.table.bucketSize(bucket);
  }

  /** A write of this node. It replaces all known siblings. Returns the key for the change log. */
  write(key: string, sibling: Sibling): string {
    const bucket = bucketOf(key);
    const cause = this.causeOf(sibling.origin);
    const entry = this.table.getIn(bucket, key);
    if (entry !== undefined) return this.replace(key, bucket, entry, sibling, cause);
    this.create(key, bucket, sibling, sibling.origin, cause);
    return key;
  }

  /** Gives the visible value of a key the next dot of this origin. Its time and expiry stay, and nothing is reported (P4). */
  rewrite(key: string, origin: Origin): void {
    const bucket = bucketOf(key);
    const entry = this.table.getIn(bucket, key);
    if (entry === undefined || entry.origin === origin.index) return;
    this.origins.raise(origin, origin.counter + 1);
    const { value, time } = entry;
    const sibling = {
      origin: origin.index,
      counter: origin.counter,
      value,
      time,
      expiresAt: resolvedExpiry(entry),
    };
    this.install(key, bucket, entry, [sibling], this.causeOf(origin.index), false);
  }

  /** Origins whose identity may decide a conflict: as input of the resolver, or between equal times (S3). */
  decidingOrigins(): Set<number> {
    const deciding = new Set<number>();
    for (const siblings of this.table.conflicts())
      if (this.resolver !== undefined || siblings[0]?.time === siblings[1]?.time)
        for (const { origin } of siblings) deciding.add(origin);
    return deciding;
  }

  /** Gives siblings a dot of `into`, with the counter from `renamed`, unless that is 0 (S10). */
  rename(into: Origin, renamed: (origin: number, counter: number) => number): void {
    const { digests, origins } = this;
    for (const bucket of ALL_BUCKETS) {
      const conflicts = this.table.rename(bucket, into.index, (origin, old) => {
        const counter = renamed(origin, old);
        if (counter === 0) return 0;
        digests.toggle(bucket, origins.at(origin), old);
        digests.toggle(bucket, into, counter);
        return counter;
      });
      for (const [key, entry] of conflicts) {
        const siblings = siblingsOf(entry).map((one) => {
          const counter = renamed(one.origin, one.counter);
          return counter === 0 ? one : { ...one, origin: into.index, counter };
        });
        this.install(
          key,
          bucket,
          entry,
          siblings.sort(latestFirst(origins)),
          this.causeOf(into.index),
          false,
        );
      }
    }
    // The indexes of retired origins are used again.
    this.causes.length = 0;
  }

  /** What a node with these siblings shows. */
  describe(key: string, siblings: readonly Sibling[]): ChangedEntry {
    const value =
      siblings.length === 0 ? undefined : resolve(key, siblings, this.resolver, this.origins).value;
    return { key, value, expiresAt: earliestExpiry(siblings) };
  }

  /** A delete by this node. It removes all known siblings. */
  delete(key: string): void {
    const entry = this.table.get(key);
    if (entry !== undefined) this.remove(key, bucketOf(key), entry, this.causeOf(this.origins.self.index));
  }

  /**
   * One write of another node, in causal order. An undefined value is a delete. `context`: the dots that the writer knew.
   * Returns the key for the change log.
   */
  apply(
    key: string,
    sibling: Sibling | undefined,
    origin: number,
    context: DotContext,
    wall: number,
  ): string {
    this.expireIfDue(key, wall);
    const bucket = bucketOf(key);
    const entry = this.table.getIn(bucket, key);
    const isSeen =
      entry?.siblings === undefined && (entry === undefined || context.has(entry.origin, entry.counter));
    const came = sibling === undefined || hasExpired(sibling, wall) ? undefined : sibling;
    if (!isSeen) {
      this.mergeKey(key, bucket, sibling === undefined ? [] : [sibling], context, this.at(origin), wall);
      return key;
    }
    const hasLapsed = sibling !== undefined && came === undefined;
    const cause = hasLapsed ? { ...this.causeOf(origin), expired: true } : this.causeOf(origin);
    if (came !== undefined && entry !== undefined) return this.replace(key, bucket, entry, came, cause);
    if (came !== undefined) this.create(key, bucket, came, came.origin, cause);
    else if (entry !== undefined) this.remove(key, bucket, entry, cause);
    return key;
  }

  /** Merges a key with one sibling on another node and no entry here. Nearly all keys of a first copy are of this kind. */
  mergeNew(key: string, bucket: number, write: Write, origin: number, wall: number): void {
    if (this.knowledge.has(bucket, origin, write.counter) || hasExpired(write, wall)) return;
    this.tally?.('merged', key, this.at(origin));
    this.merges++;
    this.create(key, bucket, write, origin, this.causeOf(origin));
  }

  /** Merges all siblings of a key on another node. `bucket`: that of the key. */
  mergeKey(
    key: string,
    bucket: number,
    theirs: readonly Sibling[],
    context: DotContext,
    source: Replica,
    wall: number,
  ): void {
    this.expireIfDue(key, wall);
    const entry = this.table.getIn(bucket, key);
    const known = { has: (origin: number, counter: number) => this.knowledge.has(bucket, origin, counter) };
    const mine = siblingsOf(entry);
    const merged = merge(mine, known, theirs, context, this.origins);
    if (merged.added.length === 0 && merged.removed.length === 0) return;
    const siblings = merged.siblings.filter((sibling) => !hasExpired(sibling, wall));
    const fresh = merged.added.filter((sibling) => !hasExpired(sibling, wall));
    const latest = fresh[0];
    const expired =
      merged.removed.every((sibling) => this.mayHaveExpired(sibling, wall)) ||
      fresh.length < merged.added.length;
    if (latest !== undefined || !expired)
      this.tally?.('merged', key, latest ? this.at(latest.origin) : source);
    if (latest !== undefined || merged.removed.some(({ expiresAt }) => expiresAt === 0)) this.merges++;
    const cause =
      latest === undefined ? { node: source, local: false, expired } : this.causeOf(latest.origin);
    this.install(key, bucket, entry, siblings, cause, fresh.length > 0 && siblings.length > 1);
  }

  /** Removes siblings that another node has replaced or deleted: it knows their dots, and does not have them. */
  prune(bucket: number, has: DotContext, context: DotContext, source: Replica, wall: number): void {
    for (const [key, entry] of this.table.bucket(bucket)) {
      const mine = siblingsOf(entry);
      const kept = mine.filter(
        ({ origin, counter }) => has.has(origin, counter) || !context.has(origin, counter),
      );
      if (kept.length === mine.length) continue;
      const expired = mine.every((sibling) => kept.includes(sibling) || this.mayHaveExpired(sibling, wall));
      if (!expired) this.tally?.('merged', key, source);
      if (mine.some((sibling) => sibling.expiresAt === 0 && !kept.includes(sibling))) this.merges++;
      const live = kept.filter((sibling) => !hasExpired(sibling, wall));
      this.install(key, bucket, entry, live, { node: source, local: false, expired }, false);
    }
  }

  /** Removes expired siblings. Every node does this by itself, without a write (S5). */
  expire(wall: number, limit: number): void {
    for (let count = 0; count < limit; count++) {
      const key = this.expiry.take(wall);
      if (key === undefined) return;
      this.expireKey(key, wall);
    }
  }

  /** Call it before a key changes. A late tick would otherwise hide the expiry from listeners (S5). */
  expireIfDue(key: string, wall: number): void {
    if (this.expiry.next <= wall) this.expireKey(key, wall);
  }

  private expireKey(key: string, wall: number): void {
    const entry = this.table.get(key);
    if (entry === undefined || !hasExpired(entry, wall)) return;
    const kept = siblingsOf(entry).filter((sibling) => !hasExpired(sibling, wall));
    const node = this.at(entry.origin);
    this.install(key, bucketOf(key), entry, kept, { node, local: false, expired: true }, false);
  }

  private create(key: string, bucket: number, write: Write, origin: number, cause: Cause): void {
    const { expiresAt, counter } = write;
    this.table.add(bucket, key, write, origin);
    this.digests.toggle(bucket, this.origins.at(origin), counter);
    this.expiry.change(key, 0, expiresAt);
    this.written(key, write, undefined, cause);
  }

  private replace(key: string, bucket: number, entry: Entry, by: Sibling, cause: Cause): string {
    this.forgetDots(bucket, entry);
    const storedKey = this.table.update(bucket, key, by);
    this.digests.toggle(bucket, this.origins.at(by.origin), by.counter);
    this.expiry.change(key, entry.expiresAt, by.expiresAt);
    this.written(key, by, entry.value, cause);
    return storedKey;
  }

  private remove(key: string, bucket: number, entry: Entry, cause: Cause): void {
    this.forgetDots(bucket, entry);
    this.table.delete(bucket, key);
    this.expiry.change(key, entry.expiresAt, 0);
    if (!cause.expired) this.tally?.('deletes', key, cause.node);
    if (!this.isObserved(key)) return;
    const { node, local, expired } = cause;
    const change = {
      type: 'deleted',
      key,
      previous: entry.value,
      node,
      local,
      time: entry.time,
      expired,
    } as const;
    this.emit({ type: 'change', change });
  }

  /** Replaces the siblings of a key. */
  private install(
    key: string,
    bucket: number,
    entry: Entry | undefined,
    siblings: readonly Sibling[],
    cause: Cause,
    isConflict: boolean,
  ): void {
    const [latest] = siblings;
    if (latest === undefined) {
      if (entry !== undefined) this.remove(key, bucket, entry, cause);
      return;
    }
    if (siblings.length === 1 && entry === undefined)
      return this.create(key, bucket, latest, latest.origin, cause);
    if (entry !== undefined && sameDots(siblingsOf(entry), siblings)) return;
    const { value, threw } = resolve(key, siblings, this.resolver, this.origins);
    if (threw !== undefined) this.resolverFailures++;
    if (entry !== undefined) this.forgetDots(bucket, entry);
    for (const { origin, counter } of siblings) this.digests.toggle(bucket, this.origins.at(origin), counter);
    const expiresAt = earliestExpiry(siblings);
    const several = siblings.length > 1 ? siblings : undefined;
    const shown = { ...latest, value, expiresAt };
    if (entry === undefined) this.table.add(bucket, key, shown, shown.origin, several);
    else this.table.update(bucket, key, shown, several);
    this.expiry.change(key, entry?.expiresAt ?? 0, expiresAt);
    if (siblings.length > this.siblingsMax) this.overfull.add(key);
    const previous = entry?.value;
    const isShown = previous !== undefined && textOf(previous) === textOf(value);
    // Without a new sibling, the removal of one has uncovered an earlier write.
    const writer = isConflict ? cause : { ...this.causeOf(latest.origin), local: false };
    if (!isShown) this.written(key, shown, previous, writer);
    if (!isConflict) return;
    this.conflicts++;
    this.tally?.('conflicts', key, cause.node);
    this.emit({ type: 'conflict', key, siblings: siblings.length, threw });
  }

  /** Whether a sibling may have expired on another node. Expiry creates no dot (S5). */
  mayHaveExpired(sibling: Sibling, wall: number): boolean {
    return hasExpired(sibling, wall + this.skewMaxMs);
  }

  private written(
    key: string,
    { value, time }: Pick<Write, 'value' | 'time'>,
    previous: StoredValue | undefined,
    cause: Cause,
  ): void {
    if (!this.isObserved(key)) return;
    const { node, local } = cause;
    this.emit({ type: 'change', change: { type: 'written', key, value, previous, node, local, time } });
  }

  private forgetDots(bucket: number, entry: Entry): void {
    if (entry.siblings === undefined)
      this.digests.toggle(bucket, this.origins.at(entry.origin), entry.counter);
    else
      for (const { origin, counter } of entry.siblings)
        this.digests.toggle(bucket, this.origins.at(origin), counter);
  }

  private at(origin: number): Replica {
    return this.origins.at(origin).replica;
  }

  /** Cached per origin, because every write needs one. */
  private causeOf(origin: number): Cause {
    return (this.causes[origin] ??= {
      node: this.at(origin),
      local: origin === this.origins.self.index,
      expired: false,
    });
  }
}
