/** The scheduled jobs of the cluster, for applications and operators. */
import { Inject, Injectable } from '@nestjs/common';
import {
  cancelledRecord,
  ClusterError,
  emptyRecord,
  pausedHandlerRecord,
  pausedRecord,
  scheduledRecord,
  STORE_DEFAULTS,
  type CancelResult,
  type CronRecord,
  renewedRecord,
} from '@nest-cluster/protocol';
import { checkKey } from '../../planes/index.js';
import type { Durations } from '../../ports/durations.js';
import type { Runtime } from '../../ports/runtime.js';
import { ClusterClock } from '../coordination/cluster-clock.js';
import { flagOption, noteUnknown } from '../options/call-options.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { TextLogger } from '../text-logger.js';
import { RESOLVED_OPTIONS, RUNTIME } from '../tokens.js';
import { TurnBudget } from '../turn-budget.js';
import { BulkCalls, type BulkCall, type ScheduleChange } from './bulk-calls.js';
import type { CallingRun } from './running/method-caller.js';
import { CronJobs } from './running/cron-jobs.js';
import {
  checkHandler,
  checkNames,
  readCondition,
  readTransaction,
  type ScheduleTransactionOptions,
  timesOf,
  whole,
  type ClusterSchedule,
  type ScheduleCallOptions,
} from './declaring/job-options.js';
import { notePastTicks } from './declaring/past-start.js';
import { encodeData, readList } from './declaring/schedule-list.js';
import type { HandlerOf, JobOrSchedule, ScheduleOf } from './declaring/typed-schedules.js';
import { readRunQuery, type RunPage, type RunQuery } from './history/cluster-run.js';
import { RunSearch } from './history/run-search.js';
import { JobPlacement } from './placing/job-placement.js';
import type { TransactionStep } from './storing/indexed/transaction-calls.js';
import { RecordCache } from './storing/record-cache.js';
import { JobStatus, type CronStatus, type ScheduleHandlerStatus } from './reporting/job-status.js';
import { LeaderCrons } from './reporting/leader-crons.js';
import {
  type Change,
  idOf,
  isPending,
  keyOf,
  scheduleKeyOf,
  methodKeyOf,
  handlerKeyOf,
  pauseKeyOf,
  UnreadableRecord,
} from './storing/keys-and-encoding.js';
import { continueInterval, readFormerInstants } from './timing/recurrence.js';
import { codeOf, messageOf } from '../../ports/unknown-value.js';
import { LocalNode } from '../node/local-node.js';

/** Longest wait of a bootstrap hook for the cluster, the wait that needs no explanation, and the pause between attempts. */
const FIRST_LEADER_MS = 300_000;
const USUAL_MS = 2_000;
const RETRY_MS = 100;
/** Errors of a cluster that has not formed yet. Nothing was written. */
const NOT_YET: readonly unknown[] = ['CLUSTER_NO_LEADER', 'CLUSTER_STORE_NOT_READY'];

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
 * `Schedules` is an interface with the data of each handler, against which the compiler checks the calls.
 */
@Injectable()
export class ClusterCrons<Schedules = unknown> {
  private readonly turn: TurnBudget;
  private readonly bulk: BulkCalls;
  private hasWarned = false;
  private hasWarnedOfList = false;
  private hasExplainedWait = false;

  constructor(
    @Inject(CronJobs) private readonly jobs: CronJobs,
    @Inject(RecordCache) private readonly records: RecordCache,
    @Inject(JobStatus) private readonly status: JobStatus,
    @Inject(JobPlacement) private readonly placement: JobPlacement,
    @Inject(LeaderCrons) private readonly leaderCrons: LeaderCrons,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(RunSearch) private readonly history: RunSearch,
    @Inject(RESOLVED_OPTIONS) options: ResolvedOptions,
  ) {
    this.turn = new TurnBudget(runtime);
    this.bulk = new BulkCalls(runtime, options.store.writesMax);
  }

