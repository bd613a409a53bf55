/**
 * The counts of the throttler. They are rows among the records, so they need no table or grant of their own. Their commits do not wait for
 * the disk, so a crash of the server forgets the requests of its last moment.
 */
import type { CountStep, EngineCounts } from '@nest-cluster/core';
import { codeOf, COUNT_STEP_NUMBERS, numbersOfStep } from '@nest-cluster/core/engine';
import type { Database } from '../client/database.js';
import type { Schema } from '../client/schema.js';
import { INSUFFICIENT_PRIVILEGE, NO_DURABILITY, type Table } from '../client/table.js';
import { PostgresRecords, recordTable, ROWS_MAX } from './postgres-records.js';

export class PostgresCounts implements EngineCounts {
  private readonly table: Table;
  private readonly sql: ReturnType<typeof statements>;
  private readonly rows: PostgresRecords;
  /** The value of the column `cluster`. The name of a cluster has no space. */
  private readonly name: string;

  constructor(database: Database, schema: Schema, cluster: string) {
    this.name = `${cluster} counts`;
    this.table = recordTable(database, schema);
    this.sql = statements(this.table.name);
    this.rows = new PostgresRecords(database, schema, this.name);
  }

  async add(steps: readonly CountStep[]): Promise<readonly string[]> {
    // Rows are locked in the order of their keys, so two batches cannot wait for each other.
    const sorted = steps.toSorted((one, other) => (one.key < other.key ? -1 : 1));
    const values = [
      this.name,
      sorted
        .map(
          (step) => `${step.key}|${firstCountOf(step)}|${Math.max(step.windowEnd, step.blockEnd) - step.now}`,
        )
        .join(';'),
      `{${sorted.map((step) => `{${numbersOfStep(step)}}`).join()}}`,
    ];
    const rows = await this.table.query(this.sql.add, values, true);
    const counts = new Map(rows.map(([key, count]) => [key, String(count)]));
    return steps.flatMap(({ key }) => counts.get(key) ?? []);
  }

  async read(keys: readonly string[]): Promise<readonly (string | undefined)[]> {
    const rows = await this.rows.readAll(keys);
    return keys.map((key) => rows.get(key)).map((row) => row && Buffer.from(row.bytes).toString());
  }

  measure(signal: AbortSignal): Promise<number> {
    return this.rows.measure(signal);
  }

  sweep(signal: AbortSignal): Promise<boolean> {
    return this.rows.sweep(signal);
  }

  async clear(): Promise<boolean> {
    const [[count] = []] = await this.table.query(this.sql.clear, [this.name]);
    return Number(count) === ROWS_MAX;
  }

  isForbidden(error: unknown): boolean {
    return codeOf(error) === INSUFFICIENT_PRIVILEGE;
  }
}

/** The count of a client without a row. The statement would take twice as long if it worked that out too. */
function firstCountOf(step: CountStep): string {
  const { requests, limit, now, at, windowEnd, blockEnd, outside, outsideBlockEnd: blocked } = step;
  const room = Math.max(0, limit - outside);
  const added = blocked > now ? 0 : Math.min(requests, room + Math.sign(blockEnd));
  const log = added > 0 ? `${String(Math.max(at, blocked)).padStart(13, '0')}:0` : '';
  return `${added} ${outside} ${windowEnd} ${added > room ? blockEnd : blocked} ${added} ${log}`;
}

function statements(table: string) {
  const field = (name: (typeof COUNT_STEP_NUMBERS)[number]): string =>
    `step[1][${COUNT_STEP_NUMBERS.indexOf(name) + 1}]`;
  const digits = (time: string): string => `lpad((${time})::text, 13, '0')`;
  // Each `offset 0` makes the server work out the columns before it only once. The items of the log sort like their times.
  const stored = `select string_to_array(encode(record.bytes, 'escape'), ' ') as part, (select $3::text::bigint[])[excluded.version : excluded.version] as step offset 0`;
  const parsed = `select *, greatest(part[4]::bigint, ${field('outsideBlockEnd')}) as blocked, string_to_array(part[6], ',') as log
    from (${stored}) as stored offset 0`;
  const trimmed = `select part, step, blocked, log[width_bucket(
      ${digits(`greatest(${field('since')}, case when blocked <= ${field('now')} then blocked end)`)} collate "C", log) + 1 :] as live
    from (${parsed}) as parsed offset 0`;
  const summed = `select *, coalesce(part[5]::bigint - split_part(live[1], ':', 2)::bigint, 0)
      + case when blocked > ${field('now')} or ${field('outsideAt')} >= blocked then ${field('outside')} else 0 end as before
    from (${trimmed}) as trimmed offset 0`;
  const room = `greatest(0, ${field('limit')} - before)`;
  const decided = `select *, case when blocked > ${field('now')} then 0 else least(${field('requests')}, ${room} + least(${field('blockEnd')}, 1)) end as added
    from (${summed}) as summed offset 0`;
  const at = `greatest(${field('at')}, blocked)`;
  return {
    // The version of a new row is the place of its step. The expiry moves in steps, so most updates change no index.
    add: `insert into ${table} as record (cluster, key, version, expires, bytes)
      select $1::text, split_part(first, '|', 1), place, now() + split_part(first, '|', 3)::bigint * interval '1.25 milliseconds', convert_to(split_part(first, '|', 2), 'UTF8')
      from unnest(string_to_array($2::text, ';')) with ordinality as input (first, place)
      on conflict (cluster, key) do update
      set expires = case when record.expires - now() >= (excluded.expires - now()) / 1.25 then record.expires else excluded.expires end,
        bytes = (select convert_to(concat_ws(' ', added, before,
            case when part[3]::bigint > ${field('now')} then part[3]::bigint else ${field('windowEnd')} end,
            case when added > ${room} then ${field('blockEnd')} else blocked end,
            part[5]::bigint + added,
            array_to_string(live || case when added > 0 and ${at} > coalesce(left(live[cardinality(live)], 13)::bigint, -1)
              then ${digits(at)} || ':' || part[5] end, ',')), 'UTF8')
          from (${decided}) as decided)
      returning key, encode(bytes, 'escape') as count, ${NO_DURABILITY}`,
    clear: `with deleted as (delete from ${table} where cluster = $1::text and key = any (array(select key from ${table}
        where cluster = $1::text order by key limit (select ${ROWS_MAX}) for update)) returning 1)
      select count(*)::text as count from deleted`,
  };
}
