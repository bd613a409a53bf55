/**
 * The entries of a store as rows. A deleted entry stays as a row without bytes for some minutes, so that nodes read
 * the deletion.
 *
 * The row with the empty key is the head of the cluster. Each write locks it first, so changes are committed in the
 * order of their revisions. A revision is a time of the server's clock in microseconds, unless the last one is later.
 * It is therefore not used again after a fail-over that lost it. The bytes of the head are a random secret, which names the
 * channel for changes.
 */
import { randomBytes } from 'node:crypto';
import type { StoreEngineChange, StoreEngineEntry, StoreEngineWrite } from '@nest-cluster/core';
import { encodeNotice } from '@nest-cluster/core/engine';
import type { Database } from '../client/database.js';
import type { Row } from '../client/rows.js';
import { eraOf } from '../client/era.js';
import type { Schema } from '../client/schema.js';
import { byPrimaryKey, DURABILITY, Table } from '../client/table.js';

/** The secret of the head follows. */
export const SECRET_CHANNEL = 'nest_cluster_changes_';
/** A notification has less than 8,000 bytes, and the revisions of a full batch take 1,000. */
const NOTICE_MAX = 6_800;

const NAME = 'nest_cluster_entries';
/**
 * `latest`, `previous` and `trimmed` are revisions, which only the head has. Its own `revision` is null: two nodes that
 * create it at the same time would otherwise violate the second constraint, which `on conflict` does not cover.
 */
const COLUMNS = `cluster text, key bytea, revision bigint, bytes bytea,
  latest bigint, previous bigint, trimmed bigint, primary key (cluster, key), unique (cluster, revision, key)`;

/** Leaves room for new versions of the head on its page. Otherwise each write would have to change the indexes for it. */
const STORAGE = ' with (fillfactor = 70)';

/** Limits for one page. A single entry may be larger. */
const PAGE_ROWS = 2_000;
const PAGE_BYTES = 4 * 1_024 * 1_024;
/** Number of rows that one statement looks at to remove deleted ones. All writes wait meanwhile. */
const TRIMMED_ROWS = 5_000;

/** Changes after a revision, in their order. Of several changes of one key, only the last one. */
export interface TablePage {
  /** Differs after a restart, after a fail-over, and if the table was replaced. */
  readonly identity: string;
  /** Differs after all rows of the cluster were deleted. Empty before the first write. */
  readonly secret: string;
  /** Revision of the last change; 0 if there was none. */
  readonly latest: number;
  /** Deletions up to this revision may be missing. */
  readonly trimmed: number;
  readonly changes: readonly StoreEngineChange[];
}

export type TableHead = Pick<TablePage, 'identity' | 'secret' | 'latest'>;

/** Result of a batch of reads. */
export interface Found extends TableHead {
  readonly entries: ReadonlyMap<string, StoreEngineEntry>;
}

/** Result of a batch of writes. */
export interface Written extends TableHead {
  /** Revision of the last change before this batch. */
  readonly previous: number;
  /** Revisions of the entries that were written, by their keys. The others have a conflict. */
  readonly revisions: ReadonlyMap<string, number>;
  /** Revisions of the entries that have a conflict, by their keys. One that does not exist is left out. */
  readonly conflicts: ReadonlyMap<string, number>;
}

export class EntryTable {
  private readonly table: Table;
  private readonly sql: ReturnType<typeof statements>;

  constructor(
    database: Database,
    schema: Schema,
    private readonly cluster: string,
  ) {
    this.table = entryTable(database, schema);
    this.sql = statements(this.table.name);
  }

  /** `entries` leaves out deletions. */
  async changes(after: number, kind: 'changes' | 'entries' = 'changes'): Promise<TablePage> {
    const rows = await this.table.query(this.sql[kind], [this.cluster, String(after)], true);
    const [head, trimmed] = this.headOf(rows);
    return { ...head, trimmed, changes: changesIn(rows) };
  }

  /** Those of the keys that have the row of a deletion after this revision. An earlier one may stand for a lost write that followed it. */
  async findDeleted(keys: readonly string[], after: number): Promise<readonly string[]> {
    const deleted: string[] = [];
    for (let at = 0; at < keys.length; at += PAGE_ROWS) {
      const rows = await this.table.query(this.sql.deleted, [
        this.cluster,
        listOfKeys(keys.slice(at, at + PAGE_ROWS)),
        String(after),
      ]);
      deleted.push(...rows.map(([key]) => textOf(String(key))));
    }
    return deleted;
  }

  async read(keys: readonly string[]): Promise<Found> {
    const rows = await this.table.query(
      this.sql.read,
      [this.cluster, listOfKeys(keys.filter((key) => key !== ''))],
      true,
    );
    const entries = new Map<string, StoreEngineEntry>();
    for (const { key, revision, bytes } of changesIn(rows))
      if (bytes !== null) entries.set(key, { key, revision, bytes });
    return { ...this.headOf(rows)[0], entries };
  }

