/** The indexed schedules of one cluster in Redis. */
import type {
  DueGroupQuery,
  DueQuery,
  IndexedSchedule,
  ScheduleCounts,
  ScheduleIndex,
  ScheduleMove,
  SchedulePageQuery,
  ScheduleReservation,
  SchedulesWritten,
  ScheduleWrite,
} from '@nest-cluster/core';
import type { RedisAccess } from '../connection.js';
import { packRuns, RedisRuns } from '../history/redis-runs.js';
import { partsOf, textsIn } from '../store/responses.js';
import {
  ADOPT,
  BOUNDED_DUE,
  BOUNDED_RESERVE,
  COUNT_DUE,
  COUNTS,
  DUE,
  KEY_NAMES,
  LIST_GROUPS,
  PAGE,
  READ,
  RESERVE,
  WRITE,
} from './scripts.js';

const HEADER = /^(\d{1,16}) [a-z] \d{16} \d /;
const HEADER_BYTES_MAX = 38;
const FULL = 'the memory of Redis is full; raise maxmemory, or cancel schedules';

export class RedisSchedules implements ScheduleIndex {
  readonly runs: RedisRuns;
  readonly isDefault = true;
  readonly takesLargeBatches = true;
  readonly givenUpMax = 10_000;
  private readonly keys: readonly string[];
  /** Each node reads the due schedules every second, and the names of all keys would be most of that request. */
  private readonly dueKeys: readonly string[];

  /** `name` begins the keys of the schedules, and `store` is the key of the entries. */
  constructor(
    private readonly connection: RedisAccess,
    name: string,
    store: string,
  ) {
    this.runs = new RedisRuns(connection, `${name}:runs`);
    this.keys = [store, `${store}:changes`, ...KEY_NAMES.map((part) => `${name}:${part}`), this.runs.key];
    this.dueKeys = [`${name}:records`, `${name}:queues`];
  }

  async write(writes: readonly ScheduleWrite[], signal: AbortSignal): Promise<SchedulesWritten> {
    const runs = writes.some((write) => write.runs) ? [packRuns(writes)] : [];
    const [digits = '', latest, hasRuns] = textsIn(await this.run(WRITE, [packed(writes), ...runs], signal));
    return {
      results: Array.from(digits, (digit) => (digit === '2' ? new Error(FULL) : digit === '1')),
      storeRevision: latest ? Number(latest) : undefined,
      ...(hasRuns && { hasStoredRuns: true }),
    };
  }

  async adopt(moves: readonly ScheduleMove[], signal: AbortSignal): Promise<readonly boolean[]> {
    const entries = moves.flatMap(({ entry }) => [entry.key, String(entry.revision)]);
    const [digits = ''] = textsIn(await this.run(ADOPT, [packed(moves), ...entries], signal));
    return Array.from(digits, (digit) => digit === '1');
  }

  async read(ids: readonly string[], signal: AbortSignal): Promise<readonly IndexedSchedule[]> {
    return schedulesIn(await this.run(READ, ids, signal));
  }

  async due(
    queries: readonly DueQuery[],
    signal: AbortSignal,
  ): Promise<readonly (readonly IndexedSchedule[])[]> {
    const known = queries.flatMap((query, at) =>
      Array.from(query.known ?? [], ([id, revision]) => `${at} ${revision} ${id}`),
    );
    const args = [String(known.length), ...known, ...queries.flatMap(argumentsOf)];
    const [script, bounded] = limitReply(DUE, BOUNDED_DUE, args, queries);
    return listsIn(await this.connection.run(script, this.dueKeys, bounded, signal)).map(schedulesIn);
  }

  async reserve(
    queries: readonly DueQuery[],
    { after, until, dueAt }: ScheduleReservation,
    signal: AbortSignal,
  ): Promise<readonly (readonly IndexedSchedule[])[]> {
    const args = [...[after, until, dueAt].map(padded), ...queries.flatMap(argumentsOf)];
    return listsIn(await this.run(...limitReply(RESERVE, BOUNDED_RESERVE, args, queries), signal)).map(
      schedulesIn,
    );
  }

