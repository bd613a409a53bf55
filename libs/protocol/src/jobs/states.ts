/**
 * The states of a record and of its run. They are not stored, but follow from the fields. `decide.ts` has the transitions of a record that
 * this node does not run, and `run-end.ts` those at the end of a run. The application's calls (`schedule-changes.ts`) work in any state:
 *
 *   run()              sets `askedAt`
 *   pause(), resume()  set and clear `isPaused`
 *   cancel()           deletes the record. If it is `claimed`, it sets `isCancelled`, and the end of the run deletes it
 *   schedule()         replaces the times and the data. A claimed run goes on with `isReplaced`
 */
import { hashText } from '../hash.js';
import type { Instants } from './cron-instants.js';
import type { CronRecord, StoredRun, JobPlan, ScheduleDefinition } from './cron-record.js';

/** A run that a node has claimed. */
export type ClaimedRun = StoredRun & { readonly owner: string };

/** The state of a job or a schedule. The first one that fits applies. Users see a `CronState` instead, which also depends on nodes and past runs. */
export type RecordState =
  /** A node has claimed a run. That node may be down by now. */
  | { readonly type: 'claimed'; readonly run: ClaimedRun }
  /** A tick is still open, and no node has its run. `RunState` says why. */
  | { readonly type: 'released'; readonly run: StoredRun }
  /** A manual run waits for its claim. */
  | { readonly type: 'requested'; readonly askedAt: number }
  /** The record or its handler is paused. */
  | { readonly type: 'onHold' }
  /** The only or last tick of a schedule has failed for good. */
  | { readonly type: 'givenUp' }
  /** The record waits for its next tick. */
  | { readonly type: 'awaitingTick' };

/** The state of the run in a record. The first one that fits applies. */
export type RunState =
  /** A node has claimed it. */
  | 'claimed'
  /** A lock, a limit or the method itself has put it off, which used no attempt. */
  | 'postponed'
  /** It waits for `retryAt` after a throw. So does a run whose node has stopped before the method began. */
  | 'backingOff'
  /** No attempt has begun. Its node has given the claim back, or a change of the times has kept its tick. */
  | 'unbegun'
  /** An attempt was aborted, and its node has recorded that. */
  | 'interrupted';

/** `isHeld`: the handler of the record is paused. */
export function recordStateOf(record: CronRecord, isHeld?: boolean): RecordState {
  const { run, askedAt } = record;
  if (run !== null)
    return isReleased(run) ? { type: 'released', run } : { type: 'claimed', run: run as ClaimedRun };
  if (askedAt !== null) return { type: 'requested', askedAt };
  if (isOnHold(record, isHeld)) return { type: 'onHold' };
  return { type: givenUpAt(record) === undefined ? 'awaitingTick' : 'givenUp' };
}

/** Only a `claimed` run belongs to a `claimed` record. The others belong to one that is `released`. */
export function runStateOf(run: StoredRun): RunState {
  if (!isReleased(run)) return 'claimed';
  if (wasPostponed(run)) return 'postponed';
  if (hasDelay(run)) return 'backingOff';
  return hasBegun(run) ? 'interrupted' : 'unbegun';
}

/** Whether there is a run, and a node has it. */
export function isClaimed<Run extends Pick<StoredRun, 'owner'>>(
  run: Run | null | undefined,
): run is Run & { readonly owner: string } {
  return Boolean(run?.owner);
}

/** Whether there is a run, and no node has it. */
export function isReleased(run: StoredRun | null | undefined): boolean {
  return run?.owner === null;
}

/** Whether the run has used an attempt. A claim counts as one until it is given back. */
export function hasBegun({ attempt = 0 }: Partial<StoredRun>): boolean {
  return attempt > 0;
}

/** Whether this claim is the first attempt of its tick. */
export function isFirstAttempt({ attempt }: StoredRun): boolean {
  return attempt === 1;
}

/** Whether the next attempt has a time, after a throw or a postponement. A claim removes that time. */
export function hasDelay<Run extends Partial<StoredRun>>(
  run: Run | null | undefined,
): run is Run & { readonly retryAt: number } {
  return run?.retryAt !== undefined;
}

