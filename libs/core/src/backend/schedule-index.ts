/**
 * Schedules that only the engine holds, for the option `schedules: 'indexed'`. An adapter stores bytes, compares revisions, and sorts
 * by the fields that it is given. `scheduleIndexConformance()` of the testing package checks the result.
 */
import type { RunLog, RunRow } from './run-log.js';

/** Until it moves to the index, a schedule is an entry of the space `store`. Its key there is this prefix and its id. */
export const SCHEDULE_ENTRY_PREFIX = 'nest-cluster:reserved:schedule:';
/** A read gives this revision, and no bytes, to an id that has such an entry and is not in the index. A fail-over can undo a move. */
export const UNMOVED_REVISION = 0;

/** `running`: a node has claimed it. `givenUp`: its only tick has failed for good. */
export type ScheduleState = 'waiting' | 'running' | 'givenUp';

/** A schedule as the engine returns it. */
export interface IndexedSchedule {
  /** `handler/name`, with any characters. The handler has no slash, and may be empty. Ids are sorted by their bytes in UTF-8. */
  readonly id: string;
  /** A positive safe integer that the writer has chosen. Revisions have no order. */
  readonly revision: number;
  /** Written by this package. */
  readonly bytes: Uint8Array;
}

/** What is stored under an id. */
export interface ScheduleRow extends Omit<IndexedSchedule, 'id'> {
  /** The schedules of a handler have one order for each state. */
  readonly state: ScheduleState;
  /** Its place in that order: a safe integer that is not negative. */
  readonly dueAt: number;
  /** It is listed and counted as failing. */
  readonly isFailing: boolean;
}

/** A write that creates, replaces or deletes one schedule. */
export interface ScheduleWrite {
  /** As in `IndexedSchedule`. */
  readonly id: string;
  /** Write only if the schedule has this revision; undefined: if there is none. A delete always has a revision. */
  readonly expected: number | undefined;
  /** Null deletes the schedule. */
  readonly row: ScheduleRow | null;
  /** Rows for `ScheduleIndex.runs`, which are stored in the same step if the write is executed. They must never make it fail. */
  readonly runs?: readonly RunRow[] | undefined;
}

/** A write that takes the place of an entry of the space `store`. */
export interface ScheduleMove extends ScheduleWrite {
  /** The entry must still have this revision. */
  readonly entry: { readonly key: string; readonly revision: number };
}

/** The result of a batch of writes. */
export interface SchedulesWritten {
  /** For each write: false if its condition failed or a transaction holds its schedule, and an error if the engine has no room. */
  readonly results: readonly (boolean | Error)[];
  /** The latest revision of the space `store`, which saves a run one request. Leave it out if such a revision can be used twice. */
  readonly storeRevision?: number | undefined;
  /** The `runs` of all executed writes were stored. Otherwise the caller appends them. */
  readonly hasStoredRuns?: boolean | undefined;
}

/** Asks for the first schedules of a handler in one state. */
export interface DueQuery {
  /** The first part of their ids. */
  readonly handler: string;
  /** Their state. */
  readonly state: ScheduleState;
  /** Only a greater `dueAt`. An index without `listGroups` may ignore it. Default: no such bound. */
  readonly after?: number;
  /** The greatest `dueAt`. */
  readonly until: number;
  /** Maximum number of schedules. */
  readonly limit: number;
  /** Revisions that the caller has, by id. The answer includes these schedules, but may give them empty `bytes`. */
  readonly known?: ReadonlyMap<string, number>;
  /** The answer also includes the schedules that a transaction holds. */
  readonly includesHeld?: boolean;
  /** Once the answers to all queries of the request have so many bytes, further schedules may get empty `bytes`. All have the same value. */
  readonly replyBytesMax?: number;
}

/** Asks for groups of waiting schedules. Those with the same `Math.floor((dueAt - offset) / width)` are one group. */
export interface DueGroupQuery {
  /** The first part of their ids. */
  readonly handler: string;
  /** Only schedules with a greater `dueAt`. It is at least `offset`. */
  readonly after: number;
  /** The greatest `dueAt`. */
  readonly until: number;
  /** The number of values of `dueAt` in a group. */
  readonly width: number;
  /** The first value of the first group. */
  readonly offset: number;
  /** Maximum number of groups. */
  readonly limit: number;
}

/** A range of `dueAt` that marks schedules as reserved. */
export interface ScheduleReservation {
  /** The range begins after this value. */
  readonly after: number;
  /** Its last value. */
  readonly until: number;
  /** The value for newly reserved schedules. It is in the range. */
  readonly dueAt: number;
}

/** Asks for schedules in the order of their ids. */
export interface SchedulePageQuery {
  /** Only greater ids. */
  readonly after: string;
  /** Only smaller ids; undefined: no such bound. */
  readonly before: string | undefined;
  /** Only those with `isFailing`. */
  readonly onlyFailing: boolean;
  /** Maximum number of schedules. */
  readonly limit: number;
}

/** The numbers of one handler. */
export interface ScheduleCounts {
  /** The first part of the ids. */
  readonly handler: string;
  /** All its schedules. */
  readonly schedules: number;
  /** Those in the state `running`. */
  readonly running: number;
  /** Those in the state `givenUp`. */
  readonly givenUp: number;
  /** Those with `isFailing`. */
  readonly failing: number;
  /** The smallest `dueAt` in the state `waiting`; undefined if none has that state. */
  readonly firstDueAt: number | undefined;
}

/**
 * How a transaction holds a schedule. `change` excludes all other writes. `keep` excludes only claims and deletions, and any number of
 * transactions can have it. `keepWaiting` is like `keep`, but does not hold a schedule that is running.
 */
