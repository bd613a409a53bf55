/** Schedules that a unit test can inspect. Needs neither a cluster nor Nest. */
import {
  ClusterError,
  ClusterTick,
  type CancelResult,
  type ClusterCrons,
  type ClusterSchedule,
  type CronStatus,
  type HandlerOf,
  type RunPage,
  type RunQuery,
  type ScheduleCallOptions,
  type ScheduleHandlerStatus,
  type ScheduleQuery,
  type ScheduleStatus,
  type ScheduleTransactionOptions,
} from '@nest-cluster/core';
import {
  checkHandler,
  checkItem,
  checkNames,
  checkOnlyHandler,
  encodeData,
  jobRecords,
  readCondition,
  readRunQuery,
  readList,
  readTransaction,
  StoreValue,
  timesOf,
} from '@nest-cluster/core/internal';

/** What a test can do with `fakeCrons()`, besides the calls of `ClusterCrons`. */
export interface FakeCrons<Schedules = unknown> {
  /** The time from which delays and intervals count, in milliseconds since 1970. It stands still. Default: when the fake was made. */
  now: number;
  /** The schedules that were made and not cancelled, sorted by `id`. */
  readonly schedules: readonly CronStatus[];
  /** The jobs, and `handler/name` of the schedules, for which `run()` was called, in order. */
  readonly requested: readonly string[];
  /** What is paused: jobs, `handler/name` of schedules, and `handler/*`. */
  readonly paused: ReadonlySet<string>;
  /** The first tick of a schedule, which the test passes to its method. Throws `CLUSTER_NO_HANDLER` if there is no such schedule. */
  createTick<Handler extends HandlerOf<Schedules>, Data = unknown>(
    handler: Handler,
    name: string,
  ): ClusterTick<Handler extends keyof Schedules ? Schedules[Handler] : Data>;
}

/** The options of the module that `fakeCrons()` follows. */
export interface FakeCronsOptions {
  /** The largest `data` of a schedule, in bytes. Default 16384. */
  readonly scheduleDataBytesMax?: number | undefined;
}

type Made = Pick<CronStatus, 'id' | 'name' | 'expression' | 'timeZone' | 'at' | 'next'> & {
  readonly handler: string;
  readonly data: StoreValue | undefined;
};

const NEVER_RUN = {
  isDisabled: false,
  nodes: [],
  running: null,
  waitingSince: null,
  last: null,
  history: [],
  failures: 0,
  problem: null,
  succeededAt: null,
  missed: 0,
} as const;

class MemoryCrons implements Record<keyof ClusterCrons | keyof FakeCrons, unknown> {
  now = Date.now();
  readonly requested: string[] = [];
  readonly paused = new Set<string>();
  readonly #made = new Map<string, Made>();
  readonly #dataBytesMax: number;

