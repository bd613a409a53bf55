/**
 * A resettable timer for the next deadline.
 *
 * T3: a late timer means that this thread was paused. Messages that arrived during the pause are still in the
 * sockets and must be read before peers are judged. So a late timer waits for one poll phase of the event
 * loop before it fires.
 */
import { NODE_RUNTIME, type Cancel, type Runtime } from './runtime.js';

/** More delay than this counts as a pause, in milliseconds. */
const LATE_MS = 50;
/** Longest delay, in milliseconds. A wrong deadline cannot stop a state machine for longer. */
const WAIT_MAX_MS = 5_000;
/** `move` keeps a timer that is early by less than this, in milliseconds. */
const EARLY_MS = 20;

/** A resettable timer for the next deadline. */
export class DeadlineTimer {
  private timer: Cancel | undefined;
  private deferred: Cancel | undefined;
  private due = Infinity;

  constructor(
    private readonly fire: () => void,
    private readonly runtime: Runtime = NODE_RUNTIME,
  ) {}

  /** Fires at `deadline` of the monotonic clock, or earlier. The callback must check the clock. */
  set(deadline: number): void {
    if (this.deferred !== undefined || this.due <= deadline) return;
    this.timer?.();
    const now = this.runtime.mono();
    // Keep the exact deadline, so setting it again is a no-op.
    this.due = Math.min(Math.max(deadline, now), now + WAIT_MAX_MS);
    this.timer = this.runtime.after(Math.ceil(this.due - now), this.expired);
  }

  /** Like `set`, but also postpones the timer. This saves a wake-up, and is too slow for deadlines that change with each write. */
  move(deadline: number): void {
    if (this.timer !== undefined && deadline > this.due + EARLY_MS) this.clear();
    this.set(deadline);
  }

  /** Cancels it. */
  clear(): void {
    this.timer?.();
    this.deferred?.();
    this.timer = undefined;
    this.deferred = undefined;
    this.due = Infinity;
  }

  private readonly expired = (): void => {
    const late = this.runtime.mono() - this.due > LATE_MS;
    this.clear();
    if (!late) return this.fire();
    this.deferred = this.runtime.soon(() => {
      this.deferred = undefined;
      this.fire();
    });
  };
}
