/** For tests: the rows of one replica. `Fleet` syncs a transaction at once, unless the disk is stalled. */
import type { KeyState } from '../message-parts.js';
import type { StoredChanges, StoredRecord, StoredState } from './stored.js';

export class TestDisk {
  readonly records = new Map<string, StoredRecord>();
  readonly entries = new Map<string, KeyState>();
  /** The synced transactions. */
  readonly log: StoredChanges[] = [];
  pending: StoredChanges | undefined;
  isStalled = false;

  load(): StoredState {
    this.pending = undefined;
    this.isStalled = false;
    return { records: this.records, entries: this.entries.values() };
  }

  /** Returns whether there was a transaction to sync. */
  sync(): boolean {
    const { pending, records, entries } = this;
    if (pending === undefined || this.isStalled) return false;
    this.pending = undefined;
    this.log.push(pending);
    if (pending.clear) for (const table of [records, entries]) table.clear();
    for (const [key, record] of pending.records)
      if (record === undefined) records.delete(key);
      else records.set(key, record);
    for (const state of pending.entries)
      if (state.siblings.length === 0) entries.delete(state.key);
      else entries.set(state.key, state);
    return true;
  }

  /** A copy of the disk as it was after so many transactions. */
  after(count: number): TestDisk {
    const copy = new TestDisk();
    for (copy.pending of this.log.slice(0, count)) copy.sync();
    return copy;
  }
}
