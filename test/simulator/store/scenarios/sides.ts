/** Repeated partitions with restarts of nodes during them (S2, S4, S7, P3). */
import type { Scenario } from '../../scenario.js';
import { shuffledProcesses, between } from '../../scenario.js';
import { jump, restartMissing } from '../../faults.js';
import { pick } from '../../settings.js';
import type { World } from '../../world.js';
import type { StoreFleet } from '../fleet.js';
import { begin, cutInto, divide, end, restartSide } from './groups.js';

/** Maximum offset of wall clocks, in milliseconds. Two clocks may differ by several minutes. */
const SKEW_MS = 110_000;

/** Two to four sides, with restarts of whole sides. Then some of the sides meet before the others. */
export const sides = (fleet: StoreFleet, weight: number): Scenario => ({
  name: 'sides',
  weight,
  *run(world) {
    const setBack = world.random() < 0.3 ? skew(world) : () => {};
    yield between(world, 500, 2_000);
    const rounds = 1 + Math.floor(world.random() * 3);
    for (let round = 0; round < rounds; round++) {
      const groups = divide(shuffledProcesses(world), 2 + Math.floor(world.random() * 3));
      cutInto(world, groups);
      yield between(world, 500, 8_000);
      if (world.random() < 0.8) yield* restartSide(fleet, pick(groups, world.random), groups);
      yield between(world, 500, 4_000);
      const [first = [], second = [], ...rest] = groups;
      cutInto(world, [[...first, ...second], rest.flat()]);
      if (world.random() < 0.5) yield between(world, 500, 8_000);
    }
    setBack();
  },
});

/** A rolling restart on both sides of a partition. */
export const rollingCut = (fleet: StoreFleet, weight: number): Scenario => ({
  name: 'rollingCut',
  weight,
  *run(world) {
    yield 1_000;
    const groups = divide(shuffledProcesses(world), 2);
    const isCutFirst = world.random() < 0.5;
    if (isCutFirst) cutInto(world, groups);
    yield between(world, 500, 6_000);
    for (const name of groups.flat()) {
      if (world.random() < 0.3) continue;
      yield* end(world, [name], false);
      yield* begin(fleet, [name], isCutFirst || world.random() < 0.3 ? groups : []);
      yield between(world, 0, 1_500);
    }
  },
});

/** Some nodes are down while others restart. They return one by one. */
export const lateStarters = (fleet: StoreFleet, weight: number): Scenario => ({
  name: 'lateStarters',
  weight,
  *run(world) {
    yield 1_500;
    const [down = [], others = []] = divide(shuffledProcesses(world), 2);
    yield* end(world, down, world.random() < 0.7);
    yield between(world, 500, 6_000);
    const again = others.filter(() => world.random() < 0.5);
    yield* end(world, again, world.random() < 0.7);
    yield between(world, 0, 1_000);
    for (const name of [...again, ...down]) {
      yield* begin(fleet, [name], []);
      yield between(world, 0, 3_000);
    }
    restartMissing(world);
  },
});

/** Many restarts in a short time, which create many replicas. */
export const manyRestarts = (fleet: StoreFleet, weight: number): Scenario => ({
  name: 'manyRestarts',
  weight,
  *run(world) {
    for (let round = 0; round < 30; round++) {
      const [victim] = shuffledProcesses(world);
      if (victim === undefined) return;
      yield* end(world, [victim.info.name], true);
      yield between(world, 0, 100);
      yield* begin(fleet, [victim.info.name], []);
    }
  },
});

/** Changes the wall clocks. Returns a function that resets them. */
function skew(world: World): () => void {
  const set = shuffledProcesses(world).map((process) => ({ process, ms: between(world, -SKEW_MS, SKEW_MS) }));
  for (const { process, ms } of set) jump(world, process, ms);
  return () => {
    for (const { process, ms } of set) jump(world, process, -ms);
  };
}
