/** What was acknowledged is there: in a store that has become ready, under a lock, in a session, and on all nodes in the evening. */
import { hasEngine } from '../story/story.js';
import { isCalm, isSteady } from './calm.js';
import type { Findings } from './finding.js';
import { groupBy, type Journal, type Request } from './journal.js';

const PLACES = { ready: 'a ready store', locked: 'the holder of a lock', audit: 'the store in the evening' };
/** Connected nodes have the same entries within this time. */
const SPREAD_MS = 1_000;

export function* findLostWrites(journal: Journal): Findings {
  const counts = journal.listRequests('count');
  const writes = journal.listRequests('set', 'deposit');
  const deletes = groupBy(journal.listRequests('delete'), ({ key }) => key);
  for (const { when, since, at, pid, count, keys } of journal.list('saw')) {
    const isApart =
      when === 'ready' &&
      !hasEngine(journal.story.setup) &&
      journal.listDisturbances(since - SPREAD_MS, at).some(({ how }) => how !== 'slow' && how !== 'outage');
    const excuse = isApart ? 'startInPartition' : undefined;
    const before = when === 'ready' ? since - SPREAD_MS : since;
    const present = new Set(keys);
    if (when !== 'locked' && count < findHighest(counts, before))
      yield { fault: `${PLACES[when]} lacks an update`, evidence: { at, pid, count }, excuse };
    for (const { key, verb, doneAt } of writes) {
      if (doneAt >= before || (when === 'locked' && verb !== 'deposit')) continue;
      const removals = deletes.get(key) ?? [];
      if (!present.has(key) && !removals.some((removal) => removal.at <= at))
        yield { fault: `${PLACES[when]} lacks an entry`, evidence: { at, pid, key }, excuse };
      if (present.has(key) && removals.some((removal) => removal.result === true && removal.doneAt < before))
        yield { fault: `${PLACES[when]} has a deleted entry`, evidence: { at, pid, key }, excuse };
    }
  }
}

export function* findWrongCounts(journal: Journal): Findings {
  const counts = journal.listRequests('count');
  const seen = new Set<unknown>();
  for (const call of counts.filter(({ doneAt }) => doneAt < Infinity)) {
    if (seen.has(call.result) || Number(call.result) <= findHighest(counts, call.at))
      yield { fault: 'an update is lost', evidence: call };
    seen.add(call.result);
  }
}

export function* findWrongSessions(journal: Journal): Findings {
  for (const calls of groupBy(journal.listRequests('login', 'logout', 'visit'), ({ key }) => key).values()) {
    const loginAt = calls.find(({ verb }) => verb === 'login')?.doneAt ?? Infinity;
    const logouts = calls.filter(({ verb }) => verb === 'logout');
    for (const visit of calls.filter(({ verb, at }) => verb === 'visit' && at > loginAt)) {
      if (visit.result === false && !logouts.some(({ at }) => at <= visit.doneAt))
        yield { fault: 'a session is lost', evidence: visit };
      if (visit.result === true && logouts.some(({ at, doneAt }) => at > loginAt && doneAt < visit.at))
        yield { fault: 'a session outlives its logout', evidence: visit };
    }
  }
}

/** The node that has outdated a value must live until it reaches the others again. */
export function* findOutdatedValues(journal: Journal): Findings {
  const cached = listCached(journal);
  for (const call of journal.listRequests('fill', 'evict')) {
    if (!cached.has(String(call.result)) || journal.isFormer(call.pid)) continue;
    const stop = Math.min(journal.findStop(call.pid), journal.end);
    if (stop === journal.end || (stop > call.at + SPREAD_MS && isSteady(journal, stop, stop)))
      yield {
        fault: 'the cache serves an outdated value',
        evidence: call,
        excuse: call.doneAt === Infinity ? 'lostWrites' : undefined,
      };
  }
}

/** On an engine, `clear()` also removes the values that have not reached its node yet. A disturbed write may arrive after it. */
export function* findUnclearedValues(journal: Journal): Findings {
  if (!hasEngine(journal.story.setup)) return;
  const cached = listCached(journal);
  const kept = journal
    .listRequests('fill')
    .filter(
      ({ id, at, doneAt, pid }) =>
        cached.has(String(id)) && ![0, pid].some((hit) => journal.was('disturbed', at, doneAt, hit)),
    );
  for (const call of journal.listRequests('flush'))
    if (journal.findExit(call.pid) === Infinity && kept.some(({ doneAt }) => doneAt + SPREAD_MS < call.at))
      yield {
        fault: 'a cached value outlives clear()',
        evidence: call,
        excuse:
          call.doneAt === Infinity && journal.isForgotten(call.at, journal.end) ? 'lostWrites' : undefined,
      };
}

export function* findDifferentCopies(journal: Journal): Findings {
  const copies = journal.survivors
    .flatMap(({ pid }) => [
      journal.list('saw', pid).findLast(({ when }) => when === 'audit')?.keys,
      journal.list('listed', pid).findLast(({ what }) => what === 'followed')?.items,
    ])
    .filter((keys) => keys !== undefined);
  const key = copies
    .flat()
    .find((each) => each.startsWith('set-') && !copies.every((keys) => keys.includes(each)));
  if (key) yield { fault: 'stores or their subscribers differ in the evening', evidence: { key } };
}

/** A write whose answer was lost may reach an engine twice (S6). */
export function* findRepeatedWrites(journal: Journal): Findings {
  for (const echo of journal.list('echoed'))
    if (!hasEngine(journal.story.setup) || isCalm(journal, echo.at, echo.at))
      yield { fault: 'a subscriber gets a write twice', evidence: echo };
}

function listCached(journal: Journal): Set<string> {
  return new Set(
    journal.survivors.flatMap(
      ({ pid }) => journal.list('listed', pid).findLast(({ what }) => what === 'cache')?.items ?? [],
    ),
  );
}

function findHighest(counts: readonly Request[], before: number): number {
  return counts.reduce(
    (most, { doneAt, result }) => (doneAt < before ? Math.max(most, Number(result)) : most),
    0,
  );
}
