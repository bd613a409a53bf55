/** Makes and replaces schedules. */
import { ClusterError, scheduledRecord, type CronRecord, renewedRecord } from '@nest-cluster/protocol';
import type { Runtime } from '../support/runtime.js';
import { codeOf, messageOf } from '../support/unknown-value.js';
import type { CallBudget } from '../coordination/call-budget.js';
import type { ClusterClock } from '../coordination/cluster-clock.js';
import { afterFences, bindFences } from '../leadership/current-work.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { describeSpan } from '../telemetry/traced.js';
import type { CallWriter } from './call-writer.js';
import { BulkCalls, type BulkCall, type ScheduleChange } from './bulk-calls.js';
import {
  readCondition,
  readTransaction,
  timesOf,
  type ClusterSchedule,
  type ScheduleCallOptions,
} from './declaring/schedule-options.js';
import { notePastTicks } from './declaring/past-start.js';
import { encodeData, readList } from './declaring/schedule-list.js';
import type { TransactionStep } from './storing/indexed/transaction-calls.js';
import type { RecordCache } from './storing/record-cache.js';
import { idOf, isPending, scheduleKeyOf, handlerKeyOf } from './storing/keys-and-encoding.js';
import { continueInterval, readFormerInstants } from './timing/recurrence.js';

/** So many handlers get a line about refused data. */
const OVERSIZED_MAX = 1_000;

export class ScheduleMaker {
  private readonly bulk: BulkCalls;
  private readonly oversized = new Set<string>();

  constructor(
    private readonly writer: CallWriter,
    private readonly records: RecordCache,
    private readonly clock: ClusterClock,
    private readonly runtime: Runtime,
    private readonly options: ResolvedOptions,
    private readonly budget: CallBudget,
  ) {
    this.bulk = new BulkCalls(writer.order, runtime, options.store.writesMax);
  }

  async schedule(
    handler: string,
    schedule: ClusterSchedule,
    options?: ScheduleCallOptions,
  ): Promise<boolean | void> {
    const transaction = readTransaction('crons.schedule()', options);
    const keepsFirst = readCondition(options);
    try {
      const { key, change, creates, dataBytes, conclude } = this.prepareChange(
        handler,
        schedule,
        keepsFirst,
        this.clock.now(),
      );
      const write = (): Promise<unknown> => this.writer.changeRecord(key, change, creates, transaction);
      const call = (): Promise<unknown> =>
        transaction ? write() : this.writer.admit(handler, schedule.name, write);
      // A run that schedules itself again only continues its record. The data waits as text and inside its record.
      await (creates ? this.budget.admit('schedule', 2 * dataBytes, call) : call());
      const isMade = conclude();
      return keepsFirst ? isMade : undefined;
    } catch (error) {
      this.warnOfSize(handler, error);
      throw error;
    }
  }

  async scheduleMany(
    handler: string,
    schedules: Iterable<ClusterSchedule>,
    options?: ScheduleCallOptions,
  ): Promise<boolean[] | void> {
    const { records, bulk } = this;
    const transaction = readTransaction('crons.scheduleMany()', options);
    const keepsFirst = readCondition(options, 'crons.scheduleMany()');
    const now = this.clock.now();
    const isFromHook = this.writer.isInHooks;
    const call: BulkCall = {
      handler,
      schedules: readList(handler, schedules),
      keepsFirst,
      now,
      dataBytesMax: this.options.scheduleDataBytesMax,
      admitLargeData: () =>
        this.writer.repeatAtStart(
          handlerKeyOf(handler),
          () => records.index.admitLargeData(handler),
          isFromHook,
        ),
      countBatchRows: () => records.index[transaction ? 'countReplyRows' : 'countBatchRows'](handler),
      prepare: (schedule) => this.prepareChange(handler, schedule, keepsFirst, now),
      write: ({ key, change, creates }, step) =>
        this.writer.repeatAtStart(
          key,
          () => afterFences(() => records.change(key, change, creates, step)),
          isFromHook,
        ),
    };
    const storeIn = (step: TransactionStep): Promise<boolean[]> =>
      bulk.storeIn(
        (keys, act) =>
          this.writer.repeatAtStart(handlerKeyOf(handler), () => afterFences(() => step(keys, act))),
        call,
      );
    try {
      const results = await (transaction && call.schedules.length > 0
        ? records.index.within(transaction, undefined, storeIn)
        : bulk.store(call));
      return keepsFirst ? results : undefined;
    } catch (error) {
      this.warnOfSize(handler, error);
      throw error;
    }
  }

