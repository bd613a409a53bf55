/** Types for `ClusterCrons<Schedules>`, which takes an interface with the data of each handler. */
import type { DecoratorFor } from '../../node/events/handler.decorators.js';
import type { ClusterTick } from './tick-and-events.js';
import type { ClusterSchedule } from './schedule-options.js';
import type { ClusterScheduleOptions } from './job-options.js';

/** Without an interface, all handlers and data are allowed. `app.get(ClusterCrons)` passes `any`, whose keys include symbols. */
type IsOpen<Schedules> = [keyof Schedules] extends [never]
  ? true
  : symbol extends keyof Schedules
    ? true
    : false;

/** Handlers of the interface. */
export type HandlerOf<Schedules> = IsOpen<Schedules> extends true ? string : keyof Schedules & string;

/** What `schedule()` takes for this handler: a name, its data, and exactly one of `at`, `delay`, `cron` and `every`. */
export type ScheduleOf<Schedules, Handler, Data = unknown> =
  IsOpen<Schedules> extends true
    ? ClusterSchedule<Data>
    : NameAndData<Schedules[Handler & keyof Schedules]> & OneOfAtDelayCronEvery;

/** The name of a job, or the handler and the name of a schedule. */
export type JobOrSchedule<Schedules> =
  IsOpen<Schedules> extends true
    ? [name: string, schedule?: string]
    : [job: string] | [handler: keyof Schedules & string, name: string];

/** Checks the handler and the parameter of its method: `const OnSchedule: ScheduleDecorator<Schedules> = OnClusterSchedule`. */
export type ScheduleDecorator<Schedules> = <Handler extends keyof Schedules & string, Instance>(
  handler: Handler,
  options?:
    | ClusterScheduleOptions<Schedules[Handler]>
    | ((instance: Instance) => ClusterScheduleOptions<Schedules[Handler]>),
) => DecoratorFor<(tick: ClusterTick<Schedules[Handler]>) => unknown>;

type NameAndData<Data> = undefined extends Data
  ? { readonly name: string; readonly data?: Data }
  : { readonly name: string; readonly data: Data };

type TimeField = Exclude<keyof ClusterSchedule, 'name' | 'data'>;

type Only<Needed extends TimeField, Allowed extends TimeField = never> = Required<
  Pick<ClusterSchedule, Needed>
> &
  Pick<ClusterSchedule, Allowed> & { readonly [Field in Exclude<TimeField, Needed | Allowed>]?: undefined };

// The errors of the compiler show these names.
type OneOfAtDelayCronEvery = OnlyAt | OnlyDelay | OnlyCron | OnlyEvery;
interface OnlyAt extends Only<'at'> {}
interface OnlyDelay extends Only<'delay'> {}
interface OnlyCron extends Only<'cron', 'timeZone' | 'startAt' | 'endAt'> {}
interface OnlyEvery extends Only<'every', 'startAt' | 'endAt'> {}
