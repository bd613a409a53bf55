/** The history of runs in a `MemoryEngine`. */
import type { RunLog, RunRange, RunRow } from '@nest-cluster/core';
import type { Access } from './memory-connection.js';
import type { EngineRequest } from './memory-line.js';

const ROWS_MAX = 10_000;

export function addRuns(stored: Map<string, RunRow>, rows: readonly RunRow[] = []): void {
  for (const row of rows) if (row.replaces || !stored.has(row.id)) stored.set(row.id, row);
}

export function memoryRuns({ server, line, cluster }: Access): RunLog {
  const request = <Answer>(
    type: EngineRequest['type'],
    signal: AbortSignal,
    execute: () => Answer,
  ): Promise<Answer> => line.request({ part: 'schedules', type, key: 'runs' }, signal, execute);
  const select = (matches: (row: RunRow) => boolean): RunRow[] =>
    [...server.runsOf(cluster).values()].filter(matches).sort((one, other) => (one.id < other.id ? 1 : -1));
  const selectRange = ({ lane, from, before }: RunRange): RunRow[] =>
    select((row) => row.lane === lane && row.id >= from && row.id < before);
  const remove = (rows: readonly RunRow[]): number =>
    rows.filter(({ id }) => server.runsOf(cluster).delete(id)).length;
  return {
    rowsMax: ROWS_MAX,
    append: (rows, signal) => request('write', signal, () => addRuns(server.runsOf(cluster), rows)),
    page: ({ lanes, name, from, before, limit }, signal) =>
      request('list', signal, () =>
        select(
          (row) =>
            lanes.includes(row.lane) && (name ?? row.name) === row.name && row.id >= from && row.id < before,
        )
          .slice(0, limit)
          .map(({ bytes }) => bytes),
      ),
    count: (ranges, signal) =>
      request('list', signal, () => ranges.map((range) => selectRange(range).length)),
    findExcess: (ranges, max, signal) =>
      request('list', signal, () => ranges.map((range) => selectRange(range)[max]?.id)),
    prune: (ranges, signal) => request('write', signal, () => remove(ranges.flatMap(selectRange))),
    deleteName: (name, lanes, signal) =>
      request('write', signal, () => remove(select((row) => row.name === name && lanes.includes(row.lane)))),
  };
}
