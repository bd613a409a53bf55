/** A task whose next round waits for the end of the last one. Work at fixed times uses `onGrid()` instead. */
import { pause, type Runtime } from './runtime.js';

/** Runs rounds until the signal aborts, the first one at once. Each resolves with the pause after it, in milliseconds. Rejects if one does. */
export async function repeatRounds(
  signal: AbortSignal,
  timers: Pick<Runtime, 'after'>,
  round: () => Promise<number>,
): Promise<void> {
  while (!signal.aborted) await pause(await round(), signal, timers);
}
