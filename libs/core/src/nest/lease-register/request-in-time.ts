import type { BackgroundRuntime, Cancel } from '../../ports/runtime.js';
import { afterWaiting } from '../../ports/wait-clock.js';

/** Aborts the request after this time, and ignores a later answer. A blocked event loop reads no answer, so its time does not count (T3). */
export async function requestInTime<Answer>(
  request: (signal: AbortSignal) => Promise<Answer>,
  timeoutMs: number,
  runtime: BackgroundRuntime,
): Promise<Answer> {
  const timeout = new AbortController();
  let callOff: Cancel = () => undefined;
  try {
    const answer = request(timeout.signal);
    const late = new Promise<never>((_, reject) => {
      callOff = afterWaiting(
        timeoutMs,
        () => {
          const error = new Error(`no response within ${timeoutMs} ms`);
          reject(error);
          timeout.abort(error);
        },
        { mono: () => runtime.clocks().mono, after: (ms, act) => runtime.after(ms, act) },
      );
    });
    return await Promise.race([answer, late]);
  } finally {
    callOff();
  }
}
