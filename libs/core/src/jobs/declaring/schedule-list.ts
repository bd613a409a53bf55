/** The list that `scheduleMany()` takes, and the error for one that was stored in part. */
import { ClusterError } from '@nest-cluster/protocol';
import { StoreValue } from '../../codecs/store-value.js';
import { messageOf } from '../../support/unknown-value.js';
import { invalidOption } from '../../options/call-options.js';
import { LARGE_DATA_BYTES_MAX } from '../storing/keys-and-encoding.js';
import { checkHandler } from './option-values.js';
import { timesOf, type ClusterSchedule } from './schedule-options.js';

const RAISE_LIMIT = `, or raise scheduleDataBytesMax (CLUSTER_SCHEDULE_DATA_BYTES_MAX) up to ${LARGE_DATA_BYTES_MAX}, which needs schedules: 'indexed'`;

/** `scheduleMany()` has failed outside a transaction after it began to write. `code` is that of the cause. */
export class ScheduleManyError<Schedule = ClusterSchedule> extends ClusterError {
  readonly #remaining: readonly Schedule[];

  /** `stored`: the number of the other items. */
  constructor(cause: unknown, remaining: readonly Schedule[], stored: number) {
    super(
      cause instanceof ClusterError ? cause.code : 'CLUSTER_STORE_UNAVAILABLE',
      `crons.scheduleMany() has stored ${stored} of ${stored + remaining.length} schedules; repeat it with error.remaining. ` +
        `If one of those was written and has run meanwhile, it runs again. The cause: ${messageOf(cause)}`,
      { cause },
    );
    this.#remaining = remaining;
  }

  /** The items that the cluster has not acknowledged, in their order. A logged error does not show them. */
  get remaining(): readonly Schedule[] {
    return this.#remaining;
  }
}

export function encodeData(handler: string, { data }: ClusterSchedule, bytesMax: number): string {
  if (data === undefined) return '';
  const advice = `keep large data in a database, and only its key in the schedule of ${handler}`;
  return StoreValue.of(data, bytesMax, advice + (bytesMax < LARGE_DATA_BYTES_MAX ? RAISE_LIMIT : ''), true)
    .text;
}

/** Returns a copy, so that the caller may use its array again. */
export function readList(handler: string, schedules: Iterable<ClusterSchedule>): readonly ClusterSchedule[] {
  checkHandler(handler);
  if (typeof schedules === 'object' && typeof schedules?.[Symbol.iterator] === 'function')
    return [...schedules];
  throw invalidOption(
    'the second argument of crons.scheduleMany()',
    schedules,
    'an array, such as [{ name, at }]',
  );
}

/** Throws what `schedule()` would, with the index and the name of the item. Returns the size of its data. */
export function checkItem(
  handler: string,
  schedule: ClusterSchedule,
  index: number,
  now: number,
  bytesMax: number,
): number {
  try {
    timesOf(handler, schedule, now);
    return encodeData(handler, schedule, bytesMax).length;
  } catch (cause) {
    const name = typeof schedule?.name === 'string' ? ` (${schedule.name.slice(0, 100)})` : '';
    throw new ClusterError(
      cause instanceof ClusterError ? cause.code : 'CLUSTER_OPTIONS_INVALID',
      `crons.scheduleMany() has written nothing, because the item at index ${index}${name} is invalid: ${messageOf(cause)}`,
      { cause },
    );
  }
}
