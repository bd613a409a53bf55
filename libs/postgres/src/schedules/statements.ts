/**
 * The statements on the table of schedules. They keep their plans, although the table is empty one minute and large the next. So each
 * search must fit only one index. Behind a pooler they are planned each time, with the settings of the application.
 *
 * A limit in a subquery makes the planner expect a tenth of the rows, so it follows the order of an index whatever its statistics say.
 *
 * `queue` joins cluster, state and handler. With a column for each, the planner could take that index for a search by id.
 */
import type { ScheduleState } from '@nest-cluster/core';
import { SCHEDULE_ENTRY_PREFIX, UNMOVED_REVISION } from '@nest-cluster/core/engine';
import { byPrimaryKey, DURABILITY, NO_DURABILITY } from '../client/table.js';
import { clock, list } from '../store/write-statements.js';

export const NAME = 'nest_cluster_schedules';
export const COLUMNS = `cluster text, id bytea, revision bigint not null, queue bytea not null, due bigint not null,
  failing boolean not null, bytes bytea not null, primary key (cluster, id)`;
export const INDEXES = {
  nest_cluster_schedules_due: '(queue, due)',
  nest_cluster_schedules_failing: '(cluster, id) where failing',
};

/** An insert waits for an open transaction that has written the same id, and cannot skip it. Other statements wait behind ours. */
const IMPATIENCE = `set_config('lock_timeout', '5ms', true)`;
const FOUND = `encode(id, 'base64') as id, revision::text as revision, encode(bytes, 'base64') as bytes`;
const SLASH = `'\\x2f'::bytea`;
/** The character after the slash. */
const ZERO = `'\\x30'::bytea`;

function queueOf(state: string, handler: string): string {
  return `convert_to($1::text || ' ' || ${state} || ' ', 'UTF8') || ${handler}`;
}

function handlerOf(id: string): string {
  return `substring(${id} for position(${SLASH} in ${id}) - 1)`;
}

/** `$2` to `$8` are lists with an item for each write. `more`: further lists, by the names of their columns. */
export function inputOf(more: readonly string[] = []): string {
  const names = ['id', 'expected', 'revision', 'state', 'due', 'failing', 'bytes', ...more];
  return `select place, decode(id, 'base64') as id, expected::bigint, revision::bigint, state, due::bigint, failing::boolean,
      decode(bytes, 'base64') as bytes ${more.map((name) => `, ${name}`).join('')}
    from unnest(${names.map((_, at) => list(`$${at + 2}`)).join(', ')}) with ordinality as given (${names.join(', ')}, place)`;
}

/**
 * Executes the writes of `input`, and defines `written` with their ids. Only `on conflict` always uses the index. A transaction that only
 * relies on a schedule shares its key, which holds up a claim and a deletion, but no other write. `runs`: each write is locked as those two.
 */
export function writesTo(table: string, kinds: 'runs' | 'all' = 'all'): string {
  const insert = `insert into ${table} (cluster, id, revision, queue, due, failing, bytes)
    select $1::text, id, revision, ${queueOf('state', handlerOf('id'))}, due, failing, bytes`;
  const hold = (
    condition: string,
    lock: string,
  ): string => `select input.*, stored.ctid as address from input, lateral (
        select ctid from ${table} where cluster = $1::text and id = input.id and revision = input.expected
        for ${lock} skip locked) as stored where expected is not null and ${condition}`;
  const forAll = (sql: string): string => (kinds === 'all' ? sql : '');
  return `held as materialized (${hold(kinds === 'runs' ? 'true' : `(state is null or state = 'running')`, 'update')}
        ${forAll(`union all ${hold(`state <> 'running'`, 'no key update')}`)}),
      deleted as (delete from ${table} where ctid = any(array(select address from held where bytes is null)) returning id),
      replaced as (${insert} from held where bytes is not null on conflict (cluster, id) do update
        set revision = excluded.revision, queue = excluded.queue, due = excluded.due, failing = excluded.failing, bytes = excluded.bytes
        returning id),
      ${forAll(`created as (${insert} from input where expected is null on conflict (cluster, id) do nothing returning id),`)}
      written as (select id from deleted union all select id from replaced ${forAll('union all select id from created')})`;
}

/** The places of the writes that were not executed. */
export const REFUSED = `(select string_agg(place::text, ' ') from given where id not in (select id from written)) as refused`;

