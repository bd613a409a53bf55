/** The options of jobs, handlers and schedules, and how they are read. Invalid ones throw `CLUSTER_OPTIONS_INVALID`. */
import {
  ClusterError,
  STORE_DEFAULTS,
  type CronGuarantee,
  type JobPlan,
  type MissedTicks,
  type Timing,
} from '@nest-cluster/protocol';
import { checkKey } from '../../../planes/index.js';
import { choiceOf, flagOf, namesMonths, numberOf, unquoted } from '../../../ports/typed-value.js';
import {
  invalidOption,
  isUnset,
  noteShortHistory,
  noteUnknown,
  readMs,
  listNames,
  type Names,
} from '../../options/call-options.js';
import { scheduleOf, zoneOfOffset } from '../timing/cron-expression.js';
import { handlerKeyOf, keyOf } from '../storing/keys-and-encoding.js';
import { describeRecurrence, readRecurrence } from '../timing/recurrence.js';
import { readRetry, type RetryFunction } from './retry-option.js';
import { HANDLER_HINTS, JOB_HINTS, SCHEDULE_HINTS } from './bull-hints.js';

/** Options that `@ClusterCron()` and `@OnClusterSchedule()` share. Durations are milliseconds, or texts such as `30s`. */
export interface ClusterRunOptions {
  /**
   * What happens to ticks of an expression that could not run in time, because there was no leader, the node was blocked or the last run
   * took too long. `once` (default): one run replaces them. `each`: all of them run, oldest first. `skip`: they do not run. Ticks that are
   * older than `threshold` never run.
   */
  readonly missed?: MissedTicks;
  /**
   * What happens to a tick whose node died. `atLeastOnce` (default): another node runs it again. `atMostOnce`: it does not run
   * again, and `@OnCronInterrupted()` reports it.
   */
  readonly guarantee?: CronGuarantee;
  /**
   * One tick runs at most this many times. A run uses up an attempt if it throws, times out or loses its node, but not if its node
   * shuts down. Default 5. `@ClusterCron()` repeats a run that throws only if you set `attempts`, `backoffMs` or `retry`.
   */
  readonly attempts?: number;
  /** Delay after the first run that throws, in milliseconds. It doubles with each further one, up to an hour. Default 1 s. */
  readonly backoffMs?: number | string;
  /** After this many milliseconds, the signal aborts and the run counts as failed. Default: no limit. */
  readonly timeoutMs?: number | string;
  /**
   * A tick that is overdue by more than this many milliseconds is dropped. Default: a day, or a second with `missed: 'skip'`. If you
   * set it, it also ends late repetitions of a tick, unless it is too short for the first retry.
   */
  readonly threshold?: number | string;
  /**
   * `ClusterCrons.listRuns()` shows each attempt for this many milliseconds, and 0 switches that off. Default: the `keepRunsMs` of
   * the module.
   */
  readonly keepRunsMs?: number | string;
  /** This node does not run the method. Default false. */
  readonly disabled?: boolean;
}

/** Options of `@ClusterCron()`. */
export interface ClusterCronOptions extends ClusterRunOptions {
  /** Identifies the job in the cluster. A new name is a new job, unless `formerNames` has the old one. Default: `Class.method`. */
  readonly name: string;
  /** Names that the job had before. It takes over their history, pause and due ticks, and runs once while a deploy renames it. Default: none. An empty list declares the job as new. */
  readonly formerNames?: readonly string[];
  /**
   * `leader` (default): the leader runs the job if it has it. `any`: another node takes a tick that the leader has not begun after
   * 150 ms, so on an engine no tick waits for an election.
   */
  readonly runOn?: 'leader' | 'any';
  /** What follows a throw or a timeout. True retries with the backoff, false gives the tick up, and a function decides. Default: see `attempts`. */
  readonly retry?: boolean | RetryFunction;
  /** Time zone of the expression, such as `Europe/Warsaw`. Default `UTC`. */
  readonly timeZone?: string;
  /** Instead of `timeZone`: minutes ahead of UTC. Default: `timeZone` applies. */
  readonly utcOffset?: number;
  /**
   * This node starts no tick for this many milliseconds after its own start. Ticks that become due meanwhile count as `missed`.
   * Default 0.
   */
  readonly initialDelay?: number | string;
  /**
   * Exists for compatibility with `@Cron()`. The default is true, and false has no effect, because the runs of a job do not overlap.
   */
  readonly waitForCompletion?: true;
  /**
   * Exists for compatibility with `@Cron()`. The default is true, and false has no effect, because a job never keeps the process
   * running.
   */
  readonly unrefTimeout?: true;
}

