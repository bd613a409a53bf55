/** The waits for locks, permits and rate limits that are under way in the run of a job. They end with that run (Z10). */
import type { Cancel } from '../support/runtime.js';
import { listCurrentWorks } from '../leadership/current-work.js';

type EndWait = (reason: unknown) => void;

export class RunWaits {
  /** A wait has rejected with the abort of the run, so its method may have left work undone. */
  hasEndedAny = false;
  private waits: Set<EndWait> | undefined;
  private isClosed = false;

  add(end: EndWait): Cancel | undefined {
    if (this.isClosed) return undefined;
    const waits = (this.waits ??= new Set()).add(end);
    return () => void waits.delete(end);
  }

  /** Later waits are left alone, so that a `finally` can still take its lock. */
  endAll(reason: unknown): void {
    const waits = [...(this.waits ?? [])];
    this.close();
    this.hasEndedAny ||= waits.length > 0;
    for (const end of waits) end(reason);
  }

  /** What a method leaves behind is no part of its run. */
  close(): void {
    this.isClosed = true;
    this.waits = undefined;
  }
}

/** Calls `end` when the signal aborts, or without one, when the run of the current call does. Returns a function that ends the watch. */
export function watchAbort(signal: AbortSignal | undefined, end: EndWait): Cancel | undefined {
  if (signal) {
    const abort = (): void => end(signal.reason);
    signal.addEventListener('abort', abort);
    return () => signal.removeEventListener('abort', abort);
  }
  for (const work of listCurrentWorks())
    if ('waits' in work && work.waits instanceof RunWaits) return work.waits.add(end);
  return undefined;
}
