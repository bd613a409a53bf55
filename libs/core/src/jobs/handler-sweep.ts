/** One call of `cancelAll()`. It holds one page at a time, and cancels each record only in the revision that it has judged (Q17). */
import { ClusterError, type CronRecord } from '@nest-cluster/protocol';
import { yieldToLoop } from '../support/in-slices.js';
import type { Runtime } from '../support/runtime.js';
import type { ClusterClock } from '../coordination/cluster-clock.js';
import { decoded, handlerKeyOf, scheduleKeyOf, UnreadableRecord } from './storing/keys-and-encoding.js';
import type { RecordCache } from './storing/record-cache.js';

/** A record without its `record` cannot be read. */
interface Found {
  readonly revision: number;
  readonly record?: CronRecord;
}

/** The clocks of the nodes may differ by so many milliseconds before an earlier schedule looks like a later one. */
const SKEW_MS = 5_000;
/** After passing so many later schedules, the call cannot expect to reach the end. */
const PASSED_MAX = 1_000_000;
/** Each conflict means that a call or a run has changed the schedule meanwhile. */
const CONFLICTS_MAX = 100;
/** The reads of workers hold rows for a moment too. So held rows are tried again after each of these times, in milliseconds. */
const HELD_MS = [20, 100, 300, 600];

export class HandlerSweep {
  private cancelled = 0;
  private passed = 0;
  private readonly held = new Map<string, Found>();
  /** The keys that later calls of this process have taken over. */
  private readonly released = new Set<string>();
  private startedAt = 0;
  private isUnderWay = false;
  private readonly begun = Promise.withResolvers<void>();

  constructor(
    private readonly handler: string,
    private readonly records: RecordCache,
    private readonly clock: ClusterClock,
    private readonly runtime: Runtime,
    private readonly writesMax: number,
    private readonly cancel: (record: CronRecord) => CronRecord | null,
  ) {}

  /** Resolves with the number of cancelled schedules. */
  async cancelAll(): Promise<number> {
    await this.records.catchUp(handlerKeyOf(this.handler));
    this.startedAt = this.clock.now();
    this.isUnderWay = true;
    this.begun.resolve();
    return this.sweep().finally(() => (this.isUnderWay = false));
  }

  /** Cancels this schedule ahead of the others, so that a later call for it need not wait for all of them (Q2). */
  async release(name: string, ended: Promise<unknown>): Promise<void> {
    const key = scheduleKeyOf(this.handler, name);
    if (!this.isUnderWay) await Promise.race([this.begun.promise, ended]);
    const isOpen = (): boolean => this.isUnderWay && !this.released.has(key);
    if (!isOpen()) return;
    const next = await this.records.change(key, (record) =>
      record && !record.isCancelled && isOpen() ? this.cancel(record) : undefined,
    );
    this.cancelled += Number(next !== undefined);
    this.released.add(key);
  }

  private async sweep(): Promise<number> {
    // The other calls of this node must still be admitted.
    const size = Math.min(this.records.index.countBatchRows(this.handler), Math.ceil(this.writesMax / 2));
    const batch = new Map<string, Found>();
    for await (const page of this.listPages())
      for (const [key, found] of page) {
        if (found === undefined) continue;
        if (!this.isLater(found.record)) batch.set(key, found);
        else if (++this.passed > PASSED_MAX)
          throw this.explainBusy('others add schedules faster than it reads them');
        if (batch.size === size) await this.deleteBatch(batch, true);
        if (this.held.size >= size) await this.retryHeld();
      }
    await this.deleteBatch(batch, true);
    await this.retryHeld();
    return this.cancelled;
  }

  private async *listPages(): AsyncGenerator<Iterable<readonly [key: string, found: Found | undefined]>> {
    const { records, handler } = this;
    if (records.index.isActive)
      for await (const page of records.index.listPages(handler, false, '', Infinity))
        yield page.values().map(([key, stored]) => [key, orRevision(() => decoded(stored))] as const);
    else {
      // A switch to the index empties the copy, so the revisions are taken at once.
      const keys = Array.from(records.keysOf(handlerKeyOf(handler)));
      yield keys.map((key) => [key, orRevision(() => records.peek(key))] as const);
    }
  }

  /** Deleting is slower than adding, so the call would never end if it also deleted what is made meanwhile. */
  private isLater(record: CronRecord | undefined): boolean {
    const madeAt = (record?.definition?.at === null ? record.createdAt : record?.upTo) ?? 0;
    return madeAt > this.startedAt + SKEW_MS && madeAt < this.clock.now() + SKEW_MS;
  }

  /** A schedule that its transaction has replaced stays, and so does one that is still held. */
  private async retryHeld(): Promise<void> {
    for (const ms of HELD_MS) {
      if (this.held.size === 0) return;
      await new Promise<void>((resolve) => this.runtime.after(ms, resolve));
      await this.deleteBatch(this.held, false);
    }
    this.held.clear();
  }

  private async deleteBatch(batch: Map<string, Found>, deletesReplaced: boolean): Promise<void> {
    const taken = [...batch];
    batch.clear();
    const results = await Promise.allSettled(
      taken.map(([key, found]) => this.deleteRecord(key, found, deletesReplaced)),
    );
    for (const result of results) if (result.status === 'rejected') throw result.reason;
    await yieldToLoop(this.runtime);
  }

  private async deleteRecord(key: string, listed: Found, deletesReplaced: boolean): Promise<void> {
    let found: Found | undefined = listed;
    for (let conflicts = 0; found !== undefined && !this.released.has(key); conflicts++) {
      const next = found.record ? this.cancel(found.record) : null;
      if (next && found.record?.isCancelled) return;
      if (conflicts === CONFLICTS_MAX) throw this.explainBusy('other calls keep changing a schedule');
      const { type, register, isHeld } = await this.records.sweep(key, found.revision, found.record, next);
      if (type === 'done') return void this.cancelled++;
      if (isHeld) return void this.held.set(key, found);
      found = orRevision(() => decoded(register));
      if (!deletesReplaced && found?.record?.definition?.id !== listed.record?.definition?.id) return;
    }
  }

  private explainBusy(cause: string): ClusterError {
    return new ClusterError(
      'CLUSTER_BUSY',
      `crons.cancelAll() has stopped after ${this.cancelled} schedules of ${this.handler}, because ${cause}; repeat it when they have stopped`,
    );
  }
}

function orRevision(read: () => Found | undefined): Found | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof UnreadableRecord) return { revision: error.revision };
    throw error;
  }
}
