/** The waits of a shutdown for the next leader: until it can lead (L4), and until it is known (L6). */
import type { Logger } from '@nestjs/common';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import { settlesWithin } from '../support/with-timeout.js';
import type { Cancel, Runtime } from '../support/runtime.js';
import type { UnsettledTerms } from './leader-term.js';

/** Limit of the wait for the provider to step down, in milliseconds. */
const STEP_DOWN_MS = 1_000;
/** Limit of the wait for the next leader, in milliseconds. */
const SUCCESSOR_MS = 200;

/**
 * Resolves when no leader work runs and the provider has stepped down, or after `timeoutMs` milliseconds at
 * most.
 */
export async function workEnded(
  terms: UnsettledTerms,
  timeoutMs: number,
  logger: Logger,
  runtime: Runtime,
): Promise<void> {
  // Without running work, only the provider needs time.
  const limitMs = terms.isWorking ? timeoutMs : Math.min(timeoutMs, STEP_DOWN_MS);
  if ((await settlesWithin(limitMs, terms.settled(), runtime)) || !terms.isWorking) return;
  warnOfWork(logger, timeoutMs);
}

/** A handler without its signal cannot know of the shutdown. It gets half of the time, and the application's hooks keep the rest. */
export function limitDeafHandlers(
  terms: UnsettledTerms,
  timeoutMs: number,
  logger: Logger,
  runtime: Runtime,
): Cancel {
  const limitMs = Math.floor(timeoutMs / 2);
  return runtime.background(limitMs, () => {
    for (const label of terms.abandonDeafHandlers())
      logger.warn(
        `${label} still runs ${limitMs} ms after its term ended, so the shutdown and the next leader go on without it. Make it stop on the signal of its event, or end sooner if it has none`,
      );
  });
}

export function warnOfWork(logger: Logger, timeoutMs: number): void {
  logger.warn(
    `leader work still runs ${timeoutMs} ms after its signal aborted; the next leader waits for the lease to expire. ` +
      'Make the work stop on its AbortSignal.',
  );
}

/** Resolves at the next event that names a leader, or after a short timeout. */
export async function leaderAnnounced(events: EventDispatcher, runtime: Runtime): Promise<void> {
  const led = new Promise<void>((resolve) => {
    const stop = events.subscribe(
      'leaderChanged',
      ({ leader }) => {
        if (leader === null) return;
        stop();
        resolve();
      },
      'a shutdown',
    );
  });
  await settlesWithin(SUCCESSOR_MS, led, runtime);
}
