/** Runs keep to their options, begin only while they count, and follow each other. */
import type { Note } from '../story/notes.js';
import { hasEngine } from '../story/story.js';
import { isSteady, measureSkew, measureSlack } from './calm.js';
import type { Findings } from './finding.js';
import { groupBy, remember, type Journal } from './journal.js';
import { findEnd } from './rights.js';
import { areTwoJobs } from './ticks.js';

export type Run = Note<'began'> & {
  /** When its method or its process ended. */
  readonly endedAt: number;
  readonly abortedAt: number;
  /** The earlier of those two. */
  readonly overAt: number;
  readonly result: 'done' | 'threw' | 'open';
  readonly postponedMs: number | undefined;
};

/** A node with the index learns of a cancellation when it next looks. */
export const CANCEL_MS = 4_000;

/** Half of `shutdownTimeoutMs`. */
const GRACE_MS = 5_000;

export const listRuns = remember((journal): Run[] => {
  const ends = new Map(journal.list('ended').map((note) => [note.run, note]));
  const aborts = new Map(journal.list('aborted').map(({ run, at }) => [run, at]));
  return journal.list('began').map((note) => {
    const end = ends.get(note.run);
    const endedAt = end?.at ?? Math.min(journal.findExit(note.pid), journal.end);
    const abortedAt = note.isAborted ? note.at : (aborts.get(note.run) ?? Infinity);
    const result = end === undefined ? 'open' : end.isDone ? 'done' : 'threw';
    return {
      ...note,
      endedAt,
      abortedAt,
      overAt: Math.min(endedAt, abortedAt),
      result,
      postponedMs: end?.postponedMs,
    };
  });
});

/** The runs of each job and of each timer. */
export const groupRuns = remember((journal) => groupBy(listRuns(journal), ({ job, key }) => `${job}/${key}`));

export function* findUnboundRuns(journal: Journal): Findings {
  const { timeoutMs = Infinity } = journal.story.options;
  for (const run of listRuns(journal)) {
    const dueAt = run.at + timeoutMs + measureSlack(journal);
    if (run.overAt > dueAt && !journal.was('blocked', run.at, dueAt, run.pid))
      yield { fault: 'a run outlasts its timeout', evidence: run };
    if (run.isAborted) yield { fault: 'a method begins after its run has ended', evidence: run };
    if (run.at + measureSkew(journal, run.at) < run.dueAt && !run.isManual)
      yield { fault: `a tick of ${run.job} runs early`, evidence: run };
  }
  for (const { key, at, doneAt, result } of journal.listRequests('cancel')) {
    const toldBy = doneAt + CANCEL_MS + measureSlack(journal);
    const run = groupRuns(journal)
      .get(`timer/${key}`)
      ?.find((each) => each.at < at && each.overAt > toldBy);
    if (run && result === 'running' && isSteady(journal, run.at, toldBy) && !journal.hadFormer(at, toldBy))
      yield { fault: 'a cancelled run is not told', evidence: run };
  }
}

export function* findOverlappingRuns(journal: Journal): Findings {
  for (const runs of groupRuns(journal).values())
    for (const [index, run] of runs.entries()) {
      const before = runs[index - 1];
      if (before === undefined || areTwoJobs(journal, before, run)) continue;
      const evidence = { ...run, before: before.run };
      const isForgotten = journal.isForgotten(before.dueAt, before.at);
      if (before.overAt > run.at) {
        const isPaused = journal.isWaking(before.pid, run.at);
        yield {
          fault: `runs of ${run.job} overlap`,
          evidence,
          excuse: isPaused ? 'blockedLeader' : isForgotten ? 'lostWrites' : undefined,
        };
      } else if (before.endedAt > run.at)
        yield { fault: `runs of ${run.job} overlap`, evidence, excuse: 'ignoredSignal' };
      if (
        run.token < before.token &&
        run.dueAt === before.dueAt &&
        run.data === before.data &&
        !journal.isFormer(run.pid)
      )
        yield { fault: `the token of ${run.job} falls`, evidence };
    }
}

/** A run that a leader has claimed is aborted before the next one leads, or on an engine after its grace. The job `billing` has an election of its own. */
export function* findRunsWithoutLease(journal: Journal): Findings {
  if (journal.story.options.runOn === 'any') return;
  const graceMs = hasEngine(journal.story.setup) ? GRACE_MS : 0;
  const terms = journal.list('took').filter(({ right }) => right === 'feed');
  for (const run of listRuns(journal).filter(({ job }) => job !== 'billing')) {
    const index = terms.findLastIndex(({ at }) => at < run.at);
    const [term, next] = [terms[index], terms[index + 1]];
    if (term?.pid !== run.pid || next === undefined || run.overAt <= next.at + graceMs) continue;
    if (term.at + measureSkew(journal, term.at, run.at) < run.dueAt && run.at < findEnd(journal, term))
      yield {
        fault: 'a run outlasts the term of its leader',
        evidence: run,
        excuse: [next.at, next.at + graceMs].some((at) => journal.isWaking(run.pid, at))
          ? 'blockedLeader'
          : undefined,
      };
  }
}

export function* findCrowdedRuns(journal: Journal): Findings {
  let open: Run[] = [];
  for (const run of listRuns(journal).filter(({ job }) => job === 'timer')) {
    open = [run, ...open.filter(({ overAt }) => overAt > run.at)];
    if (open.filter(({ pid }) => pid === run.pid).length > journal.story.setup.concurrency)
      yield { fault: 'a node exceeds the concurrency', evidence: run };
    const { perKey = Infinity } = journal.story.setup;
    if (
      run.tenant &&
      open.filter(({ pid, tenant }) => pid === run.pid && tenant === run.tenant).length > perKey
    )
      yield { fault: 'a key exceeds its slots', evidence: run };
  }
}

/** An earlier run is the last one of the same job, or any that wrote before this one was due. */
export function* findUnreadWrites(journal: Journal): Findings {
  const runs = new Map(listRuns(journal).map((run) => [run.run, run]));
  const writes = journal.list('wrote').filter(({ stamp, at }) => !journal.isForgotten(stamp, at));
  for (const read of journal.list('read')) {
    const run = runs.get(read.run);
    if (run === undefined || run.isManual) continue;
    const unread = writes.find(({ stamp, at, run: id }) => {
      if (stamp <= read.stamp || at >= read.at) return false;
      const writer = runs.get(id);
      const isSameJob = writer?.job === run.job && writer.key === run.key && writer.abortedAt === Infinity;
      return isSameJob || at + measureSkew(journal, at, read.at) < run.dueAt;
    });
    if (unread)
      yield { fault: 'a run lacks the write of an earlier run', evidence: { ...run, writer: unread.run } };
  }
}
