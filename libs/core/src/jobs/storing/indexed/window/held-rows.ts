/** The rows of one handler that this node holds. Each is in one state, and each change reaches the copy of the records. */
import type { IndexedSchedule, ScheduleState } from '../../../../backend/schedule-index.js';
import type { RecordListener } from '../../record-store.js';
import {
  handlerKeyOf,
  LARGE_DATA_BYTES_MAX,
  RECORD_BYTES_MAX,
  type StoredRecord,
} from '../../keys-and-encoding.js';
import type { LargeHandlers } from '../large-handlers.js';
import { storedOf } from '../rows.js';

/** Handlers with large data have a budget of their own, so that they take no stock from the others. */
type Budget = 'usual' | 'large';

export interface HeldRow {
  readonly state: ScheduleState;
  readonly revision: number;
  /** What the row takes of the memory budget. A run needs its row anyway, so that takes nothing. */
  readonly bytes: number;
  readonly budget: Budget;
  /** Monotonic time at which this node received the row. */
  readonly since: number;
  /** The incarnation that has claimed the schedule. */
  readonly owner: string | undefined;
}

/** What all handlers have in common. */
export interface Holdings {
  /** What is left of each budget. */
  readonly freeBytes: Record<Budget, number>;
  readonly large: Pick<LargeHandlers, 'has'>;
  /** Set while schedules enter that have waited outside since this time. */
  backlogSince: number | undefined;
  readonly mono: () => number;
  readonly now: () => number;
  readonly changed: RecordListener;
}

export class HeldRows {
  readonly waiting = new Map<string, HeldRow>();
  readonly running = new Map<string, HeldRow>();
  readonly givenUp = new Map<string, HeldRow>();

  constructor(
    readonly handler: string,
    readonly all: Holdings,
  ) {}

  /** What is left of this handler's budget. */
  get freeBytes(): number {
    return this.all.freeBytes[this.budget];
  }

  /** So many more rows fit. The size of a row is known only after the read. */
  get freeRows(): number {
    return this.freeBytes / (this.budget === 'large' ? LARGE_DATA_BYTES_MAX : RECORD_BYTES_MAX);
  }

  private get budget(): Budget {
    return this.all.large.has(this.handler) ? 'large' : 'usual';
  }

  find(id: string): HeldRow | undefined {
    return this.running.get(id) ?? this.waiting.get(id) ?? this.givenUp.get(id);
  }

  listRevisions(state: ScheduleState): Map<string, number> {
    const revisions = new Map<string, number>();
    for (const [id, { revision }] of this[state]) revisions.set(id, revision);
    return revisions;
  }

  put(state: ScheduleState, row: IndexedSchedule, stored?: StoredRecord): void {
    const { id, revision } = row;
    const former = this.find(id);
    if (former?.revision === revision && former.state === state) return;
    if (former) this.release(id, former);
    const bytes = state === 'running' ? 0 : row.bytes.length;
    const owner = stored?.record?.run?.owner ?? undefined;
    const { budget } = this;
    this[state].set(id, { state, revision, bytes, budget, since: this.all.mono(), owner });
    this.all.freeBytes[budget] -= bytes;
    if (former?.revision !== revision) this.all.changed(handlerKeyOf(id), stored ?? storedOf(row));
  }

  remove(id: string): void {
    const held = this.find(id);
    if (held === undefined) return;
    this.release(id, held);
    this.all.changed(handlerKeyOf(id), undefined);
  }

  keepOnly(state: ScheduleState, rows: readonly IndexedSchedule[]): void {
    if (this[state].size === 0) return;
    const found = new Set(rows.map(({ id }) => id));
    for (const id of this[state].keys()) if (!found.has(id)) this.remove(id);
  }

  private release(id: string, { state, bytes, budget }: HeldRow): void {
    this[state].delete(id);
    this.all.freeBytes[budget] += bytes;
  }
}