export type ScheduleHold = 'change' | 'keep' | 'keepWaiting';

/** Access to schedules in a transaction of the application. Each call may wait for other transactions. */
export interface ScheduleTransaction {
  /** Returns what `ScheduleIndex.read` would, and holds it until the transaction ends. Rejects if the transaction cannot reach this index. */
  read(id: string, hold?: ScheduleHold): Promise<IndexedSchedule | undefined>;
  /** Optional. Writes a new schedule without a `read`. False if `read` would find one. Without it, each hold is `change`. */
  create?(id: string, row: ScheduleRow): Promise<boolean>;
  /** Optional. The same for all calls in one transaction. It is set from the first answer of the engine on. */
  readonly transactionId?: string | undefined;
  /** Optional. Resolves when `transactionId` is set, and waits for no other transaction. */
  identify?(): Promise<void>;
  /** Follows a `read` of the same id, and takes effect at the commit. False if its condition failed. */
  write(write: ScheduleWrite): Promise<boolean>;
  /** Optional. Adds rows to `ScheduleIndex.runs` at the commit. False if it may not; the transaction then goes on. */
  appendRuns?(rows: readonly RunRow[]): Promise<boolean>;
  /**
   * Optional. Called in the same tick as `within`. Ties this access to the transaction and the savepoint that are current now: after
   * their rollback, each request rejects without an effect. Resolves when the engine has answered.
   */
  bind?(): Promise<void>;
  /** Optional. Called after the last request. */
  release?(): void;
  /**
   * Optional, together with `replaceMany`. Like `create` for rows of one handler by their ids, in this order. The result has each id that
   * was not created, with what `read` returns for this hold. It may have undefined instead, which leaves that id to single requests.
   */
  createMany?(
    rows: ReadonlyMap<string, ScheduleRow>,
    hold: ScheduleHold,
  ): Promise<ReadonlyMap<string, IndexedSchedule | undefined>>;
  /** Optional. Replaces schedules that this access holds with `change`. */
  replaceMany?(rows: ReadonlyMap<string, ScheduleRow>): Promise<void>;
}

/** The schedules of one cluster. No call may wait for a transaction of the application, and none may repeat a write by itself. */
export interface ScheduleIndex {
  /** Optional. Without it, the history of runs has only the latest ones. */
  readonly runs?: RunLog;
  /** Optional. A new cluster uses the index without the option `schedules`. */
  readonly isDefault?: boolean;
  /** Optional. `write` takes up to 1,281 writes at once instead of 257, which sorts the backlog of a `concurrencyKey` faster. */
  readonly takesLargeBatches?: boolean;
  /** Optional, for an index in memory. A handler keeps so many schedules in the state `givenUp`, and older ones are deleted. Default: all. */
  readonly givenUpMax?: number;
  /** Executes each write in one atomic step, and none of them later than the last one. Their ids differ. It creates no id that has an entry. */
  write(writes: readonly ScheduleWrite[], signal: AbortSignal): Promise<SchedulesWritten>;
  /**
   * Like `write`. Each step also deletes its entry, as a change that reaches `follow`. It does both or neither, and the result says
   * which.
   */
  adopt(moves: readonly ScheduleMove[], signal: AbortSignal): Promise<readonly boolean[]>;
  /** Returns those that exist or have not moved, in any order. */
  read(ids: readonly string[], signal: AbortSignal): Promise<readonly IndexedSchedule[]>;
  /** Answers each query, by `dueAt`. Leaves out the schedules that a transaction holds, unless they are running. */
  due(queries: readonly DueQuery[], signal: AbortSignal): Promise<readonly (readonly IndexedSchedule[])[]>;
  /**
   * Optional. Like `due`, but leaves out the schedules in the range, and moves those that it returns into it, unless their `dueAt` is 0.
   * Their revisions stay, and the move need not be durable. Without it, nodes with `runOn: 'any'` contend for the same schedules.
   */
  reserve?(
    queries: readonly DueQuery[],
    reservation: ScheduleReservation,
    signal: AbortSignal,
  ): Promise<readonly (readonly IndexedSchedule[])[]>;
  /** Optional. Counts what `due` finds with `includesHeld`. A count may stop at the `limit`. Without it, a backlog is counted up to 100. */
  countDue?(queries: readonly DueQuery[], signal: AbortSignal): Promise<readonly number[]>;
  /**
   * Optional, together with `reserve` and `DueQuery.after`. Returns the smallest `dueAt` of each group, in ascending order, without reading
   * the rest of a group. `write` must then accept a row with the revision that it expects. Without it, the keys of `concurrencyKey` take
   * turns only among the first due schedules.
   */
  listGroups?(query: DueGroupQuery, signal: AbortSignal): Promise<readonly number[]>;
  /** Returns a page of schedules. */
  page(query: SchedulePageQuery, signal: AbortSignal): Promise<readonly IndexedSchedule[]>;
  /** Counts for each handler that has schedules. Except for `running`, a count may stop at `max`, which can be `Infinity`. */
  counts(max: number, signal: AbortSignal): Promise<readonly ScheduleCounts[]>;
  /** Optional. Takes what the application has passed as `transaction`. Throws `CLUSTER_OPTIONS_INVALID` if it is none. */
  within?(transaction: object, signal: AbortSignal): ScheduleTransaction;
  /** Optional. Asks ahead for all that `within` needs from the connections of the node. */
  prepare?(signal: AbortSignal): Promise<void>;
  /** Optional. An object for the one connection that `transaction` uses now; undefined if that is unknown. Default: `transaction`. */
  connectionOf?(transaction: object): object | undefined;
}
