/** The calls of `scheduleMany()`. Each encodes and writes one batch at a time, so it holds little more than the list of its caller. */
import { ClusterError } from '@nest-cluster/protocol';
import { inSlices, yieldToLoop } from '../support/in-slices.js';
import type { Runtime } from '../support/runtime.js';
import type { CallOrder, Earlier } from './call-order.js';
import type { ClusterSchedule } from './declaring/schedule-options.js';
import { checkItem, ScheduleManyError } from './declaring/schedule-list.js';
import type { TransactionStep } from './storing/indexed/transaction-calls.js';
import { DATA_BYTES_MAX, handlerKeyOf, type Change } from './storing/keys-and-encoding.js';

/** A batch also ends at so many bytes of data. */
const BYTES_MAX = 1024 * 1024;

/** What a call does to one schedule. */
export interface ScheduleChange {
  readonly key: string;
  readonly change: Change;
  /** False if the call comes from the run of this schedule, which needs its record. */
  readonly creates: boolean;
  readonly dataBytes: number;
  /** Called after the write. Returns false if another schedule was kept. */
  readonly conclude: () => boolean;
}

export interface BulkCall {
  readonly handler: string;
  readonly schedules: readonly ClusterSchedule[];
  readonly keepsFirst: boolean;
  /** The time from which delays count. */
  readonly now: number;
  readonly dataBytesMax: number;
  /** Rejects unless the cluster takes large data now. */
  readonly admitLargeData: () => Promise<void>;
  /** The most schedules in one request. Those that a batch replaces may be larger than its items. */
  readonly countBatchRows: () => number;
  readonly prepare: (schedule: ClusterSchedule) => ScheduleChange;
  readonly write: (change: ScheduleChange, step?: TransactionStep) => Promise<unknown>;
}

/** Changes of different schedules, each with the index of its item. */
type Batch = Map<ScheduleChange, number>;

export class BulkCalls {
  constructor(
    private readonly order: CallOrder,
    private readonly runtime: Runtime,
    private readonly writesMax: number,
  ) {}

  /** Resolves with true for each item that was made. */
  store(call: BulkCall): Promise<boolean[]> {
    const { handler, schedules } = call;
    const results = schedules.map((): boolean | undefined => undefined);
    // Each name is written once. Otherwise its first item could run before the next one is written, and the work would be done twice.
    const chosen = new Map<string, number>();
    for (const [index, schedule] of schedules.entries())
      if (!call.keepsFirst || !chosen.has(schedule?.name)) chosen.set(schedule?.name, index);
    const isUnwritten = (name: string): boolean => {
      const index = chosen.get(name);
      return index !== undefined && results[index] === undefined;
    };
    // A later call for a name must not overtake an item that waits for its batch (Q2). Each batch has a deadline.
    const waiting: (() => void)[] = [];
    const release = (name: string): Promise<void> | undefined =>
      isUnwritten(name) ? new Promise((resolve) => waiting.push(() => resolve(release(name)))) : undefined;
    const storeAll = async (earlier: Earlier): Promise<boolean[]> => {
      const storeOne = async ([change, index]: readonly [ScheduleChange, number]): Promise<void> => {
        await (earlier(schedules[index]?.name)?.then(() => call.write(change)) ?? call.write(change));
        results[index] = change.conclude();
      };
      try {
        await this.check(call);
        // The other calls of this node must still be admitted.
        const size = Math.min(call.countBatchRows(), Math.ceil(this.writesMax / 2));
        for (const batch of listBatches(call, chosen.values(), size)) {
          const failure = (await Promise.allSettled(Array.from(batch, storeOne))).find(
            (each) => each.status === 'rejected',
          );
          const remaining = failure && schedules.filter(({ name }) => isUnwritten(name));
          if (remaining)
            throw new ScheduleManyError(failure.reason, remaining, schedules.length - remaining.length);
          for (const resume of waiting.splice(0)) resume();
          await yieldToLoop(this.runtime);
        }
        return results.map(Boolean);
      } finally {
        chosen.clear();
        for (const resume of waiting.splice(0)) resume();
      }
    };
    return this.order.runWide(handlerKeyOf(handler), storeAll, release);
  }

  /** Like `store`. All calls take their names in one order, so two of them cannot wait for each other. */
  async storeIn(step: TransactionStep, call: BulkCall): Promise<boolean[]> {
    await this.check(call);
    const results = call.schedules.map(() => false);
    const nameAt = (index: number): string => call.schedules[index]?.name ?? '';
    const order = call.schedules
      .map((_, index) => index)
      .sort((one, other) => (nameAt(one) < nameAt(other) ? -1 : Number(nameAt(one) > nameAt(other))));
    let hasWritten = false;
    try {
      for (const batch of listBatches(call, order, call.countBatchRows())) {
        const changes = [...batch.keys()];
        const usual = changes.filter(({ creates }) => creates);
        const keys = usual.map(({ key }) => key);
        const rest = await step(keys, (_, transaction) => transaction.changeMany(usual, call.keepsFirst));
        hasWritten = true;
        for (const change of [...rest, ...changes.filter(({ creates }) => !creates)])
          await call.write(change, step);
        for (const [change, index] of batch) results[index] = change.conclude();
      }
    } catch (cause) {
      // The application recognises the errors of its client only as they are, and those have aborted the transaction.
      if (!hasWritten || !(cause instanceof ClusterError)) throw cause;
      const advice =
        'crons.scheduleMany() may have written a part of its schedules; roll the transaction back, and repeat the whole call';
      throw new ClusterError(cause.code, `${advice}. The cause for the others: ${cause.message}`, { cause });
    }
    return results;
  }

  private async check({ handler, schedules, now, dataBytesMax, admitLargeData }: BulkCall): Promise<void> {
    let largest = 0;
    await inSlices(schedules.entries(), this.runtime, ([index, schedule]) => {
      largest = Math.max(largest, checkItem(handler, schedule, index, now, dataBytesMax));
    });
    if (largest > DATA_BYTES_MAX) await admitLargeData();
  }
}

/** An item whose name has come before goes into a later batch than that one. */
function* listBatches(
  { prepare, schedules }: BulkCall,
  order: Iterable<number>,
  size: number,
): Generator<Batch> {
  const batches: Batch[] = [];
  const repetitions = new Map<string, number>();
  let [count, bytes] = [0, 0];
  for (const index of order) {
    const schedule = schedules[index] as ClusterSchedule;
    const change = prepare(schedule);
    const repetition = repetitions.get(schedule.name) ?? 0;
    repetitions.set(schedule.name, repetition + 1);
    (batches[repetition] ??= new Map()).set(change, index);
    bytes += change.dataBytes;
    if (++count < size && bytes < BYTES_MAX) continue;
    yield* batches.splice(0);
    repetitions.clear();
    [count, bytes] = [0, 0];
  }
  yield* batches;
}
