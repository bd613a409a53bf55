/** Each owed tick runs or is reported, and it runs again only after a reported failure or interruption. */
import type { Note, Tick } from '../story/notes.js';
import { SERIES, type Series } from '../story/story.js';
import type { Excuse, Findings } from './finding.js';
import { groupBy, type Journal } from './journal.js';

type TickNote = Note<'began' | 'ended' | 'failed' | 'interrupted'>;

/** In an event, this count stands for any greater one. */
const MISSED_MAX = 100;

export const idOf = ({ job, key, dueAt }: Tick): string => `${job}/${key}@${dueAt}`;

export function groupTicks(journal: Journal): Map<string, TickNote[]> {
  return groupBy(
    (['began', 'ended', 'failed', 'interrupted'] as const).flatMap((type) => journal.list(type)),
    idOf,
  );
}

/** The tick has succeeded, or the application was told that it will not. */
export function isClosed(notes: readonly TickNote[] = []): boolean {
  return notes.some((note) =>
    note.type === 'ended' ? note.isDone : note.type !== 'began' && !note.isRepeated,
  );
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
        // The ticks of one report need not follow each other, because a pause or the tick that runs for them may lie between them.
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
        const steps = isSplit ? count : count - 1;
        return dueAt <= due && due <= at && (count >= MISSED_MAX || due <= dueAt + steps * stepMs + pausedMs);
      });
    for (
      let dueAt = Math.ceil(journal.morning / periodMs) * periodMs;
      dueAt <= journal.evening + periodMs;
      dueAt += periodMs
    ) {
      const tick = { job, key: '', dueAt };
      const notes = ticks.get(idOf(tick));
      if (isClosed(notes) || isReported(dueAt)) continue;
      if (dueAt % (2 * periodMs) !== 0 && isWithin(halved, dueAt)) continue;
      yield {
        fault: `a tick of ${job} ${notes ? 'is left unfinished' : 'vanishes'}`,
        evidence: tick,
        excuse: excuseLoss(journal, job, dueAt),
      };
    }
  }
}

export function* findWrongRuns(journal: Journal): Findings {
  for (const notes of groupTicks(journal).values()) {
    const runs = notes.filter((note) => note.type === 'began');
    const reports = notes.filter((note) => note.type === 'failed' || note.type === 'interrupted');
    const [first, last] = [runs[0], runs.at(-1)];
    if (first === undefined || last === undefined) continue;
    if (first.at < first.dueAt) yield { fault: `a tick of ${first.job} runs early`, evidence: first };
    const repeats = journal.story.options.guarantee === 'atMostOnce' ? 0 : reports.length;
    // Two calls may give a timer the same time, and the second may arrive after its run has begun. The data names the call.
    const owed = first.job === 'timer' ? new Set(runs.map(({ data }) => data)).size : 1;
    if (runs.length > owed + repeats) yield { fault: `a tick of ${last.job} runs twice`, evidence: last };
  }
}

export function* findOverlappingRuns(journal: Journal): Findings {
  const ticks = groupTicks(journal);
  const givenUpMs = (journal.story.options.timeoutMs ?? Infinity) + 1_000;
  for (const runs of groupBy(journal.list('began'), ({ job, key }) => `${job}/${key}`).values())
    for (const [index, run] of runs.entries()) {
      const before = runs[index - 1];
      if (before === undefined) continue;
      const isOver = ticks
        .get(idOf(before))
        ?.some((note) =>
          note.type === 'ended' ? note.run === before.run && note.at <= run.at : note.type !== 'began',
        );
      const excuse = journal.was('blocked', before.at, run.at, run.pid) ? 'blockedLeader' : undefined;
      // Nothing reports the interruption or the timeout of a run that the application has cancelled.
      const isGivenUp = (): boolean =>
        (journal.was('disturbed', before.at, run.at) || run.at - before.at >= givenUpMs) &&
        journal
          .listRequests('cancel')
          .some(({ key, at, doneAt }) => key === run.key && doneAt >= before.at && at <= run.at);
      if (!isOver && journal.findExit(before.pid) > run.at)
        yield {
          fault: `runs of ${run.job} overlap`,
          evidence: run,
          excuse: isGivenUp() ? 'cancelledRun' : excuse,
        };
      if (run.dueAt === before.dueAt && run.token < before.token)
        yield { fault: `the token of ${run.job} falls`, evidence: run, excuse };
    }
}

export function* findPausedRuns(journal: Journal): Findings {
  const resumes = journal.listRequests('resume');
  for (const { doneAt } of journal.listRequests('pause')) {
    const until = resumes.find((resume) => resume.doneAt > doneAt)?.at ?? Infinity;
    const run = journal
      .list('began')
      .find(({ job, dueAt }) => job === 'report' && dueAt > doneAt && dueAt < until);
    if (run) yield { fault: 'a paused job runs', evidence: run };
  }
}

type Span = readonly [from: number, to: number];

function isWithin(spans: readonly Span[], time: number): boolean {
  return spans.some(([from, to]) => from <= time && time <= to);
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
        journal.list('began').find((run) => run.job === 'report' && run.dueAt > exit)?.at ?? Infinity,
      ];
    });
}

/** A renamed method is a new job unless it has run beside the old one. The span lasts from the last run of that to its own first. */
function findNewJobs(journal: Journal): Span[] {
  const workers = journal.list('launched').filter(({ isApi }) => !isApi);
  const runs = journal.list('began').filter(({ job }) => job === 'cleanup');
  return workers.flatMap(({ methodRenames, at, pid }, index): Span[] => {
    if (methodRenames === (workers[index - 1]?.methodRenames ?? 0)) return [];
    const greenAt = journal.list('status', pid).find(({ state }) => state === 'green')?.at ?? Infinity;
    const lastExit = Math.max(...workers.slice(0, index).map((old) => journal.findExit(old.pid)));
    // No record of the rename can be written in an outage that lasts for the whole deploy.
    const isUnrecorded = journal
      .list('disturbed', 0)
      .some((outage) => outage.at <= at && outage.until >= lastExit);
    if (lastExit > greenAt && !isUnrecorded) return [];
    return [
      [runs.findLast((run) => run.pid < pid)?.dueAt ?? at, runs.find((run) => run.pid >= pid)?.at ?? at],
    ];
  });
}

function findLastStep(journal: Journal): number {
  return (journal.list('began').findLast(({ job }) => job === 'report')?.dueAt ?? 0) - 1;
}

function excuseLoss(journal: Journal, job: Series, dueAt: number): Excuse | undefined {
  if (job === 'cleanup') return isWithin(findNewJobs(journal), dueAt) ? 'newJob' : undefined;
  if (job !== 'report') return undefined;
  if (journal.survivors.some(({ isDisabled }) => isDisabled) && dueAt > findLastStep(journal))
    return 'disabled';
  return isWithin(findPauses(journal), dueAt) ? 'paused' : undefined;
}

function findPauses(journal: Journal): Span[] {
  const resumes = journal.listRequests('resume').filter(({ doneAt }) => doneAt < Infinity);
  return journal
    .listRequests('pause')
    .map(({ at }): Span => [at, resumes.find((resume) => resume.at > at)?.doneAt ?? Infinity]);
}
