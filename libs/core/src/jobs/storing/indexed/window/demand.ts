/** What the parts of the window know about a handler, and what they ask of the index. */
import type { CronRecord, JobRegister, KeyTurns } from '@nest-cluster/protocol';
import type { DueQuery, IndexedSchedule } from '../../../../backend/schedule-index.js';

/** Twice the interval of reads, in milliseconds. */
export const HORIZON_MS = 2_000;
/** Besides one schedule for each free slot, a handler holds at most so many schedules in each state. */
export const SPARE = 500;

/** What the window knows about a handler with `concurrencyKey`. */
export interface HandlerKeys {
  readonly turns: KeyTurns;
  /** Undefined if the record cannot be read. */
  readonly readRegister: (key: string) => JobRegister | undefined;
}

/** What a handler needs now. */
export interface Demand {
  readonly isRunner: boolean;
  /** Only manual runs start. */
  readonly isPaused: boolean;
  /** Whether this node would begin the retry of a record as soon as it is due. */
  readonly takesRetry: (record: CronRecord) => boolean;
  /** Whether this node looks at the retries that others pass on. */
  wantsRetries(): boolean;
  /** Whether this node has a run of this schedule, even if the engine has lost its claim. */
  readonly hasRun: (id: string) => boolean;
  readonly concurrency: number;
  /** Slots for which this node has no due schedule. */
  readonly freeSlots: number;
  /** Slots without a run. */
  readonly openSlots: number;
  readonly keys?: HandlerKeys | undefined;
  readonly keepFailedMs: number | undefined;
  /** This node is one of `count` that run the handler side by side. */
  readonly share: { readonly index: number; readonly count: number };
}

export interface Question {
  readonly query: DueQuery;
  /** Other nodes are not to get the same schedules. */
  readonly reserves: boolean;
  /** The answer leaves out the rows that are parked for their key. */
  readonly skipsParked?: boolean;
  /** Set if the question depends on the number of schedules that no node has reserved. It returns undefined if there are none. */
  readonly narrow?: ((unreserved: number) => Question | undefined) | undefined;
  readonly take: (rows: readonly IndexedSchedule[]) => void;
}
