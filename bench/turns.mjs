// Compares systems on a machine whose speed changes: they take turns, and ratios are computed for each round.
import { k, median } from './figures.mjs';

const WARM_UP_MS = 2_000;

/** Returns the results of `measure(system, ms)` for each system and round. A first round only compiles the code. */
export async function inTurns(systems, quick, measure) {
  const [rounds, ms] = quick ? [3, 500] : [7, 700];
  for (const system of systems) await measure(system, WARM_UP_MS);
  const results = systems.map(() => []);
  for (let round = 0; round < rounds; round++)
    for (const [index, system] of systems.entries()) results[index].push(await measure(system, ms));
  return results;
}

/** Median, lowest and highest ratio of the figures of the same round. */
export function ratioOf(figures, others) {
  const ratios = figures.map((figure, round) => figure / others[round]);
  return { ratio: median(ratios), spread: [Math.min(...ratios), Math.max(...ratios)] };
}

/** The lowest and the highest ratio, so that the reader sees how much of a difference is noise. */
export function spreadTextOf(figures, others) {
  return [...new Set(ratioOf(figures, others).spread.map((ratio) => ratio.toFixed(1)))].join(' to ');
}

/** A load with one call in flight measures the latency, and other loads the throughput. */
export function unitOf(lanes) {
  return lanes === 1
    ? { figureOf: ({ p50 }) => p50, show: (figure) => `${Math.round(figure)} µs` }
    : { figureOf: ({ perSecond }) => perSecond, show: (figure) => `${k(figure)}/s` };
}
