/**
 * Where a node keeps a run that may have crashed its earlier nodes (C15). All jobs and handlers share it, so a further crash
 * counts against only one such run.
 */
import type { Cancel, Runtime } from '../../../ports/runtime.js';

/** A claim that cannot be written leaves at once, so the next one waits for this many milliseconds. */
const REST_MS = 50;

export class Quarantine {
  /** The runs in quarantine. A run that has waited too long joins the others, unless one of them is on its last attempt (`isAtStake`). */
  private readonly holders = new Map<string, { readonly until: number; readonly isAtStake: boolean }>();
  private waking: Cancel | undefined;

  constructor(
    private readonly runtime: Pick<Runtime, 'mono' | 'background'>,
    private readonly freed: () => void,
  ) {}

  /**
   * Whether this record is in quarantine now. It is alone for at most `ms`, because its run may hang. `patienceMs` is what is left of its
   * wait, and infinite for a run that must be alone.
   */
  enter(key: string, ms: number, patienceMs: number): boolean {
    const now = this.runtime.mono();
    for (const { until, isAtStake } of this.holders.values())
      if (until > now && (isAtStake || patienceMs > 0)) return false;
    this.holders.set(key, { until: now + ms, isAtStake: patienceMs === Infinity });
    return true;
  }

  leave(key: string): void {
    if (!this.holders.delete(key)) return;
    this.waking?.();
    this.waking = this.runtime.background(REST_MS, this.freed);
  }
}
