/**
 * Slows down an address that sends wrong tokens. Its calls with the right token wait as well: otherwise a client would know the result of
 * a guess without waiting for it.
 */

/** Time that each wrong token costs, in milliseconds. */
const GUESS_MS = 100;
/** Number of wrong tokens that cost nothing. */
const FREE = 10;
/** Calls that would wait longer than this are refused, in milliseconds. */
export const WAIT_MS_MAX = 5_000;
/** Time without a wrong token after which an address is forgotten, in milliseconds. */
const FORGET_MS = 60_000;
/** Further addresses share one record, so many addresses do not escape the limit. */
const ADDRESSES_MAX = 1_024;

export class GuessLimit {
  /** In the order of their last wrong token. `until`: monotonic time of the next answer. */
  private readonly records = new Map<string, { readonly count: number; readonly until: number }>();

  /** Returns how long the answer to this call must wait, in milliseconds. It does not depend on `isWrong`. */
  waitMs(from: string, isWrong: boolean, now: number): number {
    const { records } = this;
    for (const [address, { until }] of records) {
      if (until + FORGET_MS > now) break;
      records.delete(address);
    }
    const address = records.has(from) || records.size < ADDRESSES_MAX ? from : '';
    const { count, until } = records.get(address) ?? { count: 0, until: now };
    const waitMs = Math.max(0, until - now);
    if (isWrong && waitMs <= WAIT_MS_MAX) {
      records.delete(address);
      records.set(address, { count: count + 1, until: now + waitMs + (count < FREE ? 0 : GUESS_MS) });
    }
    return waitMs;
  }
}
