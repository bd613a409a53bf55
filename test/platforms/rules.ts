/** What the notes of the nodes and the answers to the client must satisfy. Each function returns the violations. */
import { TICK_MS, type Note } from './application/notes.js';

export interface Work {
  readonly kind: 'write' | 'count' | 'schedule';
  readonly id: string;
  /** The answer. */
  readonly body: string;
}

/** A process that crashes, or whose quorum stops, may be unable to record the runs that it ends from this time on. */
export interface Interruption {
  readonly process: string;
  readonly since: number;
}

const pick = (work: readonly Work[], kind: Work['kind']): Work[] => work.filter((each) => each.kind === kind);
const listRuns = (notes: readonly Note[]) => notes.filter((note) => note.type === 'run');

export function findLostWrites(acknowledged: readonly Work[], entries: readonly string[]): string[] {
  const kept = new Set(entries);
  return pick(acknowledged, 'write').flatMap(({ id }) => (kept.has(id) ? [] : `the write ${id} is lost`));
}

/** A count that goes back gives a number for the second time. */
export function findLostCounts(acknowledged: readonly Work[]): string[] {
  const counts = pick(acknowledged, 'count').map(({ body }) => body);
  return counts.flatMap((count, at) =>
    counts.indexOf(count) < at ? `the count ${count} was given twice` : [],
  );
}

/** Each schedule must run, and each tick up to `to`. A new job does not catch up, so its first tick after `from` begins the count. */
export function findMissingRuns(
  acknowledged: readonly Work[],
  notes: readonly Note[],
  from: number,
  to: number,
): string[] {
  const due = pick(acknowledged, 'schedule').map(({ id }) => `schedule ${id}`);
  const done = new Set(listRuns(notes).map(({ work }) => work));
  const ticks: string[] = [];
  for (let at = Math.ceil(from / TICK_MS) * TICK_MS; at <= to; at += TICK_MS) ticks.push(`tick ${at}`);
  const first = ticks.findIndex((tick) => done.has(tick));
  due.push(...ticks.slice(Math.max(first, 0)));
  return due.flatMap((work) => (done.has(work) ? [] : `the ${work} has not run`));
}

/** The runs that a later run has repeated, each with that run. */
export function listRepeats(notes: readonly Note[]) {
  const last = new Map<string, Note>();
  return listRuns(notes)
    .sort((one, other) => one.at - other.at)
    .flatMap((again) => {
      const first = last.get(again.work);
      last.set(again.work, again);
      return first === undefined ? [] : [{ first, again }];
    });
}

/** Only another process may repeat a run, and only if the first one was interrupted. A bad release always is. */
export function findWrongRepeats(notes: readonly Note[], interruptions: readonly Interruption[]): string[] {
  const wasInterrupted = ({ process, release, at }: Note): boolean =>
    release === 'bad' || interruptions.some((each) => each.process === process && at >= each.since);
  return listRepeats(notes)
    .filter(({ first, again }) => first.process === again.process || !wasInterrupted(first))
    .map(({ first, again }) => `the ${again.work} ran in ${first.process}, and again in ${again.process}`);
}

/** No process leads during the term of another, and each term has a higher token than the one before. */
export function findRivalLeaders(notes: readonly Note[]): string[] {
  const terms = new Map<string, { name: string; token: number; from: number; to: number }>();
  for (const note of notes) {
    if (note.type !== 'beat' || note.lead === undefined) continue;
    const { token } = note.lead;
    const name = `${note.process} with the token ${token}`;
    // The term certainly lasted from the end of its first look to the start of its last one.
    const { from = Infinity, to = -Infinity } = terms.get(name) ?? {};
    terms.set(name, { name, token, from: Math.min(from, note.at), to: Math.max(to, note.lead.from) });
  }
  const sorted = [...terms.values()].sort((one, other) => one.from - other.from);
  return sorted.flatMap(({ name, token, from }, at) => {
    const before = sorted[at - 1];
    if (before === undefined) return [];
    if (from < before.to) return `${name} led beside ${before.name}`;
    return token > before.token ? [] : `${name} followed ${before.name}`;
  });
}

export function findReportedLosses(notes: readonly Note[]): string[] {
  const reporters = notes
    .filter((note) => note.type === 'beat' && note.losses > 0)
    .map(({ process }) => process);
  return Array.from(new Set(reporters), (process) => `${process} reports lost decisions`);
}
