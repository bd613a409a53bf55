/** Waits for a condition in tests. */
import { monotonicMs } from './clock.js';

const CHECK_MS = 2;

/** Resolves when `holds` returns true. Rejects after `timeoutMs` milliseconds, with `what` in the message. */
export async function until(
  holds: () => boolean | Promise<boolean>,
  what = String(holds),
  timeoutMs = 30_000,
): Promise<void> {
  const end = monotonicMs() + timeoutMs;
  while (!(await holds())) {
    if (monotonicMs() > end) throw new Error(`timeout after ${timeoutMs} ms: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, CHECK_MS));
  }
}
