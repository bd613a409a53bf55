/**
 * Decides what happens next to the record of a job or schedule, so that each tick runs once or is reported (C2 to C4). A tick belongs to
 * the node whose conditional write has claimed it.
 *
 *   record                                  decision
 *   none                                    begin after the current time
 *   of another expression, or disabled      the same; a tick that was due before is run or reported
 *   a run, its node is up                   wait until that node has recorded the result
 *   cancelled                               delete it
 *   a run, its node is down or gave it up   run again; after the last attempt or `lateMs`, or with `atMostOnce`: record it as interrupted
 *   the same, an earlier attempt succeeded  record it as done
 *   the same, its method still waited       postpone it
 *   the same, it threw or was postponed     run again after its delay
 *   the same, it never began and is late    count it as missed
 *   the same, and the job is paused         wait until it is resumed, or a manual run is requested
 *   the same, another call has replaced it  record it as interrupted
 *   a requested manual run                  run
 *   paused                                  wait
 *   its only tick has failed for good       delete it after `keepFailedMs`
 *   no instant is left                      delete it; after `keepFailedMs` if its last tick has failed
 *   no instant is due                       wait until the next one
 *   instants are due                        run one of them, or none if all are too old; count the others as missed
 *
 * Nodes of version 0.1 share the records of jobs. They keep the optional fields, but do not update them.
 */
import type {
  Claimant,
  CronEnd,
  CronPastRun,
  CronRecord,
  CronResult,
  CronRun,
  JobChange,
  JobDecision,
  JobPlan,
  RunEnd,
  RunResult,
  ScheduleDefinition,
} from './cron-record.js';
import { hasWaitNote } from './imposed-waits.js';
import { ATTEMPTS, findOldestTick, isTooLate, LATE_MAX_MS, ON_TIME_MS, restartLateness } from './lateness.js';
import {
  dropTicks,
  dueAtOf,
  isUnbegunRequest,
  MISSED_COUNT_MAX,
  notePausedTicks,
  reportTicks,
  ticksBetween,
  withDueTicks,
} from './pending-ticks.js';
import type { Instants } from './cron-instants.js';
import { shortenMessage, shortenStack } from './stored-errors.js';

export type * from './cron-record.js';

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

/** How many runs a record keeps, and how much of their errors. There may be thousands of schedules. */
const KEPT = {
  job: { runs: 20, chars: 500, stackChars: 2_000 },
  schedule: { runs: 3, chars: 200, stackChars: 400 },
};

/** The part of a plan that says when the ticks are. */
export type Timing = Pick<JobPlan, 'expression' | 'timeZone' | 'schedule'>;

/** The record of a job that has not run yet. */
export function emptyRecord(plan: Timing, now: number): CronRecord {
  return {
    plan: textOf(plan),
    upTo: now,
    nextAt: nextAfter(plan.schedule, now),
    isPaused: false,
    askedAt: null,
    run: null,
    last: null,
    succeededAt: null,
    missed: 0,
  };
}

/**
 * Returns the next write of the record, or how long to wait. The deciding node has no run of this record. `isUp`: whether the owner of this
 * run may still work on it. `waitedSince`: since when the record has waited for a free slot on the deciding node. That time makes no tick
 * late.
 */
export function decide(
  plan: JobPlan,
  record: CronRecord | undefined,
  now: number,
  by: Claimant,
  isUp: (owner: string, run: CronRun) => boolean,
  waitedSince = now,
): JobDecision {
  if (record === undefined) return { type: 'write', record: { ...emptyRecord(plan, now), createdAt: now } };
  // A record that is far ahead comes from a clock that was wrong.
  if (record.upTo > now + LATE_MAX_MS)
    return { type: 'write', record: { ...record, plan: textOf(plan), upTo: now } };
  if (!hasPlan(record, plan) || record.disabledAt !== undefined)
    return { type: 'write', record: withNewPlan(plan, record, now) };
  if (record.unreported !== undefined) return reportTicks(record);
  const { run, askedAt } = record;
  const isPaused = record.isPaused || plan.pause?.until === Infinity;
  const reachedAt = Math.min(waitedSince, now);
  if (run !== null) {
    if (run.owner !== null && isUp(run.owner, run)) return wait(Infinity);
    if (record.isCancelled) return { type: 'write', record: null };
    if (run.doneBy)
      return { type: 'write', record: completeTick(withNextToken(record), run, run.doneBy, plan) };
    if (hasWaitNote(run))
      return { type: 'write', record: { ...withNextToken(record), run: postponeRun(run, { endedAt: now }) } };
    if (isPaused && !isRequested(record, run)) return wait(Infinity);
    const left = isLeaving(run) ? withMove(run, Math.min(run.lateFrom ?? now, now)) : run;
    return withQuarantine(plan, run, decideRetry(plan, record, left, now, by, reachedAt));
  }
  if (askedAt === null && isPaused) return wait(Infinity);
  if (record.pausedTicks && plan.schedule === null) {
    const { pausedTicks, ...rest } = record;
    return { type: 'write', record: rest, pausedTicks };
  }
  if (plan.schedule === null) return decideOnlyTick(plan, record, now, by);
  if (askedAt === null) {
    const { pausedTicks, ...resumed } = afterPause(plan, record);
    const next = decideNextTick(plan, plan.schedule, resumed, now, by, reachedAt);
    if (pausedTicks === undefined) return next;
    return next.type === 'write' ? { ...next, pausedTicks } : { type: 'write', record: resumed, pausedTicks };
  }
  return claimTick(
    { ...record, askedAt: null },
    { scheduledAt: askedAt, isManual: true, missed: 0, attempt: 0 },
    now,
    by,
  );
}

