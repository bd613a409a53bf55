/**
 * The statements that write entries. Each locks the head first.
 *
 * `$1` is the cluster, and `$2` to `$4` are the keys, the values and the conditions. `$5` is the revision up to which the writer knows all
 * deletions, and `$6` the secret for a new head. The ending of the statement gives `$7` its meaning. A batch has its size as `$8`.
 *
 * Only `on conflict` always uses the index. The plan of an update is made while the table is small, and reads all rows.
 * If an expected entry has no row, a write inserts a deleted one and reports a conflict. An inserted row has no `xmax`.
 * A row with a conflict is returned unchanged, so that the writer needs no further statement to learn its revision.
 */
import { eraOf } from '../client/era.js';
import { byPrimaryKey, durabilityIf } from '../client/table.js';

/** The secret of the head follows. */
export const SECRET_CHANNEL = 'nest_cluster_changes_';

export const clock = '(extract(epoch from clock_timestamp()) * 1000000)::bigint';

/** The array in a parameter that `listOf` has made. */
export function list(parameter: string): string {
  return `string_to_array(${parameter}::text, ' ', '-')`;
}

/** The latest revision of the entries with this value of `cluster`. */
export function latestOf(table: string, cluster: string): string {
  return `(select latest from ${table} ${byPrimaryKey(`''`, cluster)})`;
}

/** The last expressions of a write, which apply to its whole transaction. `distances` are those of its revisions from the latest one. */
type Ending = (hasWritten: string, distances: string) => string;

/**
 * Each answer is one text, because a client spends more time on a column than on splitting it. Its parts are the identity, the secret, the
 * latest and the previous revision, the results of the writes, and those of the ending. A result is `<key> <revision> <t if written>`.
 */
export function writeStatements(table: string) {
  const head = (count: string): string => `head as (
      insert into ${table} as head (cluster, key, revision, latest, previous, trimmed, bytes)
      select $1::text, '', null::bigint, now + ${count}, now, now, decode($6::text, 'hex') from (select ${clock} as now) as clock
      on conflict (cluster, key) do update
      set previous = head.latest, latest = greatest(head.latest, ${clock}) + ${count}, bytes = coalesce(head.bytes, excluded.bytes)
      returning latest, previous, encode(bytes, 'hex') as secret)`;
  /** A deletion that the writer does not know matches no condition. */
  const replace = (expected: string, value: string): string => {
    const isExpected = `${expected} = case when entry.bytes is not null then entry.revision::text
      when entry.revision <= $5::text::bigint then 'absent' end`;
    return `on conflict (cluster, key) do update
      set revision = case when ${isExpected} then excluded.revision else entry.revision end,
        bytes = case when ${isExpected} then decode(${value}, 'base64') else entry.bytes end`;
  };
  const answer = (results: string, ending: string): string =>
    `select concat_ws('|', ${eraOf(table)}, secret, latest, previous, coalesce(${results}, ''), ${ending}) as answer`;
  const result = `concat_ws(' ', encode(key, 'base64'), revision, is_written)`;
  const value = `nullif($3::text, '-')`;
  // Arrays and their subqueries would double the time of a single write.
  const one = (ending: Ending): string => `with ${head('1')},
    written as (
      insert into ${table} as entry (cluster, key, revision, bytes)
      select $1::text, decode($2::text, 'base64'), latest, case when $4::text = 'absent' then decode(${value}, 'base64') end from head
      ${replace('$4::text', value)}
      returning key, revision, bytes is not null as is_present, xmax <> 0 or $4::text = 'absent' as may_be_written)
    ${answer(`case when is_written or is_present then ${result} end`, ending('is_written', `'0'`))}
    from (select *, may_be_written and revision = latest as is_written from head, written) as outcome`;
  const count = '$8::text::int';
  /** The item of a list that belongs to a new row. Its revision determines the place. */
  const item = (parameter: string, row: string): string =>
    `(select ${list(parameter)})[${row}.revision - (select latest - ${count} from head)]`;
  const many = (ending: Ending): string => `with ${head(count)},
    written as (
      insert into ${table} as entry (cluster, key, revision, bytes)
      select $1::text, decode(key, 'base64'), head.latest - ${count} + place, case when expected = 'absent' then decode(bytes, 'base64') end
      from head, unnest(${list('$2')}, ${list('$3')}, ${list('$4')}) with ordinality as input (key, bytes, expected, place)
      ${replace(item('$4', 'excluded'), item('$3', 'excluded'))}
      returning key, revision, bytes is not null as is_present, case when xmax = 0 then ${item('$4', 'entry')} = 'absent'
        else (select latest from head) - revision between 0 and ${count} - 1 end as is_written)
    ${answer(
      `(select string_agg(${result}, ',') from written where is_written or is_present)`,
      ending(
        'exists (select from written where is_written)',
        `(select string_agg((latest - revision)::text, ' ') from written where is_written)`,
      ),
    )} from head`;
  const both = (ending: Ending): Readonly<Record<'one' | 'many', string>> => ({
    one: one(ending),
    many: many(ending),
  });
  const isLarge = `right($7::text, 1) = ' '`;
  return {
    // `$7` is the writer and its notice. Changes that are too large for a notice are announced as a gap, which the nodes then read.
    announced: both(
      (
        hasWritten,
        distances,
      ) => `${durabilityIf('true')}, pg_notify('${SECRET_CHANNEL}' || secret, concat_ws(' ', $7::text,
        case when ${isLarge} and ${hasWritten} then -1 else previous end, latest,
        case when not ${isLarge} and ${hasWritten} then ${distances} end))::text`,
    ),
    quiet: both(() => durabilityIf(`$7::text <> ''`)),
    // The writer knew the end of the last holder before this statement, so its snapshot of the store has the writes of that holder (X6).
    locks: both(
      (hasWritten) =>
        `${durabilityIf(`$7::text <> '' and ${hasWritten}`)}, ${latestOf(table, `split_part($1::text, ' ', 1)`)}`,
    ),
  };
}
