/**
 * The image of one store on a disk: loads it, and finds what has changed since the last transaction. Each transaction leaves a
 * state that the store had in memory, because a clock without its entries would delete them on all nodes (I2, R4).
 */
import { ClusterError } from '../../error.js';
import type { KeyState } from '../message-parts.js';
import { ChangedKeys } from '../state/changed-keys.js';
import { textOf, type Entry, type Sibling } from '../state/entry.js';
import { ALL_BUCKETS, bucketOf } from '../state/key-map.js';
import type { Origin } from '../state/origins.js';
import type { Renaming, StoreState } from '../state/store-state.js';
import { raise, type VersionVector } from '../state/version-vector.js';
import type { StoredChanges, StoredRecord, StoredState } from './stored.js';

type Alias = Extract<StoredRecord, { readonly type: 'alias' }>;

const SEAL = 'seal';
const originKey = (number: number): string => `origin:${number}`;

export class Image {
  readonly changed: ChangedKeys;
  private readonly origins = new Map<Origin, { readonly number: number; readonly counter: number }>();
  private nextNumber = 0;
  private readonly aliases = new Map<number, Alias>();
  private readonly ahead = new Map<number, VersionVector>();
  /** The keys of all records, and the records of the next transaction. */
  private readonly recorded = new Set<string>();
  private records = new Map<string, StoredRecord | undefined>();
  /** The entries that are still to be written again: for a new file, or without aliases. */
  private sweep: Iterator<readonly [string, Entry]> | undefined;
  private clear = true;

  /** Unless it is loaded, the image replaces what the disk has. `keysMax`: see `ChangedKeys`. */
  constructor(
    private readonly state: StoreState,
    keysMax: number,
  ) {
    this.changed = new ChangedKeys(keysMax);
    state.entries.table.changed = this.changed;
    this.sweep = state.entries.table[Symbol.iterator]();
  }

  /** Fills the empty store, and returns the latest hybrid time in it. Throws if a row is missing. */
  load({ records, entries }: StoredState): number {
    const { state, aliases } = this;
    const indexes = this.loadClock(records);
    let latest = 0;
    const siblingOf = ({ origin, counter, value, time, expiresAt }: Sibling): Sibling => {
      for (let alias = aliases.get(origin); alias !== undefined; alias = aliases.get(origin)) {
        if (counter > alias.counter) origin = alias.rest ?? damaged('an entry has a retired writer');
        else [origin, counter] = [alias.into, alias.offset + counter];
      }
      latest = Math.max(latest, time);
      return {
        origin: indexes.get(origin) ?? damaged('a writer is missing'),
        counter,
        value,
        time,
        expiresAt,
      };
    };
    state.entries.table.changed = undefined;
    for (const { key, siblings } of entries) state.entries.restore(key, siblings.map(siblingOf));
    state.entries.table.changed = this.changed;
    const seal = records.get(SEAL);
    const expected = seal?.type === 'seal' ? seal : { digest: 0, records: 0 };
    if (expected.digest !== state.entries.digests.total()) damaged('the entries do not match their digest');
    if (expected.records !== this.recorded.size) damaged('a record is missing');
    this.clear = false;
    if (aliases.size === 0) this.sweep = undefined;
    return latest;
  }

  /** Adds a record to the next transaction, or deletes it. */
  record(key: string, record: StoredRecord | undefined): void {
    if (record !== undefined) this.recorded.add(key);
    else if (!this.recorded.delete(key)) return;
    this.records.set(key, record);
  }

  /** One transaction with all renamed entries could be as large as the store. Aliases stand in until a sweep has written them (S10). */
  renamed({ into, ranges }: Renaming): void {
    const { origins, entries } = this.state;
    for (const [index, range] of ranges) {
      const origin = origins.at(index);
      const number = this.origins.get(origin)?.number;
      if (number === undefined) continue;
      this.origins.delete(origin);
      const rest = origin.counter === 0 ? null : this.numberOf(index);
      const alias: Alias = { type: 'alias', number, ...range, into: this.numberOf(into), rest };
      this.aliases.set(number, alias);
      this.record(originKey(number), alias);
    }
    this.sweep = entries.table[Symbol.iterator]();
  }

