/** Work succeeds if a healthy node can do it within its attempts and its threshold. A report counts only if the story has its cause. */
import type { Note, Tick } from '../story/notes.js';
import { hasEngine } from '../story/story.js';
import { isCalm, isSteady, listWorking, measureSkew, measureSlack } from './calm.js';
import type { Findings } from './finding.js';
import { overlaps, type Journal } from './journal.js';
import { groupRuns, type Run } from './runs.js';
import { groupTicks, idOf, findPauses, isClosed } from './ticks.js';

type Report = Note<'failed' | 'interrupted'>;

/** The defaults of the options. */
const ATTEMPTS = 5;
const BACKOFF_MS = 1_000;
const SKIP_MS = 1_000;
/** A handler that throws goes on up to so many attempts, unless its next tick comes first. */
const FURTHER = { attempts: 25, backoffMaxMs: 3_600_000 };
/** Free nodes take the schedules of another "within about five seconds". */
export const BEGIN_MS = 7_000;

export function* findCauselessFailures(journal: Journal): Findings {
  const { timeoutMs = Infinity } = journal.story.options;
  for (const report of journal.list('failed')) {
    if (journal.isFormer(report.pid)) continue;
    const attempts = listAttempts(journal, report).filter(
      ({ attempt, at }) => attempt === report.attempt && at <= report.at,
    );
    const own = attempts.filter(({ pid }) => pid === report.pid);
    // Another node tells of a final failure whose node was lost, and it knows only the message of the error.
    const isRelayed = own.length === 0 && !report.isRepeated && !isCalm(journal, report.dueAt, report.at);
    const runs = isRelayed ? attempts : own;
    // If the engine has lost the claim, an attempt with the same number may begin before the event.
    const candidates = journal.isForgotten(report.dueAt, report.at) ? runs : runs.slice(-1);
    const isTimeout = report.code === 'CLUSTER_CALL_TIMEOUT';
    const hasFailed = (run: Run): boolean =>
      ((isTimeout || isRelayed) && run.endedAt - run.at + measureSlack(journal) >= timeoutMs) ||
      (!isTimeout && run.result === 'threw' && run.postponedMs === undefined);
    if (runs.length === 0)
      yield { fault: 'an attempt fails although its method was not called', evidence: report };
    else if (!candidates.some(hasFailed)) {
      // An engine that loses writes may lose the lock of the method too.
      const isLockLost = report.code === 'CLUSTER_LOCK_LOST' && journal.isForgotten(report.dueAt, report.at);
      yield {
        fault: 'a healthy run counts as failed',
        evidence: report,
        excuse: isLockLost ? 'lostWrites' : undefined,
      };
    }
  }
  for (const report of journal.list('interrupted'))
    if (isCalm(journal, report.dueAt, report.at) && !isChanged(journal, report))
      yield { fault: 'a run is interrupted in a calm', evidence: report };
}

export function* findAbandonedTicks(journal: Journal): Findings {
  for (const notes of groupTicks(journal).values()) {
    const reports = notes.filter((note) => note.type === 'failed' || note.type === 'interrupted');
    const last = reports.find(({ isRepeated }) => !isRepeated);
    if (last === undefined || isChanged(journal, last)) continue;
    const runs = listAttempts(journal, last);
    if (
      runs.some(
        ({ result, abortedAt }) =>
          result === 'done' && (abortedAt === Infinity || last.type === 'interrupted'),
      )
    )
      continue;
    // A claim whose node fails before the call counts too, and so it may be known only from the number of a later attempt.
    const made = Math.max(
      reports.length,
      ...runs.map(({ attempt }) => attempt + Number(isUnseenClaim(journal, last, runs))),
    );
    const used = made - runs.filter((run) => isMoved(journal, run)).length;
    if (
      journal.story.options.guarantee !== 'atMostOnce' &&
      used < countOwedAttempts(journal, last, used) &&
      !isTooLate(journal, last, made)
    )
      yield { fault: 'a tick is given up with attempts left', evidence: { ...last, used } };
    if (isLeftOnOneNode(journal, last, runs))
      yield { fault: 'one replica uses up all attempts beside a healthy one', evidence: last };
  }
}

/** The event names a node that has died without beginning the method, so its claim came after the last run. */
function isUnseenClaim(journal: Journal, report: Report, runs: readonly Run[]): boolean {
  if (report.type !== 'interrupted') return false;
  const named = journal.list('launched').filter(({ name }) => name === report.node);
  const last = runs.at(-1);
  return (
    last !== undefined &&
    named.every(({ pid }) => pid !== last.pid) &&
    named.some(({ pid }) => journal.findExit(pid) >= last.at && journal.findExit(pid) <= report.at)
  );
}