/** The record after the run has ended. Null if it is to be deleted; undefined if the end changes nothing any more. */
export function ended(record: CronRecord, end: RunEnd, plan?: JobPlan): CronRecord | null | undefined {
  const { run } = record;
  const { error, endedAt, blockedMs } = end;
  const isSame =
    run?.scheduledAt === end.run.scheduledAt &&
    run.attempt === end.run.attempt &&
    run.owner === end.run.owner;
  if (!isSame) return endedLate(record, end, plan);
  if (record.isCancelled) return null;
  const result = end.result === 'interrupted' && isLeaving(run) ? 'moved' : end.result;
  if (result === 'done' && plan?.schedule === null && !run.isReplaced) return null;
  if (run.doneBy && result !== 'done') return completeTick(record, run, run.doneBy, plan);
  // A schedule that has replaced this one must not wait for its delay.
  if (result === 'postponed')
    return { ...record, run: postponeRun(run, isWithdrawn(record, run) ? { endedAt } : end, plan) };
  if (result === 'notStarted') return { ...record, run: { ...run, owner: null, attempt: run.attempt - 1 } };
  const { postponedAt: _since, postponedTo: _until, ...begun } = run;
  const left = { ...begun, owner: null };
  if (blockedMs) left.blocks = (run.blocks ?? 0) + 1;
  if (blockedMs === 0) left.outages = (run.outages ?? 0) + 1;
  const noted = withPastRun(record, run, result, error, endedAt, end.stack);
  if (result === 'interrupted') return { ...noted, run: left };
  if (result === 'moved') return { ...noted, run: withMove(left, endedAt - (blockedMs ?? 0)) };
  if (result === 'done' || end.isFinal || plan === undefined || !repeatsFailure(plan, record, endedAt))
    return withResult(noted, run, result, error, endedAt);
  const retry = withBackoff(plan, left, endedAt);
  const retryAt = endedAt + Math.min(end.retryAfterMs ?? 0, BACKOFF_MAX_MS);
  const waitsLonger =
    retryAt > retry.retryAt &&
    retryAt + ON_TIME_MS < (retry.lateFrom ?? run.scheduledAt) + (plan.lateMs ?? Infinity) &&
    retryAt < (plan.schedule?.next(record.upTo) ?? record.nextAt ?? Infinity);
  return { ...noted, run: waitsLonger ? { ...retry, retryAt } : retry };
}

/** Whether the current run of the record gets another attempt if it throws at this time. */
export function repeatsFailure(plan: JobPlan, record: CronRecord, now: number): boolean {
  const { run, isCancelled } = record;
  if (run === null || isCancelled || run.doneBy || isWithdrawn(record, run)) return false;
  const next = withBackoff(plan, run, now);
  return hasRetry(plan, run) && !isTooLate(plan, next, next.retryAt);
}

/** Whether the current run of the record gets another attempt if it ends like this. */
export function repeatsRun(
  plan: JobPlan,
  record: CronRecord,
  result: RunResult,
  now: number,
  blockedMs = 0,
): boolean {
  const { run, isCancelled } = record;
  if (result === 'failed') return repeatsFailure(plan, record, now);
  if (run === null || isCancelled || run.doneBy || isWithdrawn(record, run)) return false;
  const left = result === 'moved' ? withMove(run, now - blockedMs) : run;
  return !isLastAttempt(plan, left) && !isTooLate(plan, left, now);
}

