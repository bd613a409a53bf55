/** The option `retry` of jobs and handlers. */
import { ClusterError } from '@nest-cluster/protocol';
import { flagOf, numberOf } from '../../support/typed-value.js';
import { invalidOption, isUnset } from '../../options/call-options.js';
import type { ClusterTick } from './tick-and-events.js';
import type { Duration } from '../../support/duration-options.js';

/**
 * Decides what follows a run that has thrown or timed out. It returns the delay in milliseconds or as a text such as `30s`, false to give
 * the tick up, or undefined for the backoff. It must not be asynchronous.
 */
export type RetryFunction<Data = unknown> = {
  // A method, so that an application can annotate the parameters with its own types.
  retry(this: void, error: unknown, tick: ClusterTick<Data>): Duration | false | undefined;
}['retry'];

/** Returns undefined if the option is not set. */
export function readRetry(
  whose: string,
  retry: unknown,
  isAtMostOnce: boolean,
): boolean | RetryFunction | undefined {
  if (isUnset(retry)) return undefined;
  // A number is meant as a count of retries.
  const flag = numberOf(retry) === undefined ? flagOf(retry) : undefined;
  const read = typeof retry === 'function' ? (retry as RetryFunction) : flag;
  if (read === undefined)
    throw invalidOption(
      `retry of ${whose}`,
      retry,
      'true, false or a function; attempts sets the number of runs',
    );
  if (read && isAtMostOnce)
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `retry of ${whose} must be false with the guarantee atMostOnce, because no tick begins twice`,
    );
  return read;
}
