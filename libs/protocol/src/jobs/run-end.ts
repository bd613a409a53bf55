/** What the end of a run makes of a record that is `claimed` (C3, C4). `states.ts` names the states. */
import type { CronPastRun, CronRecord, StoredRun, JobPlan, RunEnd } from './cron-record.js';
import { completeTick, withPastRun, withResult } from './past-runs.js';
import { planRetry, postponeRun, repeatsFailure, withMove } from './retries.js';
import {
  definitionOfRun,
  hashData,
  isClaimed,
  isLeaving,
  isRecurring,
  isSameAttempt,
  isWithdrawn,
} from './states.js';

/** The record after the run has ended. Null if it is to be deleted; undefined if the end changes nothing any more. */
export function ended(record: CronRecord, end: RunEnd, plan?: JobPlan): CronRecord | null | undefined {
  const { run } = record;
  if (!isSameAttempt(run, end.run)) return endLate(record, end, plan);
  if (record.isCancelled) return null;
  const result = end.result === 'interrupted' && isLeaving(run) ? 'moved' : end.result;
  if (run.doneBy && result !== 'done') return completeTick(record, run, run.doneBy, plan);
  switch (result) {
    case 'done':
      return finishTick(record, run, end, plan);
    case 'failed':
      return retryOrGiveUp(record, run, end, plan);
    case 'postponed':
      return postponeTick(record, run, end, plan);
    case 'notStarted':
      return returnClaim(record, run);
    case 'interrupted':
    case 'moved':
      return interruptRun(record, run, end, result);
  }
}

/** A schedule with one tick is deleted, unless a new one has taken its name. Any other record waits for its next tick. */
function finishTick(record: CronRecord, run: StoredRun, end: RunEnd, plan?: JobPlan): CronRecord | null {
  if (plan && !isRecurring(plan) && !run.isReplaced) return null;
  return withResult(withPastRun(record, run, 'done', end), run, 'done', end);
}

/** The run is `backingOff`. If no attempt follows, the record waits for its next tick, or is `failed` if it has none. */
function retryOrGiveUp(record: CronRecord, run: StoredRun, end: RunEnd, plan?: JobPlan): CronRecord {
  const noted = withPastRun(record, run, 'failed', end);
  if (end.isFinal || plan === undefined || !repeatsFailure(plan, record, end.endedAt, end.delayMs))
    return withFailureReport(withResult(noted, run, 'failed', end), hashData(record), end);
  return { ...noted, run: planRetry(plan, record, releaseRun(run, end), end) };
}

/** The events of a failure follow its write, and no later attempt tells of this one. So they must outlast a crash in between (C4). */
function withFailureReport(record: CronRecord, dataHash: number, { run, endedAt }: RunEnd): CronRecord {
  const failed = { error: record.last?.error ?? null, dataHash };
  return { ...record, report: { interrupted: run, failed, owner: run.owner ?? '', at: endedAt } };
}

/** The run is `postponed` if a lock, a limit or its method has put it off, and otherwise `backingOff` until now. It gets its attempt back. */
function postponeTick(record: CronRecord, run: StoredRun, end: RunEnd, plan?: JobPlan): CronRecord {
  // A schedule that has replaced this one must not wait for its delay.
  const postponed = postponeRun(run, isWithdrawn(record, run) ? { endedAt: end.endedAt } : end, plan);
  return end.refusal?.hasChangedData ? withNewData(record, postponed) : { ...record, run: postponed };
}

/** The postponed run goes on with the data that it has scheduled (Q8). A single tick that is due by then is the same work, and merges with it. */
function withNewData(record: CronRecord, run: StoredRun): CronRecord {
  const { renewedFrom, ...rest } = record;
  const { definition } = record;
  if (renewedFrom === undefined || definition === undefined) return { ...record, run };
  if (definition.at !== null && definition.at <= (run.retryAt ?? 0))
    return { ...rest, nextAt: null, run: { ...run, isReplaced: false } };
  return { ...record, run, renewedFrom: { ...renewedFrom, data: definition.data } };
}

/** The run gets its attempt back, and has no delay. After a first attempt it is `unbegun`, unless it was `postponed` before. */
function returnClaim(record: CronRecord, run: StoredRun): CronRecord {
  return { ...record, run: { ...run, owner: null, attempt: run.attempt - 1 } };
}

/** The run is `interrupted`. The attempt of a move does not count for the limit. */
function interruptRun(
  record: CronRecord,
  run: StoredRun,
  end: RunEnd,
  how: 'interrupted' | 'moved',
): CronRecord {
  const left = releaseRun(run, end);
  const next = how === 'moved' ? withMove(left, end.endedAt, end.lapse) : left;
  return { ...withPastRun(record, run, how, end), run: next };
}

function releaseRun(claim: StoredRun, { lapse }: RunEnd): StoredRun {
  const { postponedAt: _since, postponedTo: _until, ...run } = claim;
  const left = { ...run, owner: null };
  if (lapse?.type === 'block') left.blocks = (run.blocks ?? 0) + 1;
  if (lapse?.type === 'outage') left.outages = (run.outages ?? 0) + 1;
  return left;
}

/**
 * The node of this run was given up, but only blocked or cut off. Its success still counts, so that the tick is not repeated needlessly
 * (C3).
 */
function endLate(record: CronRecord, end: RunEnd, plan?: JobPlan): CronRecord | null | undefined {
  const { run, last, isCancelled } = record;
  const { scheduledAt, attempt, node } = end.run;
  const isPending = run
    ? run.scheduledAt === scheduledAt && !run.doneBy
    : last?.scheduledAt === scheduledAt && last.result !== 'done';
  if (end.result !== 'done' || !isPending || isCancelled || definitionOfRun(record)?.id !== end.definitionId)
    return undefined;
  const { history = [], ...rest } = withPastRun(record, end.run, 'done', { endedAt: end.endedAt });
  const isOutdated = (past: CronPastRun): boolean =>
    past.scheduledAt === scheduledAt && past.attempt === attempt && past.result === 'interrupted';
  const noted = { ...rest, history: history.filter((past) => !isOutdated(past)) };
  const doneBy = { node, endedAt: end.endedAt };
  // The next tick must wait until the other attempt has ended, because runs must not overlap (C2).
  return isClaimed(run)
    ? { ...noted, run: { ...run, doneBy } }
    : completeTick(noted, run ?? end.run, doneBy, plan);
}
