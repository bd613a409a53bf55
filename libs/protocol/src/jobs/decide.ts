/**
 * Decides the next step of a job or schedule, so that each tick runs once or is reported (C2 to C4). A tick belongs to the node whose
 * conditional write has claimed it. `states.ts` names the states, and `run-end.ts` has the steps at the end of a run.
 *
 * A record that 0.1 has stored may lack the optional fields, or have outdated ones.
 */
import type { Instants } from './cron-instants.js';
import type { Claimant, CronRecord, StoredRun, JobChange, JobDecision, JobPlan } from './cron-record.js';
import { findOldestTick, isTooLate } from './lateness.js';
import { completeTick, withPastRun, withResult } from './past-runs.js';
import { dropTicks, dueAtOf, MISSED_COUNT_MAX, reportTicks } from './pending-ticks.js';
import { emptyRecord, hasPlan, nextAfter, textOf, withNewPlan } from './record-timing.js';
import { isLastCrash, postponeRun, withMove, withQuarantine } from './retries.js';
import {
  givenUpAt,
  hasBegun,
  hasDelay,
  hasWaitNote,
  isLeaving,
  isOnHold,
  isRecurring,
  isReleased,
  isUnbegunRequest,
  isWithdrawn,
  recordStateOf,
  runStateOf,
} from './states.js';

/**
 * A record that is so far ahead comes from a clock that was wrong, in milliseconds. After `run()`, less is enough. A job waits out a
 * smaller step, because a call that happens to follow it must not repeat ticks (C2).
 */
const AHEAD_MS = { usual: 86_400_000, asked: 600_000 };

/** What a decision depends on. */
interface Step {
  readonly plan: JobPlan;
  readonly record: CronRecord;
  readonly now: number;
  readonly by: Claimant;
  /** The time at which lateness is measured. A wait for a free slot makes no tick late. */
  readonly reachedAt: number;
}

/**
 * Returns the next write of the record, or how long to wait. The deciding node has no run of this record. `isUp`: whether the owner of this
 * run may still work on it. `waitedSince`: since when the record has waited for a free slot on the deciding node.
 */
export function decide(
  plan: JobPlan,
  record: CronRecord | undefined,
  now: number,
  by: Claimant,
  isUp: (owner: string, run: StoredRun) => boolean,
  waitedSince = now,
): JobDecision {
  if (record === undefined) {
    const createdAt = Math.min(plan.since ?? now, now);
    return write({ ...emptyRecord(plan, createdAt), createdAt, ...(plan.isTimer && { isTimer: true }) });
  }
  if (record.isTimer !== plan.isTimer) {
    const { isTimer, ...rest } = record;
    return write(isTimer ? rest : { ...rest, isTimer: true });
  }
  if (record.upTo > now + AHEAD_MS[record.askedAt === null ? 'usual' : 'asked'])
    return write({ ...record, plan: textOf(plan), upTo: now });
  if (!hasPlan(record, plan) || record.disabledAt !== undefined) {
    // The new times must not take over a tick that is to be skipped.
    const upTo = Math.max(record.upTo, Math.min(plan.skipsUntil ?? -Infinity, now));
    return write(withNewPlan(plan, { ...record, upTo }, now));
  }
  if (record.unreported !== undefined) return reportTicks(record);
  const step = { plan, record, now, by, reachedAt: Math.min(waitedSince, now) };
  const state = recordStateOf(record, plan.isHeld);
  switch (state.type) {
    case 'claimed':
      return decideClaimedRun(step, state.run, isUp);
    case 'released':
      return decideOpenRun(step, state.run);
    case 'requested':
      if (isRecurring(plan)) return claimRequest(step, state.askedAt);
      return reportPausedTicks(record) ?? claimOnlyTick(step, true);
    case 'onHold':
      return wait(Infinity);
    case 'givenUp':
      return isRecurring(plan)
        ? decideTicks(step, plan.schedule)
        : (reportPausedTicks(record) ?? expire(step));
    case 'awaitingTick':
      if (isRecurring(plan)) return decideTicks(step, plan.schedule);
      return reportPausedTicks(record) ?? awaitOnlyTick(step);
  }
}

