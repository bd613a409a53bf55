/** Waits for conditions in real processes. Tests must not wait in any other way. */
/**
 * Factor for all time limits, because test machines may have other load. NEST_CLUSTER_ROOM=1 enforces the
 * exact limits on an idle machine.
 */
const ROOM = Number(process.env['NEST_CLUSTER_ROOM'] ?? 4);

/** `jest.config.mjs` sets it. */
declare const RUNS_ALONE: true | undefined;

export function withRoom(promisedMs: number): number {
  if (typeof RUNS_ALONE === 'undefined')
    throw new Error('A test that bounds time belongs in a folder named alone');
  return promisedMs * ROOM;
}

/** The pause between two looks grows with the wait. Asking three processes every 10 ms would take half a core from them. */
const PAUSE = { minMs: 10, maxMs: 100, shareOfWait: 0.05 };
/** Also enough for the start of a process on a machine with much other load. */
export const PATIENCE_MS = 60_000;

/**
 * Resolves with the first truthy result. Exceptions count as false, unless the last call before the timeout
 * throws.
 */
export async function until<T>(
  what: string,
  ask: () => T | Promise<T>,
  patienceMs = PATIENCE_MS,
): Promise<Exclude<T, false | undefined | null | 0 | ''>> {
  const since = Date.now();
  let last: unknown;
  for (;;) {
    try {
      last = await ask();
      if (last) return last as Exclude<T, false | undefined | null | 0 | ''>;
    } catch (error) {
      last = error;
    }
    const waitedMs = Date.now() - since;
    if (waitedMs > patienceMs) {
      const seen = last instanceof Error ? last.stack : JSON.stringify(last);
      throw new Error(`timeout after ${patienceMs} ms: ${what}; last result: ${seen}`);
    }
    const pauseMs = Math.min(PAUSE.maxMs, PAUSE.minMs + waitedMs * PAUSE.shareOfWait);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}

/** The quantile of the values; 0.5 is the median. */
export function quantile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.ceil(share * sorted.length) - 1)] ?? NaN;
}

export function distribution(values: readonly number[]): string {
  const at = (share: number) => Math.round(quantile(values, share));
  return `n=${values.length} min=${at(0.001)} p50=${at(0.5)} p90=${at(0.9)} p99=${at(0.99)} max=${at(1)} ms`;
}
