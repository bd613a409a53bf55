/** The arguments of the calls that make and cancel schedules, and how they are read. Invalid ones throw `CLUSTER_OPTIONS_INVALID`. */
import { ClusterError, type Timing } from '@nest-cluster/protocol';
import { invalidOption, isUnset, listNames, noteUnknown } from '../../options/call-options.js';
import { scheduleOf } from '../timing/cron-expression.js';
import { describeRecurrence, readRecurrence } from '../timing/recurrence.js';
import { SCHEDULE_HINTS } from './bull-hints.js';
import { checkHandler, checkNames, choice, instantOf, readDelay, readSpan, zoneOf } from './option-values.js';
import type { PointInTime, Duration } from '../../support/duration-options.js';

/** A schedule for `ClusterCrons.schedule()`. It has one of `at`, `delay`, `cron` and `every`. */
export interface ClusterSchedule<Data = unknown> {
  /** Identifies the schedule among those of its handler. At most 256 bytes. */
  readonly name: string;
  /** Runs the schedule once, at this time. A past time is due at once. */
  readonly at?: PointInTime;
  /** Runs the schedule once, so long after the call by the clock of the cluster. Pass milliseconds, or a text such as `15m`. A negative one acts as 0. */
  readonly delay?: Duration;
  /** A cron expression. */
  readonly cron?: string;
  /** Time zone of the expression. Default `UTC`. */
  readonly timeZone?: string;
  /**
   * An interval of at least a second, in milliseconds or as a text such as `90m`. The first tick is at `startAt`, or one interval after
   * the first call. A call with the same interval keeps the times of the ticks.
   */
  readonly every?: Duration;
  /**
   * With `cron` or `every`: no tick is earlier. It takes the same values as `at`. If it was over five seconds ago, the ticks since then
   * are reported as missed, and do not run.
   */
  readonly startAt?: PointInTime;
  /** With `cron` or `every`: no tick is later. The schedule is deleted after its last tick. */
  readonly endAt?: PointInTime;
  /** What the handler receives, up to 16 KiB or `scheduleDataBytesMax`. An instance of a class arrives as its `toJSON()` or its own fields. */
  readonly data?: Data;
}

/** Options of `ClusterCrons.cancel()`. */
export interface ScheduleTransactionOptions {
  /**
   * The call takes effect when this transaction commits. It is one of pg, postgres, TypeORM, MikroORM, Knex, Prisma, Kysely or Drizzle, or
   * a function that runs a statement in it. Needs PostgreSQL as the engine, and `schedules: 'indexed'`. Default: none.
   */
  readonly transaction?: ((sql: string, values: string[]) => unknown) | object | undefined;
}

/** Options of `ClusterCrons.schedule()`. */
export interface ScheduleCallOptions extends ScheduleTransactionOptions {
  /** `absent`: a schedule with this name stays as it is, unless it has failed for good. Default: it is replaced. */
  readonly if?: 'absent' | undefined;
}

/** When the ticks of a new schedule are. */
export interface ScheduleTimes {
  readonly timing: Timing;
  /** The only tick of the schedule; null if it recurs. */
  readonly at: number | null;
  /** The ticks of the schedule come after this time. Default: the time of the write. */
  readonly after?: number | undefined;
  readonly startAt?: number | undefined;
}

const SCHEDULE_FIELDS = listNames<ClusterSchedule>({
  name: true,
  at: true,
  delay: true,
  cron: true,
  every: true,
  startAt: true,
  endAt: true,
  timeZone: true,
  data: true,
});
const CALL_OPTIONS = listNames<ScheduleCallOptions>({ if: true, transaction: true });
const EVERY_MIN_MS = 1_000;
/** A `startAt` that is so recent was meant as now, and its tick still runs, in milliseconds. */
const JUST_NOW_MS = 5_000;

