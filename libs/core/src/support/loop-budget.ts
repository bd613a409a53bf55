/**
 * Makes loops of awaited calls return to the event loop. A call that this node can answer or refuse by itself settles in a
 * microtask. A loop over such calls would stop all timers and sockets, so what it waits for could never happen.
 */
import type { Runtime } from './runtime.js';

/** Number of calls, and milliseconds, after which results wait for the next turn of the event loop. */
const CALLS_MAX = 256;
const TURN_MS = 5;
/** After this number of calls, only one in so many reads the clock. It costs as much as a read of the store. */
const TIMED_CALLS = 16;

export class LoopBudget {
  private calls = 0;
  private since = 0;
  /** Set when the budget is used up. All further results wait for it, so they keep their order. */
  private nextTurn: Promise<void> | undefined;
  private release: (() => void) | undefined;

  constructor(private readonly runtime: Runtime) {}

  /** Settles like `result`; in the next turn at the earliest if this one has lasted too long. */
  spend<Result>(result: Promise<Result>): Promise<Result> {
    if (this.nextTurn === undefined && this.isLeft()) return result;
    const nextTurn = (this.nextTurn ??= new Promise((resolve) => (this.release = resolve)));
    // The caller gets the rejection, so it is not unhandled meanwhile.
    result.catch(() => undefined);
    return nextTurn.then(() => result);
  }

  /** Makes the call now, and spends its result. */
  run<Result>(call: () => Promise<Result>): Promise<Result> {
    return this.spend(call());
  }

  private isLeft(): boolean {
    const calls = this.calls++;
    if (calls === 0) {
      this.since = this.runtime.mono();
      this.runtime.soon(this.renew);
      return true;
    }
    if (calls > TIMED_CALLS && calls % TIMED_CALLS !== 0) return true;
    return calls < CALLS_MAX && this.runtime.mono() - this.since < TURN_MS;
  }

  private readonly renew = (): void => {
    this.release?.();
    this.calls = 0;
    this.nextTurn = undefined;
    this.release = undefined;
  };
}
