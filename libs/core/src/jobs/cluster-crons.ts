/** The scheduled jobs of the cluster, for applications and operators. */
import { Inject, Injectable } from '@nestjs/common';
import {
  ClusterError,
  pausedHandlerRecord,
  pausedRecord,
  resumedRecord,
  type CancelResult,
  type CronRecord,
} from '@nest-cluster/protocol';
import type { Durations } from '../support/durations.js';
import type { Runtime } from '../support/runtime.js';
import { Decisions } from '../coordination/decisions.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import { withFences } from '../leadership/current-work.js';
import { flagOption, noteUnknown } from '../options/call-options.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../node/tokens.js';
import { CallWriter } from './call-writer.js';
import { JobControls, recordKeyOf } from './job-controls.js';
import { ScheduleMaker } from './schedule-maker.js';
import { CronJobs } from './running/cron-jobs.js';
import {
  type ScheduleTransactionOptions,
  checkOnlyHandler,
  type ClusterSchedule,
  type ScheduleCallOptions,
} from './declaring/schedule-options.js';
import { checkNames, whole } from './declaring/option-values.js';
import type { HandlerOf, JobOrSchedule, ScheduleOf } from './declaring/typed-schedules.js';
import { readRunQuery, type RunPage, type RunQuery } from './history/cluster-run.js';
import { RunEraser } from './history/run-eraser.js';
import { RunSearch } from './history/run-search.js';
import { JobPlacement } from './placing/job-placement.js';
import { RecordCache } from './storing/record-cache.js';
import {
  JobStatus,
  type CronStatus,
  type ScheduleHandlerStatus,
  type ScheduleStatus,
} from './reporting/job-status.js';
import { type Change, idOf, keyOf, methodKeyOf, scheduleKeyOf } from './storing/keys-and-encoding.js';
import { readFormerInstants } from './timing/recurrence.js';
import { LocalNode } from '../node/local-node.js';

/** A page of the schedules that were made at run time. */
export interface ScheduleQuery<Handler extends string = string> {
  /** Default: all handlers. */
  readonly handler?: Handler | undefined;
  /** Only schedules that keep failing, or were given up. */
  readonly failing?: boolean | undefined;
  /** The `id` of the last schedule of the page before. */
  readonly after?: string | undefined;
  /** Most schedules on the page, up to 10,000. Default 100. */
  readonly limit?: number | undefined;
}

/** Counters of one job or handler on this node, since the start of the application. */
export interface CronCounters {
  /** The name of a job, or `handler/*`. */
  readonly name: string;
  /** Runs that succeeded. */
  readonly done: number;
  /** Runs that threw. */
  readonly failed: number;
  /** Runs that ended because this node stopped leading. */
  readonly interrupted: number;
  /** Ticks that did not run in time, as noticed by this node. */
  readonly missed: number;
  /** Times between an instant and the start of its run. */
  readonly delaySeconds: Durations;
}

/**
 * The jobs of `@ClusterCron()` methods, and the schedules that are made at run time. Inject it anywhere. All nodes see the same, and each
 * can change them, except observers. A job is named by its name, and a schedule by its handler and its name. Calls reject with
 * `CLUSTER_NO_HANDLER` if there is none, and with `CLUSTER_NO_LEADER` and `CLUSTER_QUORUM_UNAVAILABLE` like conditional writes.
 * The calls of one process for one name take effect in their order, unless they have a `transaction`.
 * On a node that has just started, `listSchedules()` and the calls for a whole job or handler wait up to `store.writeTimeoutMs` for its copy.
 * `Schedules` is an interface with the data of each handler, against which the compiler checks the calls.
 */
@Injectable()
export class ClusterCrons<Schedules = unknown> {
  // A new private name would break the subclasses that have it too, so further state belongs to the collaborators.
  private readonly writer: CallWriter;
  private readonly maker: ScheduleMaker;
  private readonly controls: JobControls;

  constructor(
    @Inject(CronJobs) private readonly jobs: CronJobs,
    @Inject(RecordCache) private readonly records: RecordCache,
    @Inject(JobStatus) private readonly status: JobStatus,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(LocalNode) node: LocalNode,
    @Inject(RUNTIME) runtime: Runtime,
    @Inject(RunSearch) private readonly history: RunSearch,
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
    @Inject(RunEraser) private readonly eraser: RunEraser,
    @Inject(Decisions) decisions: Decisions,
  ) {
    const { writesMax } = options.store;
    this.writer = new CallWriter(jobs, records, node, runtime, options.store);
    this.maker = new ScheduleMaker(this.writer, records, clock, runtime, options, decisions.budget);
    this.controls = new JobControls(this.writer, records, status, placement, clock, runtime, writesMax);
  }

