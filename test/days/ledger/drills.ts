/** The rules for the recipes of written stories, and for what only real processes show. */
import type { Findings } from './finding.js';
import type { Journal } from './journal.js';
import { findEnd } from './rights.js';

const CONNECTIONS_MAX = 3;
/** A holder that does not learn of a loss trusts its lock for so long (G2). */
const TRUST_MS = 10_000;
/** Nodes write these lines if they cannot read each other, or have met a state that must not exist. */
const ALARM = /invalid data|INVARIANT|invariant broken|failed and was replaced/;

export function* findAlarms(journal: Journal): Findings {
  for (const note of journal.list('log'))
    if (ALARM.test(note.text)) yield { fault: 'a node logs a fault of its own', evidence: note };
}

/** No pause excuses this, because `isHeld` compares the lease with the clock. */
export function* findStaleHolders(journal: Journal): Findings {
  const grants = journal.list('took').filter(({ right }) => right === 'vault');
  for (const claim of journal.list('held'))
    if (grants.some(({ token, at }) => token > claim.token && at < claim.since))
      yield { fault: 'a lock is held after its successor has it', evidence: claim };
}

/** An early grant is a fault even if the holder has happened to notice the loss first. */
export function* findEarlyGrants(journal: Journal): Findings {
  const grants = journal.list('took').filter(({ right }) => right === 'vault');
  for (const wipe of journal.list('act').filter(({ deed }) => deed === 'wipe')) {
    const held = grants.findLast(({ at }) => at < wipe.at);
    const next = grants.find(({ at }) => at >= wipe.at);
    if (held === undefined || next === undefined || next.at >= wipe.at + TRUST_MS) continue;
    const lostAt = journal.list('forgot').find(({ at }) => at >= wipe.at)?.at ?? Infinity;
    if (findEnd(journal, held) > lostAt)
      yield { fault: 'the vault is granted soon after a wipe', evidence: next };
  }
}

/** A call with an even id deletes its keys again. */
export function* findWrongShelves(journal: Journal): Findings {
  const calls = journal.listRequests('shelve');
  for (const { pid } of journal.survivors) {
    const shelves = journal.list('listed', pid).findLast(({ what }) => what === 'shelves');
    if (shelves === undefined) continue;
    for (const { id, key } of calls.filter(({ doneAt }) => doneAt < shelves.at)) {
      const found = shelves.items
        .filter((item) => item.startsWith(`${key}-`))
        .toSorted()
        .join();
      if (found !== (id % 2 === 0 ? '' : `${key}-label=plain,${key}-stock=9`))
        yield { fault: 'plain and conditional writes have no common order', evidence: { pid, key, found } };
    }
  }
}

export function* findIdleConnections(journal: Journal): Findings {
  for (const { pid } of journal.survivors) {
    const last = journal.list('wired', pid).at(-1);
    if (last && last.connections > CONNECTIONS_MAX)
      yield { fault: 'a node keeps too many connections', evidence: last };
  }
}
