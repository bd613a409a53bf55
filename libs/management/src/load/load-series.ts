/** The last hour of load, in steps of ten seconds. Its size does not depend on the number of nodes. */
import { isRecord } from '@nest-cluster/core/internal';
import type { LoadPoint } from '../openapi/response-types.js';

export const STEP_MS = 10_000;
const STEPS_MAX = 360;

export class LoadSeries {
  /** A ring, in which each step replaces the one of an hour ago. */
  private readonly points = new Map<number, LoadPoint>();

  /** Adds the report of one more node. */
  addPoint(point: LoadPoint): void {
    const known = this.points.get(placeOf(point));
    this.points.set(placeOf(point), known?.at === point.at ? combine(known, point) : point);
  }

  /** Takes a sum that another node has made, if it covers more nodes. */
  adoptPoint(point: LoadPoint): void {
    const known = this.points.get(placeOf(point));
    if (!known || known.at < point.at || (known.at === point.at && known.nodes < point.nodes))
      this.points.set(placeOf(point), point);
  }

  listPoints(after: number, upTo: number): LoadPoint[] {
    const from = Math.max(after, upTo - STEPS_MAX * STEP_MS);
    return [...this.points.values()]
      .filter(({ at }) => at > from && at <= upTo)
      .sort((one, other) => one.at - other.at);
  }
}

export function nearestStep(wall: number): number {
  return Math.round(wall / STEP_MS) * STEP_MS;
}

/** Validates points of another node, which may have another version. */
export function readPoints(given: unknown): LoadPoint[] {
  if (!Array.isArray(given)) return [];
  return given
    .slice(-STEPS_MAX)
    .filter(isRecord)
    .map((point) => {
      const read = (name: keyof LoadPoint): number | null =>
        Number.isFinite(point[name]) ? Number(point[name]) : null;
      return {
        at: nearestStep(read('at') ?? 0),
        nodes: read('nodes') ?? 1,
        writes: read('writes') ?? 0,
        messages: read('messages') ?? 0,
        runs: read('runs') ?? 0,
        failedRuns: read('failedRuns') ?? 0,
        p50Ms: read('p50Ms'),
        p99Ms: read('p99Ms'),
        delayMs: read('delayMs') ?? 0,
        cpuPercent: read('cpuPercent') ?? 0,
        memoryBytes: read('memoryBytes') ?? 0,
      };
    });
}

function placeOf({ at }: LoadPoint): number {
  return (at / STEP_MS) % STEPS_MAX;
}

function combine(one: LoadPoint, other: LoadPoint): LoadPoint {
  const worse = (a: number | null, b: number | null): number | null => (a === null ? b : Math.max(a, b ?? a));
  return {
    at: one.at,
    nodes: one.nodes + other.nodes,
    writes: one.writes + other.writes,
    messages: one.messages + other.messages,
    runs: one.runs + other.runs,
    failedRuns: one.failedRuns + other.failedRuns,
    p50Ms: worse(one.p50Ms, other.p50Ms),
    p99Ms: worse(one.p99Ms, other.p99Ms),
    delayMs: Math.max(one.delayMs, other.delayMs),
    cpuPercent: Math.max(one.cpuPercent, other.cpuPercent),
    memoryBytes: Math.max(one.memoryBytes, other.memoryBytes),
  };
}
