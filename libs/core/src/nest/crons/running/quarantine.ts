/**
 * The one place of a node for a run that may have crashed its earlier nodes (C15). All jobs and handlers share it, so a further crash
 * counts against only one such run.
 */
import type { Cancel, Runtime } from '../../../ports/runtime.js';

/** A claim that cannot be written frees the place at once, so the next one waits for this many milliseconds. */
const REST_MS = 50;

export class Quarantine {
  private holder: { readonly key: string; readonly until: number } | undefined;
  private waking: Cancel | undefined;

  constructor(
    private readonly runtime: Pick<Runtime, 'mono' | 'background'>,
    private readonly freed: () => void,
  ) {}

  /** Whether this record has the place now. It keeps it for at most so many milliseconds, because its run may hang. */
  takePlace(key: string, ms: number): boolean {
    const now = this.runtime.mono();
    if (this.holder !== undefined && this.holder.until > now) return false;
    this.holder = { key, until: now + ms };
    return true;
  }

  leavePlace(key: string): void {
    if (this.holder?.key !== key) return;
    this.holder = undefined;
    this.waking?.();
    this.waking = this.runtime.background(REST_MS, this.freed);
  }
}
