/** What `schedule()`, `pause()` and `cancel()` make of a record. They are conditional writes, so they are ordered with the claims (Q2, Q4). */
import type { CronRecord, ScheduleDefinition, StoredRun } from './cron-record.js';
import { emptyRecord, type Timing } from './record-timing.js';
import { lateAfter } from './retries.js';
import { isWithdrawn, isClaimed, isRecurring, isReleased, isSameClaim } from './states.js';
import { dropTicks, dueAtOf, hasTick, notePausedTicks, ticksBetween, withDueTicks } from './pending-ticks.js';
import type { Instants } from './cron-instants.js';

/**
 * `cancelled` means that the schedule is deleted. `running` means the same, and that its current run was asked to stop. `absent`
 * means that there was no such schedule.
 */
export type CancelResult = 'cancelled' | 'running' | 'absent';

/**
 * The record with this schedule in place of its own. A pause stays, and a current run ends before the next one begins. `former`: the
 * instants of the record, whose due ticks run or are reported. `after`: the new ticks follow this time.
 */
export function scheduledRecord(
  record: CronRecord | undefined,
  timing: Timing,
  definition: ScheduleDefinition,
  now: number,
  former?: Instants,
  after = now,
): CronRecord {
  const empty = emptyRecord(timing, Math.max(after, ...listClaimedTicks(record, timing)));
  const fresh = Object.assign(empty, { definition, nextAt: definition.at ?? empty.nextAt ?? null });
  if (record === undefined) return definition.at === null ? { ...fresh, createdAt: after } : fresh;
  const { run, isCancelled = false, history = [], token = 0, report } = record;
  // Applications repeat their schedules at each start. That must not drop a tick that is due.
  if (definition.at === null && record.plan === fresh.plan && !isCancelled) return { ...record, definition };
  const isPaused = record.isPaused && !isCancelled;
  const current = isClaimed(run)
    ? { ...run, isReplaced: true, isStillDue: false, ...(isCancelled && { isCancelled }) }
    : null;
  const next = { ...fresh, isPaused, history, token, run: current, ...(report && { report }) };
  if (isCancelled) return next;
  const noted = notePausedTicks(
    record.unreported ? dropTicks(next, record.unreported) : next,
    record.pausedTicks,
  );
  // To replace a single tick is what the caller has asked for.
  if (record.definition?.at !== null) return noted;
  return withDueTicks(withOpenWork(noted, record, timing), record, [former, timing.schedule], now);
}

/** The known ticks of a recurring schedule that the new times have too. A caller whose clock is behind them must not repeat them (C2). */
function listClaimedTicks(record: CronRecord | undefined, { schedule }: Timing): readonly number[] {
  if (record?.definition?.at !== null) return [];
  const runs = [...(record.history ?? []), ...(record.run ? [record.run] : [])];
  return runs
    .map(({ scheduledAt }) => scheduledAt)
    .filter((at) => at <= record.upTo && hasTick(schedule, at));
}

/** The run of a recurring schedule stays pending if the new times have its tick too. One that waits is reported otherwise (C4). */
function withOpenWork(next: CronRecord, record: CronRecord, timing: Timing): CronRecord {
  const { run, askedAt } = record;
  const asked = isRecurring(timing) ? { ...next, askedAt } : next;
  if (run === null) return asked;
  const isStillDue =
    isRecurring(timing) &&
    !isWithdrawn(record, run) &&
    (run.isManual || hasTick(timing.schedule, run.scheduledAt));
  if (isStillDue) return { ...asked, run: { ...(next.run ?? run), isStillDue } };
  return isReleased(run) ? dropTicks(asked, { count: 1, since: run.scheduledAt }) : asked;
}

/** The end of a pause drops all earlier ticks, so those that were due before it are reported. */
export function pausedRecord(record: CronRecord, now: number, instants?: Instants): CronRecord {
  const paused = { ...record, isPaused: true };
  const noted = withDueTicks(paused, record, [instants, null], now);
  return noted === paused ? paused : { ...noted, upTo: now };
}

/** The record after its pause; undefined if it has none. */
export function resumedRecord(record: CronRecord, now: number, instants?: Instants): CronRecord | undefined {
  if (!record.isPaused) return undefined;
  const resumed = { ...record, isPaused: false, upTo: Math.max(record.upTo, now) };
  return notePausedTicks(resumed, instants && ticksBetween(instants, record.upTo, resumed.upTo));
}

/** The record of a handler's pause. */
export function pausedHandlerRecord(now: number): CronRecord {
  return {
    ...emptyRecord({ expression: '', timeZone: 'UTC', schedule: null }, now),
    isPaused: true,
    pausedAt: now,
  };
}

/**
 * Like `scheduledRecord`, for a run that makes its own successor. Its tick is still pending until it has ended (Q8). Undefined if another
 * call has cancelled or replaced the schedule meanwhile, or if the tick is over: the run must not undo that (Q2, Q4).
 */
export function renewedRecord(
  record: CronRecord | undefined,
  by: StoredRun,
  timing: Timing,
  definition: ScheduleDefinition,
  now: number,
  former?: Instants,
  after = now,
): CronRecord | undefined {
  if (record?.run?.scheduledAt !== by.scheduledAt || record.isCancelled) return undefined;
  const renewedFrom = record.run.isReplaced ? record.renewedFrom : record.definition;
  if (renewedFrom === undefined) return undefined;
  const next = scheduledRecord(
    { ...record, run: { ...record.run, owner: by.owner } },
    timing,
    definition,
    now,
    former,
    after,
  );
  const isUnchanged =
    definition.at === null && next.plan === record.plan && definition.data === renewedFrom.data;
  return isUnchanged
    ? { ...next, run: record.run }
    : { ...next, run: { ...record.run, isReplaced: true }, renewedFrom };
}

/**
 * The record after the owner of its run has begun to shut down, so that an interruption costs no attempt (C7). Undefined if it has no run
 * of this owner.
 */
export function leavingRecord(
  record: CronRecord | undefined,
  owner: string,
  stopsBy: number,
): CronRecord | undefined {
  return record?.run?.owner === owner
    ? { ...record, run: { ...lateAfter(record.run, stopsBy), leavingOwner: owner } }
    : undefined;
}

/** The record after a cancellation; null if it can be deleted at once. */
export function cancelledRecord(record: CronRecord): CronRecord | null {
  return isClaimed(record.run) ? { ...record, isCancelled: true } : null;
}

/** The record with or without the note that the method of this claim has not begun (C16). Undefined if the claim is over. */
export function withWaitNote(
  record: CronRecord,
  claim: StoredRun,
  isWaiting: boolean,
): CronRecord | undefined {
  if (record.run === null || !isClaimed(claim) || !isSameClaim(record.run, claim)) return undefined;
  const { waitingOwner: _noted, ...run } = record.run;
  return { ...record, run: isWaiting ? { ...run, waitingOwner: claim.owner } : run };
}

/**
 * Whether a call has set the only tick of the claimed record to a future time. A replacement that is due does not count, because a name
 * that is replaced faster than its lock is granted would never run.
 */
export function isRescheduledAhead(claimed: CronRecord, current: CronRecord, now: number): boolean {
  const isReplaced = current.run !== null && isWithdrawn(current, current.run);
  return typeof claimed.definition?.at === 'number' && isReplaced && dueAtOf(current) > now;
}
