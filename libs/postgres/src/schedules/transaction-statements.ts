/**
 * The statements that run in transactions of the application. `$1` is the identity of the right database, and `$2` is the mark of
 * the call. A statement that finds another database, or cannot prove that its transaction is open, neither writes nor locks.
 *
 * In a serializable transaction, a search in the index would conflict with each insert into the same page. `on conflict` is the only
 * search that does not, so such a transaction finds its rows in a block of PL/pgSQL.
 */
import type { ScheduleHold } from '@nest-cluster/core';
import { SCHEDULE_ENTRY_PREFIX, UNMOVED_REVISION } from '@nest-cluster/core/engine';
import { list } from '../store/write-statements.js';
import { insertRuns, MAY_INSERT_RUNS } from '../history/statements.js';
import { literalOf } from '../host/transaction-client.js';
import { IDENTITY } from '../client/identity.js';
import { MARK } from './transaction-mark.js';

/** The code of the errors with which our blocks undo their own inserts. */
export const UNDONE = 'NC000';

/**
 * An earlier statement has written in this transaction, or has begun it. The times prove that only for a statement without parameters:
 * one with parameters consists of several messages, each with its own time, and is listed as a cursor.
 */
const IS_OPEN = `case when not ${MARK.isFirst} then ${MARK.isPresent}
  else txid_current_if_assigned() is not null or (now() <> statement_timestamp() and not exists (select from pg_cursor())) end`;
const ISOLATION = `current_setting('transaction_isolation')`;
const ID = `decode($3::text, 'base64')`;
const FOUND = `revision || ' ' || encode(bytes, 'base64')`;
/** An item of the answer about many schedules. */
const FOUND_WITH_ID = `${FOUND} || ' ' || encode(id, 'base64')`;
const REPLACEMENT = `on conflict (cluster, id) do update
  set revision = excluded.revision, queue = excluded.queue, due = excluded.due, failing = excluded.failing, bytes = excluded.bytes`;
/** Those who keep a schedule wait neither for each other nor for one who replaces it. Claims and deletions wait for all. */
const LOCKS = { change: 'for no key update', keep: 'for key share', keepWaiting: 'for key share' } as const;

/** `answer` is `done`, `none`, `unknown`, or a revision with bytes. Each step must depend on a row of `allowed`. */
function guarded(answer: string, ...steps: readonly string[]): string {
  const allowed = `allowed as materialized (select where ${IDENTITY} = $1::text and ${IS_OPEN})`;
  // The guard must be decided before the transaction gets an id.
  return `with ${[allowed, ...steps].join(', ')}
    select (select ${answer} from allowed) as answer, ${IDENTITY} as identity, txid_current()::text as transaction, ${ISOLATION} as isolation,
      case when ${MARK.isFirst} then length(${MARK.leave}) end as marked`;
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
    private readonly entries: string,
    cluster: string,
  ) {
    this.cluster = literalOf(cluster);
    this.isRunning = `position(convert_to(${literalOf(`${cluster} running `)}, 'UTF8') in queue) = 1`;
    this.unmoved = this.findUnmoved(ID);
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
    return this.write(REPLACEMENT);
  }

  /**
   * `$3` to `$8` are lists, and `$9` is the handler. The answer has the revision of each new row. With `change`, it also has each row
   * that exists. Those are locked in one order with the inserts, so two such statements cannot wait for each other.
   */
  createMany(hold: ScheduleHold): string {
    const prefix = `'${SCHEDULE_ENTRY_PREFIX}'::bytea || decode($9::text, 'base64')`;
    const hasEntries = `exists (select from ${this.entries} where cluster = ${this.cluster}
      and key >= ${prefix} || '/'::bytea and key < ${prefix} || '0'::bytea and bytes is not null)`;
    return guarded(
      `coalesce((select string_agg(item, ',') from written), '')`,
      this.writeMany(`where not ${hasEntries} or ${this.findUnmoved(`decode(given.id, 'base64')`)} is null
        on conflict (cluster, id) do ${hold === 'change' ? 'update set revision = stored.revision' : 'nothing'}
        returning case when xmax = 0 then revision::text else ${FOUND_WITH_ID} end as item`),
    );
  }

  replaceMany(): string {
    return guarded(`'done'`, this.writeMany(REPLACEMENT));
  }

  /** `$3` is a list of ids. The answer has those that do not run. */
  keepMany(): string {
    return guarded(`coalesce((select string_agg(${FOUND_WITH_ID}, ',') from unnest(${list('$3')}) as wanted,
      lateral (select id, revision, bytes from ${this.table}
        where cluster = ${this.cluster} and id = decode(wanted, 'base64') and not ${this.isRunning} ${LOCKS.keep}) as kept), '')`);
  }

  delete(): string {
    const condition = `cluster = ${this.cluster} and id = ${ID} and exists (select from allowed)`;
    return guarded(`'done'`, `deleted as (delete from ${this.table} where ${condition})`);
  }

  appendRuns(): readonly [check: string, append: string] {
    const kept = `kept as (${insertRuns(this.cluster, '$3')}, allowed on conflict do nothing)`;
    return [guarded(`${MAY_INSERT_RUNS}::text`), guarded(`'done'`, kept)];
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
    // A block that a rollback has overtaken must not find the result of an earlier one.
    const after = guarded(
      `(select result || ${set(`''`)} from taken)`,
      `taken as materialized (select coalesce(${value}, ${this.unmoved}, 'none') as result)`,
    );
    return [guarded(set('$3::text')), blockOf(block), after];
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

  private findUnmoved(id: string): string {
    return `(select '${UNMOVED_REVISION} ' from ${this.entries}
      where cluster = ${this.cluster} and key = '${SCHEDULE_ENTRY_PREFIX}'::bytea || ${id} and bytes is not null)`;
  }

  private writeMany(rest: string): string {
    return `written as (${this.insert} select ${this.cluster}, decode(id, 'base64'), revision::bigint, decode(queue, 'base64'),
        due::bigint, failing::boolean, decode(bytes, 'base64')
      from allowed, unnest(${['$3', '$4', '$5', '$6', '$7', '$8'].map(list).join(', ')}) as given (id, revision, queue, due, failing, bytes) ${rest})`;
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
