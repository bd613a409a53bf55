/** A leader-only listener ends with the latest change of each key (L11), and no event breaks off more than two leaders (L19). */
import type { Note } from '../story/notes.js';
import { isSteady, RECOVERY_MS } from './calm.js';
import { awaitsName, hasCrash } from './chores.js';
import type { Excuse, Findings } from './finding.js';
import { groupBy, remember, type Journal } from './journal.js';

/** The wait of a key after a break, less what the clocks of two nodes may differ unnoticed. */
const WAIT_MS = 19_000;
/** A node that stops has time to hand over to one that is busy or late for so long. */
const PATIENCE_MS = 6_000;
/** The longest block of a new leader. */
const BUSY_MS = 1_500;

type Item = Note<'item'>;

/** The former release has the faults that these rules find. */
function listItems(journal: Journal, step: Item['step']): Item[] {
  return journal.story.setup.isUpdate ? [] : journal.list('item').filter((note) => note.step === step);
}

const groupCalls = remember((journal) => groupBy(listItems(journal, 'began'), ({ key }) => key));
const groupEnds = remember((journal) => groupBy(listItems(journal, 'ended'), ({ key }) => key));
const mapCallTimes = remember((journal) => new Map(journal.list('called').map(({ id, at }) => [id, at])));

/** The listener was last called for this change, and has finished it. */
function isIndexed(journal: Journal, { key, id }: Item): boolean {
  const hasEnded =
    groupEnds(journal)
      .get(key)
      ?.some((end) => end.id === id) === true;
  return hasEnded && groupCalls(journal).get(key)?.at(-1)?.id === id;
}

function isGivenUp(journal: Journal, key: string): boolean {
  return journal.list('gaveUp').some(({ text }) => text.includes(` ${key} `));
}

/** Maintenance mode drops what happens in it, and advances the position past what was unfinished. */
function isHeldAfter(journal: Journal, time: number): boolean {
  return journal.list('launched').some(({ isHeld, pid }) => isHeld && journal.findExit(pid) >= time);
}

function excuseLoss(journal: Journal, since: number): Excuse | undefined {
  return journal.isForgotten(since, Infinity) ? 'lostWrites' : undefined;
}

/** The last change of each key, as a process with the listener has it in the evening. */
function mapLastSights(journal: Journal): Map<string, Item> {
  const { pid } = journal.survivors.find(({ isApi }) => !isApi) ?? {};
  return new Map(listItems(journal, 'seen').flatMap((note) => (note.pid === pid ? [[note.key, note]] : [])));
}

/** The store has these entries, so it does not matter which nodes have come and gone. */
export function* findOutdatedItems(journal: Journal): Findings {
  for (const sight of mapLastSights(journal).values()) {
    const { key, id } = sight;
    const since = mapCallTimes(journal).get(id) ?? 0;
    if (id === 0 || !key.startsWith('item-') || isIndexed(journal, sight)) continue;
    if (!isGivenUp(journal, key) && !isHeldAfter(journal, since))
      yield {
        fault: 'a listener lacks the latest value of a key',
        evidence: sight,
        excuse: excuseLoss(journal, since),
      };
  }
}

/** Only the backlogs know of a key that is gone. */
export function* findVanishedItems(journal: Journal): Findings {
  const last = mapLastSights(journal);
  for (const [key, sights] of groupBy(listItems(journal, 'seen'), (note) => note.key)) {
    const isLeaflet = key.startsWith('leaflet-');
    if (!isLeaflet && (last.get(key)?.id ?? 0) !== 0) continue;
    const writtenAt = sights.findLast(({ id }) => id !== 0)?.at ?? 0;
    const since = Math.max(...sights.map(({ id }) => mapCallTimes(journal).get(id) ?? 0));
    // A node that starts later gets a leaflet in its replay, which is no change.
    const sight = sights.find(
      ({ id, at, pid }) =>
        (isLeaflet ? journal.findGreen(pid) <= since : id === 0 && at >= writtenAt) &&
        isHandedOn(journal, pid, at),
    );
    if (sight && !isIndexed(journal, sight) && !isGivenUp(journal, key) && !isHeldAfter(journal, since))
      yield {
        fault: 'a listener misses a key that is gone',
        evidence: sight,
        excuse: excuseLoss(journal, since),
      };
  }
}

