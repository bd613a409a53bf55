/**
 * The differences between this store and that of another side (P4). A transfer fills it in place of the store, so it applies the
 * merge rule and changes nothing. It is the result of a dry run, and the plan of a `keep`.
 */
import type { ChangedEntry } from '../machine.js';
import { siblingsOf, type Replica, type Sibling } from './entry.js';
import { ALL_BUCKETS, bucketOf } from './key-map.js';
import { merge } from './merge.js';
import { hasExpired } from './resolve.js';
import type { StoreState } from './store-state.js';
import { counterIn, type DotContext, type VersionVector } from './version-vector.js';

/** Work that yields after each key. The caller spreads it over several ticks (S7). */
export type Work = Generator<void, void, void>;

const KEYS_PER_TICK = 2_048;

/** Returns whether the work is complete. */
export function advance(work: Work): boolean {
  for (let count = 0; count < KEYS_PER_TICK; count++) if (work.next().done) return true;
  return false;
}

export class Comparison {
  /** Changes that the other side lacks. Deletes are included as far as the logs reach back. */
  readonly here = new Map<string, ChangedEntry>();
  /** The entries of the other side for all keys that a merge would change here. */
  readonly there = new Map<string, ChangedEntry>();
  readonly conflicts = new Set<string>();
  /** Keys that the other side has deleted, or that have only expired by its clock (S5). They do not count as changes. */
  private readonly lapsed = new Set<string>();
  /** The clock of the other side, and what it knew in each bucket that it sent. */
  private clock: VersionVector = [];
  private readonly buckets = new Map<number, VersionVector>();
  private readonly before: { readonly clock: VersionVector; readonly ahead: number };

  constructor(private readonly state: StoreState) {
    this.before = { clock: state.origins.vector(), ahead: state.knowledge.digest };
  }

  /** Whether this store has learned no write since the comparison began. */
  get isCurrent(): boolean {
    const { origins, knowledge } = this.state;
    return origins.coveredBy(this.before.clock) && knowledge.digest === this.before.ahead;
  }

  /** Whether the other side knows writes of this origin that this store lacks. */
  lacksWritesOf(origin: number): boolean {
    return counterIn(this.clock, origin) > this.state.origins.at(origin).counter;
  }

  takeKey(key: string, bucket: number, theirs: readonly Sibling[], context: DotContext, wall: number): void {
    const { entries, knowledge, origins } = this.state;
    const known = { has: (origin: number, counter: number) => knowledge.has(bucket, origin, counter) };
    const mine = siblingsOf(entries.table.getIn(bucket, key));
    const { added, removed, siblings } = merge(mine, known, theirs, context, origins);
    if ([...added, ...removed].every((sibling) => hasExpired(sibling, wall))) return;
    if (added.length > 0 && siblings.length > 1) this.conflicts.add(key);
    this.there.set(key, entries.describe(key, theirs));
  }

  /** `held`: the dots of the other side's siblings. Undefined if this bucket is empty here. */
  takeBucket(bucket: number, held: DotContext | undefined, known: VersionVector, wall: number): void {
    this.buckets.set(bucket, known);
    if (held === undefined) return;
    const { entries } = this.state;
    const isHeld = ({ origin, counter }: Sibling): boolean => held.has(origin, counter);
    const isRemoved = (one: Sibling): boolean =>
      !isHeld(one) && one.counter <= counterIn(known, one.origin) && !hasExpired(one, wall);
    for (const [key, entry] of entries.table.bucket(bucket)) {
      const mine = entry.siblings ?? [entry];
      if (!mine.some(isRemoved) || this.there.has(key)) continue;
      if (mine.filter(isRemoved).every((one) => entries.mayHaveExpired(one, wall))) this.lapsed.add(key);
      else this.there.set(key, entries.describe(key, mine.filter(isHeld)));
    }
  }

  /** Finds the changes of this side, after the transfer. `isAheadAlike`: both stores know the same dots beyond their clocks. */
  *finish(clock: VersionVector, isAheadAlike: boolean): Work {
    this.clock = clock;
    const { entries, origins, knowledge } = this.state;
    const isNew = (bucket: number, origin: number, counter: number): boolean =>
      counter > counterIn(this.buckets.get(bucket) ?? clock, origin) &&
      !(isAheadAlike && knowledge.isAhead(bucket, origin, counter));
    const add = (key: string): void =>
      void this.here.set(key, entries.describe(key, siblingsOf(entries.table.get(key))));
    let isLogged = !knowledge.isPartial;
    for (const { index, counter, log } of origins.list) {
      const from = counterIn(clock, index) + 1;
      for (let at = Math.max(from, log.from); at <= counter; at++) {
        const key = log.get(at);
        if (key !== undefined && isNew(bucketOf(key), index, at)) add(key);
        yield;
      }
      isLogged &&= from > counter || from >= log.from;
    }
    for (const bucket of isLogged ? [] : ALL_BUCKETS)
      for (const [key, entry] of entries.table.bucket(bucket)) {
        if ((entry.siblings ?? [entry]).some((one) => isNew(bucket, one.origin, one.counter))) add(key);
        yield;
      }
  }

  /**
   * Makes this store win any later merge with the compared one. Its values of the differing keys get dots that the other side has not
   * seen. The dots of the other side become known without siblings, which means deleted (I2). The changes of this side get new dots
   * too, so an opposite `keep` that was interrupted earlier cannot delete them.
   */
  *overwrite(writer: Replica): Work {
    const { entries, origins, knowledge } = this.state;
    const origin = origins.of(writer);
    for (const changes of [this.there, this.here, this.lapsed])
      for (const key of changes.keys()) {
        if (entries.table.has(key)) entries.rewrite(key, origin);
        // Like any delete, it has a dot. Missed writes are counted as the dots beyond the changed keys (S6).
        else if (changes === this.there) origins.raise(origin, origin.counter + 1);
        yield;
      }
    for (const [bucket, known] of this.buckets) knowledge.raiseBucket(bucket, known);
    knowledge.raiseAll(this.clock);
  }
}
