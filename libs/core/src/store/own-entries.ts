/** The entries that the rate limiter and `@nest-cluster/session` keep in the store. They are always conditional. */
import { kindOf, RATE_PREFIX, WEB_SESSION_PREFIX } from '@nest-cluster/protocol';

/** Precedes the name of an open election. */
export const OPENING_PREFIX = 'nest-cluster:election:';

export function isOwnEntry(key: string): boolean {
  return key.startsWith(RATE_PREFIX) || key.startsWith(WEB_SESSION_PREFIX);
}

/** A count of the throttler. It needs no guarantee of leadership, because two leaders still count better than each node for itself. */
export function isRequestCount(key: string): boolean {
  return kindOf(`store:${key}`) === 'rateLimits';
}

/** `clear()` leaves the state of rate limits, because calls still wait for the turns that it records (Z3). It closes no election (L20). */
export function outlastsClear(key: string): boolean {
  return key.startsWith(RATE_PREFIX) || key.startsWith(OPENING_PREFIX);
}

/** Calls of this node's web sessions, by result. `dropped`: a save came after the end of its session. */
export type SessionCounts = Record<
  'found' | 'missing' | 'saved' | 'dropped' | 'destroyed' | 'failed',
  number
>;

const counts = new WeakMap<object, SessionCounts>();

/** The packages for sessions and for metrics know only the store, and not each other. */
export function sessionCountsOf(store: object): SessionCounts {
  const own = counts.get(store) ?? { found: 0, missing: 0, saved: 0, dropped: 0, destroyed: 0, failed: 0 };
  counts.set(store, own);
  return own;
}

/** The stores for which a `ClusterSessions` was made. The dashboard must open without its sessions. */
export const storesWithSessions = new WeakSet<object>();
