/** Reads the changes in another system after a revision, and then waits for more. For systems without a stream of changes. */
import { untilAborted } from '../../support/abort.js';
import { monotonicMs } from '../../support/clock.js';
import { BACKGROUND_RUNTIME, pause } from '../../support/runtime.js';
import type { StoreEngineChange } from '../../backend/store-engine.js';

/** Changes after a revision. */
export interface ChangePage {
  /** In their order. */
  readonly changes: readonly StoreEngineChange[];
  /** Revision of the last change on this page. */
  readonly last: number;
  /** Revision of the last change of the store. */
  readonly latest: number;
}

/** Maximum number of notifications that wait for the read of earlier changes. */
const EARLY_MAX = 1_024;
/** Notifications count as unreliable for this time after a change came without one, in milliseconds. */
const DOUBT_MS = 60_000;
/** A comparison puts off the poll by so many of its intervals, so that the next one comes first. */
const COMPARED_POLLS = 1.1;

/** Implements `StoreEngine.follow` by reading pages of changes, unless notifications have brought them. */
export class ChangeFollower {
  private waiting = new AbortController();
  private isWaiting = false;
  /** The last page did not reach the latest change. */
  private isBehind = false;
  private pollAt = 0;
  private changedAt = -Infinity;
  private unannouncedAt = -Infinity;
  /** Changes that came before earlier ones, by the revision that they follow. */
  private readonly early = new Map<number, Omit<ChangePage, 'last'>>();

  constructor(
    /** All changes up to this revision were reported. */
    private after: number,
    private readonly changed: (change: StoreEngineChange, isBehind?: boolean) => void,
    /** Interval at which changes are read without a notification, in milliseconds. Notifications can be lost. */
    private readonly pollMs: () => number,
  ) {}

  /** Time since the last change, in milliseconds. */
  get quietMs(): number {
    return monotonicMs() - this.changedAt;
  }

  /** True if a change has recently come without a notification. */
  get hasMissedNotifications(): boolean {
    return monotonicMs() - this.unannouncedAt < DOUBT_MS;
  }

  /** Resolves when the signal aborts, or with `incomplete` if there is no page. */
  async follow(
    read: (after: number) => Promise<ChangePage | undefined>,
    signal: AbortSignal,
  ): Promise<'incomplete' | void> {
    signal.addEventListener('abort', () => this.wake(), { once: true });
    let hasPolled = false;
    while (!signal.aborted) {
      this.waiting = new AbortController();
      this.early.clear();
      const page = await untilAborted(read(this.after), signal);
      if (signal.aborted) return;
      if (page === undefined) return 'incomplete';
      const isAnnounced = this.early.size > 0 || this.waiting.signal.aborted;
      if (hasPolled && !isAnnounced && page.changes.length > 0) this.unannouncedAt = monotonicMs();
      hasPolled = false;
      this.report(page.changes, page.last, page.last < page.latest);
      if (this.isBehind || !this.reportEarly()) continue;
      hasPolled = await this.awaitCause();
    }
  }

  /** Another request has read the latest revision, which replaces a poll if nothing has changed. Undefined stands for another era. */
  compare(latest: number | undefined): void {
    if (!this.isWaiting || this.waiting.signal.aborted) return;
    this.pollAt = latest === this.after ? monotonicMs() + COMPARED_POLLS * this.pollMs() : 0;
    if (this.pollAt === 0) this.wake();
  }

  /** Notifications have only now begun to work, so the changes that came without one prove nothing. */
  trustNotifications(): void {
    this.unannouncedAt = -Infinity;
  }

  /** There may be changes. */
  wake(): void {
    this.waiting.abort();
  }

  /** The system has this revision. Reads the changes up to it, unless they were reported. */
  reach(revision: number): void {
    if (revision > this.after) this.wake();
  }

  /** Reports changes without reading them, if there was no other since `previous`. */
  written(changes: readonly StoreEngineChange[], previous: number, latest: number): void {
    if (latest <= this.after) return;
    if (this.early.size >= EARLY_MAX) return this.wake();
    this.early.set(previous, { changes, latest });
    if (this.isWaiting && !this.reportEarly()) this.wake();
  }

  /** Resolves with true if the cause of the next read is a poll. */
  private async awaitCause(): Promise<boolean> {
    const { signal } = this.waiting;
    this.isWaiting = true;
    this.pollAt = monotonicMs() + this.pollMs();
    for (let awaited = 0; awaited < this.pollAt && !signal.aborted;) {
      awaited = this.pollAt;
      await pause(awaited - monotonicMs(), signal, BACKGROUND_RUNTIME);
    }
    this.isWaiting = false;
    return this.pollAt === 0 || !signal.aborted;
  }

  /** Returns false if a gap remains. */
  private reportEarly(): boolean {
    for (let next = this.early.get(this.after); next; next = this.early.get(this.after)) {
      this.early.delete(this.after);
      this.report(next.changes, next.latest, false);
    }
    for (const [previous, { latest }] of this.early) if (latest <= this.after) this.early.delete(previous);
    return this.early.size === 0;
  }

  private report(changes: readonly StoreEngineChange[], last: number, isBehind: boolean): void {
    for (const change of changes) this.changed(change, isBehind);
    // A refused write may have used up the last revision, and a caller of `head` waits for it.
    if (!isBehind && (changes.at(-1)?.revision ?? this.after) < last)
      this.changed({ key: '', bytes: null, revision: last }, false);
    if (changes.length > 0) this.changedAt = monotonicMs();
    this.after = last;
    this.isBehind = isBehind;
  }
}
