/**
 * Leadership by a row in PostgreSQL.
 *
 * Failures: while the server does not respond, the leader leads until its lease expires, and no other node can take
 * over. This is logged once per change.
 */
import {
  registerLease,
  type LeadershipProvider,
  type LeaseServer,
  type WithDurations,
} from '@nest-cluster/core';
import type { Channel } from '../client/channel.js';
import type { ChannelSecret } from '../client/channel-secret.js';
import { openDatabase, type Database } from '../client/database.js';
import { Schema } from '../client/schema.js';
import { ServerFacts } from '../client/server-facts.js';
import { Table } from '../client/table.js';
import { resolveLease, type PostgresLeaseOptions, type PostgresLeaseSettings } from '../settings.js';
import { electionRows } from './election-rows.js';
import { LeaseChanges } from './lease-changes.js';
import { LEASE_COLUMNS, LEASE_TABLE, leaseRegister, secretOfLeases } from './lease-table.js';

/** Time to find out whether the server delivers notifications, in milliseconds. */
const CHECK_MS = 1_000;
const TWO_PRIMARIES =
  'If a standby of PostgreSQL takes over while the former primary still accepts writes, two nodes may lead.';

/**
 * The node that holds the lease in PostgreSQL leads. Works with any strategy. The table is created on first use.
 * Missing options come from `CLUSTER_POSTGRES_*`.
 */
export function postgresLease(options: WithDurations<PostgresLeaseOptions> = {}): LeadershipProvider {
  return registerLease('postgres-lease', (cluster) =>
    leaseServer(resolveLease(options, process.env), cluster),
  );
}

/** Also resolves if the server does not respond yet. */
export async function leaseServer(settings: PostgresLeaseSettings, cluster: string): Promise<LeaseServer> {
  const database = await openDatabase(settings.access);
  return leasesIn(database, { ...settings, schema: new Schema(database, settings, cluster) }, cluster);
}

export async function leasesIn(
  database: Database,
  { schema, leaseMs }: { readonly schema: Schema; readonly leaseMs: number },
  cluster: string,
  facts: ServerFacts = new ServerFacts(database),
): Promise<LeaseServer> {
  const table = new Table(database, schema, LEASE_TABLE, LEASE_COLUMNS);
  const changes = await changesOf(database.channel, secretOfLeases(table, cluster));
  return {
    leaseMs,
    get limits() {
      return facts.hasLaggingStandby ? [TWO_PRIMARIES] : [];
    },
    register: (election = '') => leaseRegister(table, [cluster, election], changes, facts),
    elections: electionRows(table, cluster),
    ...(database.close && { close: database.close }),
  };
}

/** Undefined if changes can only be read. The nodes then leave each other more time for a handover. */
async function changesOf(
  channel: Channel | undefined,
  secret: ChannelSecret,
): Promise<LeaseChanges | undefined> {
  if (channel === undefined) return undefined;
  const isPooled = await channel.isPooled(AbortSignal.timeout(CHECK_MS)).catch(() => undefined);
  return isPooled === true ? undefined : new LeaseChanges(channel, secret);
}
