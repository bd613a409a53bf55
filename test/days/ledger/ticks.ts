/** Each owed tick runs or is reported, and it runs again only after a reported failure or interruption. */
import type { Note, Tick } from '../story/notes.js';
import { SERIES, type Series } from '../story/story.js';
import { isSteady, measureSkew } from './calm.js';
import type { Excuse, Findings } from './finding.js';
import { groupBy, overlaps, remember, type Journal, type Span } from './journal.js';

type TickNote = Note<'began' | 'ended' | 'failed' | 'interrupted'>;

/** In an event, this count stands for any greater one. */
const MISSED_MAX = 100;
/** The cluster notices within this time that the last node with a job is gone. */
const SWITCH_MS = 20_000;
/** The event of a failure waits at most so long for the write of the result. */
const EVENT_MS = 1_000;

export const idOf = ({ job, key, dueAt }: Tick): string => `${job}/${key}@${dueAt}`;

export const groupTicks = remember((journal): Map<string, TickNote[]> =>
  groupBy(
    (['began', 'ended', 'failed', 'interrupted'] as const).flatMap((type) => journal.list(type)),
    idOf,
  ),
);

/** The tick has succeeded, or the application was told that it will not. */
export function isClosed(notes: readonly TickNote[] = []): boolean {
  return notes.some((note) =>
    note.type === 'ended' ? note.isDone : note.type !== 'began' && !note.isRepeated,
  );
}

/** A node that dies just after a run may have stored its retry, and yet have sent no event. */
function diesBeforeEvent(journal: Journal, pid: number, endedAt: number): boolean {
  return journal.list('exited', pid).some(({ how, at }) => how !== 'stop' && at <= endedAt + EVENT_MS);
}

export function* findLostTicks(journal: Journal): Findings {
  const {
    recipes,
    setup: { periodMs },
  } = journal.story;
  const ticks = groupTicks(journal);
  for (const job of SERIES.filter((each) => recipes.includes(each))) {
    const halved = job === 'report' ? findSpans(journal, ({ isHalved }) => isHalved) : [];
    const pauses = job === 'report' ? findPauses(journal) : [];
    const reports = journal.list('missed').filter((note) => note.job === job);
    const isReported = (due: number): boolean =>
      reports.some(({ dueAt, count, at }) => {
        const stepMs = halved.some(([from, to]) => from <= at && dueAt <= to) ? 2 * periodMs : periodMs;
        // The ticks of one report need not follow each other, because a pause, another report or the tick that runs for them may lie between them.
        const pausedMs = pauses.reduce(
          (sum, [from, to]) => sum + (from <= due && to >= dueAt ? to - from + stepMs : 0),
          0,
        );
        const isSplit = journal
          .list('began')
          .some(
            (run) =>
              run.job === job && run.dueAt > dueAt && run.dueAt < due && run.dueAt < dueAt + count * stepMs,
          );
        const between = reports.filter(
          (other) => other.dueAt > dueAt && other.dueAt < Math.min(due, dueAt + count * stepMs),
        );
        const steps = between.reduce((sum, other) => sum + other.count, isSplit ? count : count - 1);
        return (
          dueAt <= due &&
          due <= at + measureSkew(journal, at) &&
          (count >= MISSED_MAX || due <= dueAt + steps * stepMs + pausedMs)
        );
      });
    for (
      let dueAt = Math.ceil(journal.morning / periodMs) * periodMs;
      dueAt <= journal.evening + periodMs;
      dueAt += periodMs
    ) {
      const tick = { job, key: '', dueAt };
      const notes = ticks.get(idOf(tick));
      if (isClosed(notes) || isReported(dueAt)) continue;
      if (dueAt % (2 * periodMs) !== 0 && overlaps(halved, dueAt)) continue;
      yield {
        fault: `a tick of ${job} ${notes ? 'is left unfinished' : 'vanishes'}`,
        evidence: tick,
        excuse: excuseLoss(journal, job, dueAt),
      };
    }
  }
}

