/** What PostgreSQL shows of the end of a process. A listener holds an advisory lock, unless it is behind a pooler or may not take one. */
import type { EngineLookout } from '@nest-cluster/core';
import { orAborted } from '@nest-cluster/core/engine';
import { isListenedTo, lockKeysOf } from '../client/channel.js';
import type { Database } from '../client/database.js';
import { SCHEMA, type Table } from '../client/table.js';
import { ENTRIES_MAX } from '../discovery/contact-table.js';
import { PUBLIC_CHANNEL } from '../lease/lease-changes.js';
import { LEASE_TABLE } from '../lease/lease-table.js';
import { ALERT, markSession, sessionsOf, type PostgresPubSub } from './postgres-pub-sub.js';

const MAY_LOCK = `has_function_privilege('pg_try_advisory_lock_shared(integer, integer)', 'execute')`;
const IN_DATABASE = 'database = (select oid from pg_database where datname = current_database())';
/** A deleted row still takes its page. Nothing else shows the leader of a mesh, which has no session and cannot listen behind a pooler. */
const HAD_LEASES = `pg_relation_size('${SCHEMA}.${LEASE_TABLE}') > 0`;

export interface LookoutParts {
  readonly database: Database;
  /** The table of the sessions. */
  readonly table: Table;
  readonly pubSub: PostgresPubSub;
  readonly intactMs: (signal: AbortSignal) => Promise<number>;
}

export function postgresLookout(
  { database, table, pubSub, intactMs }: LookoutParts,
  cluster: string,
): EngineLookout {
  const sql = statements(table.name);
  const sessions = sessionsOf(cluster);
  const holds = async (condition: string, values: readonly string[], signal: AbortSignal): Promise<boolean> =>
    (await orAborted(table.query(`select (${condition})::text as holds`, values), signal))[0]?.[0] === 'true';
  /** Other nodes of the cluster have the same role and the same way to the server, as far as this one can know. */
  const showsListeners = async (signal: AbortSignal): Promise<boolean> =>
    (await database.channel?.isPooled(signal)) === false && holds(MAY_LOCK, [], signal);
  return {
    async listSessions(signal) {
      const rows = await orAborted(table.query(sql.list, [sessions], true), signal);
      return new Map(rows.map(([entry, leftMs]) => [String(entry), Number(leftMs)]));
    },
    mayBeConnected: async (channel, signal) =>
      (await pubSub.mayHaveListener(channel, signal)) || !(await showsListeners(signal)),
    async measureSolitude(signal) {
      // Each node that watches a lease listens to this channel, which all clusters of a database share.
      const values = [pubSub.readersRow, ...lockKeysOf(PUBLIC_CHANNEL).map(String)];
      const isAlone =
        (await showsListeners(signal)) &&
        !(await holds(`${HAD_LEASES} or ${isListenedTo(table.name, IN_DATABASE)}`, values, signal));
      return isAlone ? intactMs(signal) : 0;
    },
    sendAlert: async (channel, signal) =>
      void (await orAborted(table.query(sql.alert, [pubSub.secretChannelOf(channel)]), signal)),
    async prepareWill(entry, ttlMs, channel) {
      const will = await table.qualify(sql.will);
      return () =>
        database.sendNow?.(will, [
          pubSub.secretChannelOf(channel),
          sessions,
          markSession(entry),
          entry,
          String(ttlMs),
        ]);
    },
  };
}

function statements(table: string) {
  // Commits that notify run one after another, so these must not wait for the disk. A lost will only costs time.
  const alert = `select pg_notify($1::text, '${ALERT}')::text as sent, set_config('synchronous_commit', 'off', true) as durability`;
  return {
    list: `select entry, (extract(epoch from expires - now()) * 1000)::text as left_ms
      from ${table} where cluster = $1 and expires > now() limit ${ENTRIES_MAX}`,
    alert,
    will: `with will as (insert into ${table} (cluster, id, entry, expires)
        values ($2::text, $3::text, $4::text, now() + $5::text::bigint * interval '1 millisecond') on conflict do nothing returning 1)
      ${alert} from will`,
  };
}
