/**
 * Schedules in transactions of the application (Q10). Such a transaction locks only the rows of its schedules. It never touches the head
 * of the store, which would stop all writes of the cluster, and sends no notification, which would make commits take turns.
 */
import { inspect } from 'node:util';
import { ClusterError, type ScheduleTransaction, type ScheduleWrite } from '@nest-cluster/core';
import { rowsOf, type Row } from '../client/rows.js';
import type { Table } from '../client/table.js';
import { transactionStatements, type TransactionStatements } from './transaction-statements.js';
import { statementsIn } from './transaction-client.js';
import { encodedText, scheduleIn, valuesOf } from './values.js';

/** The codes for a missing table and a missing schema. Each ORM keeps the code of the server in another place of its error. */
const MISSING = /\b(?:42P01|3F000)\b/;
const PROBE = { revision: 1, state: 'waiting', dueAt: 0, isFailing: false, bytes: Buffer.of() } as const;

export class ScheduleTransactions {
  /** Of the server, the database and the table that the connections of this node reach. */
  private identity: unknown;
  private readonly sql: TransactionStatements;

  constructor(
    private readonly table: Table,
    entries: Table,
    private readonly cluster: string,
  ) {
    this.sql = transactionStatements(table.name, entries.name);
  }

  open(transaction: object, signal: AbortSignal): ScheduleTransaction {
    const run = statementsIn(transaction);
    let transactionId = '';
    const query = async (sql: string, values: readonly string[]): Promise<Row> => {
      const text = await this.table.qualify(sql);
      signal.throwIfAborted();
      try {
        return rowsOf(await run(text, [this.cluster, ...values]))[0] ?? [];
      } catch (error) {
        // The application may repeat its transaction after some errors, and recognises them only as its client has made them.
        throw MISSING.test(inspect(error, { depth: 5 })) ? otherDatabase(error) : error;
      }
    };
    const write = async (change: ScheduleWrite): Promise<boolean> => {
      const [refused, id] = await query(this.sql.writeHeld, [...valuesOf([change]), transactionId]);
      if (id === transactionId) return typeof refused !== 'string';
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        'transaction is not open, so nothing was written; pass the client or manager of the transaction itself, and await the call before the commit',
      );
    };
    const readHeld = async (id: string): Promise<Row> => {
      for (;;) {
        const row = await query(this.sql.readHeld, [encodedText(id)]);
        // The statement has waited for a transaction that deleted the row. Only a new statement sees whether that also inserted one.
        if (scheduleIn(row) || row.at(-1) !== 'true') return row;
      }
    };
    return {
      write,
      read: async (id) => {
        const row = await readHeld(id);
        const [identity, , , , current, isolation] = row;
        await this.checkIdentity(identity);
        transactionId = String(current);
        const found = scheduleIn(row);
        // A snapshot hides a schedule that is newer. An insert then fails with the error after which applications repeat a transaction.
        if (
          !found &&
          isolation !== 'read committed' &&
          (await write({ id, expected: undefined, row: PROBE }))
        )
          await write({ id, expected: PROBE.revision, row: null });
        return found;
      },
    };
  }

  private async checkIdentity(identity: unknown): Promise<void> {
    if (identity === this.identity) return;
    this.identity = (await this.table.query(this.sql.identity, []))[0]?.[0];
    if (identity !== this.identity) throw otherDatabase();
  }
}

function otherDatabase(cause?: unknown): ClusterError {
  return new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    'transaction belongs to another database than the schedules; set engine (CLUSTER_ENGINE) to the database of the application',
    { cause },
  );
}