  constructor({ scheduleDataBytesMax: bytes = jobRecords.DATA_BYTES_MAX }: FakeCronsOptions) {
    const { DATA_BYTES_MAX: least, LARGE_DATA_BYTES_MAX: most } = jobRecords;
    if (!Number.isInteger(bytes) || bytes < least || bytes > most)
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        `scheduleDataBytesMax of fakeCrons() must be a whole number from ${least} to ${most}`,
      );
    this.#dataBytesMax = bytes;
  }

  get schedules(): ScheduleStatus[] {
    return Array.from(this.#made.values(), (made): ScheduleStatus => {
      const isPaused = this.paused.has(made.id) || this.paused.has(`${made.handler}/*`);
      return {
        ...NEVER_RUN,
        ...made,
        data: made.data?.copy(),
        isPaused,
        state: isPaused ? 'paused' : 'scheduled',
        next: isPaused ? null : made.next,
      };
    }).sort((one, other) => (one.id < other.id ? -1 : 1));
  }

  createTick(handler: string, name: string): ClusterTick {
    const { next, data } = this.#findSchedule(handler, name);
    const { signal } = new AbortController();
    return new ClusterTick(handler, next ?? this.now, 0, 1, false, 1, signal, { name, data: data?.copy() });
  }

  async schedule(
    handler: string,
    schedule: ClusterSchedule,
    options?: ScheduleCallOptions,
  ): Promise<boolean | void> {
    const { timing, at, after = this.now } = timesOf(handler, schedule, this.now);
    readTransaction('crons.schedule()', options);
    const keepsFirst = readCondition(options);
    const text = encodeData(handler, schedule, this.#dataBytesMax);
    const data = text === '' ? undefined : new StoreValue(text);
    const { name } = schedule;
    const id = `${handler}/${name}`;
    if (keepsFirst && this.#made.has(id)) return false;
    const { expression, timeZone } = timing;
    const next = timing.schedule?.next(after) ?? at;
    this.#made.set(id, {
      id,
      handler,
      name,
      expression,
      timeZone,
      at,
      data,
      next: next === Infinity ? null : next,
    });
    return keepsFirst || undefined;
  }

  async scheduleMany(
    handler: string,
    schedules: Iterable<ClusterSchedule>,
    options?: ScheduleCallOptions,
  ): Promise<boolean[] | void> {
    readTransaction('crons.scheduleMany()', options);
    const keepsFirst = readCondition(options, 'crons.scheduleMany()');
    const all = readList(handler, schedules);
    for (const [index, schedule] of all.entries())
      checkItem(handler, schedule, index, this.now, this.#dataBytesMax);
    const results = await Promise.all(all.map((schedule) => this.schedule(handler, schedule, options)));
    return keepsFirst ? results.map(Boolean) : undefined;
  }

  async cancel(handler: string, name?: string, options?: ScheduleTransactionOptions): Promise<CancelResult> {
    readTransaction('crons.cancel()', options);
    if (name === undefined) {
      this.#checkJob(handler);
      return 'absent';
    }
    checkNames(handler, name);
    this.paused.delete(`${handler}/${name}`);
    return this.#made.delete(`${handler}/${name}`) ? 'cancelled' : 'absent';
  }

  async cancelAll(handler: string, ...surplus: readonly unknown[]): Promise<number> {
    checkOnlyHandler(handler, surplus);
    const own = [...this.#made.values()].filter((made) => made.handler === handler);
    for (const { name } of own) await this.cancel(handler, name);
    return own.length;
  }

  async run(name: string, schedule?: string): Promise<void> {
    this.requested.push(this.#findId(name, schedule));
  }

  async pause(name: string, schedule?: string): Promise<void> {
    this.paused.add(this.#findId(name, schedule));
  }

  async resume(name: string, schedule?: string): Promise<void> {
    this.paused.delete(this.#findId(name, schedule));
  }

  async pauseHandler(handler: string): Promise<void> {
    checkHandler(handler);
    this.paused.add(`${handler}/*`);
  }

  async resumeHandler(handler: string): Promise<void> {
    checkHandler(handler);
    this.paused.delete(`${handler}/*`);
  }

  list(): CronStatus[] {
    return [];
  }

  async listSchedules(query: ScheduleQuery = {}): Promise<CronStatus[]> {
    const { handler, failing, after = '', limit = 100 } = query;
    if (failing) return [];
    return this.schedules
      .filter((each) => each.id > after && (handler === undefined || each.handler === handler))
      .slice(0, limit);
  }

  async getSchedule(handler: string, name: string): Promise<ScheduleStatus | undefined> {
    checkNames(handler, name);
    return this.schedules.find(({ id }) => id === `${handler}/${name}`);
  }

  handlers(): ScheduleHandlerStatus[] {
    const names = Array.from(this.#made.values(), ({ handler }) => handler).sort();
    return Array.from(new Set(names), (name) => ({
      name,
      nodes: [],
      schedules: names.filter((each) => each === name).length,
      due: this.schedules.filter(({ handler, next }) => handler === name && (next ?? Infinity) <= this.now)
        .length,
      runners: [],
      concurrency: 0,
      running: 0,
      failing: 0,
      isBlocked: false,
      isPaused: this.paused.has(`${name}/*`),
      waitingSince: null,
    }));
  }

  async listRuns(query: RunQuery = {}): Promise<RunPage> {
    readRunQuery(query);
    return { runs: [], next: null, keptSince: null, notKept: [] };
  }

  async deleteRuns(): Promise<number> {
    return 0;
  }

  counters(): never[] {
    return [];
  }

  #findId(name: string, schedule: string | undefined): string {
    if (schedule !== undefined) return this.#findSchedule(name, schedule).id;
    this.#checkJob(name);
    return name;
  }

  #checkJob(name: string): void {
    if (this.handlers().some((handler) => handler.name === name))
      throw new ClusterError(
        'CLUSTER_KEY_INVALID',
        `${name} is a handler; pass the name of its schedule, too`,
      );
  }

  #findSchedule(handler: string, name: string): Made {
    const made = this.#made.get(`${handler}/${name}`);
    if (made !== undefined) return made;
    throw new ClusterError('CLUSTER_NO_HANDLER', `there is no schedule ${handler}/${name}`);
  }
}

/**
 * Replaces a `ClusterCrons`, as a constructor argument or as a provider. It checks schedules as the cluster does, and keeps them. It runs
 * nothing, knows no jobs, and does not wait for the commit of a transaction.
 */
export function fakeCrons<Schedules = unknown>(): FakeCrons<Schedules> & ClusterCrons<Schedules>;
/** Like `fakeCrons()`, with the options of your module. */
export function fakeCrons<Schedules = unknown>(
  options?: FakeCronsOptions,
): FakeCrons<Schedules> & ClusterCrons<Schedules>;
export function fakeCrons<Schedules = unknown>(
  options: FakeCronsOptions = {},
): FakeCrons<Schedules> & ClusterCrons<Schedules> {
  return new MemoryCrons(options ?? {}) as unknown as FakeCrons<Schedules> & ClusterCrons<Schedules>;
}