/** Whether this attempt was put off before. Unlike its delay, that outlasts the next claim. */
export function wasPostponed({ postponedAt }: Partial<StoredRun>): boolean {
  return postponedAt !== undefined;
}

/** Whether the record waits for the time of an attempt that is not the first. */
export function awaitsRetry({ run, askedAt }: CronRecord): boolean {
  return hasDelay(run) && hasBegun(run) && askedAt === null;
}

/** Whether the last delay of this run is one that its method has asked for. */
export function hasOwnDelay(run: StoredRun): boolean {
  return hasDelay(run) && run.retryAt === run.postponedTo;
}

/** Whether a schedule for one time has a run ahead, whatever its past runs were. */
export function awaitsOnlyTick({ definition, askedAt, nextAt }: CronRecord): boolean {
  return typeof definition?.at === 'number' && (askedAt !== null || typeof nextAt === 'number');
}

/** Whether this is a manual run whose method was never called. */
export function isUnbegunRequest(run: StoredRun): boolean {
  return run.isManual && !hasBegun(run) && run.postponedTo === undefined;
}

/** Whether this claim repeats an attempt whose node may still work on it. */
export function isTakenOver(run: ClaimedRun, { history }: CronRecord): boolean {
  return run.attempt > 1 && history?.[0]?.result === 'interrupted';
}

/** Whether the owner of this run has begun to shut down. */
export function isLeaving({ owner, leavingOwner }: StoredRun): boolean {
  return owner === leavingOwner;
}

/** Whether the method of this run cannot have begun. The note names its owner, because a stored claim may have the note of an earlier one. */
export function hasWaitNote({ owner, waitingOwner }: StoredRun): boolean {
  return owner === waitingOwner;
}

/** The run as a copy of its record has it, where its owner records no end. A method that may have begun is no longer postponed. */
export function withoutOwner(run: StoredRun): StoredRun {
  const { postponedAt: _since, postponedTo: _until, ...begun } = run;
  return { ...(isClaimed(run) && !hasWaitNote(run) ? begun : run), owner: null };
}

/** Another call has replaced the schedule of this run by one that lacks its tick. */
export function isWithdrawn(record: CronRecord, run: StoredRun): boolean {
  return Boolean(run.isReplaced && !record.renewedFrom && !run.isStillDue);
}

/** Whether both are the same attempt of the same node. */
export function isSameClaim(one: StoredRun | null | undefined, other: StoredRun): boolean {
  return one?.owner === other.owner && one.attempt === other.attempt && one.startedAt === other.startedAt;
}

/** Like `isSameClaim`, but compares the ticks instead of the times of the claims. */
export function isSameAttempt(one: StoredRun | null, other: StoredRun): one is StoredRun {
  return one?.scheduledAt === other.scheduledAt && one.attempt === other.attempt && one.owner === other.owner;
}

/** Whether the record or its handler is paused. */
export function isOnHold(record: CronRecord, isHeld = false): boolean {
  return record.isPaused || isHeld;
}

/** Whether the plan is that of a job, or of a schedule with `cron` or `every`. Otherwise it has one tick. */
export function isRecurring<Plan extends Pick<JobPlan, 'schedule'>>(
  plan: Plan,
): plan is Plan & { readonly schedule: Instants } {
  return plan.schedule !== null;
}

/** When the only or last tick of this schedule failed for good. Undefined if a run may follow, or if a pause keeps the schedule. */
export function givenUpAt(record: CronRecord): number | undefined {
  const { definition, run, askedAt, nextAt, isPaused, last } = record;
  const isOver = definition !== undefined && run === null && askedAt === null && nextAt === null;
  const hasSucceeded = definition?.at === null && last?.result === 'done';
  return isOver && !isPaused && !hasSucceeded ? last?.endedAt : undefined;
}

/** The schedule whose data the current run receives. */
export function definitionOfRun(record: CronRecord): ScheduleDefinition | undefined {
  return record.run?.isReplaced && record.renewedFrom ? record.renewedFrom : record.definition;
}

/** Shows whether a schedule still has the data of a run. Its id would not, because applications repeat their schedules at each start. */
export function hashData(record: CronRecord): number {
  return hashText(definitionOfRun(record)?.data ?? '');
}
