/** Rate limits and permits hold, for calls and for the handlers that they decorate. */
import type { Note } from '../story/notes.js';
import { PERMITS, RATE } from '../story/story.js';
import { isSteady, measureSkew, measureSlack } from './calm.js';
import type { Findings } from './finding.js';
import type { Journal } from './journal.js';
import { listRuns, type Run } from './runs.js';

/** The most calls that are compared at once. */
const WINDOW = 20;

export function* findExceededRates(journal: Journal): Findings {
  const quotes = journal.listRequests('quote', 'tryQuote').filter(({ result }) => result === true);
  yield* findBursts(
    journal,
    quotes.map((call) => ({ ...call, at: call.doneAt, since: call.at })),
  );
  if (journal.story.setup.guards.includes('rate'))
    yield* findBursts(
      journal,
      listRuns(journal)
        .filter(({ job }) => job === 'timer')
        .map((run) => ({ ...run, since: run.dueAt })),
    );
  for (const call of journal.listRequests('backOff'))
    if (
      Number(call.result) > measureSlack(journal) &&
      isSteady(journal, call.at, call.doneAt) &&
      journal.list('exited').length === 0
    )
      yield { fault: 'a call passes a paused rate limit', evidence: call };
}

/** A decorator does not tell its method that the lock is lost, so only runs without a fault are compared. */
export function* findUnguardedRuns(journal: Journal): Findings {
  const { guards } = journal.story.setup;
  let open: Run[] = [];
  for (const run of listRuns(journal).filter(({ job }) => job === 'timer')) {
    open = open.filter(
      ({ at, overAt, pid }) =>
        Math.min(overAt, journal.findStop(pid)) > run.at && isSteady(journal, at, run.at),
    );
    if (guards.includes('permits') && open.length >= PERMITS)
      yield { fault: 'runs exceed their permits', evidence: run };
    if (guards.includes('lock') && open.some(({ data }) => Number(data) % 3 === Number(run.data) % 3))
      yield { fault: 'two runs have one lock', evidence: run };
    open.push(run);
  }
}

/** A fault can hold up a call that has passed the limit, which may then have happened at any time `since` it began to wait. */
function* findBursts(journal: Journal, calls: readonly (Note & { readonly since: number })[]): Findings {
  const sorted = calls.toSorted((one, other) => one.at - other.at);
  for (const [index, first] of sorted.entries()) {
    let from = first.at;
    for (const [before, call] of sorted.slice(index, index + WINDOW).entries()) {
      // The limiter accepts an answer that comes up to one interval late, as after a change of the leader. Another may overtake it.
      from = Math.min(from, Math.max(call.since, call.at - RATE.intervalMs));
      if (journal.was('disturbed', call.since, call.at)) from = Math.min(from, call.since);
      const ms = call.at - from + 2 * measureSkew(journal, from, call.at) + measureSlack(journal);
      if (before + 1 > RATE.burst + (ms * RATE.limit) / RATE.intervalMs)
        yield {
          fault: 'a rate limit is exceeded',
          evidence: { ...call, from },
          excuse: journal.isForgotten(from, call.at) ? 'lostWrites' : undefined,
        };
    }
  }
}
