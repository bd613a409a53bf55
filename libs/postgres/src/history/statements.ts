/**
 * The statements on the table of runs. It is a table of its own, because many lasting rows would keep autovacuum away from the schedules.
 * `lane` includes the cluster, so each search fits only one of the two indexes.
 */
import type { RunRow } from '@nest-cluster/core';
import { DURABILITY, SCHEMA } from '../client/table.js';
import { listOf } from '../store/entry-table.js';
import { list } from '../store/write-statements.js';

export const NAME = 'nest_cluster_runs';
export const COLUMNS = `cluster text collate "C", name text collate "C", id text collate "C", lane text collate "C" not null,
  replaces boolean not null, bytes bytea not null, primary key (cluster, name, id)`;
export const INDEXES = { nest_cluster_runs_lane: '(lane, id)' };
/** One statement counts or deletes at most so many rows, because claims wait behind it. */
export const COUNTED_MAX = 20_000;
const DELETED_MAX = 2_000;

const TABLE = `${SCHEMA}.${NAME}`;
const REPLACEMENT = `on conflict (cluster, name, id) do update
  set lane = excluded.lane, replaces = true, bytes = excluded.bytes where excluded.replaces`;

/** One parameter with the runs of several writes. Each run names the place of its write. */
export function listOfRuns(writes: readonly { readonly runs?: readonly RunRow[] | undefined }[]): string {
  return listOf(
    writes.flatMap(({ runs = [] }, at) =>
      runs.map(
        ({ name, id, lane, replaces, bytes }) =>
          `${at + 1},${name},${id},${lane},${Number(replaces)},${Buffer.from(bytes).toString('base64')}`,
      ),
    ),
  );
}

const field = (place: number): string => `split_part(run, ',', ${place})`;

/** `parameter` has the result of `listOfRuns()`. */
export function insertRuns(cluster: string, parameter: string): string {
  return `insert into ${TABLE} (cluster, name, id, lane, replaces, bytes)
    select ${cluster}, ${field(2)}, ${field(3)}, ${cluster} || ' ' || ${field(4)}, ${field(5)}::boolean, decode(${field(6)}, 'base64')
    from unnest(${list(parameter)}) as run`;
}

/** A further step for a batch of schedules. */
export const KEEP_RUNS = `kept as (${insertRuns('$1::text', '$9')}
  where ${field(1)}::bigint = any(array(select place from given where (id in (select id from written)) is true)) ${REPLACEMENT})`;

/** It reads only the catalog, because an error would end the transaction of the application. */
export const MAY_INSERT_RUNS = `coalesce(has_table_privilege(to_regclass('${TABLE}'), 'insert') and not row_security_active(to_regclass('${TABLE}')), false)`;

/** `$2` to `$5` are lists with an item for each range. The rows come range by range. */
const inRanges = (column: string, limit: number): string => `select place, found.*
  from unnest(${['$2', '$3', '$4', '$5'].map(list).join(', ')}) with ordinality as asked (wanted, first, before, most, place),
    lateral (select ${column} from ${TABLE} where lane = $1::text || ' ' || wanted and id >= first and id < before
      order by id desc limit most::bigint) as found limit ${limit}`;
const OF_NAME = `cluster = $1::text and name = $2::text and substr(lane, length($1::text) + 2) = any(${list('$3')})`;
const deletionOf = (rows: string): string =>
  `with deleted as (delete from ${TABLE} where ctid = any(array(select address from (${rows}) as old)) returning 1)
    select count(*)::text as count from deleted`;

export const SQL = {
  checkLock: `do $$ begin if to_regclass('${TABLE}') is not null then lock table ${TABLE} in row exclusive mode nowait; end if;
    exception when insufficient_privilege then end $$`,
  append: `with kept as (${insertRuns('$1::text', '$2')} ${REPLACEMENT}) select ${DURABILITY}`,
  pageOfName: `select encode(bytes, 'base64') as bytes from ${TABLE} where ${OF_NAME} and id >= $4::text and id < $5::text
    order by id desc limit (select $6::text::bigint)`,
  page: `select encode(bytes, 'base64') as bytes from (select found.* from unnest(${list('$2')}) as wanted,
      lateral (select id, bytes from ${TABLE} where lane = $1::text || ' ' || wanted and id >= $3::text and id < $4::text
        order by id desc limit (select $5::text::bigint)) as found
    order by id desc limit (select $5::text::bigint)) as page order by id desc`,
  count: `select place::text as place, count(*)::text as count, min(id) as last from (${inRanges('id', COUNTED_MAX)}) as counted group by counted.place`,
  prune: deletionOf(inRanges('ctid as address', DELETED_MAX)),
  deleteName: deletionOf(
    `select ctid as address from ${TABLE} where ${OF_NAME} order by id limit ${DELETED_MAX}`,
  ),
};
