/** The indexed schedules of a `MemoryEngine`. */
import type {
  DueQuery,
  IndexedSchedule,
  RunRow,
  ScheduleCounts,
  ScheduleIndex,
  ScheduleRow,
  ScheduleWrite,
} from '@nest-cluster/core';
import { SCHEDULE_ENTRY_PREFIX, UNMOVED_REVISION } from '@nest-cluster/core/engine';
import type { Access } from './memory-connection.js';
import type { EngineRequest } from './memory-line.js';
import { checkForeign } from './foreign-transaction.js';
import { addRuns, memoryRuns } from './memory-runs.js';
import { MemoryTransaction } from './memory-transaction.js';

export function memorySchedules({ server, line, cluster }: Access): ScheduleIndex {
  const rows = (): Map<string, ScheduleRow> => server.schedulesOf(cluster);
  const holds = server.holdsOf(cluster);
  const isHeld = (id: string): boolean => holds.isHeld(id);
  let hasWarned = false;
  const request = <Answer>(
    type: EngineRequest['type'],
    key: string,
    signal: AbortSignal,
    execute: () => Answer,
  ): Promise<Answer> => line.request({ part: 'schedules', type, key }, signal, execute);
  const store = (id: string, row: ScheduleRow | null): unknown =>
    row ? rows().set(id, row) : rows().delete(id);
  const write = ({ id, expected, row, runs }: ScheduleWrite): boolean => {
    if (holds.refuses(id, row) || rows().get(id)?.revision !== expected) return false;
    store(id, row);
    addRuns(server.runsOf(cluster), runs);
    return true;
  };
  const entries = `store ${cluster}`;
  const findUnmoved = (id: string): IndexedSchedule | undefined =>
    !rows().has(id) && server.space(entries).entries.has(SCHEDULE_ENTRY_PREFIX + id)
      ? { id, revision: UNMOVED_REVISION, bytes: Buffer.of() }
      : undefined;
  const findDue = (
    { handler, state, after = -1, until, limit, includesHeld }: DueQuery,
    isFree: (dueAt: number) => boolean = () => true,
  ): (readonly [string, ScheduleRow])[] =>
    [...rows()]
      .filter(
        ([id, row]) =>
          row.state === state && row.dueAt > after && row.dueAt <= until && id.startsWith(`${handler}/`),
      )
      .filter(([id, { dueAt }]) => isFree(dueAt) && (includesHeld || state === 'running' || !isHeld(id)))
      .sort(([, one], [, other]) => one.dueAt - other.dueAt)
      .slice(0, limit);
  const index: ScheduleIndex = {
    runs: memoryRuns({ server, line, cluster }),
    write: (writes, signal) =>
      request('write', writes[0]?.id ?? '', signal, () => ({
        results: writes.map((each) => !findUnmoved(each.id) && write(each)),
        hasStoredRuns: true,
        // Revisions repeat after a restart that has lost data.
        storeRevision: server.startedAt === -Infinity ? server.space(entries).revision : undefined,
      })),
    adopt: (moves, signal) =>
      request('write', moves[0]?.entry.key ?? '', signal, () =>
        moves.map(({ entry: { key, revision }, ...move }) => {
          if (server.space(entries).entries.get(key)?.revision !== revision || !write(move)) return false;
          server.writeEntry(entries, { key, bytes: null, expected: revision });
          return true;
        }),
      ),
    read: (ids, signal) =>
      request('read', ids[0] ?? '', signal, () =>
        ids.flatMap((id) => scheduleOf(id, rows().get(id)) ?? findUnmoved(id) ?? []),
      ),
    due: (queries, signal) =>
      request('list', 'due', signal, () =>
        limitReply(queries, (query) =>
          findDue(query).map(([id, { revision, bytes }]) => ({
            id,
            revision,
            bytes: query.known?.get(id) === revision ? Buffer.of() : bytes,
          })),
        ),
      ),
    reserve: (queries, { after, until, dueAt }, signal) =>
      request('list', 'reserve', signal, () =>
        limitReply(queries, (query) =>
          findDue(query, (at) => at <= after || at > until).map(([id, row]) => {
            if (row.dueAt > 0) store(id, { ...row, dueAt });
            return { id, revision: row.revision, bytes: row.bytes };
          }),
        ),
      ),
    countDue: (queries, signal) =>
      request('list', 'counts', signal, () =>
        queries.map((query) => findDue({ ...query, includesHeld: true }).length),
      ),
    listGroups: ({ width, offset, limit, ...range }, signal) =>
      request('list', 'due', signal, () => {
        const groupOf = (dueAt = -Infinity): number => Math.floor((dueAt - offset) / width);
        return findDue({ ...range, state: 'waiting', limit: Infinity, includesHeld: true })
          .map(([, { dueAt }]) => dueAt)
          .filter((dueAt, at, all) => groupOf(dueAt) !== groupOf(all[at - 1]))
          .slice(0, limit);
      }),
    page: ({ after, before, onlyFailing, limit }, signal) =>
      request('list', 'page', signal, () => {
        const [from, to] = [Buffer.from(after), before === undefined ? Buffer.of(255) : Buffer.from(before)];
        return Array.from(rows(), ([id, row]) => ({ id, row, order: Buffer.from(id) }))
          .filter(
            ({ row, order }) =>
              (row.isFailing || !onlyFailing) && from.compare(order) < 0 && order.compare(to) < 0,
          )
          .sort((one, other) => one.order.compare(other.order))
          .slice(0, limit)
          .flatMap(({ id, row }) => scheduleOf(id, row) ?? []);
      }),
    counts: (max, signal) => request('list', 'counts', signal, () => countsOf(rows(), max)),
    within(transaction, signal) {
      const appendRuns = async (runs: readonly RunRow[]): Promise<boolean> => {
        const add = (isCommitted: boolean): void => addRuns(server.runsOf(cluster), isCommitted ? runs : []);
        if (transaction instanceof MemoryTransaction) transaction.atEnd(add);
        else add(true);
        return true;
      };
      if (transaction instanceof MemoryTransaction)
        return Object.assign(holds.open(transaction, findUnmoved, signal), { appendRuns });
      checkForeign(transaction, !hasWarned);
      hasWarned = true;
      return {
        appendRuns,
        read: async (id) => (await index.read([id], signal))[0],
        write: async (change) => (await index.write([change], signal)).results[0] === true,
      };
    },
  };
  return index;
}

