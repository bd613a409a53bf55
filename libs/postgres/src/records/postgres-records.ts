/** The records of a cluster as rows. They share no row and send no notification, so the commits of all nodes overlap. */
import { randomInt } from 'node:crypto';
import type { EngineRecord, EngineRecordKeys, EngineRecords, EngineRecordWrite } from '@nest-cluster/core';
import { codeOf, CombinedRequests, messageOf, orAborted, WriteBatches } from '@nest-cluster/core/engine';
import type { Database } from '../client/database.js';
import type { Row } from '../client/rows.js';
import type { Schema } from '../client/schema.js';
import { byPrimaryKey, DURABILITY, INSUFFICIENT_PRIVILEGE, Table } from '../client/table.js';

const NAME = 'nest_cluster_records';
const COLUMNS = `cluster text, key text collate "C", version bigint, expires timestamptz not null, bytes bytea, primary key (cluster, key)`;
const INDEXES = { nest_cluster_records_expires: '(cluster, expires)' };

const READS_MAX = 128;
/** Number of rows of a page, a sweep or a sample. */
export const ROWS_MAX = 1_000;
/** Room of a row and its indexes besides its bytes. */
const RECORD_BYTES = 200;
/** The characters of keys in the order of the index. */
const DIGITS = '-0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz';
/** How the statement takes a condition that is no version. */
const CONDITIONS = { absent: 0, any: -1 };

export class PostgresRecords implements EngineRecords {
  private readonly table: Table;
  private readonly sql: ReturnType<typeof statements>;
  private readonly reads = new CombinedRequests((keys: readonly string[]) => this.readAll(keys), READS_MAX);
  private readonly writes = new WriteBatches<number | 'conflict', EngineRecordWrite>((writes) =>
    this.writeAll(writes),
  );

  constructor(
    database: Database,
    schema: Schema,
    private readonly cluster: string,
  ) {
    this.table = recordTable(database, schema);
    this.sql = statements(this.table.name);
  }

  async check(signal: AbortSignal): Promise<string | undefined> {
    try {
      await orAborted(this.table.query(this.sql.check, []), signal);
      return undefined;
    } catch (error) {
      if (codeOf(error) === INSUFFICIENT_PRIVILEGE) return messageOf(error);
      throw error;
    }
  }

  async read(key: string, signal: AbortSignal): Promise<EngineRecord | undefined> {
    return (await orAborted(this.reads.request(key), signal)).get(key);
  }

  write(write: EngineRecordWrite, signal: AbortSignal): Promise<number | 'conflict'> {
    return orAborted(this.writes.write(write, signal), signal);
  }

  async list(cursor: string | undefined, signal: AbortSignal): Promise<EngineRecordKeys> {
    const rows = await orAborted(this.readRows(this.sql.list, cursor ?? ''), signal);
    const keys = rows.map(([, key]) => String(key));
    return { keys, cursor: keys.length < ROWS_MAX ? undefined : keys.at(-1) };
  }

  /** Keys are hashes, so the first rows are a sample, and the last of their keys tells which part of all rows they are. */
  async measure(signal: AbortSignal): Promise<number> {
    const [[count, bytes, largest, lastKey] = []] = await orAborted(
      this.table.query(this.sql.measure, [this.cluster]),
      signal,
    );
    if (Number(count) < ROWS_MAX) return Number(bytes);
    const share = Array.from(String(lastKey)).reduceRight(
      (rest, digit) => (DIGITS.indexOf(digit) + rest) / DIGITS.length,
      1,
    );
    // One large session must not stand for thousands.
    return (Number(bytes) - Number(largest)) / share + Number(largest);
  }

  async sweep(signal: AbortSignal): Promise<boolean> {
    const [[count] = []] = await orAborted(this.table.query(this.sql.sweep, [this.cluster]), signal);
    return Number(count) === ROWS_MAX;
  }

  async readAll(keys: readonly string[]): Promise<ReadonlyMap<unknown, EngineRecord>> {
    const rows = await this.readRows(this.sql.read, keys.join(' '));
    return new Map(
      rows.map(([, key, version, ttlMs, bytes]) => [
        key,
        { bytes: Buffer.from(String(bytes), 'base64'), version: Number(version), ttlMs: Number(ttlMs) },
      ]),
    );
  }

