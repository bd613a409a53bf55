/** A question to the engine whose answer may stop the start. An engine that is down must not, so the node waits only for a while. */
import { untilAborted } from '../support/abort.js';
import { pause, type Runtime } from '../support/runtime.js';

/** An engine that starts together with the application has so long, in milliseconds. */
const PATIENCE_MS = 5_000;
const RETRY_MS = 250;

/** Resolves with undefined if the engine has not answered in time. Never rejects. */
export async function askAtStart<Answer>(
  ask: (signal: AbortSignal) => Promise<Answer>,
  runtime: Runtime,
  shutdown: AbortSignal,
): Promise<Answer | undefined> {
  const deadline = new AbortController();
  const signal = AbortSignal.any([deadline.signal, shutdown]);
  const cancel = runtime.after(PATIENCE_MS, () => deadline.abort());
  try {
    while (!signal.aborted) {
      try {
        return await untilAborted(ask(signal), signal);
      } catch {
        // The requests of the running node report the cause.
        await pause(RETRY_MS, signal, runtime);
      }
    }
    return undefined;
  } finally {
    cancel();
  }
}
