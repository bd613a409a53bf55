/** Whether a tick gets another attempt, when that is due, and whether it must run alone (C15, C16). */
import { growingDelay } from '../growing-delay.js';
import type { CronRecord, StoredRun, JobDecision, JobPlan, Lapse, RunEnd } from './cron-record.js';
import { ATTEMPTS, isTooLate, ON_TIME_MS, restartLateness } from './lateness.js';
import { hasBegun, hasDelay, isRecurring, isWithdrawn, wasPostponed } from './states.js';

/** Further moves count as attempts, because the run itself may cause them. */
const MOVES_MAX = 100;
/** The delay between attempts stops doubling here, in milliseconds. */
const BACKOFF_MAX_MS = 3_600_000;
/** A run is repeated alone after so many crashes. After one, that would slow down each ordinary failover. */
const CRASHES = 2;
/** After so many blocks, a run waits to be alone without a limit. Fewer may be pauses of the process. */
const BLOCKS = 5;
/** Bounds of the time for which such a run is alone, in milliseconds. */
const ALONE_MS = { min: 60_000, max: 600_000 };
/** The longest wait to be alone after one crash or block, in milliseconds. */
export const SHORT_PATIENCE_MS = 6_000;
const PATIENCE_MS = [SHORT_PATIENCE_MS, 60_000];

type Limits = Pick<JobPlan, 'guarantee' | 'attempts' | 'furtherUpTo'>;

/** Whether no attempt follows this one, however it ends. */
export function isLastAttempt(plan: Limits, run: StoredRun): boolean {
  return (
    plan.guarantee === 'atMostOnce' || countedAttempts(run) >= (plan.furtherUpTo ?? plan.attempts ?? ATTEMPTS)
  );
}

/** Whether no attempt follows this one if it is interrupted. A run that harms its nodes gets none of the further attempts (C7). */
export function isLastCrash(plan: Limits, run: StoredRun): boolean {
  return isLastAttempt(plan, run) || countedAttempts(run) - (run.throws ?? 0) >= (plan.attempts ?? ATTEMPTS);
}

/** Whether the current run of the record gets another attempt if it throws at this time. */
export function repeatsFailure(plan: JobPlan, record: CronRecord, now: number, delayMs?: number): boolean {
  const { run, isCancelled } = record;
  if (run === null || isCancelled || run.doneBy || isWithdrawn(record, run)) return false;
  const next = withBackoff(plan, run, now, delayMs);
  const isFurther = countedAttempts(run) >= (plan.attempts ?? ATTEMPTS);
  if (isFurther && next.retryAt >= findNextTick(plan, record)) return false;
  return hasRetry(plan, run) && !isTooLate(plan, next, next.retryAt);
}

/** Whether the current run of the record gets another attempt if it ends like this. */
export function repeatsRun(
  plan: JobPlan,
  record: CronRecord,
  { result, lapse, delayMs }: Pick<RunEnd, 'result' | 'lapse' | 'delayMs'>,
  now: number,
): boolean {
  const { run, isCancelled } = record;
  if (result === 'failed') return repeatsFailure(plan, record, now, delayMs);
  if (run === null || isCancelled || run.doneBy || isWithdrawn(record, run)) return false;
  const left = result === 'moved' ? withMove(run, now, lapse) : run;
  return !isLastCrash(plan, left) && !isTooLate(plan, left, now);
}

/** The run after an attempt that threw. The time that its error names applies if it is later than the backoff, and costs no tick. */
export function planRetry(plan: JobPlan, record: CronRecord, run: StoredRun, end: RunEnd): StoredRun {
  const counted = plan.furtherUpTo ? { ...run, throws: (run.throws ?? 0) + 1 } : run;
  const retry = withBackoff(plan, counted, end.endedAt, end.delayMs);
  if (end.delayMs !== undefined) return retry;
  const retryAt = end.endedAt + Math.min(end.retryAfterMs ?? 0, BACKOFF_MAX_MS);
  const waitsLonger =
    retryAt > retry.retryAt &&
    retryAt + ON_TIME_MS < (retry.lateFrom ?? run.scheduledAt) + (plan.lateMs ?? Infinity) &&
    retryAt < findNextTick(plan, record);
  return waitsLonger ? { ...retry, retryAt } : retry;
}

