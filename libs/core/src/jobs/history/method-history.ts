/** What all nodes know about the history of one job or handler. It includes the recent runs that no `RunLog` has taken. */
import { hash } from 'node:crypto';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { RUN_RESULTS, type EndedRunResult } from '@nest-cluster/protocol';
import type { ClusterRun } from './cluster-run.js';
import { decodeRun, encodeRun, mergeRuns } from './run-rows.js';

type ByResult<Value> = Readonly<Partial<Record<EndedRunResult, Value>>>;

export interface MethodHistory {
  /** The key of the method. */
  readonly method: string;
  readonly keepMs: number;
  /** A node that may run the method keeps no runs. */
  readonly isOff: boolean;
  /** Earlier runs in the record of this job may be kept under its other name. It is `Infinity` while a node declares the rename. */
  readonly renamedUntil?: number;
  /** Earlier runs may be missing, whatever their age. */
  readonly since: ByResult<number>;
  /** The era of the engine that a leader has seen last. */
  readonly era?: string;
  /** When a leader saw that era begin. Each writer must notice its own lost runs, so this stays until all have had the time. */
  readonly doubtedBefore?: number | undefined;
  /** The hashes of the names that were deleted last. Their earlier runs may still be on their way from another node. */
  readonly erased?: readonly (readonly [name: string, before: number])[];
  /** Compressed lines, because the errors of a method repeat. */
  readonly recent: ByResult<Uint8Array>;
}

/** Each result has limits of its own, so successes push out no failures. Each change sends all these bytes to each node. */
const RECENT_MAX = 100;
const BYTES_MAX = { done: 8_192, failed: 24_576, interrupted: 4_096, cancelled: 4_096, missed: 4_096 };
const ERASED_MAX = 200;
const INFLATED_BYTES_MAX = 2 * 1_024 * 1_024;

export function createHistory(method: string, keepMs: number, since: number): MethodHistory {
  return withGap({ method, keepMs, isOff: false, since: {}, recent: {} }, since);
}

/** Runs with these results may be missing before this time. */
export function withGap(
  history: MethodHistory,
  before: number,
  results: readonly EndedRunResult[] = RUN_RESULTS,
): MethodHistory {
  const since = { ...history.since };
  const changed = results.filter((result) => (since[result] ?? 0) < before);
  for (const result of changed) since[result] = Math.ceil(before);
  return changed.length === 0 ? history : { ...history, since };
}

/** `offered`: the `keepRunsMs` of each node that may run the method; 0 if it has none. Without a node, nothing changes. */
export function withSettings(history: MethodHistory, offered: readonly number[], now: number): MethodHistory {
  const isOff = offered.includes(0);
  const keepMs = Math.max(0, ...offered) || history.keepMs;
  if (offered.length === 0 || (isOff === history.isOff && keepMs === history.keepMs)) return history;
  // A longer time does not bring back what was pruned.
  return { ...withGap(history, history.isOff ? now : now - history.keepMs), isOff, keepMs };
}

export function withRename(history: MethodHistory, isDeclared: boolean, now: number): MethodHistory {
  if (isDeclared === (history.renamedUntil === Infinity)) return history;
  return { ...history, renamedUntil: isDeclared ? Infinity : now };
}

/** A new era begins a doubt. It ends here if it has begun before `settledAt`. */
export function withEra(
  history: MethodHistory,
  era: string | undefined,
  now: number,
  settledAt: number,
): MethodHistory {
  if (era === undefined) return history;
  if (history.era === undefined) return { ...history, era };
  if (history.era !== era) return { ...history, era, doubtedBefore: now };
  return (history.doubtedBefore ?? Infinity) < settledAt ? { ...history, doubtedBefore: undefined } : history;
}

export function listRecent(
  { recent }: MethodHistory,
  results: readonly EndedRunResult[] = RUN_RESULTS,
): ClusterRun[] {
  return results.flatMap((result) => {
    const bytes = recent[result];
    if (bytes === undefined) return [];
    return inflateRawSync(bytes, { maxOutputLength: INFLATED_BYTES_MAX })
      .toString()
      .split('\n')
      .map(decodeRun);
  });
}

export function withRuns(history: MethodHistory, runs: readonly ClusterRun[]): MethodHistory {
  const added = runs.filter((run) => !isErased(history, run));
  return added.length === 0 ? history : replaceRecent(history, [...listRecent(history), ...added]);
}

export function withErasure(history: MethodHistory, name: string, before: number): MethodHistory {
  return {
    ...history,
    erased: [[hashName(name), before] as const, ...(history.erased ?? [])].slice(0, ERASED_MAX),
  };
}

export function isErased(
  history: MethodHistory | undefined,
  { name, startedAt, result }: ClusterRun,
): boolean {
  // Such a row has the time of its first tick, and may count ticks that came after the deletion.
  if (result === 'missed') return false;
  const hashed = history?.erased && hashName(name);
  return history?.erased?.some(([each, before]) => each === hashed && startedAt < before) ?? false;
}

/** The history without the runs and the erasures that are older than its `keepMs`. */
export function withoutExpired(history: MethodHistory, now: number): MethodHistory {
  const oldest = now - history.keepMs;
  const erased = history.erased?.filter(([, before]) => before >= oldest);
  const next = withoutRuns(history, ({ startedAt }) => startedAt < oldest);
  return erased?.length === history.erased?.length ? next : { ...next, erased };
}

function hashName(name: string): string {
  return hash('sha1', name, 'base64url').slice(0, 8);
}

export function withoutRuns(history: MethodHistory, matches: (run: ClusterRun) => boolean): MethodHistory {
  const runs = listRecent(history);
  return runs.some(matches)
    ? replaceRecent(
        history,
        runs.filter((run) => !matches(run)),
      )
    : history;
}

function replaceRecent(history: MethodHistory, runs: readonly ClusterRun[]): MethodHistory {
  const sorted = mergeRuns(runs).map(([, run]) => run);
  let next: MethodHistory = { ...history, recent: {} };
  for (const result of RUN_RESULTS) {
    const lane = sorted.filter((run) => run.result === result);
    let count = Math.min(lane.length, RECENT_MAX);
    for (; count > 0; count = Math.floor(count * 0.8)) {
      const bytes = deflateRawSync(lane.slice(0, count).map(encodeRun).join('\n'));
      if (bytes.length > BYTES_MAX[result]) continue;
      next = { ...next, recent: { ...next.recent, [result]: bytes } };
      break;
    }
    const dropped = lane[count];
    if (dropped) next = withGap(next, dropped.startedAt + 1, [result]);
  }
  return next;
}