/** Options of `@OnClusterSchedule()`. */
export interface ClusterScheduleOptions<Data = unknown> extends ClusterRunOptions {
  /** `leader` (default): one node runs all schedules of the handler. `any`: each node that has the handler runs some of them. */
  readonly runOn?: 'leader' | 'any';
  /** What follows a throw or a timeout. False gives the tick up, and a function decides. A crash still repeats it. Default true. */
  readonly retry?: boolean | RetryFunction<Data>;
  /** A node runs at most this many schedules of the handler at the same time. It may be up to 1,000. Default 10. */
  readonly concurrency?: number;
  /**
   * Names the key of a schedule, as in `({ data }) => data.tenant`. Keys with due schedules take turns, so none waits behind the backlog
   * of another. It may be called several times for a schedule. Default: the earliest schedule goes first.
   */
  concurrencyKey?(this: void, schedule: { readonly name: string; readonly data: Data }): string;
  /** A node runs at most this many schedules of one `concurrencyKey` at the same time. Default: `concurrency`. */
  readonly concurrencyPerKey?: number;
  /**
   * A schedule with `at` whose last attempt has failed is deleted after so many milliseconds. Default: it stays until new schedules
   * need its memory.
   */
  readonly keepFailedMs?: number | string;
}

/** A schedule for `ClusterCrons.schedule()`. It has one of `at`, `delay`, `cron` and `every`. */
export interface ClusterSchedule<Data = unknown> {
  /** Identifies the schedule among those of its handler. At most 256 bytes. */
  readonly name: string;
  /**
   * Runs the schedule once, at this time. Pass a `Date`, milliseconds since 1970, or an ISO string with an offset. A past time is
   * due at once.
   */
  readonly at?: Date | number | string;
  /** Runs the schedule once, so long after the call by the clock of the cluster. Pass milliseconds, or a text such as `15m`. */
  readonly delay?: number | string;
  /** A cron expression. */
  readonly cron?: string;
  /** Time zone of the expression. Default `UTC`. */
  readonly timeZone?: string;
  /**
   * An interval of at least a second, in milliseconds or as a text such as `90m`. The first tick is at `startAt`, or one interval after
   * the first call. A call with the same interval keeps the times of the ticks.
   */
  readonly every?: number | string;
  /**
   * With `cron` or `every`: no tick is earlier. It takes the same values as `at`. If it was over five seconds ago, the ticks since then
   * are reported as missed, and do not run.
   */
  readonly startAt?: Date | number | string;
  /** With `cron` or `every`: no tick is later. The schedule is deleted after its last tick. */
  readonly endAt?: Date | number | string;
  /** What the handler receives: any value that the store accepts, up to 16 KiB or `scheduleDataBytesMax`. */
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

/** What a decorator says about its method. */
export interface JobSettings {
  readonly key: string;
  /** Undefined for a handler: each of its schedules has its own timing. */
  readonly timing: Timing | undefined;
  readonly rules: Omit<JobPlan, keyof Timing>;
  readonly concurrency: number;
  readonly concurrencyKey?: ClusterScheduleOptions['concurrencyKey'] | undefined;
  readonly concurrencyPerKey?: number | undefined;
  readonly retry?: boolean | RetryFunction | undefined;
  readonly timeoutMs: number;
  readonly initialDelayMs: number;
  /** Undefined: the option of the module applies. */
  readonly keepRunsMs?: number | undefined;
  readonly isDisabled: boolean;
  /** The method has the option `name`, or is a handler. */
  readonly isNamed: boolean;
  readonly formerKeys: readonly string[];
  /** The option `formerNames` is set, if only to an empty list. */
  readonly listsFormerNames?: boolean;
  readonly runsOnAny: boolean;
}

const MISSED: readonly MissedTicks[] = ['once', 'each', 'skip'];
const GUARANTEES: readonly CronGuarantee[] = ['atLeastOnce', 'atMostOnce'];
const RUN_OPTIONS: Names<ClusterRunOptions> = {
  missed: true,
  guarantee: true,
  attempts: true,
  backoffMs: true,
  timeoutMs: true,
  threshold: true,
  disabled: true,
  keepRunsMs: true,
};
/** Options of `@Cron()` that always hold. `false` is logged and not refused, because released programs may pass it. */
const ALWAYS_TRUE = ['waitForCompletion', 'unrefTimeout'] as const;
const CRON_OPTIONS = listNames<Omit<ClusterCronOptions, (typeof ALWAYS_TRUE)[number]>>({
  ...RUN_OPTIONS,
  name: true,
  timeZone: true,
  utcOffset: true,
  initialDelay: true,
  formerNames: true,
  runOn: true,
  retry: true,
});
const HANDLER_OPTIONS = listNames<ClusterScheduleOptions>({
  ...RUN_OPTIONS,
  concurrency: true,
  concurrencyKey: true,
  concurrencyPerKey: true,
  keepFailedMs: true,
  runOn: true,
  retry: true,
});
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
const BACKOFF_MS = 1_000;
const EVERY_MIN_MS = 1_000;
export const SPAN_MAX_MS = 10 * 366 * 86_400_000;
/** A `startAt` that is so recent was meant as now, and its tick still runs, in milliseconds. */
const JUST_NOW_MS = 5_000;
/** The former names must fit into one ephemeral entry. */
const FORMER_BYTES_MAX = 1_024;
const HANDLER_BYTES_MAX = 128;
const NAME_BYTES_MAX = 256;
/** A smaller `at` is seconds since 1970, or a delay. It would run at once. */
const AT_MIN = 1e11;
const AT_MAX = Date.UTC(9999, 11, 31);
const INSTANT_RULE =
  'a Date, milliseconds since 1970 such as Date.now() + 60_000, or a text such as 2030-01-31T08:00:00Z';
const ISO_TIME = /^(\d{4}-\d\d-\d\d)T[\d:.]+(?:Z|[+-]\d\d:\d\d)$/;

/** Whether the method runs schedules. Otherwise it is a job. */
export function isHandler({ timing }: Pick<JobSettings, 'timing'>): boolean {
  return timing === undefined;
}

export function jobSettingsOf(
  expression: unknown,
  options: Partial<ClusterCronOptions>,
  defaultName: string,
): JobSettings {
  const name = options.name ?? defaultName;
  checkKey(name, STORE_DEFAULTS.keyBytesMax);
  const whose = `the job ${name}`;
  const holding = ALWAYS_TRUE.filter((option) => flagOf(Reflect.get(options, option)) !== false);
  noteUnknown(whose, options, [...CRON_OPTIONS, ...holding], JOB_HINTS);
  if (expression instanceof Date)
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `${whose} has a Date, which each node computes at its own start; for a single run call crons.schedule(handler, { name, at })`,
    );
  if (typeof expression !== 'string')
    throw invalidOption(
      `the expression of ${whose}`,
      expression,
      'a text, or a function that reads it from the configuration',
    );
  const timeZone = zoneOf(whose, options);
  const run = runSettingsOf(whose, options, isUnset(options.attempts) ? undefined : BACKOFF_MS);
  return {
    ...run,
    key: keyOf(name),
    timing: { expression, timeZone, schedule: scheduleOf(expression, timeZone, whose) },
    concurrency: 1,
    initialDelayMs: duration(`initialDelay of ${whose}`, options.initialDelay, 0) ?? 0,
    isNamed: !isUnset(options.name),
    formerKeys: readFormerNames(whose, name, options.formerNames).map(keyOf),
    listsFormerNames: !isUnset(options.formerNames),
    runsOnAny: choice(`runOn of ${whose}`, options.runOn ?? 'leader', ['leader', 'any']) === 'any',
  };
}

