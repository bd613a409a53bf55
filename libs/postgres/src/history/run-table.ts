/** The history of runs of a cluster as rows. Only `append` creates the table, so it exists only where a history is on. */
import type { RunLog, RunPageQuery, RunRange, RunRow } from '@nest-cluster/core';
import type { Database } from '../client/database.js';
import type { Row } from '../client/rows.js';
import type { Schema } from '../client/schema.js';
import { Table } from '../client/table.js';
import { bytesOf, listOf } from '../store/entry-table.js';
import { COLUMNS, COUNTED_MAX, INDEXES, listOfRuns, NAME, SQL } from './statements.js';

/** A range whose latest rows were counted. `before` is the id of the last of those. */
type Counted = Omit<RunRange, 'before'> & { before: string; count: number };

export class RunTable implements RunLog {
  readonly rowsMax = 1_000_000;
  /** An `append` has succeeded since the last failure. Only then may a write of schedules depend on this table. */
  isWritable = false;
  private readonly table: Table;

  constructor(
    database: Database,
    schema: Schema,
    private readonly cluster: string,
  ) {
    const withoutCreation = { choose: () => schema.choose(), review: () => schema.review() };
    this.table = new Table(database, withoutCreation, NAME, COLUMNS, '', INDEXES);
  }

  async append(runs: readonly RunRow[]): Promise<void> {
    await this.runUnlessLocked(() =>
      this.table.query(SQL.append, [this.cluster, listOfRuns([{ runs }])], true),
    );
    this.isWritable = true;
  }

  async page({ lanes, name, from, before, limit }: RunPageQuery): Promise<readonly Uint8Array[]> {
    const values = [listOf(lanes), from, before, String(limit)];
    const rows = await (name === undefined
      ? this.query(SQL.page, values)
      : this.query(SQL.pageOfName, [name, ...values]));
    return rows.map(([bytes]) => bytesOf(String(bytes)));
  }

  async count(ranges: readonly RunRange[], signal: AbortSignal): Promise<readonly number[]> {
    return (await this.countUpTo(ranges, Infinity, signal)).map(({ count }) => count);
  }

  async findExcess(
    ranges: readonly RunRange[],
    max: number,
    signal: AbortSignal,
  ): Promise<readonly (string | undefined)[]> {
    return (await this.countUpTo(ranges, max + 1, signal)).map(({ count, before }) =>
      count > max ? before : undefined,
    );
  }

  async prune(ranges: readonly RunRange[]): Promise<number> {
    return Number(
      (
        await this.query(
          SQL.prune,
          valuesOf(ranges, () => COUNTED_MAX),
        )
      )[0]?.[0] ?? 0,
    );
  }

  async deleteName(name: string, lanes: readonly string[]): Promise<number> {
    return Number((await this.query(SQL.deleteName, [name, listOf(lanes)]))[0]?.[0] ?? 0);
  }

  private async countUpTo(
    ranges: readonly RunRange[],
    max: number,
    signal: AbortSignal,
  ): Promise<readonly Counted[]> {
    const all = ranges.map((range): Counted => ({ ...range, count: 0 }));
    for (let total = COUNTED_MAX; total === COUNTED_MAX;) {
      signal.throwIfAborted();
      total = 0;
      const values = valuesOf(all, ({ count }) => Math.min(max - count, COUNTED_MAX));
      for (const [place, count, last] of await this.query(SQL.count, values)) {
        const range = all[Number(place) - 1];
        if (range) Object.assign(range, { before: String(last), count: range.count + Number(count) });
        total += Number(count);
      }
    }
    return all;
  }

  private query(sql: string, values: readonly string[]): Promise<readonly Row[]> {
    return this.runUnlessLocked(() => this.table.queryIfExists(sql, [this.cluster, ...values]));
  }

  /** A statement that waits for a lock on the table, as during `vacuum full`, holds up the schedules behind it. Only the first one may. */
  private async runUnlessLocked(send: () => Promise<readonly Row[]>): Promise<readonly Row[]> {
    try {
      if (!this.isWritable) await this.table.queryIfExists(SQL.checkLock, []);
      return await send();
    } catch (error) {
      this.isWritable = false;
      throw error;
    }
  }
}

function valuesOf<Range extends RunRange>(
  ranges: readonly Range[],
  limitOf: (range: Range) => number,
): readonly string[] {
  return [
    ...(['lane', 'from', 'before'] as const).map((field) => listOf(ranges.map((range) => range[field]))),
    listOf(ranges.map(limitOf)),
  ];
}
