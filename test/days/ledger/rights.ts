/** One process at a time leads or holds a lock, its token is the greatest so far, and permanent work is under way after a calm. */
import type { Note } from '../story/notes.js';
import { isCalm, isSteady } from './calm.js';
import type { Findings } from './finding.js';
import { groupBy, type Journal } from './journal.js';

export function* findSharedRights(journal: Journal): Findings {
  for (const [right, grants] of groupBy(journal.list('took'), (note) => note.right))
    for (const [index, grant] of grants.entries()) {
      const before = grants[index - 1];
      if (before === undefined) continue;
      const isLeader = right === 'feed' || right === 'prices';
      const isSameTerm = isLeader && grant.pid === before.pid && grant.token === before.token;
      if (grant.token <= before.token && !isSameTerm)
        yield {
          fault: `the token of the ${right} does not grow`,
          evidence: { ...grant, before: before.token },
        };
      if (findEnd(journal, before) <= grant.at) continue;
      const excuse = isLeader ? 'blockedLeader' : 'blockedHolder';
      const isBlocked = journal.isWaking(before.pid, grant.at);
      yield { fault: `two have the ${right}`, evidence: grant, excuse: isBlocked ? excuse : undefined };
    }
}

/** No pause excuses this, because `isLeader()` compares the lease with the clock. */
export function* findTwoLeaders(journal: Journal): Findings {
  const signs = [
    ...journal.list('led'),
    ...journal.list('took').filter(({ right }) => right === 'feed'),
  ].toSorted((one, other) => one.at - other.at);
  for (const [index, sign] of signs.entries()) {
    const before = signs[index - 1];
    if (before && before.pid !== sign.pid && before.token >= sign.token && before.at < sign.at)
      yield { fault: 'a node leads after its successor', evidence: sign };
  }
  for (const work of journal.list('balanced'))
    if (
      signs.some(({ at, token }) => token > work.token && at > work.since && at < work.at) &&
      isSteady(journal, work.since, work.at)
    )
      yield { fault: 'a leader begins before the work of the last one has ended', evidence: work };
}

/** An import may reach its `holdMaxMs`, and the nodes spread the elections by name. */
export function* findNeedlessLosses(journal: Journal): Findings {
  const terms = journal.list('gave').filter(({ right }) => right === 'feed');
  for (const loss of [...terms, ...journal.list('lost').filter(({ right }) => right !== 'import')])
    if (isCalm(journal, loss.at, loss.at))
      yield { fault: `the ${loss.right} is lost in a calm`, evidence: loss };
}

/** A process cannot have missed a term that began before its start. The job `billing` has an election of its own. */
export function* findOldRunTokens(journal: Journal): Findings {
  for (const { pid, at } of journal.list('launched')) {
    const before =
      journal.list('took').findLast((grant) => grant.right === 'feed' && grant.at < at)?.token ?? 1;
    const run = journal.list('began', pid).find(({ job, token }) => job !== 'billing' && token < before);
    if (run && !journal.isFormer(pid))
      yield { fault: 'a run has the token of an earlier term', evidence: { ...run, before } };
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

export function findEnd(journal: Journal, { pid, right, token, at }: Note<'took'>): number {
  const end = journal
    .list('gave', pid)
    .find((note) => note.right === right && note.token === token && note.at >= at);
  return end?.at ?? journal.findExit(pid);
}