  /** A standby may lack the last logout. */
  private async readRows(sql: string, parameter: string): Promise<readonly Row[]> {
    const rows = await this.table.query(sql, [this.cluster, parameter], true);
    if (rows[0]?.[0] !== 'false') throw this.table.leaveStandby();
    return rows.filter(([, key]) => typeof key === 'string');
  }

  private async writeAll(writes: readonly EngineRecordWrite[]): Promise<readonly (number | 'conflict')[]> {
    const base = randomInt(2 ** 48 - 1);
    const listOf = (part: (write: EngineRecordWrite) => string | number): string =>
      writes.map(part).join(' ');
    const values = [
      this.cluster,
      String(base),
      listOf(({ key }) => key),
      // The server ignores the line feed. Without it, a list of one empty value would be an empty list.
      listOf(
        ({ bytes }) => `${Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64')}\n`,
      ),
      listOf(({ ttlMs }) => ttlMs),
      listOf(({ expected }) => (typeof expected === 'number' ? expected : CONDITIONS[expected])),
    ];
    const rows = await this.table.query(this.sql.write, values, true);
    const written = new Set(rows.map(([version]) => Number(version)));
    return writes.map((_, at) => (written.has(base + at + 1) ? base + at + 1 : 'conflict'));
  }
}

export function recordTable(database: Database, schema: Schema): Table {
  return new Table(database, schema, NAME, COLUMNS, '', INDEXES);
}

function statements(table: string) {
  const list = (parameter: string) => `string_to_array(${parameter}::text, ' ')`;
  /** The item of a list of numbers that belongs to a row. Its version determines the place. */
  const item = (parameter: string, version: string) =>
    `(select ${list(parameter)}::bigint[])[${version} - $2::text::bigint]`;
  const expiry = (version: string) => `now() + ${item('$5', version)} * interval '1 millisecond'`;
  const server = '(select pg_is_in_recovery()::text as standby) as server';
  const size = `octet_length(bytes) + ${RECORD_BYTES}`;
  return {
    check: `with deleted as (delete from ${table} where false), updated as (update ${table} set version = version where false)
      insert into ${table} select * from ${table} where false`,
    // The limit makes the planner look up each key by itself.
    read: `select standby, key, version::text as version,
        floor(extract(epoch from expires - now()) * 1000)::text as ttl, encode(bytes, 'base64') as bytes
      from ${server} left join unnest(${list('$2')}) as wanted on true
      left join lateral (select * from ${table}
        ${byPrimaryKey('wanted collate "C"')}) as record on expires > now()`,
    list: `select standby, key from ${server} left join (select key from ${table}
      where cluster = $1::text and key > $2::text order by key limit (select ${ROWS_MAX})) as page on true order by key`,
    // Rows are locked in the order of their keys, so two batches cannot wait for each other. If an expected record has no row, this
    // inserts one that has expired, and reports a conflict.
    write: `with written as (
        insert into ${table} as record (cluster, key, version, expires, bytes)
        select $1::text, key, version,
          case when ${item('$6', 'version')} > 0 then '-infinity' else ${expiry('version')} end, decode(bytes, 'base64')
        from unnest(${list('$3')}, ${list('$4')}) with ordinality as input (key, bytes, place),
          lateral (select $2::text::bigint + place as version) as next
        order by key collate "C"
        on conflict (cluster, key) do update
        set version = excluded.version, expires = ${expiry('excluded.version')}, bytes = excluded.bytes
        where ${item('$6', 'excluded.version')} in
          (${CONDITIONS.any}, case when record.expires > clock_timestamp() then record.version else ${CONDITIONS.absent} end)
        returning version, expires)
      select version::text as version, ${DURABILITY} from written where expires > '-infinity'`,
    measure: `select count(*)::text as count, coalesce(sum(size), 0)::text as bytes, max(size)::text as largest, max(key) as last
      from (select key, case when expires > now() then ${size} else 0 end as size from ${table}
        where cluster = $1::text order by key limit (select ${ROWS_MAX})) as sample`,
    // Nodes that sweep at the same time share the rows, and none waits for a write.
    sweep: `with deleted as (delete from ${table} where ctid = any (array(select ctid from ${table}
        where cluster = $1::text and expires <= now() order by expires limit ${ROWS_MAX} for update skip locked)) returning 1)
      select count(*)::text as count from deleted`,
  };
}
