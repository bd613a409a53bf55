/** Waits for conditions in real time. */
import type { Duration } from '@nest-cluster/core';
import { checkedMs } from '@nest-cluster/core/internal';
const CHECK_MS = 5;
const TIMEOUT_MS = 10_000;

/**
 * Resolves when `holds` returns true. Rejects with the description after `timeoutMs` milliseconds, by default
 * 10,000.
 */
export async function eventually(
  what: string,
  holds: () => unknown,
  timeoutMs: Duration = TIMEOUT_MS,
): Promise<void> {
  const ms = checkedMs('timeoutMs', timeoutMs, 0, Infinity);
  const end = Date.now() + ms;
  while (!(await holds())) {
    if (Date.now() > end) throw new Error(`timeout after ${ms} ms: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, CHECK_MS));
  }
}
