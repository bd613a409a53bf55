/** A schedule that was acknowledged runs with its data, unless a later call has changed or cancelled it. */
import { isSteady, measureSkew, measureSlack } from './calm.js';
import type { Findings } from './finding.js';
import { groupBy, type Journal } from './journal.js';
import { CANCEL_MS } from './runs.js';
import { groupTicks, idOf, isClosed } from './ticks.js';

export function* findLostTimers(journal: Journal): Findings {
  const ticks = groupTicks(journal);
  const missed = new Set(journal.list('missed').map(idOf));
  for (const [key, calls] of groupBy(journal.listRequests('schedule', 'cancel'), (call) => call.key)) {
    const last = calls.findLast(({ verb, doneAt }) => verb === 'schedule' && doneAt < Infinity);
    if (last === undefined) continue;
    // Any of these may have been the last to take effect.
    const rivals = calls.filter(({ doneAt, result }) => doneAt >= last.at && result !== 'absent');
    const isMet = rivals.some(({ verb, dueAt }) => {
      const id = idOf({ job: 'timer', key, dueAt });
      return verb === 'cancel' || isClosed(ticks.get(id)) || missed.has(id);
    });
    if (!isMet) yield { fault: 'a timer is lost', evidence: last };
  }
}

export function* findWrongTimers(journal: Journal): Findings {
  const byKey = groupBy(journal.listRequests('schedule', 'cancel'), ({ key }) => key);
  for (const run of journal.list('began').filter(({ job }) => job === 'timer')) {
    const calls = byKey.get(run.key) ?? [];
    const origin = calls.find(({ id, dueAt }) => id === run.data && dueAt === run.dueAt);
    if (origin === undefined) yield { fault: 'a timer has the wrong data', evidence: run };
    else if (
      calls.some(
        ({ at, doneAt, result }) =>
          at > origin.doneAt &&
          doneAt < (result === 'cancelled' ? run.at : run.dueAt - measureSkew(journal, doneAt)),
      )
    )
      yield {
        fault: 'a timer runs after it was cancelled or changed',
        evidence: run,
        excuse: journal.isForgotten(run.dueAt, run.at) ? 'lostWrites' : undefined,
      };
  }
}

/** A run that still waits for its decorators does not begin after its timer has moved into the future. */
export function* findOvertakenTimers(journal: Journal): Findings {
  const byKey = groupBy(journal.listRequests('schedule'), ({ key }) => key);
  for (const run of journal.list('began')) {
    const calls = byKey.get(run.key) ?? [];
    const [origin, move] = [calls.find(({ id }) => id === run.data), calls.findLast(({ at }) => at < run.at)];
    if (!origin || !move || move.at <= origin.doneAt || move.dueAt <= run.at) continue;
    const isKnown = move.doneAt + CANCEL_MS + measureSlack(journal) < run.at;
    if (isKnown && isSteady(journal, move.at, run.at) && !journal.hadFormer(move.at, run.at))
      yield { fault: 'a waiting run begins after its timer has moved', evidence: run };
  }
}

/** A handler that schedules itself goes on until a tick of it is reported as given up. */
export function* findEndedPoll(journal: Journal): Findings {
  if (!journal.story.recipes.includes('poll')) return;
  const last = journal.list('began').findLast(({ job }) => job === 'poll') ?? { at: 0, dueAt: 0 };
  const ends = [
    ...journal.list('missed'),
    ...[...journal.list('failed'), ...journal.list('interrupted')].filter(({ isRepeated }) => !isRepeated),
  ];
  // A run schedules the next one as its last step.
  const isForgotten = journal
    .list('ended')
    .some(({ job, at, isDone }) => job === 'poll' && isDone && at >= last.at && journal.isForgotten(at, at));
  if (last.at < journal.evening && !ends.some(({ job, dueAt }) => job === 'poll' && dueAt >= last.dueAt))
    yield { fault: 'the poll has ended', evidence: last, excuse: isForgotten ? 'lostWrites' : undefined };
}
