/** `@ClusterCron()`, and the decorators for its events. */
import {
  ClusterError,
  STORE_DEFAULTS,
  type CronGuarantee,
  type JobPlan,
  type MissedTicks,
} from '@nest-cluster/protocol';
import { checkKey } from '../../planes/index.js';
import { handles } from '../events/handler.decorators.js';
import { scheduleOf } from './cron-expression.js';
import { choiceOf, unquoted } from '../../ports/typed-value.js';
import { noteUnknown } from '../options/call-options.js';

/** Options of `@ClusterCron()`. */
export interface ClusterCronOptions {
  /** Identifies the job in the cluster. Keep it when you rename the method: a new name is a new job. */
  readonly name: string;
  /** Time zone of the expression, such as `Europe/Warsaw`. Default `UTC`. */
  readonly timeZone?: string;
  /**
   * What happens to ticks that could not run in time, because there was no leader, the node was blocked or the last run took too long.
   * `once` (default): one run replaces them. `each`: all of them run, oldest first. `skip`: they do not run. Ticks that are older than
   * a day never run.
   */
  readonly missed?: MissedTicks;
  /**
   * What happens to a tick whose leader died. `atLeastOnce` (default): the next leader runs it again. `atMostOnce`: it does not run
   * again, and `@OnCronInterrupted()` reports it.
   */
  readonly guarantee?: CronGuarantee;
}

const MISSED: readonly MissedTicks[] = ['once', 'each', 'skip'];
const GUARANTEES: readonly CronGuarantee[] = ['atLeastOnce', 'atMostOnce'];

/**
 * Runs the method on the leader, at each instant of a cron expression. It receives a `ClusterTick`. Each tick is started by one leader
 * at a time, completed at least once, and exactly once unless its leader fails or is cut off meanwhile. A job never runs twice at the
 * same time. A run that throws is logged, and not repeated. Needs the package `cron`, which `@nestjs/schedule` installs. Throws
 * `CLUSTER_OPTIONS_INVALID`.
 */
export function ClusterCron(expression: string, options: ClusterCronOptions): MethodDecorator {
  const { name } = options;
  const timeZone = unquoted(options.timeZone ?? '') || 'UTC';
  noteUnknown(`the job ${name}`, options, ['name', 'timeZone', 'missed', 'guarantee']);
  checkKey(name, STORE_DEFAULTS.keyBytesMax);
  const missed = checkedChoice(name, 'missed', options.missed ?? 'once', MISSED);
  const guarantee = checkedChoice(name, 'guarantee', options.guarantee ?? 'atLeastOnce', GUARANTEES);
  const schedule = scheduleOf(expression, timeZone);
  const plan: JobPlan = { expression, timeZone, missed, guarantee, schedule };
  return handles({ type: 'cron', job: name, plan });
}

/** Ticks of a job did not run in time: `CronMissedEvent`. `*` in the pattern matches any characters. Default: every job. */
export const OnCronMissed = (job?: string): MethodDecorator => handles({ type: 'cronMissed', pattern: job });

/** A leader stopped while a job ran: `CronInterruptedEvent`. Pattern as for `@OnCronMissed`. */
export const OnCronInterrupted = (job?: string): MethodDecorator =>
  handles({ type: 'cronInterrupted', pattern: job });

function checkedChoice<Choice extends string>(
  job: string,
  option: string,
  value: unknown,
  choices: readonly Choice[],
): Choice {
  const choice = choiceOf(value, choices);
  if (choice !== undefined) return choice;
  throw new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    `${option} of the job ${job} is ${String(value)}; it must be one of ${choices.join(', ')}`,
  );
}

export interface CronSubscription {
  readonly type: 'cron';
  readonly job: string;
  readonly plan: JobPlan;
}

declare module '../events/handler.decorators.js' {
  interface HandlerKinds {
    readonly cron: CronSubscription;
  }
}