  /** The jobs of all nodes, sorted by `id`. This is a local view, so it is incomplete on a node that has just started. */
  list(): CronStatus[] {
    return this.status.jobs();
  }

  /** A page of the schedules, sorted by `id`. For the next page, pass the last `id` as `after`. */
  listSchedules(query: ScheduleQuery<HandlerOf<Schedules>> = {}): Promise<CronStatus[]> {
    return this.writer.budget.run(async () => {
      const page = readQuery(query);
      const copy = this.records.awaitCopy();
      // Earlier calls may wait for the copy too. The list holds back no write, or a dashboard would delay new schedules.
      if (copy) await Promise.all([copy, this.writer.order.awaitAll()]);
      return this.status.listSchedules(...page);
    });
  }

  /** One schedule with its `state`. Undefined if there is none, as after its only tick has succeeded. */
  getSchedule(handler: HandlerOf<Schedules>, name: string): Promise<ScheduleStatus | undefined> {
    return this.writer.budget.run(async () => {
      checkNames(handler, name);
      const key = scheduleKeyOf(handler, name);
      return this.writer.admit(handler, name, () => this.status.readSchedule(key), true);
    });
  }

  /** A page of the past runs of the jobs and handlers with `keepRunsMs`. A missing run proves nothing before its `keptSince`. */
  listRuns(query: RunQuery = {}): Promise<RunPage> {
    return this.writer.budget.run(async () => this.history.listRuns(readRunQuery(query)));
  }

  /** Deletes the past runs of a job or a schedule from the history, and resolves with their number. A cancelled run that is still ending gets no row. */
  deleteRuns(...names: JobOrSchedule<Schedules>): Promise<number>;
  deleteRuns(name: string, schedule?: string): Promise<number> {
    return this.controls.admit(name, schedule, async () => {
      if (schedule === undefined) this.controls.refuseHandler(name);
      return this.eraser.deleteRuns(recordKeyOf(name, schedule));
    });
  }

  /** Lists each handler of schedules that exists on some node, or for which a schedule waits. They are sorted by name. This is a local view, like `list()`. */
  handlers(): ScheduleHandlerStatus[] {
    return this.status.handlers();
  }

  /** What this node did, for metrics. */
  counters(): CronCounters[] {
    return [...this.jobs.all.values()].map(
      ({ method: { key, timing }, runs: { counts }, caller: { delays } }) => ({
        name: timing ? idOf(key) : `${idOf(key)}/*`,
        ...counts,
        delaySeconds: delays.read(),
      }),
    );
  }

  /** Makes the schedule unless one with its name waits or runs. Resolves with true if it was made. */
  schedule<Data, Handler extends HandlerOf<Schedules> = HandlerOf<Schedules>>(
    handler: Handler,
    schedule: ScheduleOf<Schedules, Handler, Data>,
    options: ScheduleCallOptions & { readonly if: 'absent' },
  ): Promise<boolean>;
  /**
   * Makes a schedule for the `@OnClusterSchedule()` method of this handler, or replaces the one with the same name. Resolves when the
   * cluster has stored it. Rejects with `CLUSTER_OPTIONS_INVALID`, and with `CLUSTER_BUSY` beyond 10,000 schedules or 8 MiB unless they are indexed.
   * In a bootstrap hook it waits up to five minutes for a leader or the engine. A run that was cancelled gets `CLUSTER_STOPPED` for its own name.
   *
   * @example
   * ```ts
   * await crons.schedule('release-seat', { name: '12', delay: '15m', data: { seat: '12' } });
   * await crons.schedule('digest', { name: 'ada', cron: '0 8 * * 1', timeZone: 'Europe/Warsaw' });
   * ```
   */
  schedule<Data, Handler extends HandlerOf<Schedules> = HandlerOf<Schedules>>(
    handler: Handler,
    schedule: ScheduleOf<Schedules, Handler, Data>,
    options?: ScheduleCallOptions,
  ): Promise<void>;
  schedule(
    handler: string,
    schedule: ClusterSchedule,
    options?: ScheduleCallOptions,
  ): Promise<boolean | void> {
    return this.writer.budget.run(() => this.maker.schedule(handler, schedule, options));
  }

  /** Makes each schedule unless one with its name waits or runs. Resolves with true for each item that was made. */
  scheduleMany<Data, Handler extends HandlerOf<Schedules> = HandlerOf<Schedules>>(
    handler: Handler,
    schedules: Iterable<ScheduleOf<Schedules, Handler, Data>>,
    options: ScheduleCallOptions & { readonly if: 'absent' },
  ): Promise<boolean[]>;
  /**
   * Like `schedule()` for each item in order, with few requests. It checks all items before it writes one, and they must not change until
   * it has settled. Outside a transaction, a failed write rejects with a `ScheduleManyError`, which has the items to repeat.
   */
  scheduleMany<Data, Handler extends HandlerOf<Schedules> = HandlerOf<Schedules>>(
    handler: Handler,
    schedules: Iterable<ScheduleOf<Schedules, Handler, Data>>,
    options?: ScheduleCallOptions,
  ): Promise<void>;
  scheduleMany(
    handler: string,
    schedules: Iterable<ClusterSchedule>,
    options?: ScheduleCallOptions,
  ): Promise<boolean[] | void> {
    return this.writer.budget.run(() => this.maker.scheduleMany(handler, schedules, options));
  }

