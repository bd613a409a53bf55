/**
 * The requests of this node to the index: batches, deadlines and errors. Revisions have no order, so writes and the reads of the window
 * run one after another, and their answers are applied in that order. A write is never sent twice: its schedule may have run and be gone.
 */
import { createHash } from 'node:crypto';
import { ClusterError } from '@nest-cluster/protocol';
import { RequestTimeouts } from '../../../support/request-timeouts.js';
import { BatchQueue } from '../../../support/batch-queue.js';
import { yieldToLoop } from '../../../support/in-slices.js';
import { inBackground, type Runtime } from '../../../support/runtime.js';
import type {
  DueQuery,
  IndexedSchedule,
  ScheduleIndex,
  ScheduleMove,
  ScheduleWrite,
} from '../../../backend/schedule-index.js';
import { messageOf } from '../../../support/unknown-value.js';
import { CombinedRequests } from '../../../support/combined-requests.js';
import type { Refusals } from '../../../backend/refusals.js';
import { RECORD_BYTES_MAX, type StoredRecord } from '../keys-and-encoding.js';
import { REPLY_BYTES_MAX, type LargeHandlers } from './large-handlers.js';
import { readableOf, rowOf } from './rows.js';
import { WriteWitness } from './write-witness.js';

/** Most schedules in one request. */
export const BATCH_MAX = 256;
/** A batch takes so many further writes if they only park small rows. A statement and the reads after it cost as much as hundreds of those. */
export const PARKING = { rowsMax: 1_024, rowBytesMax: 1_024 } as const;
/** A batch of writes also ends when its rows that exceed `RECORD_BYTES_MAX` have so many bytes. */
const LARGE_BATCH_BYTES = 4 * 1024 * 1024;

/** `held`: an open transaction has written the schedule, or another node does so in this moment. */
export type WriteOutcome =
  | {
      readonly type: 'done';
      readonly stored: StoredRecord | undefined;
      readonly hasStoredRuns?: boolean | undefined;
    }
  | { readonly type: 'held' }
  | { readonly type: 'conflict'; readonly current: IndexedSchedule | undefined };

type Answers = readonly (readonly IndexedSchedule[])[];
type DueRequest = (
  index: ScheduleIndex,
  queries: readonly DueQuery[],
  signal: AbortSignal,
) => Promise<Answers>;

export interface IndexSettings {
  /** Name of the engine. */
  readonly engine: string;
  readonly timeoutMs: number;
  readonly runtime: Runtime;
  /** Throws unless this node may write now. */
  readonly checkWriter: () => void;
  readonly reportLoss: () => void;
  /** Called for each write, in the order of the answers. */
  readonly observe: (write: ScheduleWrite, outcome: WriteOutcome) => void;
  readonly refusals: Refusals;
}

interface Waiting {
  readonly write: ScheduleWrite;
  readonly stored: StoredRecord | undefined;
  readonly deadline: number;
  readonly resolve: (outcome: WriteOutcome) => void;
  readonly reject: (error: unknown) => void;
}

export class IndexRequests {
  /** The revision of the store, as the last batch of writes has reported it. */
  storeRevision: number | undefined;
  /** The number of requests that have failed. Each may still have been executed. */
  failures = 0;
  private readonly timeouts: RequestTimeouts;
  private readonly witness: WriteWitness;
  private readonly stopped = new ClusterError(
    'CLUSTER_STOPPED',
    'the application has stopped; a schedule may have been written',
  );
  private readonly reads = new CombinedRequests<string, ReadonlyMap<string, IndexedSchedule>>(
    (ids) => this.readAll(ids),
    BATCH_MAX,
  );
  private readonly migrations = new CombinedRequests<ScheduleMove, ReadonlySet<ScheduleMove>>(
    async (migrations) => {
      const results = await this.ask(
        (index, signal) => index.adopt(migrations, signal),
        'schedules may not have moved',
      );
      return new Set(migrations.filter((_, at) => results[at]));
    },
    BATCH_MAX,
  );
  private readonly writes: BatchQueue<Waiting>;
  private lastQueued: Promise<unknown> = Promise.resolve();
  private revision: number;

