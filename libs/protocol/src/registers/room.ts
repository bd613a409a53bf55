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

/** Most schedules that each node holds. As many may have failed for good besides (Q6). */
export const SCHEDULES_MAX = 10_000;

/**
 * How full the table may be for a kind to grow, as a multiple of `bytesMax`. Anyone can cause counts of the throttler, and it has a fallback,
 * so they have a room of their own beside that of all others. Both together are below 2, where a follower stops to believe its leader (W5).
 */
const FILL_MAX: Readonly<Record<RegisterKind, number>> = {
  rateLimits: 0.21875,
  webSessions: 0.8125,
  rates: 0.9375,
  entries: 1,
  schedules: 1.25,
  locks: 1.5,
  records: 1.75,
};

/** New sessions stop earlier, so that those of users who are logged in can still grow during a flood. */
const NEW_SESSIONS_FILL_MAX = 0.75;

/** The bytes that a set of registers takes. */
export class RegisterFill {
  /** The bytes of all kinds of registers. */
  bytes = 0;
  private rateLimitBytes = 0;

  /** Counts that the register with this name has grown. A negative growth frees bytes. */
  addBytes(key: string, growth: number): void {
    this.bytes += growth;
    if (kindOf(key) === 'rateLimits') this.rateLimitBytes += growth;
  }

  /** Whether the register with this name may grow so much, by the share of `bytesMax` that its kind may fill. */
  hasRoomFor(key: string, growth: number, bytesMax: number, isNew = false): boolean {
    const kind = kindOf(key);
    // A merge or an earlier leader may have left more counts than their room holds. The excess must count, or the table had no bound.
    const apart = Math.min(this.rateLimitBytes, bytesMax * FILL_MAX.rateLimits);
    const used = kind === 'rateLimits' ? this.rateLimitBytes : this.bytes - apart;
    const fillMax = isNew && kind === 'webSessions' ? NEW_SESSIONS_FILL_MAX : FILL_MAX[kind];
    return growth <= 0 || used + growth <= bytesMax * fillMax;
  }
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

/** Whether a call for this key is refused because so many wait. The throttler leaves half to others, and locks and records have a reserve. */
export function isCrowded(key: string, waiting: number, callsMax: number): boolean {
  if (waiting < callsMax / 2) return false;
  const kind = kindOf(key);
  return kind === 'rateLimits' || waiting >= callsMax * Math.max(1, FILL_MAX[kind]);
}