  /** The jobs of all nodes, sorted by `id`. */
  list(): CronStatus[];
  /** @deprecated Use `listSchedules(query)`. With a query, this call throws if the schedules are indexed. */
  list(query?: ScheduleQuery): CronStatus[];
  list(query?: ScheduleQuery): CronStatus[] {
    if (!query) return this.status.jobs();
    if (this.records.index.isChosen)
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        'crons.list() cannot show indexed schedules, because only the engine has them; await crons.listSchedules(query) instead',
      );
    if (!this.hasWarnedOfList)
      new TextLogger('ClusterCrons').warn(
        'crons.list(query) is deprecated, and throws once the schedules are indexed; await crons.listSchedules(query) instead',
      );
    this.hasWarnedOfList = true;
    return this.status.schedules(...readQuery('crons.list()', query));
  }

  /** A page of the schedules, sorted by `id`. For the next page, pass the last `id` as `after`. */
  listSchedules(query: ScheduleQuery<HandlerOf<Schedules>> = {}): Promise<CronStatus[]> {
    return this.turn.run(async () => this.status.listSchedules(...readQuery('crons.listSchedules()', query)));
  }

  /** A page of the past runs of the jobs and handlers with `keepRunsMs`. A missing run proves nothing before its `keptSince`. */
  listRuns(query: RunQuery = {}): Promise<RunPage> {
    return this.turn.run(async () => this.history.listRuns(readRunQuery(query)));
  }

  /** Deletes the past runs of a job or a schedule from the history. Resolves with their number. */
  deleteRuns(...names: JobOrSchedule<Schedules>): Promise<number>;
  deleteRuns(name: string, schedule?: string): Promise<number> {
    return this.turn.run(async () => {
      if (schedule === undefined && this.meansHandler(name))
        throw new ClusterError(
          'CLUSTER_KEY_INVALID',
          `${name} is a handler; pass the name of its schedule, too`,
        );
      return this.history.deleteRuns(recordKeyOf(name, schedule));
    });
  }

  /** The `@Cron()` methods with `@LeaderOnly()`, each with its last 10 runs on the live nodes. They cannot be run or paused. */
  leaderOnly(): CronStatus[] {
    return this.leaderCrons.list();
  }

  /** Lists each handler of schedules that exists on some node, or for which a schedule waits. They are sorted by name. */
  handlers(): ScheduleHandlerStatus[] {
    return this.status.handlers();
  }

  /** What this node did, for metrics. */
  counters(): CronCounters[] {
    return [...this.jobs.all.values()].map(({ method: { key, timing }, counts, caller: { delays } }) => ({
      name: timing ? idOf(key) : `${idOf(key)}/*`,
      ...counts,
      delaySeconds: delays.read(),
    }));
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
    return this.turn.run(async () => {
      const transaction = readTransaction('crons.schedule()', options);
      const keepsFirst = readCondition(options);
      const { key, change, creates, conclude } = this.prepareChange(
        handler,
        schedule,
        keepsFirst,
        this.clock.now(),
      );
      await this.changeRecord(key, change, creates, transaction);
      const isMade = conclude();
      return keepsFirst ? isMade : undefined;
    });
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
    return this.turn.run(async () => {
      const { records, bulk } = this;
      const transaction = readTransaction('crons.scheduleMany()', options);
      const keepsFirst = readCondition(options, 'crons.scheduleMany()');
      const now = this.clock.now();
      const call: BulkCall = {
        handler,
        schedules: readList(handler, schedules),
        keepsFirst,
        now,
        prepare: (schedule) => this.prepareChange(handler, schedule, keepsFirst, now),
        write: ({ key, change, creates }, step) =>
          this.repeatAtStart(key, () => records.change(key, change, creates, step)),
      };
      const storeIn = (step: TransactionStep): Promise<boolean[]> =>
        bulk.storeIn((keys, act) => this.repeatAtStart(handlerKeyOf(handler), () => step(keys, act)), call);
      const results = await (transaction && call.schedules.length > 0
        ? records.index.within(transaction, undefined, storeIn)
        : bulk.store(call));
      return keepsFirst ? results : undefined;
    });
  }

  /** Deletes a schedule. With one name, it deletes the record of a job that was removed from the code. */
  cancel(
    name: HandlerOf<Schedules>,
    schedule?: string,
    options?: ScheduleTransactionOptions,
  ): Promise<CancelResult> {
    return this.turn.run(async () => {
      const transaction = readTransaction('crons.cancel()', options);
      noteUnknown('crons.cancel()', options, ['transaction']);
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
      if (schedule === undefined && this.handlers().some((handler) => handler.name === name))
        throw new ClusterError(
          'CLUSTER_KEY_INVALID',
          `${name} is a handler; pass the name of its schedule, too`,
        );
      const calling = this.callingRun(key);
      if (calling && !calling.signal.aborted) calling.run.ownsSchedule = false;
      const record = await this.changeRecord(
        key,
        (known) => {
          if (known === undefined) return undefined;
          // No node may be left that has the method, and that would delete the record after its run.
          const isOrphan =
            (schedule === undefined || known.isCancelled) && !this.placement.knows(known.run?.owner ?? '');
          return isOrphan ? null : cancelledRecord(known);
        },
        false,
        transaction,
      ).catch(async (error: unknown) => {
        if (!(error instanceof UnreadableRecord) || transaction) throw error;
        if ((await this.records.write(key, null, error.revision, 'call')).type === 'done') return null;
        throw error;
      });
      if (record === undefined) return 'absent';
      return record === null ? 'cancelled' : 'running';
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
    if (this.isInHooks) this.jobs.all.get(methodKeyOf(recordKeyOf(name, schedule)))?.startForHook();
  }

  /**
   * Starts no more runs. A current run continues. If it is interrupted, it is repeated after the pause. Ticks of an expression during the
   * pause do not run later. With one name that no job has, it pauses the handler; that is deprecated in favour of `pauseHandler()`.
   */
  pause(...names: JobOrSchedule<Schedules>): Promise<void>;
  pause(name: string, schedule?: string): Promise<void> {
    if (schedule === undefined && this.meansHandler(name)) return this.redirectToHandler('pause', name);
    return this.change(name, schedule, (record) =>
      pausedRecord(record, this.clock.now(), readFormerInstants(record)),
    );
  }

  /** Ends the pause. */
  resume(...names: JobOrSchedule<Schedules>): Promise<void>;
  resume(name: string, schedule?: string): Promise<void> {
    if (schedule === undefined && this.meansHandler(name)) return this.redirectToHandler('resume', name);
    return this.change(name, schedule, (record) => this.endPause(record));
  }

  /**
   * Starts no more schedules of this handler, including later ones. Current runs continue. Schedules with `at` run after the pause, and
   * ticks of recurring ones during the pause do not. Rejects with `CLUSTER_HANDLER_INVALID` while a node of version 0.2 has the handler.
   */
  pauseHandler(handler: HandlerOf<Schedules>): Promise<void> {
    return this.changePause(handler, (record) => {
      const old = this.placement.findOldNode(handlerKeyOf(handler));
      if (old !== undefined)
        throw new ClusterError(
          'CLUSTER_HANDLER_INVALID',
          `the handler ${handler} was not paused, because ${old} would go on running it; update nest-cluster on that node first`,
        );
      return record?.isPaused ? undefined : pausedHandlerRecord(record, this.clock.now());
    });
  }

  /** Ends the pause of a handler. Schedules that were paused by their own name stay paused. */
  resumeHandler(handler: HandlerOf<Schedules>): Promise<void> {
    return this.changePause(handler, (record) => record && this.endPause(record));
  }

  private prepareChange(
    handler: string,
    schedule: ClusterSchedule,
    keepsFirst: boolean,
    calledAt: number,
  ): ScheduleChange {
    const times = timesOf(handler, schedule, calledAt);
    const { timing, at, after } = times;
    const data = encodeData(schedule);
    const definition = { id: this.runtime.id(), at, data, ...(keepsFirst && { keepsFirst }) };
    const key = scheduleKeyOf(handler, schedule.name);
    const calling = this.callingRun(key);
    let isKept = false;
    const change = (record: CronRecord | undefined, isRunTooEarly = false): CronRecord | undefined => {
      isKept = false;
      // The write was repeated after a lost answer, and a node has claimed its tick meanwhile.
      if (record?.definition?.id === definition.id) return undefined;
      isKept = keepsFirst && isTaken(record, isRunTooEarly || calling?.run.ownsSchedule === true);
      if (isKept) return undefined;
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
      calling.run.abort('interrupted', error);
      throw error;
    };
    const conclude = (): boolean => {
      if (timing.schedule?.next(after ?? this.clock.now()) === Infinity)
        new TextLogger('ClusterCrons').warn(
          `the schedule ${idOf(key)} has no tick left before its endAt, so it will not run; pass a later endAt`,
        );
      this.warnOfMemory();
      return !isKept;
    };
    return { key, change, creates: calling === undefined, dataBytes: data.length, conclude };
  }

  /** Each call is logged, because a name that is undefined by mistake changes the schedules of all users. */
  private redirectToHandler(action: 'pause' | 'resume', handler: string): Promise<void> {
    new TextLogger('ClusterCrons').warn(
      `crons.${action}() without the name of a schedule is deprecated, and ${action}s the whole handler ${handler}; pass the name, or call crons.${action}Handler()`,
    );
    return this[`${action}Handler`](handler as HandlerOf<Schedules>);
  }

  private endPause(record: CronRecord): CronRecord | undefined {
    return record.isPaused
      ? { ...record, isPaused: false, upTo: Math.max(record.upTo, this.clock.now()) }
      : undefined;
  }

  private meansHandler(name: string): boolean {
    const key = keyOf(name);
    return !this.status.isOffered(key) && this.records.readable(key) === undefined && this.hasHandler(name);
  }

  private hasHandler(name: string): boolean {
    return (
      this.handlers().some((handler) => handler.name === name) ||
      this.records.pauseOf(handlerKeyOf(name)) !== undefined
    );
  }

  private changePause(handler: string, change: Change): Promise<void> {
    return this.turn.run(async () => {
      checkHandler(handler);
      if (!this.hasHandler(handler))
        throw new ClusterError(
          'CLUSTER_NO_HANDLER',
          `no node has an @OnClusterSchedule() method for ${handler}`,
        );
      await this.changeRecord(pauseKeyOf(handlerKeyOf(handler)), change);
    });
  }

  private warnOfMemory(): void {
    if (this.hasWarned || this.records.isDurable) return;
    this.hasWarned = true;
    new TextLogger('ClusterCrons').warn(
      'schedules are kept in memory, so a stop of all nodes loses them; set CLUSTER_STORE_DIRECTORY or CLUSTER_ENGINE to keep them',
    );
  }

  private get isInHooks(): boolean {
    return !this.node.isOpen && this.node.state === 'member' && !this.node.shutdown.hasBegun;
  }

  private callingRun(key: string): CallingRun | undefined {
    const calling = this.jobs.all.get(methodKeyOf(key))?.caller.callingRun;
    return calling?.key === key ? calling : undefined;
  }

  private changeRecord(
    key: string,
    change: Change,
    creates = false,
    transaction?: object,
  ): Promise<ReturnType<Change>> {
    const call = (step?: TransactionStep): Promise<ReturnType<Change>> =>
      this.repeatAtStart(key, () => this.records.change(key, change, creates, step));
    return transaction
      ? this.records.index.within(transaction, key, call)
      : this.bulk.runAfterEarlier(key, call);
  }

  /** At a first deploy, the other nodes or the engine may come minutes later. An error in a hook would end this process before they can meet it. */
  private async repeatAtStart<Result>(key: string, call: () => Promise<Result>): Promise<Result> {
    const { runtime } = this;
    const since = runtime.mono();
    const deadline = this.isInHooks ? since + FIRST_LEADER_MS : 0;
    for (;;) {
      const { awaitsEngine } = this.records;
      try {
        return await call();
      } catch (error) {
        const code = codeOf(error);
        const isEarly = NOT_YET.includes(code) || (awaitsEngine && code === 'CLUSTER_STORE_UNAVAILABLE');
        if (!isEarly || runtime.mono() >= deadline || this.node.shutdown.hasBegun) throw error;
        if (!this.hasExplainedWait && runtime.mono() >= since + USUAL_MS) {
          this.hasExplainedWait = true;
          new TextLogger('ClusterCrons').warn(
            `the start waits up to five minutes until the cluster can store ${idOf(key)}: ${messageOf(error)}`,
          );
        }
        await new Promise<void>((resolve) => runtime.after(RETRY_MS, resolve));
      }
    }
  }

  private change(
    name: string,
    schedule: string | undefined,
    change: (record: CronRecord) => CronRecord | undefined,
  ): Promise<void> {
    return this.turn.run(async () => {
      const key = recordKeyOf(name, schedule);
      if (schedule === undefined && !this.status.isOffered(key) && this.records.readable(key) === undefined)
        throw new ClusterError('CLUSTER_NO_HANDLER', `no node has a @ClusterCron() method named ${name}`);
      const recordKey = schedule === undefined ? this.placement.findRecordKey(key) : key;
      let hasMoved = false;
      await this.changeRecord(recordKey, (record) => {
        hasMoved = record === undefined && recordKey !== key;
        if (hasMoved) return undefined;
        if (record !== undefined && !record.isCancelled) return change(record);
        if (schedule !== undefined)
          throw new ClusterError('CLUSTER_NO_HANDLER', `there is no schedule ${idOf(key)}`);
        const { nextAt: _unknown, ...empty } = emptyRecord(
          { ...this.status.of(key), schedule: null },
          this.clock.now(),
        );
        return change({ ...empty, createdAt: empty.upTo });
      });
      if (hasMoved) await this.changeRecord(key, (record) => record && change(record));
    });
  }
}

function readQuery(call: string, query: ScheduleQuery): Parameters<JobStatus['schedules']> {
  noteUnknown(call, query, ['handler', 'failing', 'after', 'limit']);
  const limit = whole(`limit of ${call}`, query.limit, 1, 10_000) ?? 100;
  return [query.handler, flagOption(`failing of ${call}`, query.failing, false), query.after ?? '', limit];
}

/** `ignoresRun`: the call comes from the run of this record, or has let it go first. A schedule with `at` ends with its run. */
function isTaken(record: CronRecord | undefined, ignoresRun: boolean): boolean {
  if (record === undefined || !isPending(record)) return false;
  return !(ignoresRun && record.nextAt === null);
}

function recordKeyOf(name: string, schedule: string | undefined): string {
  if (schedule === undefined) {
    checkKey(name, STORE_DEFAULTS.keyBytesMax);
    return keyOf(name);
  }
  checkNames(name, schedule);
  return scheduleKeyOf(name, schedule);
}