  /** The keys must differ. `writer` is part of the notifications, and without it there are none. */
  async write(writes: readonly StoreEngineWrite[], writer: string | undefined): Promise<Written> {
    const values = [
      this.cluster,
      listOfKeys(writes.map(({ key }) => key)),
      listOf(writes.map(({ bytes }) => bytes && encoded(bytes))),
      listOf(writes.map(({ expected }) => expected)),
      String(writes.length),
      writer ?? '',
      String(Math.min(Number.MAX_SAFE_INTEGER, ...writes.map(({ known }) => known ?? Infinity))),
      writer === undefined ? '' : encodeNotice(writes, NOTICE_MAX),
      randomBytes(16).toString('hex'),
    ];
    const rows = await this.table.query(this.sql.write, values, true);
    const [head, previous] = this.headOf(rows);
    const revisions = new Map<string, number>();
    const conflicts = new Map<string, number>();
    for (const [, , , , key, revision, current] of rows) {
      if (typeof revision === 'string') revisions.set(textOf(String(key)), Number(revision));
      else if (typeof current === 'string') conflicts.set(textOf(String(key)), Number(current));
    }
    return { ...head, previous, revisions, conflicts };
  }

  /** Removes the rows of entries that were deleted before this time, in milliseconds. */
  async trim(deletedMs: number): Promise<void> {
    for (let count = TRIMMED_ROWS; count === TRIMMED_ROWS;)
      count = Number((await this.table.query(this.sql.trim, [this.cluster, String(deletedMs)]))[0]?.[0]);
  }

  /** Without a change. */
  notify(channel: string, payload: string): Promise<unknown> {
    return this.table.query(this.sql.notify, [channel, payload]);
  }

  private headOf([row]: readonly Row[]): readonly [head: TableHead, other: number] {
    const [identity, secret, latest, other] = row ?? [];
    if (typeof identity !== 'string') throw this.table.leaveStandby();
    return [
      { identity, secret: typeof secret === 'string' ? secret : '', latest: Number(latest) },
      Number(other),
    ];
  }
}

export function entryTable(database: Database, schema: Schema): Table {
  return new Table(database, schema, NAME, COLUMNS, STORAGE);
}

/** False if no further row existed when the page was read. */
export function isFull({ changes }: TablePage): boolean {
  return (
    changes.length >= PAGE_ROWS ||
    changes.reduce((sum, { bytes }) => sum + (bytes?.length ?? 0), 0) >= PAGE_BYTES
  );
}

function changesIn(rows: readonly Row[]): readonly StoreEngineChange[] {
  return rows.flatMap(([, , , , key, revision, bytes]) =>
    typeof key === 'string'
      ? {
          key: textOf(key),
          revision: Number(revision),
          bytes: typeof bytes === 'string' ? bytesOf(bytes) : null,
        }
      : [],
  );
}

/**
 * Keys may contain characters that PostgreSQL does not accept in a text. The server ignores the line feed, but without
 * it a list of one empty value would be an empty list.
 */
export function encoded(bytes: Uint8Array): string {
  return `${Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64')}\n`;
}

/** For `string_to_array`, which takes much less time than JSON. */
export function listOf(values: readonly (string | number | null)[]): string {
  return values.map((value) => value ?? '-').join(' ');
}

function listOfKeys(keys: readonly string[]): string {
  return listOf(keys.map((key) => encoded(Buffer.from(key))));
}

export function textOf(key: string): string {
  return bytesOf(key).toString();
}

export function bytesOf(base64: string): Buffer {
  return Buffer.from(base64, 'base64');
}

/** The array in a parameter that `listOf` has made. */
export function list(parameter: string): string {
  return `string_to_array(${parameter}::text, ' ', '-')`;
}

export const clock = '(extract(epoch from clock_timestamp()) * 1000000)::bigint';

