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

/** A former release does not tell a run that its lock is lost, so its runs are compared only without a fault. */
export function* findUnguardedRuns(journal: Journal): Findings {
  const { guards } = journal.story.setup;
  let open: Run[] = [];
  for (const run of listRuns(journal).filter(({ job }) => job === 'timer')) {
    open = open.filter(
      ({ at, overAt, pid }) =>
        overAt > run.at &&
        (!journal.isFormer(pid) || (journal.findStop(pid) > run.at && isSteady(journal, at, run.at))),
    );
    const rivals = open.filter(({ data }) => Number(data) % 3 === Number(run.data) % 3);
    for (const [guard, fault, holders, max] of [
      ['permits', 'runs exceed their permits', open, PERMITS],
      ['lock', 'two runs have one lock', rivals, 1],
    ] as const) {
      const awake = holders.filter(({ pid }) => !journal.isWaking(pid, run.at));
      if (guards.includes(guard) && holders.length >= max)
        yield { fault, evidence: run, excuse: awake.length < max ? 'blockedHolder' : undefined };
    }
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
