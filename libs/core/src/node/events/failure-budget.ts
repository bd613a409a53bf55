/**
 * Ends loops of errors. A listener of errors may send a message or write an entry whose handler fails in turn, also on another node,
 * where nothing shows the cause. Such a loop uses up the budget of that handler, and then has no event to go on with.
 */

/** A handler may have so many events at once, and gains one in each interval, in milliseconds. */
export const BURST = 1_000;
const INTERVAL_MS = 1_000;
/** Names may contain keys and topics of the application. */
const HANDLERS_MAX = 1_000;

export class FailureBudget {
  /** By handler: when its budget is whole again, and whether it has run out since it last was. */
  private readonly handlers = new Map<string, { wholeAt: number; hasRunOut: boolean }>();

  constructor(private readonly ranOut: (handler: string) => void) {}

  /** Whether this failure gets an event. `now` is monotonic. */
  admitFailure(handler: string, now: number): boolean {
    let budget = this.handlers.get(handler);
    if (budget === undefined || budget.wholeAt <= now) {
      if (this.handlers.size >= HANDLERS_MAX) this.handlers.clear();
      this.handlers.set(handler, (budget = { wholeAt: now, hasRunOut: false }));
    }
    if (Math.round(budget.wholeAt - now) <= (BURST - 1) * INTERVAL_MS) {
      budget.wholeAt += INTERVAL_MS;
      return true;
    }
    if (!budget.hasRunOut) this.ranOut(handler);
    budget.hasRunOut = true;
    return false;
  }
}