function limitReply(
  queries: readonly DueQuery[],
  answer: (query: DueQuery) => IndexedSchedule[],
): IndexedSchedule[][] {
  let left = queries[0]?.replyBytesMax ?? Infinity;
  return queries.map((query) =>
    answer(query).map((row) => ((left -= row.bytes.length) < 0 ? { ...row, bytes: Buffer.of() } : row)),
  );
}

function scheduleOf(id: string, row: ScheduleRow | undefined): IndexedSchedule | undefined {
  return row && { id, revision: row.revision, bytes: row.bytes };
}

function countsOf(rows: ReadonlyMap<string, ScheduleRow>, max: number): ScheduleCounts[] {
  const byHandler = new Map<string, ScheduleRow[]>();
  for (const [id, row] of rows) {
    const handler = id.slice(0, id.indexOf('/'));
    byHandler.getOrInsert(handler, []).push(row);
  }
  return Array.from(byHandler, ([handler, all]) => {
    const count = (counts: (row: ScheduleRow) => boolean): number => all.filter(counts).length;
    const due = all.reduce(
      (first, row) => (row.state === 'waiting' ? Math.min(first, row.dueAt) : first),
      Infinity,
    );
    return {
      handler,
      schedules: Math.min(max, all.length),
      running: count(({ state }) => state === 'running'),
      givenUp: Math.min(
        max,
        count(({ state }) => state === 'givenUp'),
      ),
      failing: Math.min(
        max,
        count(({ isFailing }) => isFailing),
      ),
      firstDueAt: due === Infinity ? undefined : due,
    };
  });
}
