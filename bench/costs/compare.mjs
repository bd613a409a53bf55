// Compares the processor time that systems need for the same work. It includes what the processes use while they wait, so
// the machine must be quiet.
import { setTimeout as pause } from 'node:timers/promises';
import { median, micros, perSecond } from '../figures.mjs';
import { systemMicros } from '../processor-time.mjs';
import { startProfiles } from '../profile.mjs';
import { spreadTextOf } from '../turns.mjs';

/** Rounds in which V8 still compiles the code. */
const WARM_UP_ROUNDS = 10;
/** A window has several rounds, because the median of single ones would leave out the full garbage collections. */
const WINDOW_ROUNDS = 3;
/** Work that a call leaves behind, such as the write to the last replica, counts as well. */
const SETTLE_MS = 15;

/**
 * The systems take turns with `work(system)`, which resolves as `callLoad` does. A system has `nodes`, and may have `servers`.
 * Returns the rounds of each system, with `cpu`: microseconds for each call in all its processes. `prepare(system)` comes before
 * each round, and does not count.
 */
export async function costsOf(
  systems,
  { quick, profile, settleMs = SETTLE_MS, warmUpRounds = WARM_UP_ROUNDS, windows = quick ? 3 : 5, prepare },
  work,
) {
  const results = systems.map(() => []);
  let printProfiles;
  for (let round = -warmUpRounds; round < windows * WINDOW_ROUNDS; round++)
    for (const [index, system] of systems.entries()) {
      if (profile && round === 0) printProfiles ??= await startProfiles(systems.slice(1));
      if (prepare) await prepare(system).then(() => pause(SETTLE_MS));
      const before = systemMicros(system);
      const result = await work(system);
      await pause(settleMs);
      if (round >= 0) results[index].push({ ...result, cpu: (systemMicros(system) - before) / result.count });
    }
  await printProfiles?.();
  return results;
}

const medianOf = (rounds, field) => median(rounds.map((round) => round[field]));

function windowsOf(rounds) {
  const windows = Array.from({ length: rounds.length / WINDOW_ROUNDS }, () => 0);
  for (const [at, { cpu }] of rounds.entries())
    windows[Math.floor(at / WINDOW_ROUNDS)] += cpu / WINDOW_ROUNDS;
  return windows;
}

const CPU = {
  costOf: (rounds) => median(windowsOf(rounds)),
  show: (rounds) => `${micros(CPU.costOf(rounds))}, ${perSecond(medianOf(rounds, 'perSecond'))}`,
};
export const ELAPSED = { ...CPU, costOf: (rounds) => 1 / medianOf(rounds, 'perSecond') };
export const P99 = {
  costOf: (rounds) => medianOf(rounds, 'p99'),
  show: (rounds) => micros(P99.costOf(rounds)),
};

export const ratioTextOf = (ours, theirs) => spreadTextOf(windowsOf(ours), windowsOf(theirs));

/** The cells of a row, from the rounds of the other system and of each build. */
export function cellsOf(title, [theirs, ...builds], { costOf, show } = CPU) {
  const [own, ...beside] = builds.map((rounds) => ({
    figure: show(rounds),
    ratio: costOf(rounds) / costOf(theirs),
  }));
  return { ...own, baseline: `${title}: ${show(theirs)}`, beside };
}
