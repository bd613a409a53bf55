/**
 * Parks the backlogs of keys, so that the schedules behind them come into view. It reserves nothing, so it also works while its node is
 * full. A key with one due schedule costs no write.
 */
import { hashText, type JobRegister, type KeyTurns } from '@nest-cluster/protocol';
import type { DueQuery } from '../../../../backend/schedule-index.js';
import { handlerKeyOf } from '../../keys-and-encoding.js';
import { PARKING, type IndexRequests } from '../index-requests.js';
import { readableOf, rowOf } from '../rows.js';
import type { HeldRows } from '../window/held-rows.js';
import { bayOf, BAYS_END, queryBay, sortTimeIn } from './bays.js';

/** The rows of one look. It grows by `factor` while it finds rows to park. Small rows may exceed `max`, up to one batch of writes. */
const PAGE = { min: 16, max: 512, factor: 8 };
/** The time after a look that has found little, in milliseconds. It ends before the next regular read. */
const REST_MS = 900;
/** A second schedule of a key is noticed among so many other keys. */
const SEEN_MAX = 4_096;

export class BacklogSorter {
  /** A bay with rows of other keys, as after a deploy that has changed the key function. */
  mixedBay: number | undefined;
  /** The ids whose writes are under way. */
  private readonly parking = new Set<string>();
  /** The last record of each key in the present backlog, by the hash of the key. */
  private readonly seen = new Map<number, string>();
  private pageSize = PAGE.min;
  /** The last page had only small rows, and no write has failed since, as a slow engine might let a large batch do. */
  private mayExceedMax = false;
  private lookAt = 0;

  /** `parked` is called for each row that has reached its bay. */
  constructor(
    private readonly held: HeldRows,
    private readonly requests: IndexRequests,
    private readonly turns: KeyTurns,
    private readonly parked: (bay: number) => void,
  ) {}

  /** The record stays the same, and so does its revision, so that no claim or call conflicts. */
  parkRow(id: string, { record, revision }: JobRegister, bay: number, value?: string): void {
    const now = this.held.all.now();
    const row = rowOf(record, revision, value);
    if (row.state !== 'waiting' || this.parking.has(id)) return;
    this.parking.add(id);
    // After a failure the row is read again. Reads and claims report an engine that fails.
    void this.requests
      .write({
        id,
        expected: revision,
        row: { ...row, dueAt: sortTimeIn(bay, Math.min(row.dueAt, now), now) },
      })
      .catch(() => undefined)
      .then((outcome) => {
        this.parking.delete(id);
        if (outcome === undefined) this.mayExceedMax = false;
        else if (outcome.type === 'done') this.parked(bay);
      });
  }

  /** Returns true if the backlog has had another schedule of this key. */
  noteRow(name: string, key: string): boolean {
    const hash = hashText(key) | 0;
    const last = this.seen.get(hash) ?? name;
    if (this.seen.size >= SEEN_MAX) this.seen.clear();
    this.seen.set(hash, name);
    return last !== name;
  }

  /** `hasBacklog`: there may be unparked rows that are for this node to sort. `bays`: those that are known to have rows. */
  async sortPage(hasBacklog: boolean, bays: ReadonlySet<number>, isOnlyRunner: boolean): Promise<void> {
    const { held, mixedBay } = this;
    const { index, large } = this.requests;
    const rowsMax = large.limitRows(held.handler, PAGE.max);
    const pageSize = Math.min(
      this.pageSize,
      large.limitRows(
        held.handler,
        this.mayExceedMax && index.takesLargeBatches ? PARKING.rowsMax : PAGE.max,
      ),
    );
    const [mono, now] = [held.all.mono(), Math.floor(held.all.now())];
    if (!hasBacklog) this.seen.clear();
    if (mono < this.lookAt || this.parking.size >= rowsMax / 2 || (!hasBacklog && mixedBay === undefined))
      return;
    this.lookAt = mono + REST_MS;
    this.mixedBay = undefined;
    // This has a slow pace, because nodes with different key functions undo each other's work.
    if (mixedBay !== undefined)
      await this.parkRows(
        queryBay(held.handler, mixedBay, rowsMax, now),
        (_id, key) => bayOf(key) !== mixedBay,
      );
    if (!hasBacklog) return;
    // The only runner reserves nothing, so the page begins with the rows that it holds.
    const known = isOnlyRunner ? held.listRevisions('waiting') : new Map<string, number>();
    const count = await this.parkRows(
      {
        handler: held.handler,
        state: 'waiting',
        after: BAYS_END,
        until: now,
        limit: pageSize + known.size,
        known,
      },
      (id, key) => this.noteRow(handlerKeyOf(id), key) || bays.has(bayOf(key)),
    );
    this.pageSize = Math.max(count * PAGE.factor, PAGE.min);
    if (count * PAGE.factor >= pageSize) this.lookAt = 0;
  }

  private async parkRows(query: DueQuery, mustWait: (id: string, key: string) => boolean): Promise<number> {
    const [rows = []] = await this.requests.askDue([query]);
    this.mayExceedMax = rows.every(({ bytes }) => bytes.length <= PARKING.rowBytesMax);
    const before = this.parking.size;
    for (const row of rows) {
      if (query.known?.has(row.id)) continue;
      const { record, revision, value } = readableOf(row);
      const key = this.turns.keyOf(handlerKeyOf(row.id), record);
      if (record && mustWait(row.id, key)) this.parkRow(row.id, { record, revision }, bayOf(key), value);
    }
    return this.parking.size - before;
  }
}
