/** The wait of a leaving node for calls in progress. */
import type { Runtime } from '../support/runtime.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { holdsWithin } from '../support/with-timeout.js';

/** A stream of values may be endless, so it gets only this part of `shutdownTimeoutMs`. */
export const STREAM_SHARE = 0.2;

/**
 * A step that waits for the work that is open when it begins, because a node under load is never idle. Work that outlasts
 * one step may be endless, so later steps do not wait for it again.
 */
export function waitForOpen(
  what: string,
  open: () => readonly object[],
  runtime: Runtime,
): (timeoutMs: number) => Promise<void> {
  const overdue = new WeakSet<object>();
  return async (timeoutMs) => {
    const awaited = new Set(open().filter((work) => !overdue.has(work)));
    const left = (): readonly object[] => open().filter((work) => awaited.has(work));
    if (await holdsWithin(timeoutMs, () => left().length === 0, runtime)) return;
    for (const work of left()) overdue.add(work);
    new TextLogger('Cluster').warn(
      `this node no longer waits for ${left().length} ${what} after ${timeoutMs} ms; raise shutdownTimeoutMs if they need more time`,
    );
  };
}