  private prepareChange(
    handler: string,
    schedule: ClusterSchedule,
    keepsFirst: boolean,
    calledAt: number,
  ): ScheduleChange {
    const times = timesOf(handler, schedule, calledAt);
    const { timing, at, after } = times;
    const data = encodeData(handler, schedule, this.options.scheduleDataBytesMax);
    const trace = describeSpan();
    const definition = {
      id: this.runtime.id(),
      at,
      data,
      ...(keepsFirst && { keepsFirst }),
      ...(trace && { trace }),
    };
    const key = scheduleKeyOf(handler, schedule.name);
    const calling = this.writer.callingRun(key);
    const checkFences = bindFences();
    let isKept = false;
    const change = (record: CronRecord | undefined, isRunTooEarly = false): CronRecord | undefined => {
      isKept = false;
      // The write was repeated after a lost answer, and a node has claimed its tick meanwhile.
      if (record?.definition?.id === definition.id) return undefined;
      isKept = keepsFirst && isTaken(record, isRunTooEarly || calling?.run.ownsSchedule === true);
      if (isKept) return undefined;
      // A successor may have made the schedule that this call would replace (X8).
      if (record && isPending(record)) checkFences?.();
      const lastTickAt = (record?.run ?? record?.history?.[0])?.scheduledAt ?? -Infinity;
      const now = this.clock.now();
      const from = after !== undefined && lastTickAt <= after ? after : now;
      const former = readFormerInstants(record);
      const continued = continueInterval(timing, record);
      // A run that does not await this call may have ended by now.
      if (!calling?.run.ownsSchedule) {
        const next = scheduledRecord(record, continued, definition, now, former, from);
        return notePastTicks(next, record, times);
      }
      const renewed = renewedRecord(record, calling.claim, continued, definition, now, former, from);
      if (renewed?.renewedFrom) calling.run.hasChangedData = renewed.renewedFrom.data !== data;
      if (renewed) return notePastTicks(renewed, record, times);
      if (record?.run?.isReplaced && !record.isCancelled) {
        new TextLogger('ClusterCrons').log(
          `${idOf(key)} keeps the schedule that another call has made during its run`,
        );
        return undefined;
      }
      const error = new ClusterError(
        'CLUSTER_STOPPED',
        `${idOf(key)} was not scheduled again, because this run of it was cancelled or given up`,
      );
      calling.run.abort('renewalRefused', error);
      throw error;
    };
    const conclude = (): boolean => {
      if (timing.schedule?.next(after ?? this.clock.now()) === Infinity)
        new TextLogger('ClusterCrons').warn(
          `the schedule ${idOf(key)} has no tick left before its endAt, so it will not run; pass a later endAt`,
        );
      return !isKept;
    };
    return { key, change, creates: calling === undefined, dataBytes: data.length, conclude };
  }

  /** Code that comes from a queue often ignores a rejection, as with `Promise.allSettled()`. */
  private warnOfSize(handler: string, error: unknown): void {
    const { oversized } = this;
    if (
      codeOf(error) !== 'CLUSTER_VALUE_TOO_LARGE' ||
      oversized.has(handler) ||
      oversized.size >= OVERSIZED_MAX
    )
      return;
    oversized.add(handler);
    new TextLogger('ClusterCrons').warn(
      `a schedule of ${handler} was refused for the size of its data, and will not run. This is logged once for each handler: ${messageOf(error)}`,
    );
  }
}

/** `ignoresRun`: the call comes from the run of this record, or has let it go first. A schedule with `at` ends with its run. */
function isTaken(record: CronRecord | undefined, ignoresRun: boolean): boolean {
  if (record === undefined || !isPending(record)) return false;
  return !(ignoresRun && record.nextAt === null);
}
