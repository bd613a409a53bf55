/** Waits for conditions on a platform, where a pod may need minutes on a busy machine. */
import { setTimeout as sleep } from 'node:timers/promises';

export const PATIENCE_MS = 300_000;
const PAUSE_MS = 500;

/** Ends each wait, so that the test still removes its containers after Ctrl-C. */
export const interruption = new AbortController();

/** Resolves with the first truthy answer. */
export async function waitFor<T>(
  what: string | (() => string),
  ask: () => T | Promise<T>,
  patienceMs = PATIENCE_MS,
): Promise<Exclude<T, false | undefined>> {
  const deadline = Date.now() + patienceMs;
  for (;;) {
    const answer = await ask();
    if (answer) return answer as Exclude<T, false | undefined>;
    if (Date.now() > deadline)
      throw new Error(`Waited ${patienceMs / 1_000} s until ${typeof what === 'string' ? what : what()}`);
    await sleep(PAUSE_MS, undefined, { signal: interruption.signal });
  }
}