  async countDue(queries: readonly DueQuery[], signal: AbortSignal): Promise<readonly number[]> {
    return textsIn(await this.run(COUNT_DUE, queries.flatMap(argumentsOf), signal)).map(Number);
  }

  async listGroups(query: DueGroupQuery, signal: AbortSignal): Promise<readonly number[]> {
    const args = [String(query.width), String(query.offset), ...argumentsOf({ ...query, state: 'waiting' })];
    return textsIn(await this.run(LIST_GROUPS, args, signal)).map(Number);
  }

  async page(query: SchedulePageQuery, signal: AbortSignal): Promise<readonly IndexedSchedule[]> {
    const { after, before, onlyFailing, limit } = query;
    const args = [
      onlyFailing ? '1' : '0',
      `(${after}`,
      before === undefined ? '+' : `(${before}`,
      String(limit),
    ];
    return schedulesIn(await this.run(PAGE, args, signal));
  }

  async counts(_max: number, signal: AbortSignal): Promise<readonly ScheduleCounts[]> {
    return listsIn(await this.connection.run(COUNTS, this.keys.slice(2, -1), [], signal)).map((list) => {
      const [handler = '', schedules, running, givenUp, failing, due] = textsIn(list);
      return {
        handler,
        schedules: Number(schedules),
        running: Number(running),
        givenUp: Number(givenUp),
        failing: Number(failing),
        firstDueAt: due ? Number(due) : undefined,
      };
    });
  }

  private run(script: string, args: readonly (string | Uint8Array)[], signal: AbortSignal): Promise<unknown> {
    return this.connection.run(script, this.keys, args, signal);
  }
}

function limitReply(
  script: string,
  bounded: string,
  args: readonly string[],
  [first]: readonly DueQuery[],
): readonly [script: string, args: readonly string[]] {
  return first?.replyBytesMax === undefined
    ? [script, args]
    : [bounded, [...args, String(first.replyBytesMax)]];
}

function argumentsOf({ handler, state, after = -1, until, limit }: DueQuery): readonly string[] {
  return [`${handler}/`, state.charAt(0), padded(until), String(limit), after < 0 ? '0' : padded(after + 1)];
}

function padded(time: number): string {
  return String(time).padStart(16, '0');
}

/** One argument, because the clients take long for each. A write is `<expected> <length of id> <length of value> <id><value>`. */
function packed(writes: readonly ScheduleWrite[]): Uint8Array {
  const parts: Uint8Array[] = [];
  for (const { id, expected = '-', row } of writes) {
    const header = row
      ? `${row.revision} ${row.state.charAt(0)} ${padded(row.dueAt)} ${Number(row.isFailing)} `
      : '';
    const length = header.length + (row?.bytes.length ?? 0);
    parts.push(Buffer.from(`${expected} ${Buffer.byteLength(id)} ${length} ${id}${header}`));
    if (row) parts.push(row.bytes);
  }
  return Buffer.concat(parts);
}

function listsIn(response: unknown): readonly unknown[] {
  if (Array.isArray(response)) return response;
  throw new Error('Redis sent an invalid response');
}

/** A value that another program has written has the revision 1, and counts as unreadable. */
function schedulesIn(response: unknown): readonly IndexedSchedule[] {
  const parts = partsOf(response);
  const schedules: IndexedSchedule[] = [];
  for (let at = 0; at + 1 < parts.length; at += 2) {
    const value = parts[at + 1] ?? Buffer.of();
    const [header = '', revision = 1] = HEADER.exec(value.toString('latin1', 0, HEADER_BYTES_MAX)) ?? [];
    schedules.push({
      id: String(parts[at]),
      revision: Number(revision),
      bytes: value.subarray(header.length),
    });
  }
  return schedules;
}
