/**
 * Schedules in transactions of the application (Q10). Such a transaction locks only the rows of its schedules. It never touches the head
 * of the store, which would stop all writes of the cluster, and sends no notification, which would make commits take turns.
 */
import type { ScheduleTransaction } from '@nest-cluster/core';
import { codeOf, messageOf, Preparation } from '@nest-cluster/core/engine';
import { IDENTITY } from '../client/identity.js';
import type { Table } from '../client/table.js';
import { PostgresCall, type CallTarget } from './postgres-call.js';
import { clientOf } from '../host/transaction-client.js';
import { TransactionStatements, UNDONE } from './transaction-statements.js';
import { encodedText } from './values.js';

export class ScheduleTransactions implements CallTarget {
  readonly sql: TransactionStatements;
  identity = '';
  readonly preparation = new Preparation(async () => {
    const [[identity] = []] = await this.table.query(
      await this.entries.qualify(`select ${IDENTITY} as identity`),
      [],
    );
    this.identity = String(identity);
  });

  constructor(
    readonly table: Table,
    private readonly entries: Table,
    readonly cluster: string,
  ) {
    this.sql = new TransactionStatements(table.name, entries.name, cluster);
  }

  open(transaction: object, signal: AbortSignal): ScheduleTransaction {
    return new PostgresCall(this, clientOf(transaction), signal);
  }

  /** The server may have restarted. A call asks again if this fails. */
  renewIdentity(): void {
    if (this.identity !== '') this.preparation.start().catch(() => undefined);
  }

  /** The ids whose insert would wait for an open transaction. It is only a hint, so it is empty after a failure. */
  async findBlocked(ids: readonly string[]): Promise<ReadonlySet<string>> {
    const digits = await this.table.query(this.sql.findBlocked(ids.map(encodedText)), []).then(
      () => undefined,
      (error: unknown) =>
        codeOf(error) === UNDONE ? /transactions: ([01]+)/.exec(messageOf(error))?.[1] : undefined,
    );
    return new Set(ids.filter((_, at) => digits?.[at] === '1'));
  }
}
