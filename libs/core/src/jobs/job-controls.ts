/** Finds the job, the schedule or the handler that a call names, and changes or deletes its record. */
import {
  cancelledRecord,
  ClusterError,
  emptyRecord,
  STORE_DEFAULTS,
  type CancelResult,
  type CronRecord,
} from '@nest-cluster/protocol';
import { checkKey } from '../codecs/store-key.js';
import type { Runtime } from '../support/runtime.js';
import type { ClusterClock } from '../coordination/cluster-clock.js';
import { afterFences, withFences } from '../leadership/current-work.js';
import { noteUnknown } from '../options/call-options.js';
import type { Release } from './call-order.js';
import type { Call, CallWriter } from './call-writer.js';
import { HandlerSweep } from './handler-sweep.js';
import { SCHEDULE_HINTS } from './declaring/bull-hints.js';
import { checkHandler, checkNames } from './declaring/option-values.js';
import { readTransaction, type ScheduleTransactionOptions } from './declaring/schedule-options.js';
import type { JobPlacement } from './placing/job-placement.js';
import type { CallingRun } from './running/method-caller.js';
import type { RecordCache } from './storing/record-cache.js';
import type { JobStatus } from './reporting/job-status.js';
import {
  type Change,
  idOf,
  keyOf,
  scheduleKeyOf,
  handlerKeyOf,
  pauseKeyOf,
  UnreadableRecord,
} from './storing/keys-and-encoding.js';

export class JobControls {
  constructor(
    private readonly writer: CallWriter,
    private readonly records: RecordCache,
    private readonly status: JobStatus,
    private readonly placement: JobPlacement,
    private readonly clock: ClusterClock,
    private readonly runtime: Runtime,
    private readonly writesMax: number,
  ) {}

  /** Makes a call for a job or a schedule in its turn. */
  admit<Result>(name: string, schedule: string | undefined, call: () => Promise<Result>): Promise<Result> {
    const { writer } = this;
    if (schedule !== undefined) return writer.budget.spend(writer.admit(name, schedule, call));
    return writer.admitWide(keyOf(name), call, () => typeof name !== 'string' || this.knowsJob(name));
  }

  admitForHandler<Result>(handler: string, call: Call<Result>, release?: Release): Promise<Result> {
    const isKnown = (): boolean => typeof handler !== 'string' || this.hasHandler(handler);
    return this.writer.admitWide(handlerKeyOf(handler), call, isKnown, release);
  }