function statements(table: string) {
  const identity = eraOf(table);
  const count = '$5::text::int';
  /** The item of a list that belongs to a new row. Its revision determines the place. */
  const item = (parameter: string, row: string) =>
    `(select ${list(parameter)})[${row}.revision - (select latest - ${count} from head)]`;
  /** A deletion that the writer does not know matches no condition. */
  const isExpected = `${item('$4', 'excluded')} = case when entry.bytes is not null then entry.revision::text
    when entry.revision <= $7::text::bigint then 'absent' end`;
  const serverAndHead = `server as materialized (
        select case when pg_is_in_recovery() then null else ${identity} end as identity),
      head as (select latest, trimmed, encode(bytes, 'hex') as secret from ${table} ${byPrimaryKey(`''`)})`;
  const columns = `identity, secret,
        coalesce(latest, (select max(revision) from ${table} where cluster = $1::text), 0)::text as latest,
        coalesce(trimmed, 0)::text as trimmed, encode(key, 'base64') as key, revision::text as revision, encode(bytes, 'base64') as bytes`;
  // A limit that the planner does not know makes it read the rows in the order of the index. Without statistics, it would
  // sort all later rows for each page.
  const page = (filter: string) => `with ${serverAndHead},
      next as (select key, revision, bytes from ${table}
        where cluster = $1::text and revision > $2::text::bigint${filter} order by revision limit (select ${PAGE_ROWS})),
      sized as (select *, sum(coalesce(octet_length(bytes), 0)) over
        (order by revision rows between unbounded preceding and 1 preceding) as bytes_before from next)
      select ${columns}
      from server left join head on true
      left join sized on coalesce(bytes_before, 0) < ${PAGE_BYTES}
      order by sized.revision`;
  return {
    changes: page(''),
    entries: page(' and bytes is not null'),
    deleted: `select encode(key, 'base64') as key from unnest(${list('$2')}) as wanted,
      lateral (select key, revision from ${table} where cluster = $1::text and key = decode(wanted, 'base64') and bytes is null limit 1) as entry
      where revision > $3::text::bigint`,
    notify: `select pg_notify($1::text, $2::text)::text as notified, set_config('synchronous_commit', 'off', true) as durability`,
    // The limit makes the planner look up each key by itself.
    read: `with ${serverAndHead}
      select ${columns} from server left join head on true
      left join unnest(${list('$2')}) as wanted on true
      left join lateral (select key, revision, bytes from ${table}
        ${byPrimaryKey(`decode(wanted, 'base64')`)}) as entry on true`,
    // Only `on conflict` always uses the index. The plan of an update is made while the table is small, and reads all rows.
    // If an expected entry has no row, this inserts a deleted one and reports a conflict. An inserted row has no `xmax`.
    // A row with a conflict is returned unchanged, so that the writer needs no further statement to learn its revision.
    // The last columns apply to the whole transaction: its commit waits for the disk, and nodes are notified.
    // Changes that are too large for a notification are announced as a gap, which the nodes then read.
    write: `with head as (
        insert into ${table} as head (cluster, key, revision, latest, previous, trimmed, bytes)
        select $1::text, '', null::bigint, now + ${count}, now, now, decode($9::text, 'hex') from (select ${clock} as now) as clock
        on conflict (cluster, key) do update
        set previous = head.latest, latest = greatest(head.latest, ${clock}) + ${count},
          bytes = coalesce(head.bytes, excluded.bytes)
        returning latest, previous, encode(bytes, 'hex') as secret),
      written as (
        insert into ${table} as entry (cluster, key, revision, bytes)
        select $1::text, decode(key, 'base64'), head.latest - ${count} + place,
          case when expected = 'absent' then decode(bytes, 'base64') end
        from head, unnest(${list('$2')}, ${list('$3')}, ${list('$4')}) with ordinality as input (key, bytes, expected, place)
        on conflict (cluster, key) do update
        set revision = case when ${isExpected} then excluded.revision else entry.revision end,
          bytes = case when ${isExpected} then decode(${item('$3', 'excluded')}, 'base64') else entry.bytes end
        returning key, revision, bytes is not null as is_present, case when xmax = 0 then ${item('$4', 'entry')} = 'absent'
          else (select latest from head) - revision between 0 and ${count} - 1 end as is_written)
      select ${identity} as identity, secret, latest::text as latest, previous::text as previous,
        encode(key, 'base64') as key, case when is_written then revision::text end as revision,
        case when is_present then revision::text end as found, ${DURABILITY},
        (select pg_notify('${SECRET_CHANNEL}' || secret, concat_ws(' ', $6::text, $8::text,
            case when $8::text = '' and exists (select from written where is_written) then -1 else previous end, latest,
            (select string_agg((latest - revision)::text, ' ') from written where is_written and $8::text <> '')))::text
          from head where $6::text <> '') as announced
      from head left join written on is_written or is_present`,
    // `trimmed` passes the rows that were looked at, so all nodes together look at each row once, and lock the head only if there is one.
    trim: `with old as materialized (select revision from ${table}
        where cluster = $1::text and revision < (select ${clock} - $2::text::bigint * 1000)
          and revision > (select coalesce(trimmed, 0) from ${table} where cluster = $1::text and key = '')
        order by revision limit (select ${TRIMMED_ROWS})),
      head as (update ${table} set trimmed = greatest(trimmed, (select max(revision) from old))
        where cluster = $1::text and key = '' and exists (select from old) returning trimmed),
      removed as (delete from ${table}
        where cluster = $1::text and bytes is null and revision between (select min(revision) from old) and (select trimmed from head))
      select count(*)::text as count from old`,
  };
}
