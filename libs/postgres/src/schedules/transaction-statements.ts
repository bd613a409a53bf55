/** The statements that run in transactions of the application. */
import { SCHEDULE_ENTRY_PREFIX, UNMOVED_REVISION } from '@nest-cluster/core/engine';
import { eraOf } from '../client/era.js';
import { inputOf, REFUSED, writesTo } from './statements.js';

export function transactionStatements(table: string, entries: string) {
  const identity = `current_database() || ' ' || ${eraOf(table)}`;
  /** Null if the schedule has no entry. With `exists`, the planner could read all entries. */
  const unmoved = (id: string): string =>
    `(select ${UNMOVED_REVISION} from ${entries}
      where cluster = $1::text and key = '${SCHEDULE_ENTRY_PREFIX}'::bytea || ${id} and bytes is not null)`;
  /** Like `FOUND` for this id. The revision is null if it has neither a row nor an entry. */
  const foundAs = (id: string): string =>
    `encode(${id}, 'base64') as id, coalesce(revision, ${unmoved(id)})::text as revision, coalesce(encode(bytes, 'base64'), '') as bytes`;
  return {
    identity: `select ${identity} as identity`,
    readHeld: `with found as (select * from ${table} where cluster = $1::text and id = decode($2::text, 'base64') for update)
      select ${identity} as identity, ${foundAs(`decode($2::text, 'base64')`)}, txid_current()::text as transaction, current_setting('transaction_isolation') as isolation,
        exists (select from ${table} where cluster = $1::text and id = decode($2::text, 'base64'))::text as existed
      from (select) as server left join found on true`,
    writeHeld: `with given as materialized (${inputOf()}),
      input as (select * from given where txid_current()::text = $9::text), ${writesTo(table)}
      select ${REFUSED}, txid_current()::text as transaction`,
  };
}

export type TransactionStatements = ReturnType<typeof transactionStatements>;
