/**
 * Which work waits for the end of which election (L20). A close waits for the owner's work, so owners that close each other's elections
 * would wait in a ring. Each node hears of each close, and so finds the rings of its own calls.
 */
import type { Runtime } from '../support/runtime.js';

/** The work of the openings `callers` waits for the end of the opening `id`. */
export interface CloseWait {
  readonly id: string;
  readonly callers: readonly string[];
}

export class CloseWaits {
  /** The openings for which the work of each caller waits, and the monotonic time at which that is over at the latest. */
  private readonly known = new Map<string, { readonly ids: Set<string>; readonly until: number }>();
  /** The waits of this node, each with the function that ends it. */
  private readonly own = new Map<CloseWait, () => void>();

  constructor(
    private readonly longestMs: number,
    private readonly runtime: Runtime,
  ) {}

  noteWait(wait: CloseWait): void {
    const now = this.runtime.mono();
    for (const [each, { until }] of this.known) if (now >= until) this.known.delete(each);
    if (wait.callers.length === 0) return;
    for (const caller of wait.callers) {
      const ids = this.known.get(caller)?.ids ?? new Set<string>();
      this.known.set(caller, { ids: ids.add(wait.id), until: now + this.longestMs });
    }
    for (const [each, end] of this.own) if (this.isRing(each)) end();
  }

  /** Settles like the result of `ask`, or resolves as soon as the awaited work waits for the caller. */
  async awaitUnlessRing(wait: CloseWait, ask: () => Promise<void>): Promise<void> {
    const ring = Promise.withResolvers<void>();
    this.own.set(wait, ring.resolve);
    this.noteWait(wait);
    await Promise.race([ask(), ring.promise]).finally(() => this.own.delete(wait));
  }

  private isRing({ id, callers }: CloseWait): boolean {
    const awaited = new Set([id]);
    for (const opening of awaited) for (const next of this.known.get(opening)?.ids ?? []) awaited.add(next);
    return callers.some((caller) => awaited.has(caller));
  }
}
