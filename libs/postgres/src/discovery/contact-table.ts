/** The addresses of a cluster's nodes in a table. The server's clock decides when they expire. */
import type { ContactRegistry } from '@nest-cluster/core';
import { openDatabase, type Database } from '../client/database.js';
import { Schema } from '../client/schema.js';
import { Table } from '../client/table.js';
import type { PostgresSettings } from '../settings.js';

/** Maximum number of entries that are read (W5). */
export const ENTRIES_MAX = 4_096;
const COLUMNS =
  'cluster text, id text, entry text not null, expires timestamptz not null, primary key (cluster, id)';

export async function contactRegistry(settings: PostgresSettings, cluster: string): Promise<ContactRegistry> {
  const database = await openDatabase(settings.access);
  return {
    ...contactsIn(contactTable(database, new Schema(database, settings, cluster)), cluster),
    ...(database.close && { close: database.close }),
  };
}

export function contactTable(database: Database, schema: Schema): Table {
  return new Table(database, schema, 'nest_cluster_contacts', COLUMNS);
}

export function contactsIn(table: Table, cluster: string): ContactRegistry {
  const sql = statements(table.name);
  let published: Promise<unknown> = Promise.resolve();
  /** The pool may execute statements in another order. */
  const afterPut = () => published.catch(() => undefined);
  return {
    async put(id, entry, ttlMs) {
      await (published = table.query(sql.put, [cluster, id, entry, String(ttlMs)], true));
    },
    // If two nodes start at the same time, one of them must find the other.
    async list() {
      await afterPut();
      return (await table.query(sql.list, [cluster], true)).map(([entry]) => String(entry));
    },
    async delete(id) {
      await afterPut();
      await table.query(sql.delete, [cluster, id]);
    },
  };
}

function statements(table: string) {
  return {
    put: `with expired as (delete from ${table} where (cluster, id) in
        (select cluster, id from ${table} where cluster = $1 and id <> $2 and expires < now() for update skip locked))
      insert into ${table} (cluster, id, entry, expires)
      values ($1, $2, $3, now() + $4::text::bigint * interval '1 millisecond')
      on conflict (cluster, id) do update set entry = excluded.entry, expires = excluded.expires`,
    list: `select entry from ${table} where cluster = $1 and expires > now() limit ${ENTRIES_MAX}`,
    delete: `delete from ${table} where cluster = $1 and (id = $2 or expires < now())`,
  };
}