function decideClaimedRun(
  step: Step,
  run: StoredRun & { readonly owner: string },
  isUp: (owner: string, run: StoredRun) => boolean,
): JobDecision {
  const until = (step.plan.isTimer && !step.plan.waitsForRun && step.record.nextAt) || Infinity;
  return until > step.now && isUp(run.owner, run) ? wait(until) : decideOpenRun(step, run);
}

/** No node works on this run: its owner is down, or it has none. */
function decideOpenRun(step: Step, run: StoredRun): JobDecision {
  const { plan, record, now } = step;
  if (record.isCancelled) return write(null);
  if (run.doneBy) return write(completeTick(withNextToken(record), run, run.doneBy, plan));
  if (hasWaitNote(run)) return write({ ...withNextToken(record), run: postponeRun(run, { endedAt: now }) });
  // A run that crashes its node would otherwise crash one leader after the other.
  if (isOnHold(record, plan.isHeld) && record.askedAt === null && !isUnbegunRequest(run))
    return wait(Infinity);
  const left = isLeaving(run) ? withMove(run, Math.min(run.lateFrom ?? now, now)) : run;
  // This changes no state. It only marks a claim that must run alone.
  return withQuarantine(plan, run, decideAttempt(step, left));
}

function decideAttempt(step: Step, run: StoredRun): JobDecision {
  const { record, now } = step;
  if (isWithdrawn(record, run)) return endWithdrawnRun(step, run);
  // The clock of this node may be behind that of the node which claimed it.
  if (record.definition && !run.isManual && record.askedAt === null && run.scheduledAt > now)
    return wait(run.scheduledAt);
  switch (runStateOf(run)) {
    case 'postponed':
    case 'backingOff':
      return retryAfterDelay(step, run);
    case 'unbegun':
      return isTooLate(step.plan, run, step.reachedAt) ? dropRun(record, run) : claimAgain(step, record, run);
    case 'claimed':
    case 'interrupted':
      return repeatOrGiveUp(step, run);
  }
}

/** The schedule that has replaced this one goes on without its run. */
function endWithdrawnRun(step: Step, run: StoredRun): JobChange {
  const noted = noteLostOwner(step, run);
  const wasInterrupted = hasBegun(run) && !hasDelay(run);
  if (!wasInterrupted && isRecurring(step.plan)) return dropRun(noted, run);
  return { ...write({ ...noted, run: null }), ...(wasInterrupted && { interrupted: run }) };
}

/** A manual run ends the delay. A tick that is too late after it counts as missed, and as failed if it has begun. */
function retryAfterDelay(step: Step, run: StoredRun): JobDecision {
  const { plan, record, now, reachedAt } = step;
  if (record.askedAt !== null) return claimAgain(step, { ...record, askedAt: null }, run);
  if (dueAtOf(record) > now) return wait(dueAtOf(record));
  if (!isTooLate(plan, run, reachedAt)) return claimAgain(step, record, run);
  if (!hasBegun(run)) return dropRun(record, run);
  return dropRun(withResult(record, run, 'failed', { endedAt: now, error: record.history?.[0]?.error }), run);
}

/** The tick ends as interrupted after its last attempt, with `atMostOnce`, or if it is too late. */
function repeatOrGiveUp(step: Step, run: StoredRun): JobChange {
  const { plan, record, now, reachedAt } = step;
  const noted = noteLostOwner(step, run);
  if (isLastCrash(plan, run) || (isTooLate(plan, run, reachedAt) && record.askedAt === null))
    return { ...write(withResult(noted, run, 'interrupted', { endedAt: now })), interrupted: run };
  const hasCrashed = !isReleased(run) && !isLeaving(run);
  const counted = hasCrashed ? { ...run, crashes: (run.crashes ?? 0) + 1 } : run;
  return { ...claimAgain(step, noted, counted), interrupted: run };
}

/** An owner that is down has not recorded the end of its attempt. */
function noteLostOwner({ record, now }: Step, run: StoredRun): CronRecord {
  if (isReleased(run)) return record;
  return withNextToken(withPastRun(record, run, isLeaving(run) ? 'moved' : 'interrupted', { endedAt: now }));
}

