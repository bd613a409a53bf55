/**
 * The store in a table of PostgreSQL.
 *
 * Failures: while the server does not respond, reads use the copy of each node, and writes reject. Nodes read the
 * changes that they missed, or list all entries again.
 */
import type { StoreEngineSource } from '@nest-cluster/core';
import { openDatabase } from '../client/database.js';
import { explainDrop, type OpenSchema } from '../host/mikro-orm.js';
import { Schema } from '../client/schema.js';
import { resolveStore, type PostgresOptions } from '../settings.js';
import { EntryStore, entryStore } from './entry-store.js';

/**
 * Keeps the entries of `ClusterStore` in PostgreSQL, so that they survive the end of all nodes. The table is created
 * on first use. Missing options come from `CLUSTER_POSTGRES_*`.
 */
export function postgresStore(options: PostgresOptions = {}): StoreEngineSource {
  return {
    name: 'postgres',
    connectStore: (cluster) => entryStore(resolveStore(options, process.env), cluster),
    explainConflict: (cluster, providers, signal) =>
      explainDrop(providers, () => openSchema(options, cluster), signal),
  };
}

async function openSchema(options: PostgresOptions, cluster: string): Promise<OpenSchema> {
  const settings = resolveStore(options, process.env);
  const database = await openDatabase(settings.access);
  const schema = new Schema(database, settings, cluster);
  // The store adds its table to the schema.
  const store = new EntryStore(database, schema, cluster, {});
  return { database, schema, close: () => store.close?.() };
}
