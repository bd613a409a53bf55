/**
 * Time ranges in which a `keep` choice may have dropped writes (P4): from the first partition before the
 * choice until all nodes were together again.
 */
import type { History } from './history.js';
import type { Choice, Operation } from './records.js';

export interface KeepWindow {
  readonly from: number;
  readonly to: number;
  readonly choices: readonly Choice[];
}

/** True if the choice was or may have been carried out. */
export function mayCount({ status, isUncertain }: Choice): boolean {
  if (status === 503) return isUncertain === true;
  return status === 200 || status === 202 || status === 0;
}

export function keepWindows(history: History): readonly KeepWindow[] {
  const windows: KeepWindow[] = [];
  let since = -Infinity;
  for (const { equalAt, healedAt } of history.of('settled')) {
    const to = equalAt ?? Infinity;
    const choices = history.of('choice').filter(({ t0 }) => t0 > since && t0 <= Math.max(to, healedAt));
    if (choices.some((choice) => choice.choose === 'keep' && mayCount(choice))) {
      // A node that does not run is a side of its own, too.
      const apart = [...history.of('links').filter(({ cut }) => cut.length > 0), ...history.of('halt')];
      const began = apart.map(({ t0 }) => t0).filter((t0) => t0 > since && t0 < to);
      windows.push({ from: began.length === 0 ? since : Math.min(...began), to, choices });
    }
    since = to;
  }
  return windows;
}

export function isWithin(windows: readonly KeepWindow[], t: number): boolean {
  return windows.some(({ from, to }) => t >= from && t <= to);
}

/**
 * A `local` write is guaranteed only on its node until the cluster has settled. It may be lost if a `keep`
 * chose a side on which every process started after the write.
 */
export function predatesKeptSide(history: History, { ack, t0 }: Operation): boolean {
  if (ack !== 'local') return false;
  const settledAt = history.of('settled').find(({ healedAt }) => healedAt > t0)?.equalAt ?? Infinity;
  return history.of('choice').some((choice) => {
    if (choice.choose !== 'keep' || !mayCount(choice) || choice.t0 > settledAt) return false;
    const started = history.of('began').filter(({ t }) => t > t0 && t < choice.t0);
    const kept = choice.sides.find((side) => side.some((name) => name === choice.side));
    return kept?.every((name) => started.some((node) => node.name === name)) === true;
  });
}
