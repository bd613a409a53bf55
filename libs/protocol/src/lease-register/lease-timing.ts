/** Times for the election, derived from the duration of the lease. */
import { growingDelay } from '../growing-delay.js';
import { CLOCK_DRIFT } from '../instant.js';

/** Times for the election, in milliseconds. */
export interface LeaseTiming {
  /** Time for which others wait after the last observed change, in milliseconds. */
  readonly leaseMs: number;
  /**
   * Time for which the holder leads after it *sent* a renewal, in milliseconds. Shorter than `leaseMs`, to
   * allow for clock drift (L1).
   */
  readonly deadlineMs: number;
  /** Interval of renewals, in milliseconds. */
  readonly renewMs: number;
  /** Interval at which other nodes read the lease in addition to the watch, in milliseconds. */
  readonly pollMs: number;
  /** An event with a record puts off the next poll, as a read does. */
  readonly eventsReplaceReads?: boolean | undefined;
  /** Maximum duration of a request, in milliseconds. */
  readonly requestTimeoutMs: number;
  /** Minimum delay after a failed request, in milliseconds. */
  readonly retryMinMs: number;
  /** Maximum delay after failed requests, in milliseconds. */
  readonly retryMaxMs: number;
  /**
   * Maximum delay that the server may request, in milliseconds. Leaves the leader time for another try within
   * its lease.
   */
  readonly retryAfterMaxMs: number;
  /** Range of the random delay between candidates, in milliseconds. */
  readonly spreadMs: number;
  /** Additional delay per candidate with a higher priority, in milliseconds. Longer than a request takes. */
  readonly rankMs: number;
  /** Time for which a node does not try to acquire the lease after it released it, in milliseconds. */
  readonly holdOffMs: number;
  /** Renewals and polls fall on multiples of `renewMs`, so that those of all leases of a node can share a request. */
  readonly keepsBeat?: boolean;
}

/** Time of the renewal after one that was sent at this time. */
export function nextRenewalAt({ renewMs, keepsBeat }: LeaseTiming, sentAt: number): number {
  return keepsBeat ? (Math.floor(sentAt / renewMs) + 1) * renewMs : sentAt + renewMs;
}

/** Time of the poll after an answer at this time. On a beat, it is never later than one and a half renewals. */
export function nextPollAt(timing: LeaseTiming, answeredAt: number): number {
  return timing.keepsBeat
    ? nextRenewalAt(timing, answeredAt + timing.renewMs / 2)
    : answeredAt + timing.pollMs;
}

/** The times for a lease of this duration in milliseconds. */
export function leaseTiming(leaseMs: number): LeaseTiming {
  const renewMs = Math.round(leaseMs / 5);
  return {
    leaseMs,
    deadlineMs: Math.floor((leaseMs * (1 - CLOCK_DRIFT)) / (1 + CLOCK_DRIFT)),
    renewMs,
    pollMs: Math.round(leaseMs / 2),
    requestTimeoutMs: Math.round(leaseMs / 4),
    retryMinMs: Math.min(200, renewMs / 4),
    retryMaxMs: Math.min(renewMs / 2, 5_000),
    retryAfterMaxMs: Math.round(leaseMs / 2),
    spreadMs: Math.min(100, renewMs / 4),
    rankMs: 250,
    holdOffMs: Math.max(1_000, renewMs),
  };
}

/**
 * Delay after a failed request, with `failures` before it. Grows exponentially, and is at least what the
 * server requests.
 */
export function pauseMs(
  { retryMinMs, retryMaxMs, retryAfterMaxMs }: LeaseTiming,
  failures: number,
  askedMs: number | undefined,
  random: () => number,
): number {
  const backoff = growingDelay(retryMinMs, failures, retryMaxMs);
  return Math.max(Math.min(askedMs ?? 0, retryAfterMaxMs), backoff * (0.5 + random() / 2));
}