export function* findRepeatedTicks(journal: Journal): Findings {
  for (const [first, last] of listRepetitions(journal)) {
    const hasTwin = journal
      .list('began')
      .some((run) => idOf(run) === idOf(first) && areTwoJobs(journal, first, run));
    const isForgotten = journal.isForgotten(Math.min(first.dueAt, first.at), last.at);
    yield {
      fault: `a tick of ${last.job} runs twice`,
      evidence: last,
      excuse: isForgotten ? 'lostWrites' : hasTwin ? 'newJob' : undefined,
    };
  }
}

/** The first and the last run of each tick that has run more often than the events have announced. */
export function* listRepetitions(journal: Journal): Iterable<[Note<'began'>, Note<'began'>]> {
  for (const notes of groupTicks(journal).values()) {
    const runs = notes.filter((note) => note.type === 'began');
    const [first, last] = [runs[0], runs.at(-1)];
    if (first === undefined || last === undefined || first === last) continue;
    const isUnreported = ({ isDone, pid, at }: Note<'ended'>): boolean =>
      !isDone &&
      diesBeforeEvent(journal, pid, at) &&
      !notes.some(
        (note) =>
          note.at >= at && (note.type === 'interrupted' || (note.type === 'failed' && note.pid === pid)),
      );
    const announced = notes.filter((note) =>
      note.type === 'ended'
        ? (note.postponedMs ?? isUnreported(note))
        : 'isRepeated' in note && note.isRepeated,
    ).length;
    const repeats = journal.story.options.guarantee === 'atMostOnce' ? 0 : announced;
    // Two calls may give a timer the same time, and the second may arrive after its run has begun. The data names the call.
    const asked = new Set(runs.map(({ data, isManual }) => data ?? isManual)).size;
    // Without latency, several manual runs fit into the millisecond of their calls.
    const calls = journal.list('called').filter(({ verb, at }) => verb === 'runNow' && at === first.dueAt);
    const manual = Math.min(calls.length, runs.filter(({ isManual }) => isManual).length);
    // The poll schedules itself by the true time. If all clocks are a period ahead, it runs at once, and asks for the same time again.
    const requests = first.job === 'poll' ? journal.list('askedAgain') : [];
    const askedAgain = requests.filter(({ dueAt }) => dueAt === first.dueAt).length;
    if (runs.length > asked + askedAgain + Math.max(0, manual - 1) + repeats) yield [first, last];
  }
}

/** The cluster has had a steady time in which all workers had the job disabled. A job that is disabled a second time keeps its ticks. */
export function* findDisabledRuns(journal: Journal): Findings {
  const workers = journal.list('launched').filter(({ isApi }) => !isApi);
  const first = workers.find(({ isDisabled }) => isDisabled);
  if (first === undefined || journal.story.setup.isUpdate) return;
  const enabled = workers.filter(({ isDisabled }) => !isDisabled);
  const since = Math.max(
    journal.findGreen(first.pid),
    ...enabled.filter(({ at }) => at < first.at).map(({ pid }) => journal.findExit(pid)),
  );
  const until = Math.min(
    enabled.find(({ at }) => at > first.at)?.at ?? Infinity,
    journal.findStop(first.pid),
  );
  const run = journal
    .list('began')
    .find(
      ({ job, dueAt }) =>
        job === 'report' && dueAt > since + SWITCH_MS && dueAt < until && isSteady(journal, dueAt, dueAt),
    );
  if (run) yield { fault: 'a tick of a disabled job runs later', evidence: run };
}

export function* findPausedRuns(journal: Journal): Findings {
  const resumes = journal.listRequests('resume');
  for (const { doneAt } of journal.listRequests('pause')) {
    const until = resumes.find((resume) => resume.doneAt > doneAt)?.at ?? Infinity;
    const run = journal
      .list('began')
      .find(
        ({ job, dueAt }) =>
          job === 'report' &&
          dueAt > doneAt + measureSkew(journal, doneAt) &&
          dueAt < until - measureSkew(journal, until),
      );
    if (run) yield { fault: 'a paused job runs', evidence: run };
  }
}

/** Code is in force from the start of a process that has it, until the job runs without that process. */
function findSpans(journal: Journal, hasCode: (launch: Note<'launched'>) => boolean): Span[] {
  return journal
    .list('launched')
    .filter((launch) => !launch.isApi && hasCode(launch))
    .map(({ at, pid }) => {
      const exit = journal.findExit(pid);
      return [
        at,
        journal.list('began').find((run) => run.job === 'report' && Math.min(run.dueAt, run.at) > exit)?.at ??
          Infinity,
      ];
    });
}

