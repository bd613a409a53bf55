/** Reads the changes in another system after a revision, and then waits for more. For systems without a stream of changes. */
import { untilAborted } from '../../../ports/abort.js';
import { BACKGROUND_RUNTIME, pause } from '../../../ports/runtime.js';
import type { StoreEngineChange } from '../../../ports/store-engine.js';

/** Changes after a revision. */
export interface ChangePage {
  /** In their order. */
  readonly changes: readonly StoreEngineChange[];
  /** Revision of the last change on this page. */
  readonly last: number;
  /** Revision of the last change of the store. */
  readonly latest: number;
}

/** Implements `StoreEngine.follow` by reading pages of changes. */
export class ChangeFollower {
  private waiting = new AbortController();
  private isWaiting = false;

  constructor(
    /** All changes up to this revision were reported. */
    private after: number,
    private readonly changed: (change: StoreEngineChange) => void,
    /** Interval at which changes are read without a notification, in milliseconds. Notifications can be lost. */
    private readonly pollMs: () => number,
  ) {}

  /** Resolves when the signal aborts, or with `incomplete` if there is no page. */
  async follow(
    read: (after: number) => Promise<ChangePage | undefined>,
    signal: AbortSignal,
  ): Promise<'incomplete' | void> {
    signal.addEventListener('abort', () => this.wake(), { once: true });
    while (!signal.aborted) {
      this.waiting = new AbortController();
      const page = await untilAborted(read(this.after), signal);
      if (signal.aborted) return;
      if (page === undefined) return 'incomplete';
      for (const change of page.changes) this.changed(change);
      this.after = page.last;
      if (page.last < page.latest) continue;
      this.isWaiting = true;
      await pause(this.pollMs(), this.waiting.signal, BACKGROUND_RUNTIME);
      this.isWaiting = false;
    }
  }

  /** There may be changes. */
  wake(): void {
    this.waiting.abort();
  }

  /** Reports changes of this node without reading them, if there was no other since `previous`. */
  written(changes: readonly StoreEngineChange[], previous: number, latest: number): void {
    if (!this.isWaiting || this.waiting.signal.aborted || previous !== this.after) return this.wake();
    for (const change of changes) this.changed(change);
    this.after = latest;
  }
}
