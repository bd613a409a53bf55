/** What the application has of its process. */
import type { Fact, Launch } from '../story/notes.js';

export const WORLD = Symbol('world');

export interface Surroundings extends Launch {
  /** The true time, whatever the clock of this machine says. */
  readonly now: () => number;
  readonly random: () => number;
  readonly sleep: (ms: number) => Promise<void>;
  readonly note: (fact: Fact) => void;
}

/** Resolves after this time, or when the signal aborts. */
export function sleepUnlessAborted({ sleep }: Surroundings, ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    signal.addEventListener('abort', () => resolve());
    void sleep(ms).then(resolve);
  });
}

export function nameError(error: unknown): string {
  return String(
    error instanceof Error && 'code' in error && error.code !== 'ERR_ASSERTION' ? error.code : error,
  );
}
