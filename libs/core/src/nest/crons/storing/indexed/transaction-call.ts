/** One call for one schedule in a transaction of the application: what it holds, and whom it waits for. */
import type {
  IndexedSchedule,
  ScheduleRow,
  ScheduleTransaction,
  ScheduleWrite,
} from '../../../../ports/schedule-index.js';
import { UNMOVED_REVISION } from '../../../../ports/schedule-index.js';
import { decoded } from '../records.js';
import { storedOf } from './rows.js';
import type { RunnerTurns } from './runner-turns.js';

/** `done`, or what the index has instead of the expected revision. */
type Outcome = 'done' | IndexedSchedule | undefined;

export class TransactionCall {
  /** It has let the runner go first, so a run that it finds has begun too early for it. */
  hasStoodBack = false;

  constructor(
    readonly access: ScheduleTransaction,
    private readonly turns: RunnerTurns,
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

  private async createOrKeep(id: string, row: ScheduleRow): Promise<Outcome> {
    const { access, turns } = this;
    this.hasStoodBack ||= await turns.standBack(id, access);
    const found = (await access.create?.(id, row)) ? 'done' : await access.read(id, 'keepWaiting');
    const isRow = typeof found === 'object' && found.revision !== UNMOVED_REVISION;
    const record = isRow ? decoded(storedOf(found))?.record : undefined;
    turns.noteCall(id, record, access.transactionId);
    // The call relies on the tick that follows the current run.
    return record?.run?.owner && record.nextAt !== null ? access.read(id, 'keep') : found;
  }
}
