/** Waits for conditions in real time. */
const CHECK_MS = 5;
const TIMEOUT_MS = 10_000;

/**
 * Resolves when `holds` returns true. Rejects with the description after `timeoutMs` milliseconds, by default
 * 10,000.
 */
export async function eventually(what: string, holds: () => unknown, timeoutMs = TIMEOUT_MS): Promise<void> {
  const end = Date.now() + timeoutMs;
  while (!(await holds())) {
    if (Date.now() > end) throw new Error(`timeout after ${timeoutMs} ms: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, CHECK_MS));
  }
}
