/** The rows of all elections by name. One statement reads and writes many of them, each under its own condition (L1). */
import { leaseToText, type ElectionRecords, type LeaseRequest } from '@nest-cluster/core';
import { leaseStateFromText } from '@nest-cluster/core/engine';
import { eraOf } from '../client/era.js';
import { DURABILITY, type Table } from '../client/table.js';
import { LEASE_CHANNEL } from './lease-changes.js';
import { nameOfStored, secretIn, storable } from './lease-table.js';

export function electionRows(table: Table, cluster: string): ElectionRecords {
  const sql = statements(table.name);
  return {
    list: async (limit) =>
      (await table.query(sql.list, [cluster, String(limit)])).map(([name]) => nameOfStored(String(name))),
    remove: async (name, { version }) =>
      void (await table.query(sql.remove, [cluster, storable(name), version])),
    async exchange(requests) {
      const asked = requests.map((request, at) => rowOf(cluster, request, at));
      const statement = requests.some(({ change }) => change) ? sql.exchange : sql.read;
      const [[era, answers] = []] = await table.query(statement, [cluster, JSON.stringify(asked)], true);
      if (typeof era !== 'string') throw table.leaveStandby();
      const texts = JSON.parse(String(answers)) as readonly (string | null)[];
      return asked.map(({ record }, at) => {
        const text = texts[at] ?? undefined;
        return record !== undefined && text === undefined
          ? 'conflict'
          : leaseStateFromText(record ?? text, era);
      });
    },
  };
}

function rowOf(cluster: string, { election: name, change, isQuiet }: LeaseRequest, at: number) {
  const stored = storable(name);
  // The JSON of PostgreSQL refuses half a character, which a client replaces in any other parameter.
  const election = Buffer.from(stored).toString();
  const payload = change && !isQuiet ? JSON.stringify([cluster, stored]) : undefined;
  return {
    at,
    election,
    record: change && leaseToText(change),
    base: change?.base?.version,
    era: change?.era,
    payload,
  };
}

/** Each answer is the record for a read, and a mark for a write that was executed. All nodes lock rows in one order, against deadlocks. */
function statements(table: string) {
  const era = eraOf(table);
  const asked = `asked as (select * from json_to_recordset($2::text::json)
    as given (at int, election text, record text, base text, era text, payload text))`;
  const stored = `(select record from ${table} where cluster = $1::text and election = asked.election)`;
  const answers = (each: string): string =>
    `select case when pg_is_in_recovery() then null else ${era} end as era,
      (select json_agg(${each} order by at)::text from asked) as answers`;
  return {
    list: `select election from ${table} where cluster = $1::text and election <> '' limit $2::text::int`,
    remove: `delete from ${table} where cluster = $1::text and election = $2::text and record = $3::text`,
    read: `with ${asked} ${answers(stored)}`,
    exchange: `with ${asked},
      allowed as (select * from asked where record is not null and era = (select ${era})),
      locked as (
        select allowed.election, allowed.record, allowed.base from (select * from allowed order by election) as allowed,
          lateral (select 1 from ${table} where cluster = $1::text and election = allowed.election and record = allowed.base
            for update) as held),
      replaced as (
        update ${table} as lease set record = locked.record from locked
        where lease.cluster = $1::text and lease.election = locked.election and lease.record = locked.base
        returning lease.election),
      created as (
        insert into ${table} (cluster, election, record)
        select $1::text, election, record from allowed as asked where base is null and ${stored} is null order by election
        on conflict do nothing returning election),
      written as (select election from replaced union all select election from created)
      ${answers(`case when record is null then ${stored} when election in (select election from written) then '' end`)},
        ${DURABILITY},
        (select count(pg_notify('${LEASE_CHANNEL}' || secret, payload))::text from asked, ${secretIn(table)} as stored (secret)
          where payload is not null and election in (select election from written)) as notified`,
  };
}
