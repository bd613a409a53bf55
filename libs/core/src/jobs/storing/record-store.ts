/** Where the records of jobs and schedules are kept. All that jobs need is a conditional write, and a copy that follows. */
import type { CronRecord } from '@nest-cluster/protocol';
import type { RunRow } from '../../backend/run-log.js';
import type { Decisions } from '../../coordination/decisions.js';
import { RECORD_SPACES, writeOf, type StoredRecord } from './keys-and-encoding.js';

export interface Written {
  readonly type: 'done' | 'conflict';
  /** The record after the operation. */
  readonly register: StoredRecord | undefined;
  /** A sweep has found the record unchanged, but held. */
  readonly isHeld?: boolean;
  /** What became of the `runs` of the write. Undefined: they are left to the caller. */
  readonly history?: 'stored' | 'dropped' | undefined;
}

/** Called for each change of this node's copy. */
export type RecordListener = (key: string, stored: StoredRecord | undefined) => void;

/** Who waits for a write: the application, a run that has ended, a tick, or `cancelAll()`. The last two give way to a transaction. */
export type WritePurpose = 'call' | 'result' | 'claim' | 'sweep';

export interface RecordStore {
  /** The current record. */
  read(key: string): Promise<StoredRecord | undefined>;
  /** Writes the record if it still has this revision; undefined: if it is absent. Null deletes it. */
  write(
    key: string,
    record: CronRecord | null,
    revision: number | undefined,
    purpose?: WritePurpose,
    runs?: readonly RunRow[],
  ): Promise<Written>;
}

/** Jobs also run in a cluster that does not know its size. */
const ANY_GUARANTEE = { allowsBestEffort: true };

export class RegisterRecords implements RecordStore {
  constructor(
    private readonly decisions: Decisions,
    changed: RecordListener,
    spaces: readonly string[] = RECORD_SPACES,
  ) {
    for (const space of spaces)
      decisions.registers.listeners.set(space, ({ change: { key, register } }) => changed(key, register));
  }

  async read(key: string): Promise<StoredRecord | undefined> {
    return (await this.decisions.execute({ type: 'read', key }, undefined, ANY_GUARANTEE)).register;
  }

  write(
    key: string,
    record: object | null,
    revision: number | undefined,
    purpose?: WritePurpose,
  ): Promise<Written> {
    // The leader must recognise a repeated call (K5). Its schedule may have run and be gone, and would otherwise be made again.
    return this.decisions.execute(
      writeOf(key, record, revision, purpose !== 'call'),
      undefined,
      ANY_GUARANTEE,
    );
  }
}
