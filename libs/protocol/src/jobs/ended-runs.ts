/** What a write of a record adds to the history of runs. Nothing here takes part in a decision. */
import type { CronRecord, CronRun, JobChange, RunEnd, RunResult } from './cron-record.js';
import { hasWaitNote } from './imposed-waits.js';

/** What can become of work. */
export const RUN_RESULTS = ['done', 'failed', 'interrupted', 'cancelled', 'missed'] as const;
/** `interrupted`: its node has crashed, shut down or lost the right to run it. `missed`: ticks did not run in time. */
export type EndedRunResult = (typeof RUN_RESULTS)[number];

/** An attempt that has ended, or work that will get none. Times are milliseconds since 1970. */
export interface EndedRun {
  /** What became of the work. */
  readonly result: EndedRunResult;
  /** When its tick was due. */
  readonly scheduledAt: number;
  /** When its node claimed it. Without an attempt: when it was cancelled, or when the first missed tick was due. */
  readonly startedAt: number;
  /** How long its method ran, in milliseconds; null if its node has crashed, or if nothing ran. */
  readonly durationMs: number | null;
  /** Name of the node that ran it; null if nothing ran. */
  readonly node: string | null;
  /** 1 for the first run of its tick; 0 if nothing ran. */
  readonly attempt: number;
  /** With the result `missed`, the number of ticks; 100 stands for 100 or more. Otherwise 0. */
  readonly missed: number;
  /** The messages of its error and of the causes. A long one loses its middle. */
  readonly error: string | null;
  /** The frames of the application in the stack of that error. */
  readonly stack: string | null;
  /** The id of its trace in OpenTelemetry. */
  readonly traceId: string | null;
}

/** The other results are no attempts. */
const ATTEMPT_RESULTS: Partial<Record<RunResult, EndedRunResult>> = {
  done: 'done',
  failed: 'failed',
  interrupted: 'interrupted',
  moved: 'interrupted',
};

/** The attempt as the node that ran it has seen it. Undefined if the method was not called. */
export function describeAttempt(end: Omit<RunEnd, 'endedAt'>, isCancelled = false): EndedRun | undefined {
  const { run, call, error, stack = null } = end;
  const result = ATTEMPT_RESULTS[end.result];
  if (result === undefined || call === undefined) return undefined;
  const { durationMs, traceId } = call;
  const claimed = describeClaim(run, isCancelled || call.isCancelled ? 'cancelled' : result);
  return Object.assign(claimed, { durationMs, error, stack, traceId });
}

/** The runs that end when a node writes its result into this record. */
export function runsOfEnd(record: CronRecord | undefined, end: RunEnd): readonly EndedRun[] {
  const isCancelled = record !== undefined && hasCancelledRun(record) && isSameClaim(record.run, end.run);
  const attempt = describeAttempt(end, isCancelled);
  if (attempt) return [attempt];
  return isCancelled ? [describeUnbegun('cancelled', end.run.scheduledAt, end.endedAt)] : [];
}

/** The runs that end with a decision about this record. */
export function runsOfDecision(before: CronRecord | undefined, change: JobChange): readonly EndedRun[] {
  const { missed, record } = change;
  const runs: EndedRun[] = [];
  if (
    before?.run?.owner &&
    !isSameClaim(record?.run, before.run) &&
    (hasCancelledRun(before) || !hasWaitNote(before.run))
  )
    runs.push(describeClaim(before.run, hasCancelledRun(before) ? 'cancelled' : 'interrupted'));
  // A repeated report has the same times, so it adds nothing.
  if (missed) runs.push({ ...describeUnbegun('missed', missed.since, missed.since), missed: missed.count });
  return runs;
}

/** The runs that end when a call deletes this record. */
export function runsOfDeletion({ run, nextAt, definition }: CronRecord, now: number): readonly EndedRun[] {
  if (definition === undefined) return [];
  if (run?.owner) return [describeClaim(run, 'cancelled')];
  return [describeUnbegun('cancelled', run?.scheduledAt ?? nextAt ?? definition.at ?? now, now)];
}

/** An attempt of which only the claim is known. */
export function describeClaim(
  { scheduledAt, startedAt, node, attempt }: Pick<EndedRun, 'scheduledAt' | 'startedAt' | 'node' | 'attempt'>,
  result: EndedRunResult,
): EndedRun {
  return {
    result,
    scheduledAt,
    startedAt: Math.floor(startedAt),
    durationMs: null,
    node,
    attempt,
    missed: 0,
    error: null,
    stack: null,
    traceId: null,
  };
}

function describeUnbegun(result: EndedRunResult, scheduledAt: number, startedAt: number): EndedRun {
  return describeClaim({ scheduledAt, startedAt, node: null, attempt: 0 }, result);
}

function hasCancelledRun({ isCancelled, run }: CronRecord): boolean {
  return isCancelled === true || run?.isCancelled === true;
}

/** Whether both are the same attempt of the same node. */
export function isSameClaim(one: CronRun | null | undefined, other: CronRun): boolean {
  return one?.owner === other.owner && one.attempt === other.attempt && one.startedAt === other.startedAt;
}