/** Another call has replaced the schedule of this run by one that lacks its tick. */
export function isWithdrawn(record: CronRecord, run: CronRun): boolean {
  return Boolean(run.isReplaced && !record.renewedFrom && !run.isStillDue);
}

/** Whether the record belongs to this expression and time zone. */
export function hasPlan(record: CronRecord, timing: Timing): boolean {
  return record.plan === textOf(timing);
}

/** The schedule whose data the current run receives. */
export function definitionOfRun({
  run,
  renewedFrom,
  definition,
}: CronRecord): ScheduleDefinition | undefined {
  return run?.isReplaced && renewedFrom ? renewedFrom : definition;
}

/** When the only or last tick of this schedule failed for good. Undefined if a run may follow, or if a pause keeps the schedule. */
export function givenUpAt({
  definition,
  run,
  askedAt,
  nextAt,
  isPaused,
  last,
}: CronRecord): number | undefined {
  const isOver = definition !== undefined && run === null && askedAt === null && nextAt === null;
  const hasSucceeded = definition?.at === null && last?.result === 'done';
  return isOver && !isPaused && !hasSucceeded ? last?.endedAt : undefined;
}

/** The expression and the time zone that the record belongs to. */
export function timingOf({ plan }: CronRecord): Omit<Timing, 'schedule'> {
  const end = plan.lastIndexOf(' ');
  return { expression: plan.slice(0, end), timeZone: plan.slice(end + 1) };
}

/** The last runs, latest first. A node of version 0.1 records only `last`. */
export function historyOf({ history = [], last }: CronRecord): readonly CronPastRun[] {
  const [latest] = history;
  const isIncluded =
    last === null ||
    (latest !== undefined && latest.endedAt >= last.endedAt) ||
    history.some(({ scheduledAt, result }) => scheduledAt === last.scheduledAt && result === last.result);
  return isIncluded
    ? history
    : [{ ...last, startedAt: null, attempt: null }, ...history].slice(0, KEPT.job.runs);
}

/** Number of runs in a row that threw, or that were interrupted by a fault. */
export function failuresOf(record: CronRecord): number {
  const [latest] = historyOf(record);
  if (latest?.result === 'done') return 0;
  return (record.failures ?? 0) + Number(latest?.attempt === null);
}

function withPastRun(
  record: CronRecord,
  { scheduledAt, startedAt, node, attempt }: CronRun,
  how: CronResult | 'moved',
  message: string | null,
  endedAt: number,
  stack?: string,
): CronRecord {
  const { runs, chars, stackChars } = record.definition ? KEPT.schedule : KEPT.job;
  const result = how === 'moved' ? 'interrupted' : how;
  const past = {
    scheduledAt,
    startedAt,
    endedAt,
    node,
    attempt,
    result,
    error: message && shortenMessage(message, chars),
    ...(stack && { stack: shortenStack(stack, stackChars) }),
  };
  const earlier = stack ? historyOf(record).map(({ stack: _older, ...rest }) => rest) : historyOf(record);
  const failures = how === 'done' ? 0 : failuresOf(record) + Number(how !== 'moved');
  return { ...record, failures, history: [past, ...earlier].slice(0, runs) };
}

/** Returns the record with the final result of its tick. */
function withResult(
  { renewedFrom: _renewed, ...record }: CronRecord,
  { scheduledAt, node }: Pick<CronRun, 'scheduledAt' | 'node'>,
  result: CronResult,
  message: string | null,
  endedAt: number,
): CronRecord {
  const succeededAt = result === 'done' ? endedAt : record.succeededAt;
  const error = message && record.definition ? shortenMessage(message, KEPT.schedule.chars) : message;
  return { ...record, run: null, last: { scheduledAt, endedAt, node, result, error }, succeededAt };
}

/**
 * The node of this run was given up, but only blocked or cut off. Its success still counts, so that the tick is not repeated needlessly
 * (C3).
 */