export function* findHastyRetries(journal: Journal): Findings {
  const { backoffMs = BACKOFF_MS } = journal.story.options;
  for (const report of journal.list('failed')) {
    const next = listAttempts(journal, report).find(
      ({ attempt, at }) => attempt > report.attempt && at >= report.at,
    );
    if (next === undefined || isChanged(journal, report) || !isSteady(journal, report.dueAt, next.at))
      continue;
    if (journal.findStop(report.pid) <= next.at) continue;
    const failures =
      groupTicks(journal)
        .get(idOf(report))
        ?.filter(({ type, at }) => type === 'failed' && at <= report.at).length ?? 0;
    if (failures >= countAttempts(journal, report))
      yield { fault: 'a tick exceeds its attempts', evidence: next };
    // A request for a manual run ends the wait.
    if (next.at - report.at + measureSlack(journal) < backoffMs && report.job !== 'billing')
      yield { fault: 'a retry does not wait', evidence: next };
  }
}

export function* findCauselessMisses(journal: Journal): Findings {
  const { missed = 'once', threshold } = journal.story.options;
  const lateMs = threshold ?? (missed === 'skip' ? SKIP_MS : Infinity);
  for (const report of journal.list('missed')) {
    const { job, dueAt, at } = report;
    if (isChanged(journal, report) || isRedeclared(journal, report)) continue;
    const overdueMs = at - dueAt + measureSkew(journal, dueAt, at) + measureSlack(journal);
    // A node that repeats the report of another does not know whether a run stands in. A crash may end that run before it begins.
    const isReplaced =
      report.isReplaced ||
      [...journal.list('began'), ...journal.list('interrupted')].some(
        (run) => run.job === job && run.dueAt > dueAt && run.dueAt <= at + measureSkew(journal, at),
      );
    const isMerged =
      job !== 'timer' &&
      overdueMs >= journal.story.setup.periodMs &&
      (missed === 'skip' || (missed === 'once' && isReplaced));
    if (overdueMs < lateMs && !isMerged)
      yield { fault: 'a tick is dropped against its options', evidence: report };
    else if (job !== 'timer' && isCalm(journal, dueAt, at) && !isBusy(journal, report, at))
      yield { fault: 'a tick is missed in a calm', evidence: report };
  }
}

export function* findLateTicks(journal: Journal): Findings {
  const { guards } = journal.story.setup;
  for (const run of journal.list('began')) {
    const until = run.dueAt + BEGIN_MS + measureSlack(journal);
    if (run.attempt > 1 || run.at <= until || (run.job === 'timer' && guards.length > 0)) continue;
    // The time of a manual run comes from the clock of its caller.
    if (run.isManual && measureSkew(journal, run.dueAt, run.at) > 0) continue;
    if (isCalm(journal, run.dueAt, until) && !isBusy(journal, run, until) && !isRedeclared(journal, run))
      yield { fault: 'a tick begins late in a calm', evidence: run };
  }
}

export function* findIgnoredRequests(journal: Journal): Findings {
  const request = journal.listRequests('runNow').findLast(({ doneAt }) => doneAt < Infinity);
  if (request && !journal.list('began').some(({ job, at }) => job === 'billing' && at >= request.at))
    yield { fault: 'a manual run does not begin', evidence: request };
}

export function listAttempts(journal: Journal, { job, key, dueAt }: Tick): Run[] {
  return (
    groupRuns(journal)
      .get(`${job}/${key}`)
      ?.filter((run) => run.dueAt === dueAt) ?? []
  );
}

/** A further call has replaced or cancelled the timer. */
export function isChanged(journal: Journal, { job, key }: Tick): boolean {
  return job === 'timer' && journal.list('called').filter((call) => call.key === key).length > 1;
}

/** A deploy or an operator has changed what this job is, or whether it runs. */
export function isRedeclared(journal: Journal, { job, dueAt, at }: Tick & Note): boolean {
  const launches = journal.list('launched').filter((launch) => launch.at <= at);
  if (job === 'cleanup') return launches.some(({ methodRenames }) => methodRenames > 0);
  if (job !== 'report') return false;
  // A job stays switched off while no worker is up.
  const lastUp = launches.findLast(({ isApi, pid }) => !isApi && journal.findGreen(pid) < dueAt);
  const recent = launches.filter((launch) => launch === lastUp || journal.findExit(launch.pid) >= dueAt);
  const isPaused = overlaps(findPauses(journal), dueAt, at);
  return isPaused || recent.some(({ isDisabled }) => isDisabled) || launches.some(({ isHalved }) => isHalved);
}

