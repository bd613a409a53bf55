/**
 * Test runner for the suites: `describe`, `it` and the hooks must be global, as in Jest and Vitest. The
 * assertions are Node's own, so there are no dependencies.
 */

export interface Runner {
  readonly describe: (name: string, define: () => void) => void;
  readonly it: (name: string, test: () => Promise<void>, timeoutMs?: number) => void;
  readonly beforeEach: (hook: () => Promise<void>, timeoutMs?: number) => void;
  readonly afterEach: (hook: () => Promise<void>, timeoutMs?: number) => void;
  readonly afterAll?: (hook: () => void) => void;
}

const NAMES = ['describe', 'it', 'beforeEach', 'afterEach'] as const;

export function runner(): Runner {
  const missing = NAMES.filter((name) => typeof Reflect.get(globalThis, name) !== 'function');
  if (missing.length > 0) {
    throw new Error(
      `the conformance suites need ${missing.join(', ')} as globals: run them with Jest, or Vitest with globals`,
    );
  }
  return globalThis as unknown as Runner;
}

/** Polls until the function returns a value, and rejects with the description after the timeout. */
export async function eventually<T>(
  what: string,
  condition: () => T | undefined | null | false | Promise<T | undefined | null | false>,
  timeoutMs: number,
): Promise<T> {
  const end = performance.now() + timeoutMs;
  for (;;) {
    const result = await condition();
    if (result !== undefined && result !== null && result !== false) return result;
    if (performance.now() > end) throw new Error(`waited ${timeoutMs} ms, and still not: ${what}`);
    await turn(5);
  }
}

/** Waits, to check that something does *not* happen in the meantime. */
export function turn(ms: number): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, ms));
}
