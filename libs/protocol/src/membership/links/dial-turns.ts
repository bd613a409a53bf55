/**
 * Two nodes that learn of each other need one connection. So one of them dials, and the other one only if no link comes, for example
 * behind a firewall that lets connections through in one direction. It waits longer while other links still open, because a busy
 * machine would otherwise get twice the handshakes.
 */

/** Time without a new link after which the second node dials, in milliseconds. */
const DIAL_TURN_MS = 1_000;
/** Longest wait of the second node, in milliseconds. */
export const DIAL_TURN_MAX_MS = 10_000;

/** When the second node dials, if it has waited `since` then, and its last link to any node opened at `linkedAt`. Monotonic times. */
export function secondDialAt(since: number, linkedAt: number): number {
  const busyMs = Math.max(0, linkedAt - since);
  return since + Math.min(DIAL_TURN_MS + 3 * busyMs, DIAL_TURN_MAX_MS);
}
