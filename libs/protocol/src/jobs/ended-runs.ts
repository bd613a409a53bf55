/** What a write of a record adds to the history of runs. Nothing here takes part in a decision. */
import type { CronRecord, StoredRun, JobChange, JobPlan, RunEnd, RunResult } from './cron-record.js';
import { isLastCrash } from './retries.js';
import {
  isWithdrawn,
  hasBegun,
  hasDelay,
  hasWaitNote,
  isClaimed,
  isReleased,
  isSameClaim,
} from './states.js';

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
  /** Its tick has ended here without a success or a cancellation, and gets no further attempt. Missing if that is unknown, as in rows of 0.5. */
  readonly isGivenUp?: boolean;
  /** How long the attempt waited for the lock, permit or rate limit of its method, in milliseconds. Missing if that is unknown. */
  readonly waitedMs?: number;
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
  const refusedAt = run.postponedTo === undefined ? run.postponedAt : undefined;
  const waitedMs = Math.round((call.waitedMs ?? 0) + Math.max(0, run.startedAt - (refusedAt ?? Infinity)));
  const claimed = describeClaim(run, isCancelled || call.isCancelled ? 'cancelled' : result);
  return Object.assign(claimed, { durationMs, error, stack, traceId, waitedMs });
}

/** The runs that end when a node writes its result into this record. `next`: the result of `ended()`. */
export function runsOfEnd(
  record: CronRecord | undefined,
  end: RunEnd,
  next: CronRecord | null | undefined,
  plan: JobPlan | undefined,
): readonly EndedRun[] {
  const isCancelled = record !== undefined && hasCancelledRun(record) && isSameClaim(record.run, end.run);
  const attempt = describeAttempt(end, isCancelled);
  if (attempt)
    return [
      next === null
        ? Object.assign(attempt, { isGivenUp: false })
        : withTickEnd(attempt, next ?? record, plan),
    ];
  return isCancelled ? [describeUnbegun('cancelled', end.run.scheduledAt, end.endedAt)] : [];
}

/** The runs that end with a decision about this record. */
export function runsOfDecision(
  before: CronRecord | undefined,
  change: JobChange,
  plan: JobPlan | undefined,
): readonly EndedRun[] {
  const { missed, record, pausedTicks: paused } = change;
  const runs: EndedRun[] = [];
  const open = before?.run;
  const isGivenUp = Boolean(
    before &&
    open &&
    hasBegun(open) &&
    record?.run === null &&
    (change.interrupted ?? missed) &&
    !hasCancelledRun(before),
  );
  if (
    before &&
    isClaimed(before.run) &&
    !isSameClaim(record?.run, before.run) &&
    (hasCancelledRun(before) || !hasWaitNote(before.run))
  )
    runs.push({
      ...describeClaim(before.run, hasCancelledRun(before) ? 'cancelled' : 'interrupted'),
      isGivenUp,
    });
  // The row of the last attempt has promised another one, for which it is now too late.
  else if (before && open && isGivenUp && !missed && !isPastLastAttempt(before, open, plan))
    runs.push({
      ...describeUnbegun('interrupted', open.scheduledAt, record?.last?.endedAt ?? open.startedAt),
      isGivenUp,
    });
  // A repeated report has the same times, so it adds nothing.
  if (missed)
    runs.push({ ...describeUnbegun('missed', missed.since, missed.since), missed: missed.count, isGivenUp });
  if (paused) runs.push({ ...describeUnbegun('missed', paused.since, paused.since), missed: paused.count });
  return runs;
}

/** The runs that end when a call deletes this record. */
export function runsOfDeletion({ run, nextAt, definition }: CronRecord, now: number): readonly EndedRun[] {
  if (definition === undefined) return [];
  if (isClaimed(run)) return run.isErased ? [] : [describeClaim(run, 'cancelled')];
  return [describeUnbegun('cancelled', run?.scheduledAt ?? nextAt ?? definition.at ?? now, now)];
}

/** Adds whether the tick was given up with this attempt, if the record still has the attempt. */
export function withTickEnd(ended: EndedRun, record: CronRecord | undefined, plan?: JobPlan): EndedRun {
  if (ended.isGivenUp !== undefined || record === undefined) return ended;
  const { history = [], run } = record;
  const { scheduledAt, startedAt, attempt } = ended;
  const ofTick = history.filter((past) => past.scheduledAt === scheduledAt);
  const at = ofTick.findIndex(
    (past) => past.attempt === attempt && Math.floor(past.startedAt ?? 0) === startedAt,
  );
  if (at < 0) return ended;
  const hasGoneOn =
    (ofTick[at - 1]?.attempt ?? 0) > attempt ||
    (at === 0 && run === null && record.last?.scheduledAt === scheduledAt && record.last.result === 'done');
  const goesOn =
    run?.scheduledAt === scheduledAt &&
    (run.attempt > attempt || (isReleased(run) && !isPastLastAttempt(record, run, plan)));
  return { ...ended, isGivenUp: !hasGoneOn && !goesOn };
}

/** Whether the next decision gives up this run, which its node has left. */
function isPastLastAttempt(record: CronRecord, run: StoredRun, plan: JobPlan | undefined): boolean {
  return !hasDelay(run) && (isWithdrawn(record, run) || (plan !== undefined && isLastCrash(plan, run)));
}

/** The record whose cancelled run will get no row. Undefined if it has no such run. */
export function withErasedRun(record: CronRecord | undefined): CronRecord | undefined {
  if (!record || !isClaimed(record.run) || !hasCancelledRun(record)) return undefined;
  return { ...record, run: { ...record.run, isErased: true } };
}

/** Those of the runs that the history gets from a change of this record. */
export function omitErased(record: CronRecord | undefined, runs: readonly EndedRun[]): readonly EndedRun[] {
  return record?.run?.isErased ? runs.filter(({ result }) => result !== 'cancelled') : runs;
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
    isGivenUp: result === 'failed' || result === 'interrupted' ? undefined : false,
  };
}

function describeUnbegun(result: EndedRunResult, scheduledAt: number, startedAt: number): EndedRun {
  return describeClaim({ scheduledAt, startedAt, node: null, attempt: 0 }, result);
}

function hasCancelledRun({ isCancelled, run }: CronRecord): boolean {
  return isCancelled === true || run?.isCancelled === true;
}
