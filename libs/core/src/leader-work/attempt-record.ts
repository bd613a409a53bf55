/**
 * The stored attempts of one listener (L19), as pure functions. A leader names its calls before it makes them. The next leader counts a
 * _break_ for each call that is still named, and the first one withdraws that break if it has only lost its term.
 */
import { isRecord } from '../support/unknown-value.js';
import type { SentEvent } from './subjects.js';

/** An event is given up when it has broken off so many leaders. */
export const BREAKS_MAX = 2;
/** The key of an event waits for this time after a break, so that the failed node can return before the next one fails. In milliseconds. */
export const WAIT_MS = 20_000;
/** The sizes of the lists, which must fit into one record. */
export const BYTES_MAX = { running: 8_000, finished: 8_000, suspects: 40_000 } as const;

export type Call = readonly [subject: string, version: string];

/** A subject with a call that has broken off a leader, and no finished one since. */
export interface Suspect {
  readonly subject: string;
  /** The version of the last such call. */
  readonly version: string;
  /** The ids of the terms that it has broken off. */
  readonly terms: readonly string[];
  /** When the last break was counted, by the clock of the cluster. */
  readonly at: number;
  /** `finished`: its blocked leader has completed that call after all. */
  readonly state: 'open' | 'givenUp' | 'finished';
  /** The event that was given up. No backlog has it any more, and it is due again if a break is withdrawn. */
  readonly event?: SentEvent | undefined;
}

export interface AttemptRecord {
  readonly running: { readonly term: string; readonly calls: readonly Call[] } | null;
  /** The latest finished calls. Their receipts may be lost or late, and an error that one of them has left behind may cause a crash. */
  readonly finished: readonly Call[];
  readonly suspects: readonly Suspect[];
}

export const NO_ATTEMPTS: AttemptRecord = { running: null, finished: [], suspects: [] };

/** A record in an unknown format counts as empty. */
export function readAttempts(value: unknown): AttemptRecord {
  if (!isRecord(value)) return NO_ATTEMPTS;
  const { running, finished, suspects } = value;
  const isValid =
    (running === null || (isRecord(running) && isCallList(running['calls']))) &&
    isCallList(finished) &&
    Array.isArray(suspects) &&
    suspects.every((each) => isRecord(each) && Array.isArray(each['terms']));
  return isValid ? (value as unknown as AttemptRecord) : NO_ATTEMPTS;
}

/** The term that has named the running calls is over. `hasReceipt`: the call had finished before that. */
export function countBreaks(
  record: AttemptRecord,
  hasReceipt: (call: Call) => boolean,
  at: number,
): AttemptRecord {
  if (record.running === null) return record;
  const { term, calls } = record.running;
  const suspects = new Map(record.suspects.map((suspect) => [suspect.subject, suspect]));
  for (const call of calls) {
    const [subject, version] = call;
    const known = suspects.get(subject);
    const earlier = known?.terms.filter((each) => each !== term) ?? [];
    const kept = known?.version === version ? known : undefined;
    suspects.delete(subject);
    const terms = [...earlier, term].slice(-BREAKS_MAX);
    if (!hasReceipt(call)) suspects.set(subject, { ...kept, subject, version, terms, at, state: 'open' });
  }
  return { ...record, running: null, suspects: keepLast([...suspects.values()], BYTES_MAX.suspects) };
}

/** The leader of a term has outlived it. Only the call that has `blocked` its event loop is a break. */
export function settleTerm(
  record: AttemptRecord,
  term: string,
  finished: readonly Call[],
  blocked: Call | undefined,
): AttemptRecord {
  const suspects = record.suspects.flatMap((suspect): Suspect | [] => {
    const { subject, version } = suspect;
    if (!suspect.terms.includes(term) || subject === blocked?.[0]) return suspect;
    if (includesCall(finished, [subject, version])) return { ...suspect, state: 'finished' };
    const terms = suspect.terms.filter((each) => each !== term);
    // The wait that is left belongs to the withdrawn break.
    return terms.length === 0 && !suspect.event ? [] : { ...suspect, terms, at: 0, state: 'open' };
  });
  if (record.running?.term !== term) return { ...record, suspects };
  return { ...record, suspects, running: blocked ? { term, calls: [blocked] } : null };
}

export function clearSuspect(record: AttemptRecord, subject: string): AttemptRecord {
  return { ...record, suspects: record.suspects.filter((each) => each.subject !== subject) };
}

export function addFinished(record: AttemptRecord, calls: readonly Call[]): AttemptRecord {
  const earlier = record.finished.filter((call) => !includesCall(calls, call));
  return { ...record, finished: keepLast([...earlier, ...calls], BYTES_MAX.finished) };
}

export function markGivenUp(
  record: AttemptRecord,
  subject: string,
  event: SentEvent | undefined,
): AttemptRecord {
  const mark = (each: Suspect): Suspect =>
    each.subject === subject && each.terms.length >= BREAKS_MAX
      ? { ...each, state: 'givenUp', ...(event && { event }) }
      : each;
  return { ...record, suspects: keepLast(record.suspects.map(mark), BYTES_MAX.suspects) };
}

export function includesCall(calls: readonly Call[], [subject, version]: Call): boolean {
  return calls.some((call) => call[0] === subject && call[1] === version);
}

/** The last items that fit into this size. */
export function keepLast<Item>(items: readonly Item[], bytesMax: number): Item[] {
  let bytes = 0;
  return items.slice(items.findLastIndex((item) => (bytes += measureItem(item)) > bytesMax) + 1);
}

export function measureItem(item: unknown): number {
  return Buffer.byteLength(JSON.stringify(item));
}

function isCallList(value: unknown): boolean {
  return Array.isArray(value) && value.every(Array.isArray);
}