export function handlerSettingsOf(handler: string, options: ClusterScheduleOptions): JobSettings {
  checkHandler(handler);
  const whose = `the handler ${handler}`;
  noteUnknown(whose, options, HANDLER_OPTIONS, HANDLER_HINTS);
  const concurrencyKey = options.concurrencyKey ?? undefined;
  const concurrencyPerKey = whole(`concurrencyPerKey of ${whose}`, options.concurrencyPerKey, 1, 1_000);
  if (typeof concurrencyKey !== 'function' && (concurrencyKey ?? concurrencyPerKey) !== undefined)
    throw invalidOption(
      `concurrencyKey of ${whose}`,
      concurrencyKey,
      `a function such as ({ data }) => data.tenant${concurrencyPerKey ? ', which concurrencyPerKey needs' : ''}`,
    );
  const run = runSettingsOf(whose, options, BACKOFF_MS);
  return {
    ...run,
    rules: { ...run.rules, keepFailedMs: duration(`keepFailedMs of ${whose}`, options.keepFailedMs, 0) },
    key: handlerKeyOf(handler),
    timing: undefined,
    concurrency: whole(`concurrency of ${whose}`, options.concurrency, 1, 1_000) ?? 10,
    concurrencyKey,
    concurrencyPerKey,
    initialDelayMs: 0,
    isNamed: true,
    formerKeys: [],
    runsOnAny: choice(`runOn of ${whose}`, options.runOn ?? 'leader', ['leader', 'any']) === 'any',
  };
}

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
  const given = [at, cron, every].filter((each) => !isUnset(each)).length;
  const isDelayed = given === 0 && !isUnset(delay);
  if (given !== 1 && !isDelayed) throw refuse('needs either at or cron or every or delay');
  // A surplus `delay` is no error, because released programs may pass objects with such a field.
  if (!isDelayed && !isUnset(delay)) noteUnknown('a schedule with at, cron or every', { delay }, []);
  const [startAt, endAt] = (['startAt', 'endAt'] as const).map((field) =>
    isUnset(schedule[field]) ? undefined : instantOf(`${field} of ${whose}`, schedule[field]),
  );
  if (isDelayed || !isUnset(at)) {
    if ((startAt ?? endAt) !== undefined) throw refuse('runs once, so it takes no startAt and no endAt');
    const timing = { expression: '', timeZone: 'UTC', schedule: null };
    if (isDelayed && (numberOf(delay, 'milliseconds') ?? 0) < 0)
      throw invalidOption(
        `delay of ${whose}`,
        delay,
        'at least 0 ms; for a time that may have passed, use at',
      );
    if (isDelayed) return { timing, at: Math.ceil(now) + readSpan(`delay of ${whose}`, delay, 0, 'at') };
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

/** Throws `CLUSTER_KEY_INVALID`. */
export function checkNames(handler: string, name: string): void {
  checkHandler(handler);
  checkKey(name, NAME_BYTES_MAX);
}

/** Reads a whole number. Returns undefined if the option is not set. */
export function whole(name: string, value: unknown, min: number, max: number): number | undefined {
  if (isUnset(value)) return undefined;
  const number = numberOf(value) ?? NaN;
  if (Number.isInteger(number) && number >= min && number <= max) return number;
  throw invalidOption(name, value, `a whole number from ${min} to ${max}`);
}

function readFormerNames(whose: string, name: string, names: unknown): string[] {
  if (isUnset(names)) return [];
  const isValid =
    Array.isArray(names) &&
    names.every((each): each is string => typeof each === 'string' && each !== '' && each !== name) &&
    Buffer.byteLength(JSON.stringify(names.map(keyOf))) <= FORMER_BYTES_MAX;
  if (!isValid)
    throw invalidOption(
      `formerNames of ${whose}`,
      names,
      `a list of other names than its own, such as ['Billing.send'], with up to ${FORMER_BYTES_MAX} bytes`,
    );
  for (const each of names) checkKey(each, STORE_DEFAULTS.keyBytesMax);
  return [...new Set(names)];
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

/** `calendar`: the field that can express months. */
export function readSpan(name: string, value: unknown, min: number, calendar: string): number {
  if (namesMonths(value))
    throw invalidOption(
      name,
      value,
      `a fixed time, such as 1m for a minute or 30d; for months and years use ${calendar}`,
    );
  const ms = duration(name, value, min) ?? NaN;
  if (ms <= SPAN_MAX_MS) return ms;
  throw invalidOption(name, value, 'at most ten years');
}

export function checkHandler(handler: string): void {
  checkKey(handler, HANDLER_BYTES_MAX);
  if (handler.includes('/'))
    throw new ClusterError(
      'CLUSTER_KEY_INVALID',
      `the name of the handler ${handler} must not contain a slash`,
    );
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

function runSettingsOf(
  whose: string,
  options: ClusterRunOptions & Pick<ClusterCronOptions, 'retry'>,
  backoffMs: number | undefined,
): Pick<JobSettings, 'rules' | 'retry' | 'timeoutMs' | 'isDisabled' | 'keepRunsMs'> {
  const rules = {
    missed: choice(`missed of ${whose}`, options.missed ?? 'once', MISSED),
    guarantee: choice(`guarantee of ${whose}`, options.guarantee ?? 'atLeastOnce', GUARANTEES),
    attempts: whole(`attempts of ${whose}`, options.attempts, 1, 10_000),
    backoffMs: duration(`backoffMs of ${whose}`, options.backoffMs, 0) ?? backoffMs,
    lateMs: duration(`threshold of ${whose}`, options.threshold, 1),
  };
  if (rules.guarantee === 'atMostOnce' && (rules.attempts ?? 1) > 1)
    throw invalidOption(`attempts of ${whose}`, rules.attempts, '1 with the guarantee atMostOnce');
  const isDisabled = isUnset(options.disabled) ? false : flagOf(options.disabled);
  if (isDisabled === undefined)
    throw invalidOption(`disabled of ${whose}`, options.disabled, 'true or false');
  noteShortHistory(`keepRunsMs of ${whose}`, options.keepRunsMs);
  const retry = readRetry(whose, options.retry, rules.guarantee === 'atMostOnce');
  if (retry) rules.backoffMs ??= BACKOFF_MS;
  return {
    rules,
    retry,
    isDisabled,
    keepRunsMs: duration(`keepRunsMs of ${whose}`, options.keepRunsMs, 0),
    timeoutMs: duration(`timeoutMs of ${whose}`, options.timeoutMs, 1) ?? Infinity,
  };
}

function zoneOf(whose: string, { timeZone, utcOffset }: Partial<ClusterCronOptions>): string {
  if (!isUnset(timeZone) && typeof timeZone !== 'string')
    throw invalidOption(`timeZone of ${whose}`, timeZone, 'a name such as Europe/Warsaw');
  const zone = unquoted(timeZone ?? '');
  const minutes = whole(`utcOffset of ${whose}, in minutes,`, utcOffset, -720, 840);
  if (minutes === undefined) return zone || 'UTC';
  if (zone !== '') throw invalidOption(`utcOffset of ${whose}`, utcOffset, 'left out if timeZone is set');
  return zoneOfOffset(minutes);
}

export function instantOf(name: string, at: ClusterSchedule['at'], rule = INSTANT_RULE): number {
  const instant = typeof at === 'string' ? parsedTime(unquoted(at)) : Math.ceil(Number(at));
  if (instant >= AT_MIN && instant <= AT_MAX) return instant;
  throw invalidOption(name, at, rule);
}

/** `Date.parse` alone reads a time without an offset by the zone of this host, and 30 February as a day in March. */
function parsedTime(text: string): number {
  const [, day] = ISO_TIME.exec(text) ?? [];
  return day !== undefined && new Date(day).getUTCDate() === Number(day.slice(-2)) ? Date.parse(text) : NaN;
}

function duration(name: string, value: unknown, min: number): number | undefined {
  if (isUnset(value)) return undefined;
  const ms = readMs(name, value);
  if (Number.isFinite(ms) && ms >= min) return Math.ceil(ms);
  throw invalidOption(name, value, `at least ${min} ms, as a number or a text such as 30s`);
}

export function choice<Choice extends string>(
  name: string,
  value: unknown,
  choices: readonly Choice[],
): Choice {
  const chosen = choiceOf(value, choices);
  if (chosen === undefined) throw invalidOption(name, value, `one of ${choices.join(', ')}`);
  return chosen;
}
