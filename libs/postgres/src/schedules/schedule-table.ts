/** The indexed schedules of a cluster as rows. */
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
  ScheduleTransaction,
  ScheduleWrite,
} from '@nest-cluster/core';
import { codeOf } from '@nest-cluster/core/engine';
import type { Database } from '../client/database.js';
import { isConnectionError } from '../client/errors.js';
import type { Row } from '../client/rows.js';
import type { Schema } from '../client/schema.js';
import { Table } from '../client/table.js';
import { RunTable } from '../history/run-table.js';
import { KEEP_RUNS, listOfRuns } from '../history/statements.js';
import { encoded, entryTable, listOf, textOf } from '../store/entry-table.js';
import { ScheduleTransactions } from './schedule-transactions.js';
import { COLUMNS, INDEXES, NAME, statements, type Statements } from './statements.js';
import { clientOf } from '../host/transaction-client.js';
import { encodedText, scheduleIn, valuesOf } from './values.js';

/** Codes of a statement that has reached `lock_timeout`. The server reports the second one if the lock comes in the same moment. */
const BLOCKED: readonly unknown[] = ['55P03', '57014'];
/** One statement counts at most so many rows of a handler, because other statements wait behind it. */
const COUNTED_MAX = 20_000;
/** No text in UTF-8 has this byte. */
const AFTER_ALL = encoded(Buffer.of(255));

export class ScheduleTable implements ScheduleIndex {
  private readonly table: Table;
  private readonly entries: Table;
  private readonly sql: Statements;
  private readonly sqlWithHistory: Statements;
  readonly runs: RunTable;
  readonly isDefault = true;
  readonly takesLargeBatches = true;
  readonly transactions: ScheduleTransactions;

  constructor(
    database: Database,
    schema: Schema,
    private readonly cluster: string,
  ) {
    this.table = new Table(database, schema, NAME, COLUMNS, '', INDEXES);
    this.entries = entryTable(database, schema);
    this.sql = statements(this.table.name, this.entries.name);
    this.sqlWithHistory = statements(this.table.name, this.entries.name, `, ${KEEP_RUNS}`);
    this.runs = new RunTable(database, schema, cluster);
    this.transactions = new ScheduleTransactions(this.table, this.entries, cluster);
  }

  async write(writes: readonly ScheduleWrite[], signal: AbortSignal): Promise<SchedulesWritten> {
    // Each batch ends with a row without a handler, which no transaction shares.
    const areRuns = writes.every(
      ({ id, expected, row }) =>
        expected !== undefined && (row === null || row.state === 'running' || id.startsWith('/')),
    );
    const kind = areRuns ? 'writeRuns' : 'write';
    let hasStoredRuns = this.runs.isWritable && writes.some(({ runs }) => runs);
    const send = async (part: readonly ScheduleWrite[]): Promise<readonly Row[]> => {
      try {
        if (hasStoredRuns && part.some(({ runs }) => runs))
          return await this.query(this.sqlWithHistory[kind], [...valuesOf(part), listOfRuns(part)]);
      } catch (error) {
        if (BLOCKED.includes(codeOf(error)) && part.length > 1) throw error;
        hasStoredRuns = this.runs.isWritable = false;
        // A statement that the server has refused has had no effect, so it is repeated without the history (H1).
        if (isConnectionError(error)) throw error;
      }
      return this.query(this.sql[kind], valuesOf(part));
    };
    const written = await this.execute(writes, send, signal);
    return hasStoredRuns ? { ...written, hasStoredRuns } : written;
  }

  async adopt(moves: readonly ScheduleMove[], signal: AbortSignal): Promise<readonly boolean[]> {
    const send = (part: readonly ScheduleMove[]): Promise<readonly Row[]> =>
      this.query(this.sql.adopt, [
        ...valuesOf(part),
        listOf(part.map(({ entry }) => encodedText(entry.key))),
        listOf(part.map(({ entry }) => entry.revision)),
      ]);
    return (await this.execute(moves, send, signal)).results;
  }

  async read(ids: readonly string[]): Promise<readonly IndexedSchedule[]> {
    return schedulesIn(await this.find(this.sql.read, [listOf(ids.map(encodedText))]));
  }

  async due(queries: readonly DueQuery[]): Promise<readonly (readonly IndexedSchedule[])[]> {
    const known = queries.flatMap((query, at) =>
      Array.from(query.known ?? [], ([id, revision]) => encodedText(`${at + 1} ${revision} ${id}`)),
    );
    const bound = boundOf(queries);
    const sql = bound.length > 0 ? this.sql.boundedDue : this.sql.due;
    const rows = await this.find(sql, [...valuesOfQueries(queries), listOf(known), ...bound]);
    return answersIn(rows, queries);
  }

  async reserve(
    queries: readonly DueQuery[],
    { after, until, dueAt }: ScheduleReservation,
  ): Promise<readonly (readonly IndexedSchedule[])[]> {
    const bound = boundOf(queries);
    const values = [...valuesOfQueries(queries), ...[after, until, dueAt].map(String), ...bound];
    return answersIn(
      await this.query(bound.length > 0 ? this.sql.boundedReserve : this.sql.reserve, values),
      queries,
    );
  }

  async countDue(queries: readonly DueQuery[]): Promise<readonly number[]> {
    const counts = queries.map(() => 0);
    for (const [count, place] of await this.query(this.sql.countDue, valuesOfQueries(queries)))
      counts[Number(place) - 1] = Number(count);
    return counts;
  }

