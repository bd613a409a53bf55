/** Keys take turns (Q15), and a postponed tick waits for its time and keeps its attempt. */
import { isCalm, isSteady, measureSlack } from './calm.js';
import type { Findings } from './finding.js';
import type { Journal } from './journal.js';
import { BEGIN_MS, isChanged, listAttempts } from './outcomes.js';
import { listRuns } from './runs.js';

/** Runs that wait for their decorators take slots without a note, so days with those cannot be judged. */
export function* findHeldUpTenants(journal: Journal): Findings {
  const { guards, concurrency } = journal.story.setup;
  const runs = guards.length > 0 ? [] : listRuns(journal).filter(({ tenant }) => tenant);
  for (const run of runs) {
    const until = run.at - measureSlack(journal) - 1;
    const since = until - BEGIN_MS;
    if (since < run.dueAt || listAttempts(journal, run)[0] !== run || isChanged(journal, run)) continue;
    const rivals = runs.filter(({ at, endedAt }) => at <= until && endedAt >= since);
    const wasFull = rivals.some(
      (one) =>
        rivals.filter(({ pid, at, endedAt }) => pid === one.pid && at <= one.at && endedAt > one.at).length >=
        concurrency,
    );
    if (wasFull || rivals.some(({ tenant }) => tenant === run.tenant)) continue;
    if (isCalm(journal, run.dueAt, run.at) && !journal.hadFormer(run.dueAt, run.at))
      yield { fault: 'a timer waits behind the backlog of another key', evidence: run };
  }
}

export function* findBrokenPostponements(journal: Journal): Findings {
  for (const run of listRuns(journal)) {
    if (run.postponedMs === undefined || run.abortedAt < Infinity || isChanged(journal, run)) continue;
    const runs = listAttempts(journal, run);
    const next = runs[runs.indexOf(run) + 1];
    if (
      next === undefined ||
      !isSteady(journal, run.at, next.at) ||
      journal.list('exited').some(({ at }) => at >= run.at && at <= next.at)
    )
      continue;
    if (next.at + measureSlack(journal) < run.endedAt + run.postponedMs)
      yield { fault: 'a postponed tick runs early', evidence: next };
    if (next.attempt !== run.attempt) yield { fault: 'a postponement uses an attempt', evidence: next };
  }
}
