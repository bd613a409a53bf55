/**
 * Two nodes that learn of each other need one connection. So one of them dials, and the other one only if no link comes, for example
 * behind a firewall that lets connections through in one direction. It waits longer while other links still open, because a busy
 * machine would otherwise get twice the handshakes.
 */

/** Time without a new link after which the second node dials, in milliseconds. */
const DIAL_TURN_MS = 1_000;
/** The same in the first seconds of a node. Nodes that start together keep their machine busy. */
const STARTING_TURN_MS = 4_000;
const STARTING_MS = 10_000;
/** Longest wait of the second node, in milliseconds. */
export const DIAL_TURN_MAX_MS = 10_000;

/** When the second node dials, if it has waited `since` then, and its last link to any node opened at `linkedAt`. Monotonic times. */
export function secondDialAt(since: number, linkedAt: number, startedAt: number): number {
  const busyMs = Math.max(0, linkedAt - since);
  const turnMs = since - startedAt < STARTING_MS ? STARTING_TURN_MS : DIAL_TURN_MS;
  return since + Math.min(turnMs + 3 * busyMs, DIAL_TURN_MAX_MS);
}