export function timesOf(handler: string, schedule: ClusterSchedule, now: number): ScheduleTimes {
  if (typeof schedule?.name !== 'string')
    throw invalidOption(
      `name of a schedule of ${handler}`,
      schedule?.name,
      'a text, as in { name, at } or { name, cron }',
    );
  checkNames(handler, schedule.name);
  noteUnknown('crons.schedule()', schedule, SCHEDULE_FIELDS, SCHEDULE_HINTS);
  const { name, at, delay, cron, every } = schedule;
  const whose = `the schedule ${handler}/${name}`;
  const refuse = (why: string): ClusterError =>
    new ClusterError('CLUSTER_OPTIONS_INVALID', `${whose} ${why}`);
  if ([at, cron, every, delay].filter((each) => !isUnset(each)).length !== 1)
    throw refuse('needs either at or cron or every or delay');
  const isDelayed = !isUnset(delay);
  const [startAt, endAt] = (['startAt', 'endAt'] as const).map((field) =>
    isUnset(schedule[field]) ? undefined : instantOf(`${field} of ${whose}`, schedule[field]),
  );
  if (isDelayed || !isUnset(at)) {
    if ((startAt ?? endAt) !== undefined) throw refuse('runs once, so it takes no startAt and no endAt');
    const timing = { expression: '', timeZone: 'UTC', schedule: null };
    if (isDelayed) return { timing, at: Math.ceil(now) + readDelay(`delay of ${whose}`, delay, 'at') };
    return { timing, at: instantOf(`at of ${whose}`, at) };
  }
  const timeZone = zoneOf(whose, { timeZone: schedule.timeZone });
  const expression = describeRecurrence(readSeries(whose, schedule, timeZone), startAt, endAt);
  const instants = readRecurrence(expression, timeZone, now);
  if (startAt !== undefined && instants.next(startAt - 1) === Infinity)
    throw refuse('has no tick from its startAt until its endAt; pass a later endAt');
  const after =
    startAt !== undefined && startAt <= now + JUST_NOW_MS && startAt > now - JUST_NOW_MS
      ? Math.min(startAt - 1, now)
      : undefined;
  return { timing: { expression, timeZone, schedule: instants }, at: null, after, startAt };
}

/** Whether the call keeps a schedule that exists. */
export function readCondition(options: ScheduleCallOptions | undefined, call = 'crons.schedule()'): boolean {
  noteUnknown(call, options, CALL_OPTIONS, SCHEDULE_HINTS);
  return !isUnset(options?.if) && choice(`if of ${call}`, options?.if, ['absent']) === 'absent';
}

/** A transaction that is passed in place of the options would be left out in silence. */
export function readTransaction(
  call: string,
  options: ScheduleTransactionOptions | undefined,
): object | undefined {
  // A call through `map()` gets an index here.
  if (isUnset(options) || typeof options === 'number') return undefined;
  const methods = ['query', 'unsafe', 'execute', 'executeQuery', '$queryRawUnsafe'];
  if (typeof options !== 'object' || methods.some((name) => typeof Reflect.get(options, name) === 'function'))
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `the last argument of ${call} must be options, such as { transaction }`,
    );
  const { transaction } = options;
  if (isUnset(transaction)) return undefined;
  if (typeof transaction === 'object' || typeof transaction === 'function') return transaction;
  throw invalidOption(`transaction of ${call}`, transaction, 'a transaction of PostgreSQL');
}

/** `cancelAll()` must not ignore a name or a transaction, and delete everything. */
export function checkOnlyHandler(handler: string, surplus: readonly unknown[]): void {
  checkHandler(handler);
  if (surplus.some((each) => each !== undefined))
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      'crons.cancelAll() takes only a handler; for one schedule, or in a transaction, call crons.cancel()',
    );
}

/** The cron expression, or the interval in milliseconds. */
function readSeries(
  whose: string,
  { cron, every, timeZone: given }: ClusterSchedule,
  timeZone: string,
): string | number {
  if (isUnset(every)) {
    if (typeof cron !== 'string' || cron.length > 1_024)
      throw invalidOption(`cron of ${whose}`, cron, 'a cron expression');
    scheduleOf(cron, timeZone, whose);
    return cron;
  }
  if (!isUnset(given))
    throw invalidOption(`timeZone of ${whose}`, given, 'left out with every; use cron for local times');
  return readSpan(`every of ${whose}`, every, EVERY_MIN_MS, "cron, such as '0 0 1 * *'");
}
