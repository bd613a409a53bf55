/** What the writes of records need from the history of runs. The history builds on this folder, so it is injected by a token. */
import type { CronRecord, EndedRun } from '@nest-cluster/protocol';
import type { RunRow } from '../../backend/run-log.js';
import type { Written } from './record-store.js';

export const RUN_HISTORY = Symbol('RUN_HISTORY');

export interface RunHistory {
  /** Returns the runs that end when a call deletes this record. */
  describeDeletion(record: CronRecord): readonly EndedRun[];
  /** Makes the write of a record with which these runs end, and keeps the runs if it succeeds. */
  writeWithRuns(
    key: string,
    ended: readonly EndedRun[],
    write: (rows?: readonly RunRow[]) => Promise<Written>,
  ): Promise<Written>;
}