/** Raises the fencing token, because the node of the run may only be cut off, and still work with the token of this leader. */
function withNextToken(record: CronRecord): CronRecord {
  return { ...record, token: (record.token ?? 0) + 1 };
}

function dropRun(record: CronRecord, run: StoredRun): JobChange {
  return reportTicks(dropTicks({ ...record, run: null }, { count: 1, since: run.scheduledAt }));
}

function reportPausedTicks(record: CronRecord): JobChange | undefined {
  if (!record.pausedTicks) return undefined;
  const { pausedTicks, ...rest } = record;
  return { ...write(rest), pausedTicks };
}

/** The tick of a one-off schedule runs however late it is. */
function awaitOnlyTick(step: Step): JobDecision {
  const dueAt = dueAtOf(step.record);
  return dueAt > step.now ? wait(dueAt) : claimOnlyTick(step, false);
}

/** Deletes a schedule that has no tick left. One that has failed is kept for `keepFailedMs`. */
function expire({ plan, record, now }: Step): JobDecision {
  const failedAt = givenUpAt(record);
  const keptUntil = failedAt === undefined ? now : failedAt + (plan.keepFailedMs ?? Infinity);
  return keptUntil > now ? wait(keptUntil) : write(null);
}

/** The ticks that a pause has dropped are reported with the next write. */
function decideTicks(step: Step, schedule: Instants): JobDecision {
  const { pausedTicks, ...record } = step.record;
  const next = decideNextTick({ ...step, record }, schedule);
  if (pausedTicks === undefined) return next;
  return { ...(next.type === 'write' ? next : write(record)), pausedTicks };
}

/** Claims one of the due ticks, or none if all are too old. The others count as missed. */
function decideNextTick(step: Step, schedule: Instants): JobDecision {
  const { plan, record, now, reachedAt } = step;
  const { missed: mode } = plan;
  const { upTo } = record;
  const first = schedule.next(upTo);
  if (first === Infinity) return expire(step);
  const skipped = Math.min(plan.skipsUntil ?? -Infinity, now);
  if (first <= skipped) return write({ ...record, upTo: skipped, nextAt: nextAfter(schedule, skipped) });
  if (first > now) return record.nextAt === first ? wait(first) : write({ ...record, nextAt: first });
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
  return { ...report, ...claimTick(step, report.record, tick) };
}

function claimRequest(step: Step, askedAt: number): JobChange {
  const tick = { scheduledAt: askedAt, isManual: true, missed: 0, attempt: 0 };
  return claimTick(step, { ...step.record, askedAt: null }, tick);
}

/** A manual run brings the only tick forward, or repeats it after its last attempt. */
function claimOnlyTick(step: Step, isManual: boolean): JobChange {
  const tick = { scheduledAt: step.record.definition?.at ?? step.now, isManual, missed: 0, attempt: 0 };
  return claimTick(step, { ...step.record, askedAt: null, nextAt: null }, tick);
}

function claimAgain(step: Step, record: CronRecord, run: StoredRun): JobChange {
  const { retryAt: _due, waitingOwner: _over, ...tick } = run;
  return claimTick(step, record, tick);
}

/** Makes the record `claimed`. The attempt is recorded before it begins, so it counts even if it crashes its node. */
function claimTick(
  { now, by: { node, owner, token = 0 } }: Step,
  record: CronRecord,
  tick: Omit<StoredRun, 'node' | 'owner' | 'startedAt'>,
): JobChange {
  // V8 is slow to add properties after a spread.
  const claim = Object.assign({}, tick, { attempt: tick.attempt + 1, startedAt: now, node, owner });
  return {
    type: 'write',
    record: Object.assign({}, record, { run: claim, token: Math.max(record.token ?? 0, token) }),
    claim,
  };
}

/** Null deletes the record. */
function write(record: CronRecord | null): JobChange {
  return { type: 'write', record };
}

function wait(until: number): JobDecision {
  return { type: 'wait', until };
}