  /** Deletes a schedule. With one name, it deletes the record of a job that was removed from the code. */
  cancel(
    name: HandlerOf<Schedules>,
    schedule?: string,
    options?: ScheduleTransactionOptions,
  ): Promise<CancelResult> {
    const call = (): Promise<CancelResult> => this.controls.cancel(name, schedule, options);
    // A call must bind its transaction at once.
    return options?.transaction ? this.writer.budget.run(call) : this.controls.admit(name, schedule, call);
  }

  /**
   * Acts as `cancel()` for each schedule of a handler, and resolves with their number. Those that a transaction holds stay, and so may those
   * that other processes make or change during the call. After an error, some may be deleted, and the call is safe to repeat.
   */
  cancelAll(handler: HandlerOf<Schedules>): Promise<number>;
  cancelAll(handler: string, ...surplus: readonly unknown[]): Promise<number> {
    return this.writer.budget.run(async () => {
      checkOnlyHandler(handler, surplus);
      return this.controls.cancelAll(handler);
    });
  }

  /**
   * Runs a job or schedule now, even if it is paused. Resolves when the cluster has recorded the request, and does not wait for the
   * run. If a retry is waiting, or the schedule has an `at`, that run is brought forward instead.
   */
  run(...names: JobOrSchedule<Schedules>): Promise<void>;
  async run(name: string, schedule?: string): Promise<void> {
    await this.change(name, schedule, (record) => {
      if (schedule === undefined && this.status.of(keyOf(name)).isDisabled)
        throw new ClusterError('CLUSTER_NO_HANDLER', `the job ${name} is disabled on all nodes`);
      return { ...record, askedAt: record.askedAt ?? this.clock.now() };
    });
    if (this.writer.isInHooks) this.jobs.all.get(methodKeyOf(recordKeyOf(name, schedule)))?.startForHook();
  }

  /**
   * Starts no more runs. A current run continues. If it is interrupted, it is repeated after the pause. Ticks of an expression during the
   * pause do not run later.
   */
  pause(...names: JobOrSchedule<Schedules>): Promise<void>;
  pause(name: string, schedule?: string): Promise<void> {
    const pause = (record: CronRecord): CronRecord | undefined =>
      pausedRecord(record, this.clock.now(), readFormerInstants(record));
    return this.change(name, schedule, withFences(pause));
  }

  /** Ends the pause. */
  resume(...names: JobOrSchedule<Schedules>): Promise<void>;
  resume(name: string, schedule?: string): Promise<void> {
    const resume = (record: CronRecord): CronRecord | undefined =>
      resumedRecord(record, this.clock.now(), readFormerInstants(record));
    return this.change(name, schedule, resume);
  }

  /**
   * Starts no more schedules of this handler, including later ones. Current runs continue. The ticks of the pause run after it, as
   * `missed` and `threshold` allow.
   */
  pauseHandler(handler: HandlerOf<Schedules>): Promise<void> {
    const pause: Change = (record) => (record?.isPaused ? undefined : pausedHandlerRecord(this.clock.now()));
    return this.changePause(handler, withFences(pause));
  }

  /** Ends the pause of a handler. Schedules that were paused by their own name stay paused. */
  resumeHandler(handler: HandlerOf<Schedules>): Promise<void> {
    return this.changePause(handler, (record) => record && resumedRecord(record, this.clock.now()));
  }

  private changePause(handler: string, change: Change): Promise<void> {
    return this.controls.admitForHandler(handler, () => this.controls.changePause(handler, change));
  }

  private change(
    name: string,
    schedule: string | undefined,
    change: (record: CronRecord) => CronRecord | undefined,
  ): Promise<void> {
    return this.controls.admit(name, schedule, () => this.controls.changeExisting(name, schedule, change));
  }
}

function readQuery(query: ScheduleQuery): Parameters<JobStatus['schedules']> {
  const call = 'crons.listSchedules()';
  noteUnknown(call, query, ['handler', 'failing', 'after', 'limit']);
  const limit = whole(`limit of ${call}`, query.limit, 1, 10_000) ?? 100;
  return [query.handler, flagOption(`failing of ${call}`, query.failing, false), query.after ?? '', limit];
}