/** Another run or a retry of this job was under way while the tick waited. A node may have crashed between its claim and the call. */
function isBusy(journal: Journal, { job, dueAt }: Tick, until: number): boolean {
  const from = dueAt - measureSlack(journal);
  const isDropped = (tick: Tick): boolean =>
    journal.list('missed').some((miss) => idOf(miss) === idOf(tick) && miss.at < from);
  return [...groupTicks(journal).values()].some(
    (notes) =>
      notes[0]?.job === job &&
      notes.some((note) => (note.type === 'interrupted' ? note.dueAt : note.at) < until) &&
      notes.some(
        (note) =>
          note.at + ((note.type === 'ended' && note.postponedMs) || 0) >= from ||
          ('isRepeated' in note && note.isRepeated && !isClosed(notes) && !isDropped(note)),
      ),
  );
}

/** The latest time at which a failure from before `until` has its retry. */
export function findLastRetry(journal: Journal, until: number): number {
  return journal
    .list('failed')
    .filter(({ at, isRepeated }) => at < until && isRepeated)
    .reduce((last, { at, attempt }) => Math.max(last, at + measureBackoff(journal, attempt)), 0);
}

function measureBackoff({ story }: Journal, used: number): number {
  return Math.min((story.options.backoffMs ?? BACKOFF_MS) * 2 ** (used - 1), FURTHER.backoffMaxMs);
}

function countAttempts({ story }: Journal, { type, job }: Report): number {
  const { attempts, backoffMs, guarantee } = story.options;
  const isSchedule = job === 'timer' || job === 'poll' || job === 'digest';
  const isRepeated = type === 'interrupted' || isSchedule || backoffMs !== undefined;
  const usual = type === 'failed' && isSchedule ? FURTHER.attempts : ATTEMPTS;
  return attempts ?? (isRepeated && guarantee !== 'atMostOnce' ? usual : 1);
}

/** A poll may have scheduled its next tick, and a former release has no further attempts. */
function countOwedAttempts(journal: Journal, report: Report, used: number): number {
  const { job, dueAt, at, pid } = report;
  const { attempts } = journal.story.options;
  const retryAt = at + measureBackoff(journal, used);
  const nextAt = job === 'timer' ? Infinity : dueAt + journal.story.setup.periodMs;
  const givesWay =
    retryAt + measureSkew(journal, dueAt, at) + measureSlack(journal) >= nextAt || journal.isFormer(pid);
  return Math.min(countAttempts(journal, report), attempts ?? (givesWay ? ATTEMPTS : Infinity));
}

function isTooLate(journal: Journal, { type, at, dueAt }: Report, made: number): boolean {
  const { threshold = Infinity, backoffMs = BACKOFF_MS } = journal.story.options;
  const retryAt = at + (type === 'failed' ? backoffMs * 2 ** (made - 1) : 0);
  return retryAt + measureSkew(journal, dueAt, at) + measureSlack(journal) >= dueAt + threshold;
}

/** A clean stop has ended the run, which uses up no attempt. */
function isMoved(journal: Journal, { pid, at, abortedAt, run }: Run): boolean {
  const [exit] = journal.list('exited', pid);
  const isTimeout = journal
    .list('aborted')
    .some((note) => note.run === run && note.code === 'CLUSTER_CALL_TIMEOUT');
  return (
    exit?.how === 'stop' &&
    !isTimeout &&
    abortedAt > at &&
    abortedAt >= journal.findStop(pid) &&
    abortedAt <= exit.at &&
    isSteady(journal, at, exit.at) &&
    canRecord(journal, at, exit.at)
  );
}

function canRecord(journal: Journal, from: number, to: number): boolean {
  return hasEngine(journal.story.setup) || listWorking(journal, from, to).length >= 2;
}

function isLeftOnOneNode(journal: Journal, last: Report, runs: readonly Run[]): boolean {
  const { job, pid, dueAt, at } = last;
  if (journal.story.options.runOn !== 'any' || job === 'billing' || last.type !== 'failed') return false;
  // A postponed run uses no attempt.
  const attempts = runs.filter(({ postponedMs }) => postponedMs === undefined);
  if (attempts.length < 2 || runs.some((run) => run.pid !== pid) || !journal.was('troubled', dueAt, at, pid))
    return false;
  if (
    !isSteady(journal, dueAt, at) ||
    journal.hadFormer(dueAt, at) ||
    journal.was('troubled', dueAt, at, 0) ||
    isRedeclared(journal, last)
  )
    return false;
  return listWorking(journal, dueAt, at).some(
    (other) => !other.isApi && !other.isHeld && !journal.was('troubled', dueAt, at, other.pid),
  );
}
