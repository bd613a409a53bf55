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
  private readonly records = new Map<
    string,
    { readonly count: number; readonly until: number; readonly last: string }
  >();

  /** Returns how long the answer to this call must wait, in milliseconds. `wrong`: its token, unless that is the right one. */
  waitMs(from: string, wrong: string | undefined, now: number): number {
    const { records } = this;
    for (const [address, { until }] of records) {
      if (until + FORGET_MS > now) break;
      records.delete(address);
    }
    const address = records.has(from) || records.size < ADDRESSES_MAX ? from : '';
    const { count, until, last } = records.get(address) ?? { count: 0, until: now, last: undefined };
    const waitMs = Math.max(0, until - now);
    if (wrong === undefined || waitMs > WAIT_MS_MAX) return waitMs;
    const costMs = count < FREE ? 0 : GUESS_MS;
    // A client that repeats an outdated token guesses nothing. It waits, but does not delay others behind the same proxy.
    const isRepeated = wrong === last;
    records.delete(address);
    records.set(address, { count: count + 1, until: now + waitMs + (isRepeated ? 0 : costMs), last: wrong });
    return isRepeated ? waitMs + costMs : waitMs;
  }
}
