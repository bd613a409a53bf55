/**
 * A wait that the cluster imposes costs a tick no attempt, and does not count for the default threshold (C16). A tick waits like that for
 * the lock, permit or rate limit of its method, behind a backlog, and in maintenance mode. A `threshold` or `missed: 'skip'`
 * that the application has set still applies.
 */
import type { ImposedWait } from './cron-record.js';
import { LATE_MAX_MS } from './lateness.js';

/** A restart interrupts a wait, so a new one continues the stored one while the ticks of the stored wait can still be in time. */
export function joinWaits(stored: ImposedWait | undefined, wait: ImposedWait): ImposedWait {
  if (stored === undefined || stored.until < wait.since - LATE_MAX_MS) return wait;
  return { since: Math.min(stored.since, wait.since), until: wait.until };
}