/** The run after its node has given up the claim without using an attempt. */
export function postponeRun(
  run: StoredRun,
  { endedAt, refusal }: Pick<RunEnd, 'endedAt' | 'refusal'>,
  plan?: JobPlan,
): StoredRun {
  const left = { ...run, owner: null, attempt: run.attempt - 1, retryAt: endedAt + (refusal?.delayMs ?? 0) };
  // Its node stops or has lost the job, so it is late only from now on, like any run that moves.
  if (refusal === undefined) return lateAfter(left, endedAt);
  const { postponedAt = run.startedAt, lateWaits = 0 } = run;
  const next = { ...left, postponedAt, ...(refusal.isOwn && { postponedTo: left.retryAt }) };
  if (plan === undefined) return next;
  const mayBeDropped = !hasBegun(left) && isRecurring(plan) && !run.isManual;
  const retryAt =
    mayBeDropped && hasRetry(plan, run) ? refusal.at + backoffOf(plan, lateWaits + 1) : undefined;
  const timed = wasPostponed(run) ? next : restartLateness(plan, next, retryAt);
  if (timed.lateFrom !== null || !mayBeDropped || left.retryAt <= postponedAt + (plan.lateMs ?? Infinity))
    return timed;
  // Beyond a threshold that does not apply, the waits are spaced and limited like attempts. A refused run also asks at each later tick.
  const spacedAt = Math.min(retryAt ?? 0, refusal.isOwn ? Infinity : plan.schedule.next(endedAt));
  // Such a short space counts only after the time of all full ones, so that the tick is not dropped sooner.
  const spacedFrom = Math.max(postponedAt + (plan.lateMs ?? 0), run.postponedTo ?? 0);
  const isCounted = spacedAt === (retryAt ?? 0) || endedAt > spacedFrom + sumBackoffs(plan);
  const waited = { ...timed, lateWaits: lateWaits + Number(isCounted) };
  return {
    ...waited,
    retryAt: isTooLate(plan, waited, endedAt) ? endedAt : Math.max(left.retryAt, spacedAt),
  };
}

/** The run after an interruption that uses no attempt. A block has stopped it before its node could notice that. */
export function withMove(run: StoredRun, endedAt: number, lapse?: Lapse): StoredRun {
  const stoppedAt = endedAt - (lapse?.type === 'block' ? lapse.ms : 0);
  return { ...lateAfter(run, stoppedAt), moves: Math.min((run.moves ?? 0) + 1, MOVES_MAX) };
}

/** A run that a clean stop moves is late only from that stop. */
export function lateAfter(run: StoredRun, stoppedAt: number): StoredRun {
  return run.lateFrom === null ? run : { ...run, lateFrom: stoppedAt };
}

/**
 * Nothing shows which run has crashed a node. So the runs that were there twice, or that have one attempt left, run one at a time (C15).
 * One that lives for twice as long as the last attempt is no longer waited for. Most crashes have other causes, so the wait has a limit,
 * except for the last attempt after several crashes: one more would fail a healthy run for good. Blocks lengthen the wait likewise (C18).
 */
export function withQuarantine(plan: JobPlan, before: StoredRun, decision: JobDecision): JobDecision {
  if (decision.type === 'wait' || decision.claim === undefined) return decision;
  const { crashes = 0, blocks = 0 } = decision.claim;
  const doubts = Math.max(
    crashes && (crashes >= CRASHES ? 2 : 0) + Number(isLastCrash(plan, decision.claim)),
    hasDelay(before) ? 0 : Math.min(blocks, blocks < BLOCKS ? PATIENCE_MS.length : Infinity),
  );
  if (doubts === 0) return decision;
  const patienceMs = PATIENCE_MS[doubts - 1] ?? Infinity;
  const ms = 2 * (decision.claim.startedAt - before.startedAt);
  return { ...decision, aloneMs: Math.min(Math.max(ms, ALONE_MS.min), ALONE_MS.max), patienceMs };
}

/** The run after an attempt that threw at this time. */
function withBackoff(
  plan: JobPlan,
  run: StoredRun,
  now: number,
  delayMs?: number,
): StoredRun & { readonly retryAt: number } {
  const retryAt = now + (delayMs ?? backoffOf(plan, countedAttempts(run)));
  // `isTooLate()` knows that a backoff outlasts the threshold, but not that a chosen delay does. So earlier crashes must not hide that.
  const crashes = (delayMs ?? 0) >= (plan.lateMs ?? Infinity) ? (run.crashes ?? 0) : 0;
  return { ...(countedAttempts(run) - crashes > 1 ? run : restartLateness(plan, run, retryAt)), retryAt };
}

function findNextTick({ schedule }: JobPlan, { upTo, nextAt }: CronRecord): number {
  return schedule?.next(upTo) ?? nextAt ?? Infinity;
}

function backoffOf({ backoffMs = 0 }: JobPlan, attempts: number): number {
  return Math.max(backoffMs, growingDelay(backoffMs, attempts - 1, BACKOFF_MAX_MS));
}

function sumBackoffs(plan: JobPlan): number {
  let sum = 0;
  for (let attempt = 1; attempt < (plan.attempts ?? ATTEMPTS); attempt++) sum += backoffOf(plan, attempt);
  return sum;
}

function hasRetry(plan: JobPlan, run: StoredRun): boolean {
  return plan.backoffMs !== undefined && !isLastAttempt(plan, run);
}

function countedAttempts({ attempt, moves = 0 }: StoredRun): number {
  return attempt - moves;
}
