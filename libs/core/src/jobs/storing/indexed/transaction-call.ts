/** One step of a call in a transaction of the application: what it holds, and whom it waits for. */
import { isClaimed } from '@nest-cluster/protocol';
import type {
  IndexedSchedule,
  ScheduleRow,
  ScheduleTransaction,
  ScheduleWrite,
} from '../../../backend/schedule-index.js';
import { UNMOVED_REVISION } from '../../../backend/schedule-index.js';
import { decoded, idOf, type Change } from '../keys-and-encoding.js';
import { rowOf, storedOf } from './rows.js';
import type { HeadStarts } from './head-starts.js';

/** `done`, or what the index has instead of the expected revision. */
type Outcome = 'done' | IndexedSchedule | undefined;

export class TransactionCall {
  /** The call has let the runner go first. A run that it finds has then begun too early to see what the transaction writes. */
  hasStoodBack = false;

  constructor(
    readonly access: ScheduleTransaction,
    private readonly headStarts: HeadStarts,
    private readonly nextRevision: () => number,
    /** Gets each row that the transaction has written. */
    readonly announce: (id: string, row: ScheduleRow) => void,
  ) {}

  async write(write: ScheduleWrite, keepsFirst: boolean): Promise<Outcome> {
    const { access } = this;
    const { id, expected, row } = write;
    if (expected !== undefined || row === null) return (await access.write(write)) ? 'done' : access.read(id);
    if (access.create === undefined)
      return (await access.read(id)) ?? ((await access.write(write)) ? 'done' : undefined);
    if (keepsFirst) return this.createOrKeep(id, row);
    return (await access.create(id, row)) ? 'done' : access.read(id);
  }

  /** Makes different schedules of one handler with at most two requests. Resolves with those that need a step of their own. */
  async changeMany<Item extends { readonly key: string; readonly change: Change }>(
    items: readonly Item[],
    keepsFirst: boolean,
  ): Promise<readonly Item[]> {
    const { access, headStarts } = this;
    if (!access.createMany || !access.replaceMany) return items;
    const rows = new Map<string, ScheduleRow>();
    for (const { key, change } of items) {
      const record = keepsFirst && headStarts.isRunnerFirst(idOf(key)) ? undefined : change(undefined);
      if (record) rows.set(idOf(key), rowOf(record, this.nextRevision()));
    }
    if (rows.size === 0) return items;
    const found = await access.createMany(rows, keepsFirst ? 'keepWaiting' : 'change');
    for (const [id, row] of rows) if (!found.has(id)) this.announce(id, row);
    if (found.size === 0 && rows.size === items.length) return [];
    const replacements = new Map<string, ScheduleRow>();
    const rest = items.filter(({ key, change }) => {
      const id = idOf(key);
      const record = decoded(storedOf(found.get(id)))?.record;
      if (record === undefined) return found.has(id) || !rows.has(id);
      const next = change(record);
      if (keepsFirst) headStarts.noteCall(id, record, access.transactionId);
      else if (next) replacements.set(id, rowOf(next, this.nextRevision()));
      return keepsFirst && (next !== undefined || isClaimed(record.run));
    });
    if (replacements.size > 0) await access.replaceMany(replacements);
    for (const [id, row] of replacements) this.announce(id, row);
    return rest;
  }

  private async createOrKeep(id: string, row: ScheduleRow): Promise<Outcome> {
    const { access, headStarts } = this;
    const wait = !this.hasStoodBack && headStarts.standBack(id, access);
    if (wait) {
      await wait;
      this.hasStoodBack = true;
    }
    const found = (await access.create?.(id, row)) ? 'done' : await access.read(id, 'keepWaiting');
    const isRow = typeof found === 'object' && found.revision !== UNMOVED_REVISION;
    const record = isRow ? decoded(storedOf(found))?.record : undefined;
    headStarts.noteCall(id, record, access.transactionId);
    // The call relies on the tick that follows the current run.
    return isClaimed(record?.run) && record.nextAt !== null ? access.read(id, 'keep') : found;
  }
}
