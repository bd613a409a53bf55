/**
 * Room in the registers. Clients of an application can fill it with web sessions and rate limits, and the application with entries. Each kind has its
 * own number of registers, and the more important kinds may go on when the bytes are used up for the others.
 */

/** `rateLimits`: the counts of the throttler. `rates`: those of the rate limiter. `records`: those of jobs and elections. */
export type RegisterKind =
  'webSessions' | 'rateLimits' | 'rates' | 'entries' | 'schedules' | 'locks' | 'records';

/** Precedes the keys of web sessions in the store. */
export const WEB_SESSION_PREFIX = 'nest-cluster:session:';
/** Precedes the keys of the rate limiter in the store. */
export const RATE_PREFIX = 'nest-cluster:rate:';

const WEB_SESSION_NAME = `store:${WEB_SESSION_PREFIX}`;
const RATE_NAME = `store:${RATE_PREFIX}`;

/** Most schedules that are made at run time (Q6). */
export const SCHEDULES_MAX = 10_000;

/**
 * How full the table may be for a kind to grow, as a multiple of `bytesMax`. All are below 2, where a follower stops to believe its
 * leader (W5).
 */
export const FILL_MAX: Readonly<Record<RegisterKind, number>> = {
  webSessions: 0.8125,
  rateLimits: 0.875,
  rates: 0.9375,
  entries: 1,
  schedules: 1.25,
  locks: 1.5,
  records: 1.75,
};

/** New sessions stop earlier, so that those of users who are logged in can still grow during a flood. */
const NEW_SESSIONS_FILL_MAX = 0.75;

/** How full the table may be after a write, as a multiple of `bytesMax`. */
export function fillMaxOf(kind: RegisterKind, isNew: boolean): number {
  return isNew && kind === 'webSessions' ? NEW_SESSIONS_FILL_MAX : FILL_MAX[kind];
}

/** The kind of the register with this name. */
export function kindOf(key: string): RegisterKind {
  if (key.startsWith('lock:')) return 'locks';
  if (key.startsWith('store:throttler:') || key.startsWith('turn:throttler:')) return 'rateLimits';
  if (key.startsWith('schedule:')) return 'schedules';
  if (key.startsWith(WEB_SESSION_NAME)) return 'webSessions';
  if (key.startsWith(RATE_NAME)) return 'rates';
  // The history of runs must not displace schedules.
  if (key.startsWith('runs:')) return 'entries';
  return key.startsWith('store:') || key.startsWith('turn:') || !key.includes(':') ? 'entries' : 'records';
}

/** Whether a call for this key is refused because so many wait. Locks and records have a reserve here, too. */
export function isCrowded(key: string, waiting: number, callsMax: number): boolean {
  return waiting >= callsMax && waiting >= callsMax * FILL_MAX[kindOf(key)];
}