  constructor(
    readonly index: ScheduleIndex,
    readonly settings: IndexSettings,
    readonly large: LargeHandlers,
  ) {
    const { engine, timeoutMs, runtime, reportLoss } = settings;
    this.timeouts = new RequestTimeouts(timeoutMs, engine, inBackground(runtime));
    this.writes = new BatchQueue(
      // Callers that have just got an answer can take part in the next batch.
      () => yieldToLoop(settings.runtime),
      () => this.enqueue(() => this.sendNext()),
      this.timeouts.clock,
    );
    this.witness = new WriteWitness(runtime.id(), reportLoss);
    this.revision = Number(createHash('sha256').update(runtime.id()).digest().readBigUInt64BE() >> 12n);
  }

  /** Nodes count on from random numbers, so no revision is used twice, and a write needs no counter that all would have to lock. */
  nextRevision(): number {
    return ++this.revision;
  }

  /** Rejects with `CLUSTER_STORE_UNAVAILABLE` if the engine fails, or does not answer in time. */
  async ask<Answer>(
    request: (index: ScheduleIndex, signal: AbortSignal) => Promise<Answer>,
    consequence = 'nothing was read',
  ): Promise<Answer> {
    try {
      return await this.timeouts.within((signal) => request(this.index, signal));
    } catch (error) {
      this.failures++;
      throw error === this.stopped ? error : this.unavailable(consequence, error);
    }
  }

  /** Like `ask`. The bytes of large data that do not fit into the reply come with further requests. */
  askDue(
    queries: readonly DueQuery[],
    request: DueRequest = (index, ...rest) => index.due(...rest),
  ): Promise<Answers> {
    if (!queries.some(({ handler }) => this.large.has(handler)))
      return this.ask((index, signal) => request(index, queries, signal));
    const bounded = queries.map((query) => ({ ...query, replyBytesMax: REPLY_BYTES_MAX }));
    return this.ask((index, signal) => request(index, bounded, signal)).then((answers) =>
      this.fetchBytes(queries, answers),
    );
  }

  /** No batch of writes is under way while `act` runs. */
  enqueue<Result>(act: () => Promise<Result>): Promise<Result> {
    const result = this.lastQueued.then(act);
    this.lastQueued = result.catch(() => undefined);
    return result;
  }

  async read(id: string): Promise<IndexedSchedule | undefined> {
    return (await this.reads.request(id)).get(id);
  }

  /** `stored`: the record in its row, for `observe`. */
  write(write: ScheduleWrite, stored?: StoredRecord): Promise<WriteOutcome> {
    const { timeoutMs, checkWriter } = this.settings;
    return new Promise((resolve, reject) => {
      checkWriter();
      const deadline = this.timeouts.clock.mono() + timeoutMs;
      this.writes.add({ write, stored, deadline, resolve, reject });
    });
  }

  async migrate(migration: ScheduleMove): Promise<boolean> {
    this.settings.checkWriter();
    return (await this.migrations.request(migration)).has(migration);
  }

  /** Reports a loss even if this node writes no schedule. `hasSchedules`: the index has some, so its loss would matter. */
  async checkWitness(hasSchedules: boolean): Promise<void> {
    if (hasSchedules && !this.witness.isInUse) this.witness.noteSchedules();
    if (this.witness.isInUse) await this.enqueue(() => this.send([]));
  }

  /** Writes the witness after a write that was in no batch, so that its loss is reported too. */
  witnessWrite(): Promise<void> {
    return this.enqueue(() => {
      this.witness.noteSchedules();
      return this.send([]);
    });
  }

  close(): void {
    this.timeouts.close(this.stopped);
  }

