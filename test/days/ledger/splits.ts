/** What a split does to a mesh (P1 to P4), and when it may report a loss (V5). Only written stories have these notes. */
import { areApart } from '../story/mesh-story.js';
import type { Note } from '../story/notes.js';
import type { Findings } from './finding.js';
import type { Journal, Request } from './journal.js';

export function* findUnreportedSplits(journal: Journal): Findings {
  const pids = journal.survivors.map(({ pid }) => pid);
  for (const { at, until, sides, isNoticed } of journal.list('split')) {
    // A node that has started in the split meets the other sides for the first time.
    const witnesses = pids.filter((pid) => journal.findGreen(pid) < at);
    for (const pid of witnesses)
      if (
        isNoticed &&
        witnesses.some((other) => areApart(sides, pid, other)) &&
        !journal.list('parted', pid).some((report) => report.at > at)
      )
        yield { fault: 'a partition is not reported', evidence: { pid, at, until } };
  }
}

export function* findWrongMinorities(journal: Journal): Findings {
  const isReadOnly = journal.story.setup.mesh?.minority === 'read-only';
  for (const call of journal.list('called')) {
    const outcome = journal.outcomes.get(call.id);
    if (call.verb !== 'jot' || outcome === undefined) continue;
    const statuses = journal.list('status', call.pid).filter(({ at }) => at <= outcome.at);
    const isInMinority = journal
      .list('split')
      .some(
        ({ at, until, sides }) =>
          at < call.at &&
          outcome.at < until &&
          sides.every((side) => !side.includes(call.pid) || 2 * side.length <= new Set(sides.flat()).size),
      );
    if (!isInMinority || statuses.at(-1)?.state !== 'red') continue;
    if (isReadOnly !== (outcome.type === 'refused'))
      yield {
        fault: `a minority ${isReadOnly ? 'accepts' : 'refuses'} a write against its option`,
        evidence: call,
      };
  }
}

export function* findCrossedJots(journal: Journal): Findings {
  if (journal.story.setup.mesh?.recovery !== 'manual') return;
  for (const [jot, split] of listJotsInSplits(journal)) {
    const chosenAt = findChoice(journal, split)?.at ?? Infinity;
    const arrival = journal
      .list('jotted')
      .find(({ key, pid, at }) => key === jot.key && at < chosenAt && areApart(split.sides, pid, jot.pid));
    if (arrival) yield { fault: 'a write reaches another side before a choice', evidence: arrival };
  }
}

/** In the evening each node has the jots of a process that has outlived their split, except those of a side that was not kept. */
export function* findWrongJots(journal: Journal): Findings {
  for (const [jot, split] of listJotsInSplits(journal)) {
    const choice = findChoice(journal, split);
    const isDropped = choice?.verb === 'keep' && areApart(split.sides, choice.pid, jot.pid);
    for (const { pid } of journal.survivors) {
      const isThere = journal.list('jotted', pid).findLast(({ key }) => key === jot.key)?.isThere ?? false;
      if (isThere === isDropped)
        yield {
          fault: isDropped ? 'a write of a dropped side stays' : 'a write of one side is not merged',
          evidence: { pid, key: jot.key },
        };
    }
  }
}

export function* findCauselessLosses(journal: Journal): Findings {
  const wipedAt = journal.list('disturbed').find(({ how }) => how === 'wipe')?.at ?? Infinity;
  for (const report of journal.list('mourned'))
    if (report.at < wipedAt || report.cause === 'merged')
      yield { fault: 'a loss is reported without a cause', evidence: report };
}

function listJotsInSplits(journal: Journal): [Request, Note<'split'>][] {
  return journal.listRequests('jot').flatMap((jot) => {
    const split = journal
      .list('split')
      .find(
        ({ at, until, sides, isNoticed }) =>
          isNoticed && at < jot.at && jot.doneAt < until && sides.flat().includes(jot.pid),
      );
    return split ? [[jot, split]] : [];
  });
}

function findChoice(journal: Journal, split: Note<'split'>): Request | undefined {
  return journal.listRequests('merge', 'keep').find(({ at }) => at > split.until);
}
