/** A whole cluster in PostgreSQL. A node has up to two connections for statements, and one for notifications. */
import type { ClusterEngine, EngineConnection, WithDurations } from '@nest-cluster/core';
import { ConcurrencyLimit, orAborted } from '@nest-cluster/core/engine';
import { openDatabase, type Database } from '../client/database.js';
import { ignoreRefusal, inTime } from '../client/errors.js';
import { explainDrop, type OpenSchema } from '../host/mikro-orm.js';
import { Schema } from '../client/schema.js';
import { ServerFacts } from '../client/server-facts.js';
import { contactsIn, contactTable } from '../discovery/contact-table.js';
import { leasesIn } from '../lease/postgres-lease.js';
import { ScheduleTable } from '../schedules/schedule-table.js';
import { PostgresCounts } from '../records/postgres-counts.js';
import { PostgresRecords } from '../records/postgres-records.js';
import { resolveEngine, type PostgresEngineOptions } from '../settings.js';
import { EntryStore } from '../store/entry-store.js';
import { postgresLookout } from './postgres-lookout.js';
import { markSessions, PostgresPubSub, sessionsOf } from './postgres-pub-sub.js';
import { provenChannel } from './proven-channel.js';

/** A server that has replayed its log may be a standby that took over a moment ago, long after its start. */
const INTACT_MS = `select (case when pg_last_wal_replay_lsn() is null
  then extract(epoch from now() - pg_postmaster_start_time()) * 1000 else 0 end)::text as intact`;

/**
 * Runs the whole cluster on PostgreSQL. Pass it as the option `engine` if a URL or a client is not enough. The tables are created
 * at the start. Missing options come from `CLUSTER_POSTGRES_*`.
 */
export function postgresEngine(options: WithDurations<PostgresEngineOptions> = {}): ClusterEngine {
  return {
    name: 'postgres',
    connect: (cluster) => connectCluster(options, cluster),
    explainConflict: (cluster, providers, signal) =>
      explainDrop(providers, () => connectCluster(options, cluster), signal),
  };
}

async function connectCluster(
  options: WithDurations<PostgresEngineOptions>,
  cluster: string,
): Promise<EngineConnection & OpenSchema> {
  const settings = resolveEngine(options, process.env);
  const { access, listenUrl, leaseMs } = settings;
  const database = await openDatabase(access, 'own');
  const direct = listenUrl === undefined ? undefined : await openDatabase(listenUrl);
  const shared: Database = {
    query: (sql, values, isPrepared) => database.query(sql, values, isPrepared),
    ...(database.withSession && { withSession: database.withSession }),
    channel: direct?.channel ? provenChannel(direct.channel, database) : database.channel,
    reconnect: () => [database, direct].forEach((each) => each?.reconnect?.()),
    sendNow: (sql, values) => [database, direct].forEach((each) => each?.sendNow?.(sql, values)),
  };
  const urgent: Database = { ...shared, ...(database.queryFirst && { query: database.queryFirst }) };
  const facts = new ServerFacts(shared, () => schedules.transactions.renewIdentity());
  const schema = new Schema(shared, settings, cluster);
  // All traffic whose amount the application decides takes turns, so that it never has more than one of the two connections.
  const bulk = laneOf(shared);
  // The store has one write, one read and one page of changes under way. Jobs and locks wait for them, so each has its own place.
  const members = new EntryStore(laneOf(shared), schema, cluster, { space: 'members', facts });
  const spaces = {
    store: new EntryStore(bulk, schema, cluster, { facts, members }),
    members,
    locks: new EntryStore(laneOf(shared), schema, cluster, { space: 'locks', facts }),
  };
  const pubSub = new PostgresPubSub(laneOf(bulk), schema, cluster);
  const schedules = new ScheduleTable(laneOf(bulk), schema, cluster);
  const contacts = contactTable(urgent, schema);
  // Aurora refuses the statement, which only shortens a wait.
  const intactMs = async (signal: AbortSignal): Promise<number> =>
    Number((await orAborted(shared.query(INTACT_MS).catch(ignoreRefusal), signal))?.[0]?.[0] ?? 0);
  return {
    database: shared,
    schema,
    lease: await leasesIn(urgent, { schema, leaseMs }, cluster, facts),
    sessions: markSessions(contactsIn(contacts, sessionsOf(cluster))),
    pubSub,
    lookout: postgresLookout({ database: shared, table: contacts, pubSub, intactMs }, cluster),
    schedules,
    records: new PostgresRecords(laneOf(bulk), schema, cluster),
    counts: new PostgresCounts(laneOf(bulk), schema, cluster),
    space: (name) => spaces[name],
    storeHeadAtLock: () => spaces.locks.storeHead,
    intactMs,
    watchSplit: (report) => schema.watchSplit(report),
    close: async () => [pubSub, database, direct].forEach((each) => each?.close?.()),
  };
}

/** Runs one statement at a time, so that a busy part is never ahead of another by more than one statement. */
function laneOf(database: Database): Database {
  const limit = new ConcurrencyLimit(1);
  return {
    ...database,
    // The callers of a batch have deadlines of their own.
    lane: { direct: database, run: (act) => limit.run(act) },
    query(sql, values, isPrepared) {
      const run = (signal?: AbortSignal) => limit.run(() => database.query(sql, values, isPrepared), signal);
      // The database has the same deadline, so only a statement that waits needs another one.
      return limit.hasRoom ? run() : inTime(run);
    },
  };
}
