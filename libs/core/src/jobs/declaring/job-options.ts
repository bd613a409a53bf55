/** The options of the decorators of jobs and handlers, and how they are read. Invalid ones throw `CLUSTER_OPTIONS_INVALID`. */
import {
  ClusterError,
  STORE_DEFAULTS,
  type CronGuarantee,
  type JobPlan,
  type MissedTicks,
  type Timing,
} from '@nest-cluster/protocol';
import { checkKey } from '../../codecs/store-key.js';
import { flagOf } from '../../support/typed-value.js';
import {
  invalidOption,
  isUnset,
  noteShortHistory,
  noteUnknown,
  listNames,
  type Names,
} from '../../options/call-options.js';
import { scheduleOf } from '../timing/cron-expression.js';
import { handlerKeyOf, keyOf } from '../storing/keys-and-encoding.js';
import { readRetry, type RetryFunction } from './retry-option.js';
import { HANDLER_HINTS, JOB_HINTS } from './bull-hints.js';
import { checkHandler, choice, duration, whole, zoneOf } from './option-values.js';
import type { Duration } from '../../support/duration-options.js';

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
   * shuts down. Default 5, but a handler that throws then goes on for up to 25 attempts in half a day, unless its next tick comes first.
   * `@ClusterCron()` repeats a run that throws only if you set `attempts`, `backoffMs` or `retry`.
   */
  readonly attempts?: number;
  /** Delay after the first run that throws, in milliseconds. It doubles with each further one, up to an hour. Default 1 s. */
  readonly backoffMs?: Duration;
  /** After this many milliseconds, the signal aborts and the run counts as failed. Default: no limit. */
  readonly timeoutMs?: Duration;
  /**
   * A tick that is overdue by more than this many milliseconds is dropped. Default: none, or a second with `missed: 'skip'`. If you
   * set it, it also ends late repetitions of a tick, unless it is too short for the first retry.
   */
  readonly threshold?: Duration;
  /**
   * `ClusterCrons.listRuns()` shows each attempt for this many milliseconds, and 0 switches that off. Default: the `keepRunsMs` of
   * the module.
   */
  readonly keepRunsMs?: Duration;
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
  readonly initialDelay?: Duration;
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
   * A schedule with `at` whose last attempt has failed is deleted after so many milliseconds. Default: it stays. Redis keeps only
   * the latest 10,000, and without the index they are also limited to 8 MiB.
   */
  readonly keepFailedMs?: Duration;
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
/** Options of `@Cron()` that always hold. `false` is logged like any option without effect. */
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
const BACKOFF_MS = 1_000;
/** With the default backoff, so many attempts of a handler take 13 hours. */
const FURTHER_UP_TO = 25;
/** The former names must fit into one ephemeral entry. */
const FORMER_BYTES_MAX = 1_024;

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
    rules: {
      ...run.rules,
      furtherUpTo: isUnset(options.attempts) ? FURTHER_UP_TO : undefined,
      keepFailedMs: duration(`keepFailedMs of ${whose}`, options.keepFailedMs, 0),
    },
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
