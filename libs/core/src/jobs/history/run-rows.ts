/** Runs as rows of an engine. A later version may add fields at the end of a row. */
import { hash } from 'node:crypto';
import type { EndedRun, EndedRunResult } from '@nest-cluster/protocol';
import { firstRunIdAt, type RunRow } from '../../backend/run-log.js';
import { handlerKeyOf, idOf, isScheduleKey, keyOf, methodKeyOf } from '../storing/keys-and-encoding.js';
import type { ClusterRun } from './cluster-run.js';

/** Rows that 0.5 has stored lack these. */
const OPTIONAL: readonly (keyof ClusterRun)[] = ['isGivenUp', 'waitedMs'];
const FIELDS = [
  'handler',
  'name',
  'result',
  'scheduledAt',
  'startedAt',
  'durationMs',
  'node',
  'attempt',
  'missed',
  'error',
  'stack',
  'traceId',
  ...OPTIONAL,
] as const satisfies readonly (keyof ClusterRun)[];

/** `key`: that of the record. */
export function nameRun(key: string, run: EndedRun): ClusterRun {
  if (!isScheduleKey(key)) return { handler: null, name: idOf(key), ...run };
  const method = methodKeyOf(key);
  return { handler: idOf(method), name: key.slice(method.length + 1), ...run };
}

export function methodOfRun({ handler, name }: ClusterRun): string {
  return handler === null ? keyOf(name) : handlerKeyOf(handler);
}

/** All reports of one attempt have the same id, whatever their result. */
export function idOfRun({
  handler,
  name,
  result,
  scheduledAt,
  startedAt,
  node,
  attempt,
}: ClusterRun): string {
  const rest = hash('sha1', `${scheduledAt} ${node ?? result} ${handler ?? ''}/${name}`).slice(0, 14);
  return firstRunIdAt(startedAt) + attempt.toString(16).padStart(4, '0') + rest;
}

/** Hashes are the dearest part of a row, and the runs of a backlog share their method. */
let lastHashed: { readonly method: string; readonly digest: string } | undefined;

export function hashMethod(method: string): string {
  if (lastHashed?.method !== method)
    lastHashed = { method, digest: hash('sha1', method, 'base64url').slice(0, 12) };
  return lastHashed.digest;
}

export function laneOf(method: string, result: EndedRunResult): string {
  return hashMethod(method) + result.charAt(0);
}

export function encodeName(name: string): string {
  return Buffer.from(name).toString('base64url');
}

export function rowOfRun(run: ClusterRun): RunRow {
  return {
    id: idOfRun(run),
    lane: laneOf(methodOfRun(run), run.result),
    name: encodeName(run.name),
    bytes: Buffer.from(encodeRun(run)),
    replaces: isMeasured(run),
  };
}

/** One line of JSON. */
export function encodeRun(run: ClusterRun): string {
  return JSON.stringify(FIELDS.map((field) => run[field]));
}

export function decodeRun(text: string): ClusterRun {
  const values = JSON.parse(text) as readonly unknown[];
  const entries = FIELDS.map((field, at) => [field, values[at] ?? null] as const);
  return Object.fromEntries(
    entries.filter(([field, value]) => value !== null || !OPTIONAL.includes(field)),
  ) as unknown as ClusterRun;
}

/** One report of each attempt with its id, the latest first. */
export function mergeRuns(runs: Iterable<ClusterRun>): (readonly [id: string, run: ClusterRun])[] {
  const byId = new Map<string, ClusterRun>();
  for (const run of runs) {
    const id = idOfRun(run);
    const known = byId.get(id);
    if (known === undefined) byId.set(id, run);
    else byId.set(id, isMeasured(run) ? joinReports(run, known) : joinReports(known, run));
  }
  return [...byId].sort(([one], [other]) => (one < other ? 1 : -1));
}

/** A node that was cut off knows how its method ended, but not what became of the tick meanwhile. */
function joinReports(better: ClusterRun, other: ClusterRun): ClusterRun {
  if (better.result === 'done') return better;
  if (other.result === 'cancelled') return { ...better, result: 'cancelled', isGivenUp: false };
  return better.isGivenUp === undefined && other.isGivenUp !== undefined
    ? { ...better, isGivenUp: other.isGivenUp }
    : better;
}

/** Whether this report and a stored one of the same attempt may each know something that the other does not. */
export function isPartialReport(run: ClusterRun): boolean {
  return isMeasured(run) ? run.isGivenUp === undefined : run.isGivenUp === true;
}

/** The node that ran an attempt corrects another one that has given it up. */
function isMeasured({ durationMs }: ClusterRun): boolean {
  return durationMs !== null;
}
