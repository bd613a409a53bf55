/** The history of runs has all that the application has noted since its `keptSince`, and nothing else (H2). */
import type { KeptRun, Note, Tick } from '../story/notes.js';
import { RECOVERY_MS } from './calm.js';
import type { Findings } from './finding.js';
import { groupBy, type Journal } from './journal.js';
import { listAttempts } from './outcomes.js';

/** A run reaches the history within a second of its end. The rest is for a busy machine. */
const STORED_MS = 4_000;
/** A leader must be elected and miss a writer twice before it notes a gap. */
const NOTICED_MS = 2 * RECOVERY_MS;
/** Without the index, a list with so many rows may be full. */
const LISTED_MIN = 100;

const keyOf = ({ job, key, dueAt }: Tick): string => `${job} ${key} ${dueAt}`;

export function* findWrongHistory(journal: Journal): Findings {
  const review = journal.list('reviewed').at(-1);
  if (review === undefined) return;
  yield* findMissingRuns(journal, review);
  yield* findMissingDrops(journal, review);
  yield* findInventedRuns(journal, review);
  yield* findCauselessGaps(journal, review);
}

/** Without this rule, an empty history that is kept since now would pass. */
function* findCauselessGaps(journal: Journal, review: Note<'reviewed'>): Findings {
  const { backend, isUpdate } = journal.story.setup;
  const isIndexed = backend === 'indexed';
  if (isUpdate) return;
  for (const job of ['timer', 'billing']) {
    if (!isIndexed && review.runs.filter((row) => row.job === job).length >= LISTED_MIN) continue;
    // The index stores the runs of a schedule in one step with its record, so the end of a process loses none.
    const exits = journal
      .list('exited')
      .filter(({ at }) => !isIndexed || job !== 'timer' || mayBePruned(journal, job, at));
    const causes = [
      ...journal.list('disturbed').map(({ until }) => until),
      ...[...journal.list('forgot'), ...exits].map(({ at }) => at),
      ...(exits.length > 0 ? journal.list('launched').map(({ at }) => at) : []),
    ];
    const latest = Math.max(journal.morning, ...causes.map((at) => at + NOTICED_MS)) + measureSkew(journal);
    if ((review.keptSince[`${job} done`] ?? 0) > latest)
      yield { fault: 'the history claims a gap without a cause', evidence: { job, ...review.keptSince } };
  }
}

/** A leader deletes the history of a handler that has no runs and no node, and that history then begins anew. */
function mayBePruned(journal: Journal, job: string, at: number): boolean {
  const hasWorker = journal
    .list('launched')
    .some((start) => !start.isApi && start.at <= at && journal.findExit(start.pid) > at);
  const hasRun = journal.list('began').some((run) => run.job === job && run.at <= at);
  return journal.story.setup.api === 'lacksJobs' && !hasWorker && !hasRun;
}

function* findMissingRuns(journal: Journal, review: Note<'reviewed'>): Findings {
  const kept = groupBy(review.runs, keyOf);
  const ends = new Map(journal.list('ended').map((end) => [end.run, end]));
  const aborted = new Set(journal.list('aborted').map(({ run }) => run));
  for (const run of journal.list('began')) {
    const end = ends.get(run.run);
    if ((end?.at ?? journal.findExit(run.pid)) > review.since - STORED_MS) continue;
    if (end?.postponedMs) continue;
    // A node that ends may not get to record its result.
    const isClear = end && !aborted.has(run.run) && journal.findStop(run.pid) === Infinity;
    const results = [
      ...(end?.isDone ? ['done'] : []),
      ...(isClear && end.isDone ? [] : ['failed', 'interrupted']),
      'cancelled',
    ];
    const found = kept
      .get(keyOf(run))
      ?.some(
        (row) => isAttempt(journal, row, run) && (results.includes(row.result) || sharesRow(journal, run)),
      );
    if (!found && results.every((result) => run.dueAt >= findKeptSince(journal, review, run, result)))
      yield { fault: 'the history lacks a run', evidence: run };
  }
}

function* findMissingDrops(journal: Journal, review: Note<'reviewed'>): Findings {
  const isPast = ({ at }: Note): boolean => at < review.since - STORED_MS;
  for (const miss of journal.list('missed').filter(isPast)) {
    const found = review.runs.some((row) => row.result === 'missed' && keyOf(row) === keyOf(miss));
    if (!found && miss.dueAt >= findKeptSince(journal, review, miss, 'missed'))
      yield { fault: 'the history lacks a missed tick', evidence: miss };
  }
  for (const call of journal.listRequests('cancel').filter(isPast)) {
    const found = review.runs.some((row) => row.result === 'cancelled' && row.key === call.key);
    const isCovered = call.at - measureSkew(journal) >= (review.keptSince['timer cancelled'] ?? Infinity);
    if (!found && isCovered && call.result === 'cancelled' && !journal.isFormer(call.pid))
      yield { fault: 'the history lacks a cancellation', evidence: call };
  }
}

/** A node may crash between its claim and the call of the method, so an interruption needs no run. */
function* findInventedRuns(journal: Journal, review: Note<'reviewed'>): Findings {
  const begun = groupBy(journal.list('began'), keyOf);
  const succeeded = new Set(journal.list('ended').flatMap(({ run, isDone }) => (isDone ? [run] : [])));
  const ended = review.runs.filter(({ result }) => result === 'done' || result === 'failed');
  for (const rows of groupBy(
    ended,
    (row) => `${keyOf(row)} ${row.attempt} ${row.node} ${row.result}`,
  ).values()) {
    const [row] = rows as [KeptRun];
    const runs = begun
      .get(keyOf(row))
      ?.filter((run) => isAttempt(journal, row, run) && (row.result === 'failed' || succeeded.has(run.run)));
    if ((runs?.length ?? 0) < rows.length)
      yield { fault: 'the history has a run that did not happen', evidence: row };
  }
}

/** Rows are told apart by their start. Only virtual time lets one attempt of a tick begin twice in the same millisecond of a node's clock. */
function sharesRow(journal: Journal, run: Note<'began'>): boolean {
  return listAttempts(journal, run).some(
    (other) =>
      other.run !== run.run && other.pid === run.pid && other.attempt === run.attempt && other.at === run.at,
  );
}

function isAttempt(journal: Journal, row: KeptRun, run: Note<'began'>): boolean {
  return row.attempt === run.attempt && row.node === journal.list('launched', run.pid)[0]?.name;
}

/** A run is kept under the name that its job had on its node. */
function findKeptSince(
  journal: Journal,
  { keptSince }: Note<'reviewed'>,
  { job, pid }: Note<'began' | 'missed'>,
  result: string,
): number {
  const [code] = journal.list('launched', pid);
  // The upgrade page asks to switch the history off before a rollback, which the days do not do.
  if (code?.isFormer && journal.list('launched').some(({ isFormer, at }) => !isFormer && at < code.at))
    return Infinity;
  const names: Record<string, string> = {
    report: `report${code?.renames}`,
    cleanup: `Cleanup.sweep${code?.methodRenames}`,
  };
  return (keptSince[`${names[job] ?? job} ${result}`] ?? Infinity) + measureSkew(journal);
}

/** The times of the history come from the clocks of several nodes. */
function measureSkew(journal: Journal): number {
  return journal.list('skewed').reduce((sum, { byMs }) => sum + Math.abs(byMs), 0);
}