function endedLate(record: CronRecord, end: RunEnd, plan?: JobPlan): CronRecord | null | undefined {
  const { run, last, isCancelled } = record;
  const { scheduledAt, attempt, node } = end.run;
  const isPending = run
    ? run.scheduledAt === scheduledAt && !run.doneBy
    : last?.scheduledAt === scheduledAt && last.result !== 'done';
  if (end.result !== 'done' || !isPending || isCancelled || definitionOfRun(record)?.id !== end.definitionId)
    return undefined;
  const { history = [], ...rest } = withPastRun(record, end.run, 'done', null, end.endedAt);
  const isOutdated = (past: CronPastRun): boolean =>
    past.scheduledAt === scheduledAt && past.attempt === attempt && past.result === 'interrupted';
  const noted = { ...rest, history: history.filter((past) => !isOutdated(past)) };
  const doneBy = { node, endedAt: end.endedAt };
  // The next tick must wait until the other attempt has ended, because runs must not overlap (C2).
  return run?.owner
    ? { ...noted, run: { ...run, doneBy } }
    : completeTick(noted, run ?? end.run, doneBy, plan);
}

function completeTick(
  record: CronRecord,
  { scheduledAt, isReplaced }: CronRun,
  { node, endedAt }: Pick<CronEnd, 'node' | 'endedAt'>,
  plan: JobPlan | undefined,
): CronRecord | null {
  if (plan?.schedule === null && !isReplaced) return null;
  return withResult(record, { scheduledAt, node }, 'done', null, endedAt);
}

/** Returns the record of a job that was switched off until now. `instants`: those of the record's own expression. */
export function switchOn(record: CronRecord, instants: Instants, now: number): CronRecord {
  return withNewPlan({ ...timingOf(record), schedule: instants }, record, now);
}

/** Returns the record of a job that has another expression now, or is enabled again. */
function withNewPlan(
  plan: Timing & Pick<JobPlan, 'former'>,
  { disabledAt = Infinity, ...record }: CronRecord,
  now: number,
): CronRecord {
  const isSamePlan = hasPlan(record, plan);
  // A node of version 0.2 has run the job since, and does not know the field.
  const until = disabledAt < record.upTo ? now : Math.min(disabledAt, now);
  if (isSamePlan && until === now) return record;
  const upTo = Math.max(record.upTo, now);
  const next = { ...record, plan: textOf(plan), upTo, nextAt: nextAfter(plan.schedule, upTo) };
  const former = isSamePlan ? plan.schedule : plan.former;
  const noted = former && !record.isPaused ? dropTicks(next, ticksBetween(former, until, now)) : next;
  return withDueTicks(noted, record, [former, plan.schedule], until);
}

/** Ticks during the pause of a handler do not run later. One that was waiting before it still does. */
function afterPause({ pause, schedule }: JobPlan, record: CronRecord): CronRecord {
  if (pause === undefined || record.upTo >= pause.until) return record;
  let next = record;
  for (const { since, until } of [...(pause.earlier ?? []), pause])
    if (schedule && next.upTo < until && schedule.next(next.upTo) > since)
      next = notePausedTicks({ ...next, upTo: until }, ticksBetween(schedule, next.upTo, until));
  return next;
}

/** A pause holds back other repetitions. A run that crashes its node would otherwise crash one leader after the other. */
function isRequested({ askedAt }: CronRecord, run: CronRun): boolean {
  return askedAt !== null || isUnbegunRequest(run);
}

function isLeaving({ owner, leavingOwner }: CronRun): boolean {
  return owner === leavingOwner;
}

function withMove(run: CronRun, stoppedAt: number): CronRun {
  return { ...lateAfter(run, stoppedAt), moves: Math.min((run.moves ?? 0) + 1, MOVES_MAX) };
}

/** A run that a clean stop moves is late only from that stop. */
export function lateAfter(run: CronRun, stoppedAt: number): CronRun {
  return run.lateFrom === null ? run : { ...run, lateFrom: stoppedAt };
}

/** The run after an attempt that threw at this time. */
function withBackoff(plan: JobPlan, run: CronRun, now: number): CronRun & { readonly retryAt: number } {
  const retryAt = now + backoffOf(plan, countedAttempts(run));
  return { ...(countedAttempts(run) > 1 ? run : restartLateness(plan, run, retryAt)), retryAt };
}

