/** One call for one schedule, on the connection of a transaction of the application. */
import { inspect } from 'node:util';
import {
  ClusterError,
  type IndexedSchedule,
  type ScheduleHold,
  type ScheduleRow,
  type ScheduleTransaction,
  type ScheduleWrite,
} from '@nest-cluster/core';
import type { Preparation } from '@nest-cluster/core/engine';
import type { Table } from '../client/table.js';
import { bytesOf, encoded } from '../store/entry-table.js';
import { firstRowOf, type RunStatement } from './transaction-client.js';
import type { TransactionStatements } from './transaction-statements.js';
import { encodedText } from './values.js';

/** The codes for a missing table and a missing schema. Each ORM keeps the code of the server in another place of its error. */
const MISSING = /(?<![\w+/])(?:42P01|3F000)(?![\w+/])/;
/** The numbers of the settings that blocks use now. Calls may share a transaction, and a session never forgets the name of a setting. */
const settingsInUse = new Set<number>();

export interface CallTarget {
  readonly table: Table;
  readonly sql: TransactionStatements;
  readonly cluster: string;
  /** Of the server and the database that the connections of this node reach. */
  readonly identity: string;
  /** Reads the identity again. */
  readonly preparation: Preparation;
}

export class PostgresCall implements ScheduleTransaction {
  transactionId: string | undefined;
  private isolation = '';
  /** The row that this call may change. */
  private held: IndexedSchedule | undefined;

  constructor(
    private readonly target: CallTarget,
    private readonly run: RunStatement,
    private readonly signal: AbortSignal,
  ) {}

  async identify(): Promise<void> {
    if (this.transactionId === undefined) await this.ask(this.target.sql.identify(), []);
  }

  async create(id: string, row: ScheduleRow): Promise<boolean> {
    return (await this.ask(this.target.sql.create(), this.listValues(id, row))) === 'done';
  }

  async read(id: string, hold: ScheduleHold = 'change'): Promise<IndexedSchedule | undefined> {
    const search = (): Promise<string> => this.ask(this.target.sql.read(hold), [encodedText(id)]);
    let answer = this.isolation === 'serializable' ? 'unknown' : await search();
    while (answer === 'unknown')
      answer = await (this.isolation.startsWith('read') ? search() : this.askBlock(id, hold));
    const [revision, bytes] = answer.split(' ');
    const found = bytes === undefined ? undefined : { id, revision: Number(revision), bytes: bytesOf(bytes) };
    this.held = hold === 'change' ? found : undefined;
    return found;
  }

  async write({ id, expected, row }: ScheduleWrite): Promise<boolean> {
    if (expected === undefined) return row !== null && this.create(id, row);
    const current = this.held?.id === id ? this.held : await this.read(id);
    this.held = undefined;
    if (current?.revision !== expected) return false;
    if (row) await this.ask(this.target.sql.replace(), this.listValues(id, row));
    else if (this.isolation === 'serializable') await this.askBlock(id, 'delete');
    else await this.ask(this.target.sql.delete(), [encodedText(id)]);
    return true;
  }

  private listValues(
    id: string,
    { revision, state, dueAt, isFailing, bytes }: ScheduleRow,
  ): readonly string[] {
    const queue = `${this.target.cluster} ${state} ${id.slice(0, id.indexOf('/'))}`;
    return [encodedText(id), revision, encodedText(queue), dueAt, isFailing, encoded(bytes)].map(String);
  }

  private async askBlock(id: string, act: ScheduleHold | 'delete'): Promise<string> {
    let free = 0;
    while (settingsInUse.has(free)) free++;
    settingsInUse.add(free);
    try {
      const [before, block, after] = this.target.sql.inBlock(`nest_cluster.call_${free}`, act);
      await this.ask(before, [encodedText(id)]);
      await this.send(block, []);
      return await this.ask(after, [encodedText(id)]);
    } finally {
      settingsInUse.delete(free);
    }
  }

  /** A statement that its guard has stopped is repeated if its answer has brought what the guard lacked. */
  private async ask(sql: string, values: readonly string[]): Promise<string> {
    const { target } = this;
    for (;;) {
      const [database, transaction] = [target.identity, this.transactionId ?? ''];
      const result = await this.send(sql, [database, transaction, ...values]);
      const [answer, identity, current, isolation] = firstRowOf(result, 4);
      this.transactionId ??= String(current);
      this.isolation = String(isolation);
      if (typeof answer === 'string') return answer;
      if (identity !== target.identity) await target.preparation.wait();
      if (identity !== target.identity) throw otherDatabase();
      if (identity === database && transaction !== '')
        throw new ClusterError(
          'CLUSTER_OPTIONS_INVALID',
          'transaction is not open, so nothing was written; pass the client or manager of the transaction itself, and await the call before the commit',
        );
    }
  }

  private async send(sql: string, values: readonly string[]): Promise<unknown> {
    const text = await this.target.table.qualify(sql);
    this.signal.throwIfAborted();
    try {
      return await this.run(text, values);
    } catch (error) {
      // The application may repeat its transaction after some errors, and recognises them only as its client has made them.
      throw MISSING.test(inspect(error, { depth: 5 })) ? otherDatabase(error) : error;
    }
  }
}

function otherDatabase(cause?: unknown): ClusterError {
  return new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    'transaction belongs to another database than the schedules; set engine (CLUSTER_ENGINE) to the database of the application',
    { cause },
  );
}