  async listGroups({
    handler,
    after,
    until,
    width,
    offset,
    limit,
  }: DueGroupQuery): Promise<readonly number[]> {
    const values = [encodedText(handler), ...[after, until, width, offset, limit].map(String)];
    return (await this.query(this.sql.listGroups, values)).map(([dueAt]) => Number(dueAt));
  }

  async page({ after, before, onlyFailing, limit }: SchedulePageQuery): Promise<readonly IndexedSchedule[]> {
    const values = [
      encodedText(after),
      before === undefined ? AFTER_ALL : encodedText(before),
      String(limit),
    ];
    return schedulesIn(await this.find(onlyFailing ? this.sql.failingPage : this.sql.page, values));
  }

  async counts(max: number, signal: AbortSignal): Promise<readonly ScheduleCounts[]> {
    const rows = await this.query(this.sql.counts, [String(Math.min(max, COUNTED_MAX))]);
    const all: ScheduleCounts[] = [];
    for (const [handler, schedules, running, givenUp, failing, due] of rows) {
      const counts = {
        handler: textOf(String(handler)),
        schedules: Number(schedules),
        running: Number(running),
        givenUp: Number(givenUp),
        failing: Number(failing),
        firstDueAt: typeof due === 'string' ? Number(due) : undefined,
      };
      const hasMore = max > COUNTED_MAX && counts.schedules === COUNTED_MAX;
      all.push(hasMore ? { ...counts, ...(await this.countAll(counts.handler, signal)) } : counts);
    }
    return all;
  }

  within(transaction: object, signal: AbortSignal): ScheduleTransaction {
    return this.transactions.open(transaction, signal);
  }

  prepare(): Promise<void> {
    return this.transactions.preparation.start();
  }

  connectionOf(transaction: object): object | undefined {
    return clientOf(transaction).connection;
  }

  private async countAll(handler: string, signal: AbortSignal): Promise<Partial<ScheduleCounts>> {
    const sum = { schedules: 0, givenUp: 0, failing: 0 };
    for (let after: unknown = encodedText(`${handler}/`); typeof after === 'string';) {
      signal.throwIfAborted();
      const values = [after, encodedText(`${handler}0`), String(COUNTED_MAX)];
      const [[last, schedules, givenUp, failing] = []] = await this.query(this.sql.countOn, values);
      sum.schedules += Number(schedules);
      sum.givenUp += Number(givenUp);
      sum.failing += Number(failing);
      after = last;
    }
    return sum;
  }

  /** A statement that waits for an open transaction has had no effect. It is repeated without the blocked writes, or else in halves. */
  private async execute<Write extends ScheduleWrite>(
    writes: readonly Write[],
    send: (part: readonly Write[]) => Promise<readonly Row[]>,
    signal: AbortSignal,
  ): Promise<SchedulesWritten & { readonly results: readonly boolean[] }> {
    signal.throwIfAborted();
    try {
      const [[refused, latest] = []] = await send(writes);
      const places = new Set(typeof refused === 'string' ? refused.split(' ').map(Number) : []);
      const storeRevision = typeof latest === 'string' ? Number(latest) : undefined;
      return { results: writes.map((_, at) => !places.has(at + 1)), storeRevision };
    } catch (error) {
      if (!BLOCKED.includes(codeOf(error))) throw error;
    }
    if (writes.length === 1) return { results: [false] };
    const created = writes.filter(({ expected }) => expected === undefined).map(({ id }) => id);
    const blocked = created.length > 2 ? await this.transactions.findBlocked(created) : undefined;
    if (blocked?.size) {
      const free = writes.filter(({ id }) => !blocked.has(id));
      const written = free.length > 0 ? await this.execute(free, send, signal) : undefined;
      return { ...written, results: writes.map((write) => written?.results[free.indexOf(write)] ?? false) };
    }
    const first = await this.execute(writes.slice(0, writes.length >> 1), send, signal);
    const second = await this.execute(writes.slice(writes.length >> 1), send, signal);
    return { results: [...first.results, ...second.results], storeRevision: second.storeRevision };
  }

  private async find(sql: string, values: readonly string[]): Promise<readonly Row[]> {
    const rows = await this.query(sql, values);
    if (typeof rows[0]?.[0] !== 'string') throw this.table.leaveStandby();
    return rows;
  }

  private async query(sql: string, values: readonly string[]): Promise<readonly Row[]> {
    if (!this.entries.hasExisted) await this.entries.qualify(sql);
    // A move joins with entries by their revisions, for which the best index depends on the size of their table.
    return this.table.query(sql, [this.cluster, ...values], sql !== this.sql.adopt);
  }
}

function valuesOfQueries(queries: readonly DueQuery[]): readonly string[] {
  return [
    listOf(queries.map(({ handler }) => encodedText(handler))),
    listOf(queries.map(({ state }) => state)),
    listOf(queries.map(({ until }) => until)),
    listOf(queries.map(({ limit }) => limit)),
    String(Math.max(0, ...queries.map(({ limit }) => limit))),
    listOf(queries.map(({ state, includesHeld }) => Number(state !== 'running' && !includesHeld))),
    listOf(queries.map(({ after = -1 }) => after)),
  ];
}

function boundOf([first]: readonly DueQuery[]): readonly string[] {
  return first?.replyBytesMax === undefined ? [] : [String(first.replyBytesMax)];
}

function answersIn(
  rows: readonly Row[],
  queries: readonly DueQuery[],
): readonly (readonly IndexedSchedule[])[] {
  const answers = queries.map((): Row[] => []);
  for (const row of rows) answers[Number(row[4]) - 1]?.push(row);
  return answers.map(schedulesIn);
}

function schedulesIn(rows: readonly Row[]): readonly IndexedSchedule[] {
  return rows.flatMap((row) => scheduleIn(row) ?? []);
}