  /** The next transaction, if anything has changed. */
  take(): StoredChanges | undefined {
    const { clear, sweep } = this;
    this.continueSweep();
    const entries = this.changed.take().map((key) => this.stateOf(key));
    this.recordAhead();
    this.recordClock();
    const { records } = this;
    if (entries.length + records.size === 0 && sweep === undefined) return undefined;
    records.set(SEAL, {
      type: 'seal',
      digest: this.state.entries.digests.total(),
      records: this.recorded.size,
    });
    this.records = new Map();
    this.clear = false;
    return { clear, records, entries, isWhole: this.sweep === undefined };
  }

  /** Returns the index in memory for each number. */
  private loadClock(records: StoredState['records']): ReadonlyMap<number, number> {
    const { origins, knowledge } = this.state;
    const indexes = new Map<number, number>();
    for (const [key, record] of records) {
      if (key !== SEAL) this.recorded.add(key);
      if ('number' in record) this.nextNumber = Math.max(this.nextNumber, record.number + 1);
      if (record.type === 'alias') this.aliases.set(record.number, record);
      if (record.type !== 'origin') continue;
      const { number, replica, counter } = record;
      const origin = origins.of(replica);
      origins.raise(origin, counter);
      origin.synced = counter;
      this.origins.set(origin, { number, counter });
      indexes.set(number, origin.index);
    }
    for (const record of records.values()) {
      if (record.type !== 'ahead') continue;
      const { bucket, pairs } = record;
      const vector: number[] = [];
      for (let at = 0; at < pairs.length; at += 2)
        raise(
          vector,
          indexes.get(pairs[at] as number) ?? damaged('a writer is missing'),
          pairs[at + 1] as number,
        );
      knowledge.raiseBucket(bucket, vector);
      this.ahead.set(bucket, vector);
    }
    return indexes;
  }

  /** It has a share of its own in each transaction, so it ends under any load. */
  private continueSweep(): void {
    const { sweep, changed } = this;
    if (sweep === undefined) return;
    const part = new ChangedKeys(changed.keysMax);
    for (let next = sweep.next(); next.done !== true; next = sweep.next()) {
      const [key, { value }] = next.value;
      for (const keys of [part, changed]) keys.add(key, textOf(value).length);
      if (part.isFull) return;
    }
    this.sweep = undefined;
    for (const number of this.aliases.keys()) this.record(originKey(number), undefined);
    this.aliases.clear();
  }

  private stateOf(key: string): KeyState {
    const entry = this.state.entries.table.getIn(bucketOf(key), key);
    if (entry === undefined) return { key, siblings: [] };
    const siblings = (entry.siblings ?? [entry]).map(({ origin, counter, value, time, expiresAt }) => {
      return { origin: this.numberOf(origin), counter, value, time, expiresAt };
    });
    return { key, siblings };
  }

  private recordAhead(): void {
    const { knowledge } = this.state;
    if (!knowledge.isPartial && this.ahead.size === 0) return;
    for (const bucket of ALL_BUCKETS) {
      const vector = knowledge.vectorOf(bucket);
      if (vector === this.ahead.get(bucket)) continue;
      if (vector === undefined) this.ahead.delete(bucket);
      else this.ahead.set(bucket, vector);
      const pairs = knowledge.beyond(bucket)?.map((part, at) => (at % 2 === 0 ? this.numberOf(part) : part));
      this.record(`ahead:${bucket}`, pairs && { type: 'ahead', bucket, pairs });
    }
  }

  private recordClock(): void {
    const { origins } = this.state;
    for (const origin of this.clear ? origins.list : origins.unsynced())
      if (origin.counter !== (this.origins.get(origin)?.counter ?? 0))
        this.recordOrigin(origin, this.numberOf(origin.index));
  }

  private numberOf(index: number): number {
    const origin = this.state.origins.at(index);
    return this.origins.get(origin)?.number ?? this.recordOrigin(origin, this.nextNumber++);
  }

  private recordOrigin(origin: Origin, number: number): number {
    const { replica, counter } = origin;
    this.origins.set(origin, { number, counter });
    this.record(originKey(number), { type: 'origin', number, replica, counter });
    return number;
  }
}

function damaged(reason: string): never {
  throw new ClusterError(
    'CLUSTER_DISK_FAILED',
    `the store on the disk is damaged: ${reason}. Move the directory aside; the node then copies the store of the others`,
  );
}
