/**
 * The statements that run in transactions of the application. `$1` is the identity of the right database, and `$2` is the id of the
 * transaction, or empty while that is unknown. A statement that finds another database, or cannot prove that its transaction is open,
 * neither writes nor locks.
 *
 * In a serializable transaction, a search in the index would conflict with each insert into the same page. `on conflict` is the only
 * search that does not, so such a transaction finds its rows in a block of PL/pgSQL.
 */
import type { ScheduleHold } from '@nest-cluster/core';
import { SCHEDULE_ENTRY_PREFIX, UNMOVED_REVISION } from '@nest-cluster/core/engine';
import { literalOf } from './transaction-client.js';

/** A copy of a server differs from the original only in its start time. */
export const IDENTITY = `encode(textsend(current_database()) || timestamptz_send(pg_postmaster_start_time()), 'hex')`;
/** The code of the errors with which our blocks undo their own inserts. */
export const UNDONE = 'NC000';

/**
 * An earlier statement has written in this transaction, or has begun it. The times prove that only for a statement without parameters:
 * one with parameters consists of several messages, each with its own time, and is listed as a cursor.
 */
const IS_OPEN = `case when $2::text <> '' then txid_current_if_assigned()::text = $2::text
  else txid_current_if_assigned() is not null or (now() <> statement_timestamp() and not exists (select from pg_cursor())) end`;
const ISOLATION = `current_setting('transaction_isolation')`;
const ID = `decode($3::text, 'base64')`;
const FOUND = `revision || ' ' || encode(bytes, 'base64')`;
/** Those who keep a schedule wait neither for each other nor for one who replaces it. Claims and deletions wait for all. */
const LOCKS = { change: 'for no key update', keep: 'for key share', keepWaiting: 'for key share' } as const;

/** `answer` is `done`, `none`, `unknown`, or a revision with bytes. Each step must depend on a row of `allowed`. */
function guarded(answer: string, ...steps: readonly string[]): string {
  const allowed = `allowed as materialized (select where ${IDENTITY} = $1::text and ${IS_OPEN})`;
  // The guard must be decided before the transaction gets an id.
  return `with ${[allowed, ...steps].join(', ')}
    select (select ${answer} from allowed) as answer, ${IDENTITY} as identity, txid_current()::text as transaction, ${ISOLATION} as isolation`;
}

/** Some clients take dollar quotes for parameters. */
function blockOf(body: string): string {
  return `do '${body.replaceAll("'", "''")}'`;
}

export class TransactionStatements {
  private readonly cluster: string;
  private readonly isRunning: string;
  /** Null unless the schedule is still an entry of the store. */
  private readonly unmoved: string;
  private readonly insert: string;

  constructor(
    private readonly table: string,
    entries: string,
    cluster: string,
  ) {
    this.cluster = literalOf(cluster);
    this.isRunning = `position(convert_to(${literalOf(`${cluster} running `)}, 'UTF8') in queue) = 1`;
    this.unmoved = `(select '${UNMOVED_REVISION} ' from ${entries}
      where cluster = ${this.cluster} and key = '${SCHEDULE_ENTRY_PREFIX}'::bytea || ${ID} and bytes is not null)`;
    this.insert = `insert into ${table} as stored (cluster, id, revision, queue, due, failing, bytes)`;
  }

  identify(): string {
    return guarded(`'done'`);
  }

  /** `$3` is the id, and `$4` to `$8` are the row. */
  create(): string {
    return this.write(`where ${this.unmoved} is null on conflict (cluster, id) do nothing`);
  }

  /** Like `create`, for a row that the transaction holds. */
  replace(): string {
    return this.write(`on conflict (cluster, id) do update
      set revision = excluded.revision, queue = excluded.queue, due = excluded.due, failing = excluded.failing, bytes = excluded.bytes`);
  }

  delete(): string {
    const condition = `cluster = ${this.cluster} and id = ${ID} and exists (select from allowed)`;
    return guarded(`'done'`, `deleted as (delete from ${this.table} where ${condition})`);
  }

  /**
   * The answer is unknown if a snapshot may hide a newer row. It is also unknown if the row was deleted during the wait for its lock,
   * because only a new statement sees whether another one was inserted.
   */
  read(hold: ScheduleHold): string {
    const row = `${this.table} where cluster = ${this.cluster} and id = ${ID}`;
    return guarded(`case when ${ISOLATION} = 'serializable' then 'unknown' else coalesce(${this.find(row, hold)},
      (select 'unknown' from ${row}), ${this.unmoved}, case when ${ISOLATION} like 'read%' then 'none' else 'unknown' end) end`);
  }

  /**
   * A block has neither parameters nor a result, so the statements around it pass those in a setting that ends with the transaction. Its
   * insert fails for a row that is newer than the snapshot, with the error after which applications repeat a transaction.
   */
  inBlock(
    setting: string,
    act: ScheduleHold | 'delete',
  ): readonly [before: string, block: string, after: string] {
    const row = `${this.table} where ctid = address`;
    const set = (value: string): string => `set_config('${setting}', ${value}, true)`;
    const value = `nullif(current_setting('${setting}', true), '')`;
    const block = `declare wanted bytea := decode(${value}, 'base64'); scans text := current_setting('enable_seqscan'); address tid;
      begin
        if wanted is null then return; end if;
        perform ${set(`''`)};
        begin
          ${this.probe()} do update set revision = stored.revision where ${set('stored.ctid::text')} is null;
          address := ${value};
          raise sqlstate '${UNDONE}';
        exception when sqlstate '${UNDONE}' then end;
        if address is null then return; end if;
        perform set_config('enable_seqscan', 'off', true);
        ${act === 'delete' ? `delete from ${row}` : `perform ${set(`coalesce(${this.find(row, act)})`)}`};
        perform set_config('enable_seqscan', scans, true);
      end`;
    return [guarded(set('$3::text')), blockOf(block), guarded(`coalesce(${value}, ${this.unmoved}, 'none')`)];
  }

  /** For a connection of the node. It fails with `UNDONE` and a digit for each id: 1 if its insert would wait for a transaction. */
  findBlocked(ids: readonly string[]): string {
    return blockOf(`declare wanted bytea; digits text := '';
      begin
        perform set_config('lock_timeout', '1ms', true);
        for wanted in select decode(unnest(array[${ids.map(literalOf).join(', ')}]), 'base64') loop
          begin
            ${this.probe()} do nothing;
            raise sqlstate '${UNDONE}';
          exception when sqlstate '${UNDONE}' then digits := digits || '0';
            when lock_not_available or query_canceled then digits := digits || '1';
          end;
        end loop;
        raise 'schedules that wait for open transactions: %', digits using errcode = '${UNDONE}';
      end`);
  }

  private probe(): string {
    return `${this.insert} values (${this.cluster}, wanted, 1, '', 0, false, '') on conflict (cluster, id)`;
  }

  /** Arguments for `coalesce`, which evaluates them in their order. */
  private find(row: string, hold: ScheduleHold): string {
    const held = `(select ${FOUND} from ${row} ${LOCKS[hold]})`;
    return hold === 'keepWaiting' ? `(select ${FOUND} from ${row} and ${this.isRunning}), ${held}` : held;
  }

  private write(rest: string): string {
    return guarded(
      `coalesce((select 'done' from written), 'unknown')`,
      `written as (${this.insert} select ${this.cluster}, ${ID}, $4::text::bigint, decode($5::text, 'base64'), $6::text::bigint,
        $7::text::boolean, decode($8::text, 'base64') from allowed ${rest} returning 1)`,
    );
  }
}
