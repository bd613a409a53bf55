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
import { byPrimaryKey, DURABILITY, NO_DURABILITY, Table } from '../client/table.js';
import { clock, latestOf, list, writeStatements } from './write-statements.js';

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
  /** Only for locks: the latest revision of the store, if that has a head. */
  readonly storeLatest: number | undefined;
}

export class EntryTable {
  private readonly table: Table;
  private readonly sql: ReturnType<typeof statements>;
  /** For a new head. It is drawn again whenever a write may have used it. */
  private spareSecret: string | undefined;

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
  write(writes: readonly StoreEngineWrite[], writer: string | undefined): Promise<Written> {
    return writer === undefined
      ? this.send('quiet', writes, 'durable')
      : this.send('announced', writes, `${writer} ${encodeNotice(writes, NOTICE_MAX)}`);
  }

  /** Like `write` without notifications. A batch in which each write has a conflict does not wait for the disk in any case. */
  writeLocks(
    writes: readonly StoreEngineWrite[],
    isDurable: boolean,
    session?: Pick<Database, 'query'>,
  ): Promise<Written> {
    return this.send('locks', writes, isDurable ? 'durable' : '', session);
  }

  /** The head of the store, and the latest revision of the members of its cluster. */
  async readHeads(): Promise<readonly [store: TableHead, membersLatest: number]> {
    return this.headOf(await this.table.query(this.sql.heads, [this.cluster], true));
  }

  /** Resolves when all earlier commits of this session are on the disk. The key must have a row. */
  async awaitDisk(key: string, session: Pick<Database, 'query'>): Promise<void> {
    const rows = await this.table.query(this.sql.awaitDisk, [this.cluster, listOfKeys([key])], true, session);
    if (rows.length === 0) throw new Error('another program has deleted the row of a lock');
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

  private async send(
    kind: keyof ReturnType<typeof writeStatements>,
    writes: readonly StoreEngineWrite[],
    ending: string,
    session?: Pick<Database, 'query'>,
  ): Promise<Written> {
    const spareSecret = this.spareSecret ?? randomBytes(16).toString('hex');
    this.spareSecret = undefined;
    const values = [
      this.cluster,
      listOfKeys(writes.map(({ key }) => key)),
      listOf(writes.map(({ bytes }) => bytes && encoded(bytes))),
      listOf(writes.map(({ expected }) => expected)),
      String(writes.reduce((least, { known = least }) => Math.min(least, known), Number.MAX_SAFE_INTEGER)),
      spareSecret,
      ending,
    ];
    if (writes.length !== 1) values.push(String(writes.length));
    const rows = await this.table.query(
      this.sql[kind][writes.length === 1 ? 'one' : 'many'],
      values,
      true,
      session,
    );
    const [identity = '', secret = '', latest, previous, results = '', , storeLatest] = String(
      rows[0]?.[0],
    ).split('|');
    if (latest === undefined) throw new Error('PostgreSQL sent no result for a write');
    if (secret !== spareSecret) this.spareSecret = spareSecret;
    const [revisions, conflicts] = [new Map<string, number>(), new Map<string, number>()];
    for (const result of results === '' ? [] : results.split(',')) {
      const [key = '', revision, isWritten] = result.split(' ');
      (isWritten === 't' ? revisions : conflicts).set(textOf(key), Number(revision));
    }
    return {
      identity,
      secret,
      latest: Number(latest),
      previous: Number(previous),
      revisions,
      conflicts,
      storeLatest: storeLatest ? Number(storeLatest) : undefined,
    };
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

function statements(table: string) {
  const identity = eraOf(table);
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
    ...writeStatements(table),
    heads: `with ${serverAndHead}
      select identity, secret, latest::text as latest, ${latestOf(table, `$1::text || ' members'`)}::text as members
      from server left join head on true`,
    // A commit waits only if its transaction has written to the log before, as this lock does. Its row is no other write's concern.
    awaitDisk: `select ${DURABILITY} from ${table} ${byPrimaryKey(`decode($2::text, 'base64')`)} for key share`,
    changes: page(''),
    entries: page(' and bytes is not null'),
    deleted: `select encode(key, 'base64') as key from unnest(${list('$2')}) as wanted,
      lateral (select key, revision from ${table} where cluster = $1::text and key = decode(wanted, 'base64') and bytes is null limit 1) as entry
      where revision > $3::text::bigint`,
    notify: `select pg_notify($1::text, $2::text)::text as notified, ${NO_DURABILITY}`,
    // The limit makes the planner look up each key by itself.
    read: `with ${serverAndHead}
      select ${columns} from server left join head on true
      left join unnest(${list('$2')}) as wanted on true
      left join lateral (select key, revision, bytes from ${table}
        ${byPrimaryKey(`decode(wanted, 'base64')`)}) as entry on true`,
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
