/** `@ClusterCron()`, `@OnClusterSchedule()`, and the decorators for their events. */
import { classNameOf } from '../../methods/methods.js';
import { handles } from '../../node/events/handler.decorators.js';
import { checkHandler } from './option-values.js';
import {
  handlerSettingsOf,
  jobSettingsOf,
  type ClusterCronOptions,
  type ClusterScheduleOptions,
  type JobSettings,
} from './job-options.js';

export interface CronSubscription {
  readonly type: 'cron';
  readonly settingsOf: (instance: object) => JobSettings;
  /** Its options need no instance, so each run can have its own. */
  readonly allowsScope: boolean;
}

declare module '../../node/events/handler.decorators.js' {
  interface HandlerKinds {
    readonly cron: CronSubscription;
  }
}

/**
 * Runs the method on one node, at each instant of a cron expression. It receives a `ClusterTick`. The node is the leader if the leader has
 * the job, and with `@LeaderOnly(name)` the leader of that election. By default, a run that a deploy, a crash or an outage interrupts is
 * repeated, so make the method safe to repeat. Runs overlap only if one ignores its aborted signal. Expression and options may be
 * functions of the instance, which are called when the application starts. Throws `CLUSTER_OPTIONS_INVALID`.
 *
 * @example
 * ```ts
 * class Invoices {
 *   constructor(private readonly mailer: Mailer) {}
 *
 *   \@ClusterCron('0 2 * * *', { name: 'invoices', timeZone: 'Europe/Warsaw' })
 *   async send({ id }: ClusterTick): Promise<void> {
 *     await this.mailer.send('accounting', 'Invoices', { idempotencyKey: id });
 *   }
 * }
 * ```
 */
export function ClusterCron<Instance>(
  expression: string | ((instance: Instance) => string),
  options?: Partial<ClusterCronOptions> | ((instance: Instance) => Partial<ClusterCronOptions>),
): MethodDecorator {
  const read = (instance: object, defaultName: string): JobSettings =>
    jobSettingsOf(
      typeof expression === 'function' ? expression(instance as Instance) : expression,
      (typeof options === 'function' ? options(instance as Instance) : options) ?? {},
      defaultName,
    );
  // The stack of this error shows the line of the decorator.
  if (typeof expression !== 'function' && typeof options !== 'function') read({}, 'without a name');
  return (target, key, descriptor) => {
    const settingsOf = (instance: object): JobSettings =>
      read(instance, `${classNameOf(instance)}.${String(key)}`);
    handles({ type: 'cron', settingsOf, allowsScope: ![expression, options].some(needsInstance) })(
      target,
      key,
      descriptor,
    );
  };
}

/**
 * Runs the schedules that `ClusterCrons.schedule()` makes for this handler, on one node as for `@ClusterCron()`. The method receives a
 * `ClusterTick` with `name` and `data`. A run that throws is repeated. The options may be a function of the instance, which is called
 * when the application starts. Throws `CLUSTER_OPTIONS_INVALID` and `CLUSTER_KEY_INVALID`.
 *
 * @example
 * ```ts
 * class Reservations {
 *   constructor(private readonly inventory: Inventory) {}
 *
 *   \@OnClusterSchedule('release-seat', { attempts: 8, backoffMs: '1m' })
 *   async release({ data }: ClusterTick<{ seat: string }>): Promise<void> {
 *     await this.inventory.release(data.seat);
 *   }
 * }
 * ```
 */
export function OnClusterSchedule<Instance>(
  handler: string,
  options?: ClusterScheduleOptions | ((instance: Instance) => ClusterScheduleOptions),
): MethodDecorator;
/** Runs the schedules of this handler, with a `concurrencyKey` or `retry` whose parameter is annotated as `{ data: Data }`. */
export function OnClusterSchedule<Instance>(
  handler: string,
  // oxlint-disable-next-line typescript/unified-signatures -- A union would leave a parameter without an annotation untyped.
  options?: ClusterScheduleOptions<never> | ((instance: Instance) => ClusterScheduleOptions<never>),
): MethodDecorator;
/** Runs the schedules of this handler, with fixed options. */
export function OnClusterSchedule(handler: string, options?: ClusterScheduleOptions): MethodDecorator;
export function OnClusterSchedule(
  handler: string,
  options?: ClusterScheduleOptions | ((instance: object) => ClusterScheduleOptions),
): MethodDecorator {
  if (typeof options === 'function') {
    checkHandler(handler);
    return handles({
      type: 'cron',
      allowsScope: !needsInstance(options),
      settingsOf: (instance) => handlerSettingsOf(handler, options(instance) ?? {}),
    });
  }
  const settings = handlerSettingsOf(handler, options ?? {});
  return handles({ type: 'cron', settingsOf: () => settings, allowsScope: true });
}

function needsInstance(setting: unknown): boolean {
  return typeof setting === 'function' && setting.length > 0;
}

/**
 * Ticks did not run in time: `CronMissedEvent`. The pattern names a job, a handler, or `handler/name` of a schedule. `*` in it matches any
 * characters. Default: all of them.
 */
export const OnCronMissed = (job?: string): MethodDecorator => handles({ type: 'cronMissed', pattern: job });

/** A node stopped while it ran a job: `CronInterruptedEvent`. Pattern as for `@OnCronMissed`. */
export const OnCronInterrupted = (job?: string): MethodDecorator =>
  handles({ type: 'cronInterrupted', pattern: job });

/** A run on this node threw or timed out: `CronFailedEvent`. Pattern as for `@OnCronMissed`. */
export const OnCronFailed = (job?: string): MethodDecorator => handles({ type: 'cronFailed', pattern: job });

/** An attempt has ended, with any result: `CronEndedEvent`. Pattern as for `@OnCronMissed`. */
export const OnCronEnded = (job?: string): MethodDecorator => handles({ type: 'cronEnded', pattern: job });
