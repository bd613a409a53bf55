/** Waits until everything that this node has queued for its peers is sent. */
import { yieldToLoop } from '../support/in-slices.js';
import type { Runtime } from '../support/runtime.js';

/** Maximum time that peers that do not read can delay a shutdown, in milliseconds. */
const STALL_MS = 1_000;
const CHECK_MS = 5;

/**
 * Takes up to `timeoutMs`, less if no peer reads any more.
 *
 * @param backlog returns the number of bytes that are still queued
 */
export async function flushed(backlog: () => number, timeoutMs: number, runtime: Runtime): Promise<void> {
  const deadline = runtime.mono() + timeoutMs;
  let least = Infinity;
  let giveUpAt = deadline;
  // Messages of this turn of the event loop are queued at its end.
  await yieldToLoop(runtime);
  for (;;) {
    const left = backlog();
    if (left < least) giveUpAt = Math.min(deadline, runtime.mono() + STALL_MS);
    least = Math.min(least, left);
    if (left === 0 || runtime.mono() >= giveUpAt) return;
    await new Promise<void>((resolve) => runtime.after(CHECK_MS, resolve));
  }
}
