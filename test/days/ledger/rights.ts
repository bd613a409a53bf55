/** One process at a time leads or holds a lock, its token is the greatest so far, and permanent work is under way after a calm. */
import type { Note } from '../story/notes.js';
import type { Findings } from './finding.js';
import { groupBy, type Journal } from './journal.js';

/** A process that continues after a block needs a moment to run its timers. */
const WAKING_MS = 100;

export function* findSharedRights(journal: Journal): Findings {
  for (const [right, grants] of groupBy(journal.list('took'), (note) => note.right))
    for (const [index, grant] of grants.entries()) {
      const before = grants[index - 1];
      if (before === undefined) continue;
      const isSameTerm = right !== 'wallet' && grant.pid === before.pid && grant.token === before.token;
      if (grant.token <= before.token && !isSameTerm)
        yield {
          fault: `the token of the ${right} does not grow`,
          evidence: { ...grant, before: before.token },
        };
      if (findEnd(journal, before) <= grant.at) continue;
      const excuse = right === 'wallet' ? 'blockedHolder' : 'blockedLeader';
      const isBlocked = journal.was('blocked', grant.at - WAKING_MS, grant.at, before.pid);
      yield { fault: `two have the ${right}`, evidence: grant, excuse: isBlocked ? excuse : undefined };
    }
}

/** A process cannot have missed a term that began before its start. The job `billing` has an election of its own. */
export function* findOldRunTokens(journal: Journal): Findings {
  for (const { pid, at } of journal.list('launched')) {
    const before =
      journal.list('took').findLast((grant) => grant.right === 'feed' && grant.at < at)?.token ?? 1;
    const run = journal.list('began', pid).find(({ job, token }) => job !== 'billing' && token < before);
    if (run) yield { fault: 'a run has the token of an earlier term', evidence: { ...run, before } };
  }
}

export function* findEndedWork(journal: Journal): Findings {
  for (const right of journal.story.recipes.filter((recipe) => recipe === 'feed' || recipe === 'prices')) {
    const count = (type: 'took' | 'gave'): number =>
      journal.survivors.flatMap(({ pid }) => journal.list(type, pid)).filter((note) => note.right === right)
        .length;
    const workers = count('took') - count('gave');
    if (workers !== 1) yield { fault: `${workers} nodes work on the ${right}`, evidence: {} };
  }
}

function findEnd(journal: Journal, { pid, right, token, at }: Note<'took'>): number {
  const end = journal
    .list('gave', pid)
    .find((note) => note.right === right && note.token === token && note.at >= at);
  return end?.at ?? journal.findExit(pid);
}
