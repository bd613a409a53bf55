/** No limit is as far from its first delay, and a higher power could overflow. */
const DOUBLINGS_MAX = 32;

/** The delay that begins at `firstMs`, has doubled so many times, and grows up to `maxMs`. The caller counts, and adds its own jitter. */
export function growingDelay(firstMs: number, doublings: number, maxMs: number): number {
  return Math.min(firstMs * 2 ** Math.min(doublings, DOUBLINGS_MAX), maxMs);
}