/** The run after its node has given up the claim without using an attempt. Earlier releases take it for a retry that waits. */
function postponeRun(
  run: CronRun,
  { endedAt, refusal }: Pick<RunEnd, 'endedAt' | 'refusal'>,
  plan?: JobPlan,
): CronRun {
  const left = { ...run, owner: null, attempt: run.attempt - 1, retryAt: endedAt + (refusal?.delayMs ?? 0) };
  // Its node stops or has lost the job, so it is late only from now on, like any run that moves.
  if (refusal === undefined) return lateAfter(left, endedAt);
  const { postponedAt = run.startedAt, lateWaits = 0 } = run;
  const next = { ...left, postponedAt, ...(refusal.isOwn && { postponedTo: left.retryAt }) };
  if (plan === undefined) return next;
  const mayBeDropped = left.attempt === 0 && plan.schedule !== null && !run.isManual;
  const retryAt =
    mayBeDropped && hasRetry(plan, run) ? refusal.at + backoffOf(plan, lateWaits + 1) : undefined;
  const timed = run.postponedAt === undefined ? restartLateness(plan, next, retryAt) : next;
  if (timed.lateFrom !== null || !mayBeDropped || left.retryAt <= postponedAt + (plan.lateMs ?? Infinity))
    return timed;
  // Beyond a threshold that does not apply, the waits are spaced and limited like attempts.
  const waited = { ...timed, lateWaits: lateWaits + 1 };
  return {
    ...waited,
    retryAt: isTooLate(plan, waited, endedAt) ? endedAt : Math.max(left.retryAt, retryAt ?? 0),
  };
}

/** Raises the fencing token, because the node of the run may only be cut off, and still work with the token of this leader. */
function withNextToken(record: CronRecord): CronRecord {
  return { ...record, token: (record.token ?? 0) + 1 };
}

function backoffOf({ backoffMs = 0 }: JobPlan, attempts: number): number {
  const doubled = backoffMs * 2 ** Math.min(attempts - 1, 32);
  return Math.max(backoffMs, Math.min(doubled, BACKOFF_MAX_MS));
}

function hasRetry(plan: JobPlan, run: CronRun): boolean {
  return plan.backoffMs !== undefined && !isLastAttempt(plan, run);
}

function countedAttempts({ attempt, moves = 0 }: CronRun): number {
  return attempt - moves;
}

/** Whether no attempt follows this one. */
export function isLastAttempt(plan: Pick<JobPlan, 'guarantee' | 'attempts'>, run: CronRun): boolean {
  return plan.guarantee === 'atMostOnce' || countedAttempts(run) >= (plan.attempts ?? ATTEMPTS);
}

function decideRetry(
  plan: JobPlan,
  record: CronRecord,
  run: CronRun,
  now: number,
  by: Claimant,
  reachedAt: number,
): JobDecision {
  const { retryAt, waitingOwner: _over, ...tick } = run;
  const noted =
    run.owner === null
      ? record
      : withNextToken(withPastRun(record, run, isLeaving(run) ? 'moved' : 'interrupted', null, now));
  const drop = (from: CronRecord): JobChange =>
    reportTicks(dropTicks({ ...from, run: null }, { count: 1, since: run.scheduledAt }));
  if (isWithdrawn(record, run)) {
    const wasInterrupted = run.attempt > 0 && retryAt === undefined;
    if (!wasInterrupted && plan.schedule !== null) return drop(noted);
    return { type: 'write', record: { ...noted, run: null }, ...(wasInterrupted && { interrupted: run }) };
  }
  // The clock of this node may be behind that of the node which claimed it.
  if (record.definition && !run.isManual && record.askedAt === null && run.scheduledAt > now)
    return wait(run.scheduledAt);
  const isLate = isTooLate(plan, run, reachedAt);
  const isOver = isLate && record.askedAt === null;
  if (run.owner === null && (retryAt ?? run.postponedAt) !== undefined) {
    if (dueAtOf(record) > now && record.askedAt === null) return wait(dueAtOf(record));
    if (!isOver) return claimTick({ ...record, askedAt: null }, tick, now, by);
    if (run.attempt === 0) return drop(record);
    return drop(withResult(record, run, 'failed', record.history?.[0]?.error ?? null, now));
  }
  if (run.attempt === 0) {
    const { since = Infinity, until = 0 } = plan.pause ?? {};
    const wasPaused = run.scheduledAt > since && run.scheduledAt <= until;
    const isDropped = isLate || (wasPaused && !run.isManual && plan.schedule !== null);
    return isDropped ? drop(record) : claimTick(record, tick, now, by);
  }
  if (isLastAttempt(plan, run) || isOver)
    return { type: 'write', record: withResult(noted, run, 'interrupted', null, now), interrupted: run };
  const hasCrashed = run.owner !== null && !isLeaving(run);
  const counted = hasCrashed ? { ...tick, crashes: (run.crashes ?? 0) + 1 } : tick;
  return { ...claimTick(noted, counted, now, by), interrupted: run };
}