/** A renamed method is a new job unless it has run beside the old one. The span lasts from the last run of that to its own first. */
function findNewJobs(journal: Journal): Span[] {
  const workers = journal.list('launched').filter(({ isApi }) => !isApi);
  const runs = journal.list('began').filter(({ job }) => job === 'cleanup');
  return workers.flatMap(({ methodRenames, at, pid }, index): Span[] => {
    if (methodRenames === (workers[index - 1]?.methodRenames ?? 0)) return [];
    const greenAt = journal.findGreen(pid);
    // No rename can be recorded while the storage or one of the two nodes is away.
    const wasApart = (old: number): boolean =>
      journal
        .list('disturbed')
        .filter(
          (fault) => ['outage', 'cut', 'block'].includes(fault.how) && [0, old, pid].includes(fault.pid),
        )
        .some((fault) => fault.at <= greenAt && fault.until >= journal.findStop(old));
    if (workers.slice(0, index).some((old) => journal.findExit(old.pid) > greenAt && !wasApart(old.pid)))
      return [];
    return [
      [runs.findLast((run) => run.pid < pid)?.dueAt ?? at, runs.find((run) => run.pid >= pid)?.at ?? at],
    ];
  });
}

/**
 * The runs are of two names of a method, which the cluster takes for two jobs. Their nodes did not meet when the later name came up, or
 * the older job has come back after a crash or a fault (C11).
 */
export function areTwoJobs(journal: Journal, ...runs: readonly Note<'began'>[]): boolean {
  const workers = journal.list('launched').filter(({ isApi }) => !isApi);
  const [old, renamed] = workers.filter(({ pid }) =>
    runs.some((run) => run.job === 'cleanup' && run.pid === pid),
  );
  const first = workers.find(({ methodRenames }) => methodRenames === renamed?.methodRenames);
  if (!old || !first || old.methodRenames === first.methodRenames) return false;
  const oldRunAt = runs.find(({ pid }) => pid === old.pid)?.at ?? 0;
  const haveMet = workers.some(
    ({ pid, methodRenames }) => methodRenames === old.methodRenames && journal.findExit(pid) > first.at,
  );
  // A process that replaces a crashed one may wait for its name, so it is back only when it is green.
  const hasComeBack =
    journal.findGreen(old.pid) > first.at ||
    journal.listDisturbances(first.at, oldRunAt).some(({ pid, how }) => pid === old.pid || how === 'outage');
  return (
    !haveMet ||
    hasComeBack ||
    journal
      .listDisturbances(first.at, journal.list('opened', first.pid)[0]?.at ?? first.at)
      .some(({ pid }) => pid === old.pid || pid === first.pid)
  );
}

/** An engine that loses all its data makes each job a new one. The span lasts from the last run before that to the first of the new job. */
function findWipes(journal: Journal, job: Series): Span[] {
  const runs = journal.list('ended').filter((run) => run.job === job && run.isDone);
  return journal
    .list('forgot')
    .filter(({ since }) => since === 0)
    .map(({ at }): Span => [
      runs.findLast((run) => run.at < at)?.dueAt ?? at,
      runs.find((run) => run.dueAt > at)?.dueAt ?? at,
    ]);
}

function excuseLoss(journal: Journal, job: Series, dueAt: number): Excuse | undefined {
  if (overlaps(findWipes(journal, job), dueAt)) return 'lostWrites';
  if (job === 'cleanup') return overlaps(findNewJobs(journal), dueAt) ? 'newJob' : undefined;
  if (job !== 'report') return undefined;
  return overlaps(findPauses(journal), dueAt) ? 'paused' : undefined;
}

export function findPauses(journal: Journal): Span[] {
  const resumes = journal.listRequests('resume').filter(({ doneAt }) => doneAt < Infinity);
  return journal
    .listRequests('pause')
    .map(({ at }): Span => [at, resumes.find((resume) => resume.at > at)?.doneAt ?? Infinity])
    .map(([from, to]) => [from - measureSkew(journal, from), to + measureSkew(journal, to)]);
}
