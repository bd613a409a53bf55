/**
 * One SQLite database, in format 1. SQLite does not notice a changed value or a page of an earlier state, so each row has a
 * checksum, and the head has the number of rows and the sum of their checksums (R4).
 *
 * Each later format must keep the table `head`, so that this release does not take it for damage.
 */
import { accessSync, constants, statSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { CommitCount } from './commit-count.js';
import { Damage, hasCode, messageOf } from './failures.js';
import { ACTIONS, RowCursor } from './packed-rows.js';
import { scanRows } from './row-scan.js';
import { openDatabase, type Database } from './sqlite.js';

const FORMAT = 1;

/** `name` is the number of the table (1 byte) and the key. The checksum is the CRC-32 of name and bytes, begun with the name's length. */
const SCHEMA = `
  CREATE TABLE head (json TEXT NOT NULL, checksum INTEGER NOT NULL);
  CREATE TABLE rows (id INTEGER PRIMARY KEY, name BLOB NOT NULL UNIQUE, checksum INTEGER NOT NULL, bytes BLOB NOT NULL);
  INSERT INTO head VALUES ('', 0)`;

/** With exclusive locking, SQLite needs no shared memory, so a file opens on a full disk. macOS syncs only with `fullfsync`. */
const SETTINGS = `
  PRAGMA locking_mode = EXCLUSIVE; PRAGMA synchronous = FULL; PRAGMA fullfsync = ON; PRAGMA temp_store = MEMORY;
  PRAGMA cache_size = -16000; PRAGMA journal_size_limit = 16777216`;

interface Head {
  readonly format: number;
  readonly cluster: string;
  commits: number;
  rows: number;
  /** Modulo 2^32. */
  sum: number;
}

/** `row`: the name, followed by the bytes. */
export type TakeRow = (row: Uint8Array, nameLength: number) => void;

export class DataFile {
  private readonly sql: ReturnType<typeof statementsOf>;
  private readonly count: CommitCount;
  /** Why a file that could be read must not be written. */
  private failure: Error | undefined;
  /** The checksum of the row that the last `put` has replaced. A query for it would cost a quarter more. */
  private replaced: number | undefined;

  private constructor(
    private readonly path: string,
    private readonly database: Database,
    private readonly head: Head,
  ) {
    database.function('replacing', (old, checksum) => {
      this.replaced = old;
      return checksum;
    });
    this.sql = statementsOf(database);
    this.count = new CommitCount(`${path}-count`);
  }

  static create(path: string, cluster: string): DataFile {
    const database = openDatabase(path);
    let file: DataFile | undefined;
    try {
      database.exec(`${SETTINGS}; PRAGMA journal_mode = WAL; BEGIN; ${SCHEMA}; COMMIT`);
      file = new DataFile(path, database, { format: FORMAT, cluster, commits: 0, rows: 0, sum: 0 });
      file.commit(new Uint8Array());
      return file;
    } catch (error) {
      (file ?? database).close();
      throw error;
    }
  }

  /** With `take`, reads and verifies all rows. They count only if this returns. */
  static open(path: string, cluster: string, take?: TakeRow): DataFile {
    accessSync(path, constants.R_OK | constants.W_OK);
    const database = openDatabase(path);
    let file: DataFile | undefined;
    try {
      database.exec(SETTINGS);
      file = new DataFile(path, database, readHead(database, cluster));
      if (take !== undefined) file.load(take);
      return file;
    } catch (error) {
      (file ?? database).close();
      throw hasCode(error, 'CORRUPT', 'NOTADB', 'ERROR', 'TOOBIG') ? new Damage(messageOf(error)) : error;
    }
  }

  /** After an error, only `close` may follow. */
  commit(changes: Uint8Array): void {
    if (this.failure !== undefined) throw this.failure;
    const { sql, head } = this;
    sql.begin.run();
    for (const row = new RowCursor(changes); row.next();) this.apply(row);
    head.commits++;
    const json = JSON.stringify(head);
    sql.setHead.run(json, crc32(json));
    sql.commit.run();
    this.count.write(head.commits);
  }

  /** Moves the log into the database, and syncs it. */
  checkpoint(): void {
    this.database.exec('PRAGMA wal_checkpoint(TRUNCATE)');
  }

  size(): number {
    return statSync(this.path).size + statSync(`${this.path}-wal`).size;
  }

  close(): void {
    this.database.close();
    this.count.close();
  }

  private apply({ packed, action, nameAt, bytesAt, end }: RowCursor): void {
    const { sql, head } = this;
    const name = packed.subarray(nameAt, bytesAt);
    if (action === ACTIONS.clear) {
      for (const { checksum } of sql.clear.iterate(name, Uint8Array.of(name.readUInt8() + 1)))
        tally(head, -1, checksum);
      return;
    }
    if (action === ACTIONS.delete) {
      const old = sql.find.get(name);
      if (old === undefined) return;
      tally(head, -1, old.checksum);
      return void sql.remove.run(old.id);
    }
    const checksum = crc32(packed.subarray(nameAt, end), name.length);
    tally(head, 1, checksum);
    sql.put.run(name, checksum, packed.subarray(bytesAt, end));
    if (this.replaced !== undefined) tally(head, -1, this.replaced);
    this.replaced = undefined;
  }

  private load(take: TakeRow): void {
    const { sql, head, count } = this;
    if (sql.mode.get()?.journal_mode !== 'wal') throw new Damage('its header has changed');
    const structure = sql.check.get()?.integrity_check;
    if (structure !== 'ok') throw new Damage(`SQLite reports: ${structure?.replaceAll('\n', ' ')}`);
    const found = { rows: 0, sum: 0 };
    scanRows(this.database, (row, nameLength, stored) => {
      const checksum = crc32(row, nameLength);
      if (checksum !== stored) throw new Damage('the checksum of a row is wrong');
      tally(found, 1, checksum);
      take(row, nameLength);
    });
    if (found.rows !== head.rows || found.sum !== head.sum)
      throw new Damage(`its ${found.rows} rows are not the ${head.rows} that were written`);
    const lost = count.read() - head.commits;
    if (lost > 0)
      throw new Damage(
        `its last ${lost} commits are missing (to accept the earlier state, delete ${count.path})`,
      );
    try {
      // The last process may have ended between a write and its sync.
      this.checkpoint();
    } catch (error) {
      this.failure = new Error(messageOf(error));
    }
  }
}

export function otherCluster(owner: string, cluster: string): Error {
  return new Error(
    `it belongs to the cluster "${owner}", and this one is "${cluster}"; choose another directory, or set CLUSTER_NAME=${owner}`,
  );
}

function readHead(database: Database, cluster: string): Head {
  const { json, checksum } =
    database
      .prepare<Record<string, unknown>>('SELECT json, CAST(checksum AS REAL) AS checksum FROM head')
      .get() ?? {};
  if (typeof json !== 'string' || crc32(json) !== checksum || json === '')
    throw new Damage('the checksum of its head is wrong');
  const head = JSON.parse(json) as Head;
  if (head.format > FORMAT)
    throw new Error(
      `a newer release wrote it in format ${head.format}, and this one reads format ${FORMAT}; run that release, or choose another directory`,
    );
  if (head.cluster !== cluster) throw otherCluster(head.cluster, cluster);
  return head;
}

function tally(total: Pick<Head, 'rows' | 'sum'>, sign: 1 | -1, checksum: number): void {
  total.rows += sign;
  total.sum = (total.sum + sign * checksum) >>> 0;
}

function statementsOf(database: Database) {
  return {
    begin: database.prepare('BEGIN'),
    commit: database.prepare('COMMIT'),
    setHead: database.prepare('UPDATE head SET json = ?, checksum = ?'),
    find: database.prepare<{ id: number; checksum: number }>('SELECT id, checksum FROM rows WHERE name = ?'),
    put: database.prepare(`
      INSERT INTO rows (name, checksum, bytes) VALUES (?, ?, ?)
      ON CONFLICT (name) DO UPDATE SET checksum = replacing(checksum, excluded.checksum), bytes = excluded.bytes`),
    remove: database.prepare('DELETE FROM rows WHERE id = ?'),
    clear: database.prepare<{ checksum: number }>(
      'DELETE FROM rows WHERE name >= ? AND name < ? RETURNING checksum',
    ),
    mode: database.prepare<{ journal_mode: string }>('PRAGMA journal_mode'),
    check: database.prepare<{ integrity_check: string }>('PRAGMA integrity_check(1)'),
  };
}
