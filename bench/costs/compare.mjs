// Compares the processor time that systems need for the same work. It includes what the processes use while they wait, so
// the machine must be quiet.
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { median, micros, perSecond } from '../figures.mjs';

/** Rounds in which V8 still compiles the code. */
const WARM_UP_ROUNDS = 10;
/** Work that a call leaves behind, such as the write to the last replica, counts as well. */
const SETTLE_MS = 15;

/**
 * The systems take turns with `work(system)`, which resolves as `callLoad` does. A system has `nodes`, and may have `servers`.
 * Returns the rounds of each system, with `cpu`: microseconds for each call in all its processes.
 */
export async function costsOf(systems, { quick }, work) {
  const results = systems.map(() => []);
  for (let round = -WARM_UP_ROUNDS; round < (quick ? 8 : 16); round++)
    for (const [index, system] of systems.entries()) {
      const before = cpuMicros(system);
      const result = await work(system);
      await pause(SETTLE_MS);
      if (round >= 0) results[index].push({ ...result, cpu: (cpuMicros(system) - before) / result.count });
    }
  return results;
}

const medianOf = (rounds, field) => median(rounds.map((round) => round[field]));

const CPU = {
  // The median would leave out the rounds with a full garbage collection.
  costOf: (rounds) => rounds.reduce((sum, { cpu }) => sum + cpu, 0) / rounds.length,
  show: (rounds) => `${micros(CPU.costOf(rounds))}, ${perSecond(medianOf(rounds, 'perSecond'))}`,
};
export const P99 = {
  costOf: (rounds) => medianOf(rounds, 'p99'),
  show: (rounds) => micros(P99.costOf(rounds)),
};

/** The cells of a row, from the rounds of the other system and of each build. */
export function cellsOf(title, [theirs, ...builds], { costOf, show } = CPU) {
  const [own, ...beside] = builds.map((rounds) => ({
    figure: show(rounds),
    ratio: costOf(rounds) / costOf(theirs),
  }));
  return { ...own, baseline: `${title}: ${show(theirs)}`, beside };
}

function cpuMicros({ nodes, servers = [] }) {
  let nanos = 0;
  for (const { pid } of [...nodes.map(({ child }) => child), ...servers])
    for (const thread of readdirSync(`/proc/${pid}/task`))
      nanos += Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10);
  return nanos / 1_000;
}
