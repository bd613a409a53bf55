import { requestWithin } from '../support/abort.js';
import type { BackgroundRuntime } from '../support/runtime.js';

/** Aborts the request after this time, and ignores a later answer. A blocked event loop reads no answer, so its time does not count (T3). */
export function requestInTime<Answer>(
  request: (signal: AbortSignal) => Promise<Answer>,
  timeoutMs: number,
  runtime: BackgroundRuntime,
): Promise<Answer> {
  return requestWithin(timeoutMs, 'no response', request, {
    mono: () => runtime.clocks().mono,
    after: (ms, act) => runtime.after(ms, act),
  });
}