  async cancel(name: string, schedule?: string, options?: ScheduleTransactionOptions): Promise<CancelResult> {
    const transaction = readTransaction('crons.cancel()', options);
    noteUnknown('crons.cancel()', options, ['transaction'], SCHEDULE_HINTS);
    if (transaction && schedule === undefined)
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        'only a schedule can be cancelled in a transaction; pass its handler and its name',
      );
    const key = recordKeyOf(name, schedule);
    if (schedule === undefined && this.status.isOffered(key))
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        `a node has the job ${name}, so it cannot be cancelled; use pause(), or remove the job from the code first`,
      );
    if (schedule === undefined) this.refuseHandler(name);
    this.releaseSchedule(this.writer.callingRun(key));
    const cancelRecord = withFences(this.cancelRecord.bind(this));
    const change: Change = (known) => known && cancelRecord(known, schedule === undefined);
    const record = await this.writer
      .changeRecord(key, change, false, transaction)
      .catch(async (error: unknown) => {
        if (!(error instanceof UnreadableRecord) || transaction) throw error;
        if ((await this.records.write(key, null, error.revision, 'call')).type === 'done') return null;
        throw error;
      });
    if (record === undefined) return 'absent';
    return record === null ? 'cancelled' : 'running';
  }

  cancelAll(handler: string): Promise<number> {
    const { records, clock, runtime, writesMax } = this;
    this.releaseSchedule(this.writer.callingRun(handlerKeyOf(handler)));
    const sweep = new HandlerSweep(
      handler,
      records,
      clock,
      runtime,
      writesMax,
      withFences(this.cancelRecord.bind(this)),
    );
    return this.admitForHandler(
      handler,
      () => afterFences(() => sweep.cancelAll()),
      sweep.release.bind(sweep),
    );
  }

  async changeExisting(
    name: string,
    schedule: string | undefined,
    change: (record: CronRecord) => CronRecord | undefined,
  ): Promise<void> {
    const key = recordKeyOf(name, schedule);
    if (schedule === undefined) this.refuseHandler(name);
    if (schedule === undefined && !this.status.isOffered(key) && this.records.readable(key) === undefined)
      throw new ClusterError('CLUSTER_NO_HANDLER', `no node has a @ClusterCron() method named ${name}`);
    const recordKey = schedule === undefined ? this.placement.findRecordKey(key) : key;
    let isRenamed = false;
    await this.writer.changeRecord(recordKey, (record) => {
      isRenamed = record === undefined && recordKey !== key;
      if (isRenamed) return undefined;
      if (record !== undefined && !record.isCancelled) return change(record);
      if (schedule !== undefined)
        throw new ClusterError('CLUSTER_NO_HANDLER', `there is no schedule ${idOf(key)}`);
      const { nextAt: _unknown, ...empty } = emptyRecord(
        { ...this.status.of(key), schedule: null },
        this.clock.now(),
      );
      return change({ ...empty, createdAt: empty.upTo });
    });
    if (isRenamed) await this.records.change(key, (record) => record && change(record));
  }

  async changePause(handler: string, change: Change): Promise<void> {
    checkHandler(handler);
    if (!this.hasHandler(handler))
      throw new ClusterError(
        'CLUSTER_NO_HANDLER',
        `no node has an @OnClusterSchedule() method for ${handler}`,
      );
    await this.writer.changeRecord(pauseKeyOf(handlerKeyOf(handler)), change);
  }

  /** A name of a schedule that is undefined by mistake must not change the schedules of all users. */
  refuseHandler(name: string): void {
    const key = keyOf(name);
    if (!this.status.isOffered(key) && this.records.readable(key) === undefined && this.hasHandler(name))
      throw new ClusterError(
        'CLUSTER_KEY_INVALID',
        `${name} is a handler; pass the name of its schedule, too. pauseHandler(), resumeHandler() and cancelAll() apply to all its schedules`,
      );
  }

  /** A run that cancels its own schedule may make a new one. A lost lock aborts the signal too, but takes no right to the schedule. */
  private releaseSchedule(calling: CallingRun | undefined): void {
    if (calling && (!calling.signal.aborted || !calling.run.isAborted)) calling.run.ownsSchedule = false;
  }

  private cancelRecord(known: CronRecord, isJob = false): CronRecord | null {
    // No node may be left that has the method, and that would delete the record after its run.
    const isOrphan = (isJob || known.isCancelled) && !this.placement.knows(known.run?.owner ?? '');
    return isOrphan ? null : cancelledRecord(known);
  }

  /** Whether a call for this job needs nothing more of the first copy. Its record may have a former name. */
  private knowsJob(name: string): boolean {
    const key = keyOf(name);
    const record = this.records.readable(this.placement.findRecordKey(key));
    return record !== undefined && this.status.of(key).nodes.length > 0;
  }

  private hasHandler(name: string): boolean {
    return (
      this.status.handlers().some((handler) => handler.name === name) ||
      this.records.readable(pauseKeyOf(handlerKeyOf(name))) !== undefined
    );
  }
}

export function recordKeyOf(name: string, schedule: string | undefined): string {
  if (schedule === undefined) {
    checkKey(name, STORE_DEFAULTS.keyBytesMax);
    return keyOf(name);
  }
  checkNames(name, schedule);
  return scheduleKeyOf(name, schedule);
}