/**
 * Nothing shows which run has crashed a node. So the runs that were there twice, or that have one attempt left, run one at a time (C15).
 * One that lives for twice as long as the last attempt is no longer waited for. Most crashes have other causes, so the wait has a limit,
 * except for the last attempt after several crashes: one more would fail a healthy run for good. Blocks lengthen the wait likewise (C18).
 */
function withQuarantine(plan: JobPlan, before: CronRun, decision: JobDecision): JobDecision {
  if (decision.type === 'wait' || decision.claim === undefined) return decision;
  const { crashes = 0, blocks = 0 } = decision.claim;
  const doubts = Math.max(
    crashes && (crashes >= CRASHES ? 2 : 0) + Number(isLastAttempt(plan, decision.claim)),
    before.retryAt === undefined ? Math.min(blocks, blocks < BLOCKS ? PATIENCE_MS.length : Infinity) : 0,
  );
  if (doubts === 0) return decision;
  const patienceMs = PATIENCE_MS[doubts - 1] ?? Infinity;
  const ms = 2 * (decision.claim.startedAt - before.startedAt);
  return { ...decision, aloneMs: Math.min(Math.max(ms, ALONE_MS.min), ALONE_MS.max), patienceMs };
}

/** The attempt is recorded before it begins, so it counts even if it crashes its node. */
function claimTick(
  record: CronRecord,
  tick: Omit<CronRun, 'node' | 'owner' | 'startedAt'>,
  now: number,
  { node, owner, token = 0 }: Claimant,
): JobChange {
  // V8 is slow to add properties after a spread.
  const claim = Object.assign({}, tick, { attempt: tick.attempt + 1, startedAt: now, node, owner });
  return {
    type: 'write',
    record: Object.assign({}, record, { run: claim, token: Math.max(record.token ?? 0, token) }),
    claim,
  };
}

/** The tick of a one-off schedule runs however late it is. A manual run brings it forward, or repeats it after its last attempt. */
function decideOnlyTick(plan: JobPlan, record: CronRecord, now: number, by: Claimant): JobDecision {
  if (givenUpAt(record) !== undefined) return expire(plan, record, now);
  const isManual = record.askedAt !== null;
  const dueAt = dueAtOf(record);
  if (!isManual && dueAt > now) return wait(dueAt);
  const tick = { scheduledAt: record.definition?.at ?? now, isManual, missed: 0, attempt: 0 };
  return claimTick({ ...record, askedAt: null, nextAt: null }, tick, now, by);
}

/** Deletes a schedule that has no tick left. One that has failed is kept for a while. */
function expire({ keepFailedMs = Infinity }: JobPlan, record: CronRecord, now: number): JobDecision {
  const failedAt = givenUpAt(record);
  const keptUntil = failedAt === undefined ? now : failedAt + keepFailedMs;
  return keptUntil > now ? wait(keptUntil) : { type: 'write', record: null };
}

function decideNextTick(
  plan: JobPlan,
  schedule: Instants,
  record: CronRecord,
  now: number,
  by: Claimant,
  reachedAt: number,
): JobDecision {
  const { missed: mode } = plan;
  const { upTo } = record;
  const first = schedule.next(upTo);
  if (first === Infinity) return expire(plan, record, now);
  if (first > now)
    return record.nextAt === first ? wait(first) : { type: 'write', record: { ...record, nextAt: first } };
  const chosen =
    mode === 'each'
      ? schedule.next(Math.max(upTo, findOldestTick(plan, reachedAt) - 1))
      : schedule.last(first, now);
  const runs = chosen <= now && !isTooLate(plan, { scheduledAt: chosen }, reachedAt);
  const last = chosen <= now ? chosen : schedule.last(first, now);
  const count = last === first ? 0 : schedule.count(upTo, last, MISSED_COUNT_MAX);
  const missed = count + Number(!runs);
  const next = { ...record, upTo: last, nextAt: nextAfter(schedule, last) };
  const report = reportTicks(dropTicks(next, { count: missed, since: first }));
  if (!runs) return report;
  // With the other options, the missed ticks never run.
  const replaced = mode === 'once' ? missed : 0;
  const tick = { scheduledAt: chosen, isManual: false, missed: replaced, attempt: 0 };
  return { ...report, ...claimTick(report.record, tick, now, by) };
}

function nextAfter(schedule: Instants | null, after: number): number | null {
  const next = schedule?.next(after) ?? Infinity;
  return next === Infinity ? null : next;
}

function wait(until: number): JobDecision {
  return { type: 'wait', until };
}

function textOf({ expression, timeZone }: Timing): string {
  return `${expression} ${timeZone}`;
}