/** `entries`: the table of the store. `more`: further steps of each write, with a leading comma. */
export function statements(table: string, entries: string, more = '') {
  const head = `${entries} ${byPrimaryKey(`''`)}`;
  /** Null if the schedule has no entry. With `exists`, the planner could read all entries. */
  const unmoved = (id: string): string =>
    `(select case when bytes is not null then ${UNMOVED_REVISION} end from ${entries}
      ${byPrimaryKey(`'${SCHEDULE_ENTRY_PREFIX}'::bytea || ${id}`)})`;
  /** Like `FOUND` for this id. The revision is null if it has neither a row nor an entry. */
  const foundAs = (id: string): string =>
    `encode(${id}, 'base64') as id, coalesce(revision, ${unmoved(id)})::text as revision, coalesce(encode(bytes, 'base64'), '') as bytes`;
  const primary = '(select not pg_is_in_recovery() as is_primary) as server';
  /** Each answer has a row, whose first column is null on a standby. */
  const answer = (rest: string, order = ''): string =>
    `select case when is_primary then '' end as server, ${rest} ${order}`;
  const count = (condition: string, order: string, limit = '$2::text::bigint'): string =>
    `(select count(*) from (select from ${table} where ${condition} order by ${order} limit (select ${limit})) as counted)::text`;
  const inQueue = (state: ScheduleState): string => `queue = ${queueOf(`'${state}'`, 'handler')}`;
  const ofHandler = `cluster = $1::text and id >= handler || ${SLASH} and id < handler || ${ZERO}`;
  const firstHandler = (from: string): string =>
    `(select ${handlerOf('id')} from ${table} where cluster = $1::text and id >= ${from} order by id limit 1)`;
  /** `$2` to `$5`, `$7` and `$8` are lists with an item for each query. */
  const asked = `unnest(${['$2', '$3', '$4', '$5', '$7', '$8'].map(list).join(', ')}) with ordinality as asked (handler, state, until, most, skips, above, place)`;
  const isAsked = `queue = ${queueOf('state', `decode(handler, 'base64')`)} and due > above::bigint and due <= until::bigint`;
  /** `$6` is the greatest limit. Without it, the planner expects so many rows of a large table that it compiles the statement. */
  const earliest = (condition: string, lock: string): string =>
    `(select * from (select ctid as address, id, revision, bytes, due from ${table} where ${condition} and ${isAsked}
      order by due limit most::bigint ${lock}) as earliest limit $6::text::bigint)`;
  const firstDueFrom = (least: string): string =>
    `(select due from ${table} where queue = ${queueOf(`'waiting'`, `decode($2::text, 'base64')`)}
      and due >= ${least} and due <= (select $4::text::bigint) order by due limit 1)`;
  const page = (condition: string): string =>
    answer(
      `${FOUND} from ${primary} left join (select * from ${table}
        where cluster = $1::text and id > decode($2::text, 'base64') and id < decode($3::text, 'base64') ${condition}
        order by id limit (select $4::text::bigint)) as found on true`,
      'order by found.id',
    );
  /** `$9` has the place of the query, the revision and the id of each known row. */
  const isKnown = `convert_to(place || ' ' || revision || ' ', 'UTF8') || id in (select decode(known, 'base64') from unnest(${list('$9')}) as known)`;
  const isBeyond = (size: string, most: string): string =>
    `sum(${size}) over (rows unbounded preceding) > ${most}::text::bigint`;
  /** The locks only serve to skip those of others. */
  const due = (bytes: string): string =>
    answer(
      `encode(id, 'base64') as id, revision::text as revision,
        ${bytes} as bytes,
        place::text as place, ${NO_DURABILITY} from ${primary} left join ${asked} on true
      left join lateral (${earliest(`skips = '0'`, '')} union all ${earliest(`skips = '1'`, 'for update skip locked')}) as found on true`,
      'order by found.due',
    );
  /** Two ranges of the index leave out the reserved rows between `$9` and `$10` without reading them. */
  const reserve = (
    bytes: string,
  ): string => `with found as materialized (select place, free.* from ${asked}, lateral (select * from (
          ${earliest('due <= $9::text::bigint', 'for update skip locked')} union all ${earliest('due > $10::text::bigint', 'for update skip locked')}
        ) as ranges limit most::bigint) as free),
      moved as (update ${table} set due = $11::text::bigint where ctid = any(array(select address from found where due > 0)))
      select '' as server, encode(id, 'base64') as id, revision::text as revision, ${bytes} as bytes, place::text as place, ${NO_DURABILITY} from found order by found.due`;
  return {
    write: `with given as materialized (${inputOf()}),
      input as (select * from given where (select ${IMPATIENCE}) is not null
        and (expected is not null or ${unmoved('given.id')} is null)), ${writesTo(table)}${more}
      select ${REFUSED}, (select latest from ${head})::text as latest, ${DURABILITY}`,
    // Each step takes time even without rows, so the batch of a backlog has a shorter statement.
    writeRuns: `with given as materialized (${inputOf()}),
      input as (select * from given where (select ${IMPATIENCE}) is not null), ${writesTo(table, 'runs')}${more}
      select ${REFUSED}, (select latest from ${head})::text as latest, ${DURABILITY}`,
    // Like each write to the store, this locks the head first, and gives each deletion a revision.
    adopt: `with given as materialized (${inputOf(['key', 'entry'])}),
      head as materialized (select greatest(latest, ${clock}) as base from ${head} for update),
      input as materialized (select given.* from given, lateral (
        select from ${entries} where cluster = $1::text and key = decode(given.key, 'base64') and revision = given.entry::bigint
        and bytes is not null and (select ${IMPATIENCE} from head) is not null for update) as stored),
      ${writesTo(table)},
      gone as (insert into ${entries} (cluster, key, revision)
        select $1::text, decode(key, 'base64'), base + place from input, head where id in (select id from written)
        on conflict (cluster, key) do update set revision = excluded.revision, bytes = null returning revision),
      advanced as (update ${entries} set previous = latest, latest = (select max(revision) from gone)
        where cluster = $1::text and key = '' and exists (select from gone))
      select ${REFUSED}, null as latest, ${DURABILITY}`,
    // The limit makes the planner look up each id by itself.
    read: answer(`${foundAs(`decode(wanted, 'base64')`)} from ${primary} left join unnest(${list('$2')}) as wanted on true
      left join lateral (select * from ${table} where cluster = $1::text and id = decode(wanted, 'base64') limit 1) as found on true`),
    due: due(`case when ${isKnown}
          then '' else encode(bytes, 'base64') end`),
    boundedDue:
      due(`case when ${isKnown} or ${isBeyond(`case when ${isKnown} then 0 else octet_length(bytes) end`, '$10')}
          then '' else encode(bytes, 'base64') end`),
    reserve: reserve(`encode(bytes, 'base64')`),
    boundedReserve: reserve(
      `case when ${isBeyond('octet_length(bytes)', '$12')} then '' else encode(bytes, 'base64') end`,
    ),
    countDue: `select ${count(isAsked, 'due', 'least(most::bigint, $6::text::bigint)')} as due, place::text as place
      from ${asked} limit (select null::bigint)`,
    // `$3` to `$7` are the two bounds, the width, the offset and the limit. Each step jumps to the next group in the index.
    listGroups: `with recursive firsts (head, place) as (select ${firstDueFrom('(select $3::text::bigint + 1)')}, 1
        union all select ${firstDueFrom('head - (head - $6::text::bigint) % $5::text::bigint + $5::text::bigint')}, place + 1
        from firsts where head is not null and place < $7::text::bigint)
      select head::text as due from firsts where head is not null order by place`,
    page: page(''),
    failingPage: page('and failing'),
    // The planner must expect few handlers. Otherwise it compiles the statement, which takes far longer than to run it.
    counts: `with recursive handlers (handler) as (select ${firstHandler(`''::bytea`)}
        union all select ${firstHandler(`handler || ${ZERO}`)} from handlers where handler is not null)
      select encode(handler, 'base64') as handler, ${count(ofHandler, 'id')} as schedules,
        ${count(inQueue('running'), 'due', 'null::bigint')} as running, ${count(inQueue('givenUp'), 'due')} as failed,
        ${count(`${ofHandler} and failing`, 'id')} as failing,
        (select due from ${table} where ${inQueue('waiting')} order by due limit 1)::text as due
      from unnest(array(select handler from handlers where handler is not null)) as handler limit (select null::bigint)`,
    countOn: `with next as materialized (select id, failing, queue from ${table}
        where cluster = $1::text and id > decode($2::text, 'base64') and id < decode($3::text, 'base64')
        order by id limit (select $4::text::bigint))
      select (select encode(id, 'base64') from next order by next.id desc limit 1) as last, count(*)::text as schedules,
        (count(*) filter (where queue = ${queueOf(`'givenUp'`, handlerOf(`decode($2::text, 'base64')`))}))::text as failed,
        (count(*) filter (where failing))::text as failing from next`,
  };
}

export type Statements = ReturnType<typeof statements>;
