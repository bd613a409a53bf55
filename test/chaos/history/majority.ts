/** Registers survive the loss of a minority (K3). */
import type { History } from './history.js';

/** Time after which a new process has certainly copied the state, in milliseconds. */
const COPIED_MS = 5_000;

/** Whether at some time too few processes had run long enough to have the state. */
export function hasLostMajority(history: History): boolean {
  const { hosts, disk } = history.profile;
  if (disk !== undefined) return false;
  const lives = history.of('began').map(({ node, t }) => {
    const end = history.of('ended').find((ended) => ended.node === node);
    return { from: t, to: end?.t0 ?? Infinity };
  });
  // Each history ends by killing all processes.
  const ends = history
    .of('ended')
    .map(({ t0 }) => t0)
    .filter((t) => lives.some(({ from }) => from >= t));
  return ends.some((t) => {
    const holders = lives.filter(({ from, to }) => from + COPIED_MS <= t && to > t).length;
    return holders < hosts - history.quorum + 1;
  });
}
