/** One call for schedules, on the connection of a transaction of the application. */
import { inspect } from 'node:util';
import {
  ClusterError,
  type IndexedSchedule,
  type RunRow,
  type ScheduleHold,
  type ScheduleRow,
  type ScheduleTransaction,
  type ScheduleWrite,
} from '@nest-cluster/core';
import { withoutNewTrace, type Preparation } from '@nest-cluster/core/engine';
import type { Row } from '../client/rows.js';
import type { Table } from '../client/table.js';
import { bytesOf, textOf } from '../store/entry-table.js';
import { hideValues } from './hidden-values.js';
import { firstRowOf, type TransactionClient } from '../host/transaction-client.js';
import { TransactionMark } from './transaction-mark.js';
import { listOfRuns } from '../history/statements.js';
import type { TransactionStatements } from './transaction-statements.js';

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
  private readonly mark: TransactionMark;
  /** The row that this call may change. */
  private held: IndexedSchedule | undefined;

  constructor(
    private readonly target: CallTarget,
    private readonly client: TransactionClient,
    private readonly signal: AbortSignal,
  ) {
    this.mark = TransactionMark.take(client.connection);
  }

  get transactionId(): string | undefined {
    return this.mark.transactionId;
  }

  async bind(): Promise<void> {
    await (this.mark.placed ?? this.exchange(this.target.sql.identify(), []));
  }

  async identify(): Promise<void> {
    await this.bind();
    if (this.mark.failure) throw this.mark.failure.error;
  }

  release(): void {
    this.mark.release();
  }

  async create(id: string, row: ScheduleRow): Promise<boolean> {
    return (await this.ask(this.target.sql.create(), this.listValues([[id, row]]))) === 'done';
  }

  async read(id: string, hold: ScheduleHold = 'change'): Promise<IndexedSchedule | undefined> {
    const search = (): Promise<string> => this.ask(this.target.sql.read(hold), [base64Of(id)]);
    let answer = this.mark.isolation === 'serializable' ? 'unknown' : await search();
    while (answer === 'unknown')
      answer = await (this.mark.isolation.startsWith('read') ? search() : this.askBlock(id, hold));
    const [revision, bytes] = answer.split(' ');
    const found = bytes === undefined ? undefined : { id, revision: Number(revision), bytes: bytesOf(bytes) };
    this.held = hold === 'change' ? found : undefined;
    return found;
  }

  async appendRuns(runs: readonly RunRow[]): Promise<boolean> {
    const [check, append] = this.target.sql.appendRuns();
    return (
      (await this.ask(check, [])) === 'true' && (await this.ask(append, [listOfRuns([{ runs }])])) === 'done'
    );
  }

  async write({ id, expected, row }: ScheduleWrite): Promise<boolean> {
    if (expected === undefined) return row !== null && this.create(id, row);
    const current = this.held?.id === id ? this.held : await this.read(id);
    this.held = undefined;
    if (current?.revision !== expected) return false;
    if (row) await this.ask(this.target.sql.replace(), this.listValues([[id, row]]));
    else if (this.mark.isolation === 'serializable') await this.askBlock(id, 'delete');
    else await this.ask(this.target.sql.delete(), [base64Of(id)]);
    return true;
  }

  async createMany(
    rows: ReadonlyMap<string, ScheduleRow>,
    hold: ScheduleHold,
  ): Promise<ReadonlyMap<string, IndexedSchedule | undefined>> {
    const { sql } = this.target;
    const [first = ''] = rows.keys();
    const values = [...this.listValues([...rows]), base64Of(handlerOf(first))];
    const items = new Set((await this.ask(sql.createMany(hold), values)).split(','));
    const found = new Map<string, IndexedSchedule | undefined>();
    for (const [id, { revision }] of rows) if (!items.delete(String(revision))) found.set(id, undefined);
    const keeps = hold !== 'change' && found.size > 0 && this.mark.isolation !== 'serializable';
    const kept = keeps ? await this.ask(sql.keepMany(), [Array.from(found.keys(), base64Of).join(' ')]) : '';
    for (const item of [...items, ...kept.split(',')]) {
      const [revision, bytes = '', id] = item.split(' ');
      if (id) found.set(textOf(id), { id: textOf(id), revision: Number(revision), bytes: bytesOf(bytes) });
    }
    return found;
  }

  async replaceMany(rows: ReadonlyMap<string, ScheduleRow>): Promise<void> {
    await this.ask(this.target.sql.replaceMany(), this.listValues([...rows]));
  }

  /** A list for each column. The rows have one handler. */
  private listValues(rows: readonly (readonly [id: string, row: ScheduleRow])[]): readonly string[] {
    const queues: Record<string, string> = {};
    return [
      rows.map(([id]) => base64Of(id)),
      rows.map(([, { revision }]) => revision),
      rows.map(
        ([id, { state }]) => (queues[state] ??= base64Of(`${this.target.cluster} ${state} ${handlerOf(id)}`)),
      ),
      rows.map(([, { dueAt }]) => dueAt),
      rows.map(([, { isFailing }]) => Number(isFailing)),
      rows.map(([, { bytes }]) => base64Of(bytes)),
    ].map((column) => column.join(' '));
  }

  private async askBlock(id: string, act: ScheduleHold | 'delete'): Promise<string> {
    let free = 0;
    while (settingsInUse.has(free)) free++;
    settingsInUse.add(free);
    try {
      const [before, block, after] = this.target.sql.inBlock(`nest_cluster.call_${free}`, act);
      await this.ask(before, [base64Of(id)]);
      await this.send(await this.target.table.qualify(block), []);
      return await this.ask(after, [base64Of(id)]);
    } finally {
      settingsInUse.delete(free);
    }
  }

  /** A statement that its guard has stopped is repeated if its answer has brought what the guard lacked. */
  private async ask(sql: string, values: readonly string[]): Promise<string> {
    const { target, mark } = this;
    const text = target.table.qualifyNow(sql) ?? (await target.table.qualify(sql));
    for (;;) {
      const isFirst = mark.placed === undefined;
      if (!isFirst) await mark.placed;
      const database = target.identity;
      const [answer, identity] = await this.exchange(text, values);
      if (typeof answer === 'string') return answer;
      if (identity !== target.identity) await target.preparation.wait();
      if (identity !== target.identity) throw otherDatabase();
      if (identity === database && !isFirst) this.fail(notOpen());
    }
  }

  private exchange(text: string, values: readonly string[]): Promise<Row> {
    const { target, mark } = this;
    const guard = [target.identity, mark.describe(mark.placed ? 'later' : 'first')];
    const answer = this.send(text, [...guard, ...values]).then((result) => {
      const row = firstRowOf(result, 5);
      mark.transactionId ??= String(row[2]);
      mark.isolation = String(row[3]);
      return row;
    });
    mark.placed ??= answer.catch((error: unknown) => (mark.failure ??= { error }));
    return answer;
  }

  private async send(text: string, values: readonly string[]): Promise<unknown> {
    this.signal.throwIfAborted();
    if (this.mark.failure) throw this.mark.failure.error;
    try {
      // Some clients begin only when their result is awaited.
      return await withoutNewTrace(async () => this.client.run(text, values));
    } catch (error) {
      hideValues(error, values);
      // The application may repeat its transaction after some errors, and recognises them only as its client has made them.
      return this.fail(MISSING.test(inspect(error, { depth: 5 })) ? otherDatabase(error) : error);
    }
  }

  private fail(error: unknown): never {
    this.mark.failure = { error };
    throw error;
  }
}

function handlerOf(id: string): string {
  return id.slice(0, id.indexOf('/'));
}

/** The result needs no escapes in a literal. */
function base64Of(value: string | Uint8Array): string {
  return (Buffer.isBuffer(value) ? value : Buffer.from(value)).toString('base64');
}

function notOpen(): ClusterError {
  return new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    'transaction is not open, so nothing was written; pass the client or manager of the transaction itself, and await the call before the commit or a rollback',
  );
}

function otherDatabase(cause?: unknown): ClusterError {
  return new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    'transaction belongs to another database than the schedules; set engine (CLUSTER_ENGINE) to the database of the application',
    { cause },
  );
}