  private async sendNext(): Promise<void> {
    const batch = this.takeBatch();
    try {
      if (batch.length > 0) await this.send(batch);
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
  }

  /** Takes the first write of each id. */
  private takeBatch(): readonly Waiting[] {
    const { timeoutMs } = this.settings;
    const { waiting } = this.writes;
    const now = this.timeouts.clock.mono();
    const late = waiting.findLastIndex(({ deadline }) => deadline < now);
    for (const { write, reject } of waiting.splice(0, late + 1))
      reject(this.unavailable(`${write.id} was not written`, `earlier requests took over ${timeoutMs} ms`));
    const batch = new Map<string, Waiting>();
    const later: Waiting[] = [];
    let largeBytes = 0;
    let size = BATCH_MAX;
    const sizeMax = BATCH_MAX + (this.index.takesLargeBatches ? PARKING.rowsMax : 0);
    while (size < sizeMax && parksSmallRow(waiting[size]?.write)) size++;
    for (const each of waiting.splice(0, size)) {
      if (batch.has(each.write.id) || largeBytes >= LARGE_BATCH_BYTES) later.push(each);
      else batch.set(each.write.id, each);
      const bytes = each.write.row?.bytes.length ?? 0;
      if (bytes > RECORD_BYTES_MAX) largeBytes += bytes;
    }
    waiting.unshift(...later);
    return [...batch.values()];
  }

  private async send(batch: readonly Waiting[]): Promise<void> {
    const { witness } = this;
    const { refusals } = this.settings;
    if (batch.length > 0) witness.noteSchedules();
    const own = witness.nextWrite(this.settings.runtime.wall());
    const writes = [...batch.map(({ write }) => write), own];
    const { results, storeRevision, hasStoredRuns } = await this.ask(
      (index, signal) => refusals.watchWrite(index.write(writes, signal)),
      'a schedule may have been written',
    );
    this.storeRevision = storeRevision;
    if (results.at(-1) === true) witness.noteWritten();
    else if (results.at(-1) === false) await this.repeatWitness(own.id);
    for (const [at, each] of batch.entries()) {
      const result = results[at];
      if (result instanceof Error) refusals.report(result.message);
      else if (result === true && each.write.expected === undefined) refusals.noteRoom();
      if (result === true) this.settle(each, { type: 'done', stored: each.stored, hasStoredRuns });
      else if (result !== false) each.reject(this.unavailable(`${each.write.id} was not written`, result));
    }
    const refused = batch.filter((_, at) => results[at] === false);
    if (refused.length === 0) return;
    const found = await this.readAll(refused.map(({ write }) => write.id));
    for (const each of refused) {
      const current = found.get(each.write.id);
      this.settle(
        each,
        current?.revision === each.write.expected ? { type: 'held' } : { type: 'conflict', current },
      );
    }
  }

  /** A lost answer or a fail-over has changed the witness. It must be written before the writes of its batch are acknowledged. */
  private async repeatWitness(id: string): Promise<void> {
    const { witness } = this;
    const repeat = async (index: ScheduleIndex, signal: AbortSignal): Promise<boolean> => {
      witness.noteConflict((await index.read([id], signal))[0]?.revision);
      const { results } = await index.write([witness.nextWrite(this.settings.runtime.wall())], signal);
      return results[0] === true;
    };
    if (await this.ask(repeat, 'a schedule may have been written')) witness.noteWritten();
  }

  private settle({ write, resolve }: Waiting, outcome: WriteOutcome): void {
    resolve(outcome);
    this.settings.observe(write, outcome);
  }

  /** Leaves out the rows that have left the state of their query meanwhile. */
  private async fetchBytes(queries: readonly DueQuery[], answers: Answers): Promise<Answers> {
    const lacking = new Set(
      answers.flatMap((rows, at) =>
        rows.filter(
          ({ id, revision, bytes }) => bytes.length === 0 && queries[at]?.known?.get(id) !== revision,
        ),
      ),
    );
    if (lacking.size === 0) return answers;
    const found = await this.readAll(Array.from(lacking, ({ id }) => id));
    return answers.map((rows, at) =>
      rows.flatMap((row) => {
        const current = lacking.has(row) ? found.get(row.id) : row;
        if (current === undefined || current.revision === row.revision) return current ?? [];
        const { record } = readableOf(current);
        return record && rowOf(record, row.revision).state === queries[at]?.state ? current : [];
      }),
    );
  }

  private async readAll(ids: readonly string[]): Promise<ReadonlyMap<string, IndexedSchedule>> {
    const found = new Map<string, IndexedSchedule>();
    for (const part of this.large.splitIds(ids))
      for (const row of await this.ask((index, signal) => index.read(part, signal))) found.set(row.id, row);
    return found;
  }

  private unavailable(consequence: string, cause: unknown): ClusterError {
    return new ClusterError(
      'CLUSTER_STORE_UNAVAILABLE',
      `the schedules in ${this.settings.engine} failed, and ${consequence}: ${messageOf(cause)}`,
      { cause },
    );
  }
}

/** Only parking keeps the revision. */
function parksSmallRow(write: ScheduleWrite | undefined): boolean {
  return (
    !!write?.row && write.row.revision === write.expected && write.row.bytes.length <= PARKING.rowBytesMax
  );
}