/** Whether what this process knew at that time is still known: it stays up, or it stops cleanly beside one that does. */
function isHandedOn(journal: Journal, pid: number, time: number): boolean {
  const [exit, stop] = [journal.list('exited', pid)[0], journal.findStop(pid)];
  if (stop <= time) return false;
  if (exit === undefined) return true;
  const isMild = ({ how, at, until }: Note<'disturbed'>): boolean =>
    (how === 'late' || (how === 'block' && until - at <= BUSY_MS)) && until <= stop + PATIENCE_MS;
  return (
    exit.how === 'stop' &&
    journal.listDisturbances(stop - RECOVERY_MS, exit.at).every(isMild) &&
    journal
      .list('launched')
      .some(
        (heir) => !heir.isApi && journal.findGreen(heir.pid) < stop && isHandedOn(journal, heir.pid, exit.at),
      )
  );
}

/** Each call of a spoilt item breaks off its leader. A value that comes after the second call has one call of its own. */
export function* findHarmfulItems(journal: Journal): Findings {
  for (const [key, calls] of groupCalls(journal)) {
    const [first, second, third] = calls;
    if (!key.startsWith('item-spoilt') || !first || !second || hasOtherFault(journal, calls)) continue;
    if (second.at - first.at < WAIT_MS)
      yield { fault: 'an event breaks off the next leader at once', evidence: second };
    if (third && (third.id === second.id || calls.length > 3))
      yield { fault: 'an event breaks off more than two leaders', evidence: third };
  }
}

export function* findUnreportedItems(journal: Journal): Findings {
  for (const [key, calls] of groupCalls(journal))
    if (key.startsWith('item-spoilt') && !isGivenUp(journal, key) && !isHeldAfter(journal, calls[0]?.at ?? 0))
      if (!groupEnds(journal).has(key) && !hasOtherFault(journal, calls))
        yield { fault: 'a harmful event is neither repeated nor reported', evidence: { key } };
  for (const report of journal.list('gaveUp')) {
    const ends = journal.list('exited').filter(({ how, at }) => how !== 'stop' || !isSteady(journal, at, at));
    const causes = [...ends, ...journal.list('disturbed')].filter(({ at }) => at <= report.at);
    if (causes.length < 2) yield { fault: 'an event is given up without a cause', evidence: report };
  }
}

/** A call goes on if its attempt cannot be stored in time, and a clock that steps ends a wait. */
function hasOtherFault(journal: Journal, calls: readonly Item[]): boolean {
  const [from, to] = [calls[0]?.at ?? 0, calls.at(-1)?.at ?? 0];
  return (
    journal.isForgotten(from, to) ||
    journal.list('skewed').some(({ at, until }) => at <= to && until + RECOVERY_MS >= from) ||
    calls.some(({ at }) => journal.listDisturbances(at - PATIENCE_MS, at).some(({ how }) => how !== 'block'))
  );
}

/** Neither a clean handover nor the replay after a clean stop repeats a write. */
export function* findRepeatedItems(journal: Journal): Findings {
  for (const calls of groupBy(listItems(journal, 'began'), ({ key, id }) => `${key} ${id}`).values())
    for (const again of calls.slice(1).filter(({ id }) => id !== 0)) {
      const since = mapCallTimes(journal).get(again.id) ?? 0;
      const hasCause = hasCrash(journal, since, again.at) || awaitsName(journal, since, again.at);
      if (isSteady(journal, since, again.at) && !hasCause)
        yield { fault: 'a listener gets an item twice without a cause', evidence: again };
    }
}
