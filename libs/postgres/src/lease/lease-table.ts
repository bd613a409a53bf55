/** The lease of an election as a row with compare-and-swap (L1). The text of the record is its version. */
import { leaseFromText, leaseToText, type LeaseRecord, type LeaseRegister } from '@nest-cluster/core';
import { leaseStateFromText } from '@nest-cluster/core/engine';
import { ChannelSecret } from '../client/channel-secret.js';
import { eraOf } from '../client/era.js';
import type { ServerFacts } from '../client/server-facts.js';
import { DURABILITY, type Table } from '../client/table.js';
import { LEASE_CHANNEL, type LeaseChanges } from './lease-changes.js';

const SUBSTITUTE_LENGTH = 1_024;
/** A notification has less than 8,000 bytes. */
const NOTICE_BYTES_MAX = 7_900;

export const LEASE_TABLE = 'nest_cluster_leases';
export const LEASE_COLUMNS =
  'cluster text, election text, record text not null, primary key (cluster, election)';

/** The secret has its row among the leases, because a role may have grants for no other table. */
export function secretOfLeases(table: Table, cluster: string): ChannelSecret {
  const keepSecret = `insert into ${table.name} as stored (cluster, election, record) values ($1::text, '', $2::text)
    on conflict (cluster, election) do update set record = stored.record returning record`;
  return new ChannelSecret(table, keepSecret, cluster);
}

/** The record of this election; `''` is that of the cluster's leader. */
export function leaseRegister(
  table: Table,
  [cluster, name]: readonly [cluster: string, election: string],
  changes: LeaseChanges | undefined,
  facts: Pick<ServerFacts, 'refresh'>,
): LeaseRegister {
  const election = storable(name);
  const sql = statements(table.name);
  const payload = JSON.stringify([cluster, election]);
  return {
    subject: `the lease ${name === '' ? '' : `of election ${name} `}in PostgreSQL`,
    tokenPlace: 'row in the table nest_cluster_leases',
    async read() {
      const [[era, record, secret] = []] = await table.query(sql.read, [cluster, election], true);
      if (typeof era !== 'string') throw table.leaveStandby();
      // Not awaited, because the lease is more urgent.
      void facts.refresh(era);
      changes?.compareSecret(secret);
      return { era, lease: typeof record === 'string' ? leaseFromText(record) : null };
    },
    async write(change) {
      const record = leaseToText(change);
      const values = [cluster, election, record, change.era ?? '', payload];
      const [[count] = []] =
        change.base === null
          ? await table.query(sql.create, values)
          : await table.query(sql.replace, [...values, change.base.version], true);
      void facts.refresh();
      return String(count) === '1' ? leaseFromText(record) : 'conflict';
    },
    ...(changes && {
      eventsReplaceReads: true,
      watch: (changed, signal) => changes.watch(payload, (record) => changed(readableOf(record)), signal),
    }),
  };
}

/** A read reports the cause if this node does not know the format. */
function readableOf(record: string | undefined): LeaseRecord | undefined {
  const state = leaseStateFromText(record);
  return state instanceof Error ? undefined : (state.lease ?? undefined);
}

/** A text of PostgreSQL cannot contain NUL. The substitute is longer than any name may be, so no other election has it. */
export function storable(name: string): string {
  return name.includes('\0') ? Buffer.from(name).toString('hex').padEnd(SUBSTITUTE_LENGTH, '-') : name;
}

export function nameOfStored(election: string): string {
  return election.length === SUBSTITUTE_LENGTH ? Buffer.from(election, 'hex').toString() : election;
}

/** The expression for the secret of the cluster `$1`. */
export function secretIn(table: string): string {
  return `(select record from ${table} where cluster = $1::text || ' secret' and election = '')`;
}

/**
 * The last part of a write applies to its whole transaction: the commit waits until the record is on disk, and
 * other nodes are notified. They count a lease from when they read it, so they must also hear of each renewal.
 */
function statements(table: string) {
  const era = eraOf(table);
  const secret = secretIn(table);
  const notify = (payload: string): string => `pg_notify('${LEASE_CHANNEL}' || secret, ${payload})::text`;
  const durably = `select count(*)::text as written, ${DURABILITY},
      (select concat(case when octet_length($5::text || $3::text) < ${NOTICE_BYTES_MAX} then ${notify(`$5::text || chr(9) || $3::text`)} end,
          ${notify('$5::text')})
        from written, ${secret} as stored (secret)) as notified
    from written`;
  return {
    read: `select case when pg_is_in_recovery() then null else ${era} end as era,
        (select record from ${table} where cluster = $1 and election = $2) as record, ${secret} as secret`,
    create: `with written as (
        insert into ${table} (cluster, election, record) select $1::text, $2::text, $3::text where ${era} = $4::text
        on conflict do nothing returning 1)
      ${durably}`,
    replace: `with written as (
        update ${table} set record = $3::text
        where cluster = $1::text and election = $2::text and ${era} = $4::text and record = $6::text returning 1)
      ${durably}`,
  };
}
