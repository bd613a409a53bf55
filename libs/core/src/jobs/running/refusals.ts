/** When a run asks again after the lock, permit or rate limit of its method has refused it. A long wait must cost the engine little. */
import type { StoredRun, JobPlan } from '@nest-cluster/protocol';
import { codeOf } from '../../support/unknown-value.js';
import type { Gate } from '../../methods/method-gate.js';
import { RateLimitError } from '../../rate-limits/rate-limit-error.js';

export interface Refusal {
  readonly gate: Gate;
  readonly error: unknown;
}

/** These errors are temporary. Others, such as an invalid key, fail the run. */
const PASSING: readonly unknown[] = [
  'CLUSTER_LOCK_TAKEN',
  'CLUSTER_LOCK_LOST',
  'CLUSTER_RATE_LIMITED',
  'CLUSTER_BUSY',
  'CLUSTER_MINORITY',
  'CLUSTER_NO_LEADER',
  'CLUSTER_QUORUM_UNAVAILABLE',
  'CLUSTER_STORE_BUSY',
  'CLUSTER_STORE_FULL',
  'CLUSTER_STORE_NOT_READY',
  'CLUSTER_STORE_UNAVAILABLE',
  'CLUSTER_NOT_STARTED',
];
/** Bounds of the time for which a refused run keeps its slot, in milliseconds. */
const REST_MS = { min: 5_000, max: 30_000 };
/** A run asks again so long before its rate limit is free, in milliseconds, and then waits in the queue of the rate limiter. */
const LEAD_MS = 15_000;
/** The longest delay at the beginning of a wait, and at all, in milliseconds. The limit may be raised or reset meanwhile. */
const DELAY_MS = { first: 60_000, max: 3_600_000 };
/** The decorators wait so long by default, in milliseconds. */
const WAIT_MS = 30_000;

/** Since when the run has waited at its gates. The time that its method has asked for does not count. */
export function findWaitStart({ startedAt, postponedAt = startedAt, postponedTo }: StoredRun): number {
  return postponedTo === undefined ? postponedAt : Math.min(postponedTo, startedAt);
}

/** With `waitMs`, the application has asked for a failure. A shutdown ends the wait before that time. */
export function postponesRun({ gate, error }: Refusal): boolean {
  const code = codeOf(error);
  return code === 'CLUSTER_STOPPED' || (gate.options?.waitMs === undefined && PASSING.includes(code));
}

/**
 * The run keeps its slot for `restMs`, and is due `delayMs` later. If all runs have one key, the next would be refused too, so it rests.
 * Otherwise it leaves its slot to other keys, and the runs of its key come back ever further apart.
 */
export function planReturn(
  { gate, error }: Refusal,
  run: StoredRun,
  random: () => number,
): { readonly restMs: number; readonly delayMs: number } {
  if (!(error instanceof RateLimitError))
    return { restMs: codeOf(error) === 'CLUSTER_LOCK_TAKEN' ? 0 : REST_MS.min, delayMs: 0 };
  const freeInMs = Math.max(error.retryAfterMs - LEAD_MS, REST_MS.min);
  if (!gate.hasOwnKey || run.isManual) return { restMs: Math.min(freeInMs, REST_MS.max), delayMs: 0 };
  const waitedMs = Math.min(Math.max(0, run.startedAt - findWaitStart(run)), DELAY_MS.max);
  const longestMs = Math.max(waitedMs, DELAY_MS.first);
  return { restMs: 0, delayMs: Math.ceil(Math.min(freeInMs + (random() * waitedMs) / 2, longestMs)) };
}

/**
 * A refused run loses its position in the queue, so new runs could pass it forever. It therefore waits again for as long as it has waited
 * so far. Undefined if the wait of the decorator applies, as it does wherever the application has limited the delay.
 */
export function planLongWait(
  { options, isRateLimit, hasOwnKey }: Gate,
  run: StoredRun,
  { lateMs, missed }: Pick<JobPlan, 'lateMs' | 'missed'>,
): number | undefined {
  if (options?.waitMs !== undefined || lateMs !== undefined || missed === 'skip') return undefined;
  // Such a run rests in its slot and asks often, which also lets it notice a raised limit.
  if (isRateLimit && !hasOwnKey) return undefined;
  const waitedMs = Math.min(Math.floor(run.startedAt - findWaitStart(run)), DELAY_MS.max);
  return waitedMs > WAIT_MS ? waitedMs : undefined;
}
