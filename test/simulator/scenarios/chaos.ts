/** Random faults at random times. */
import type { Scenario } from '../scenario.js';
import { shuffledProcesses, between } from '../scenario.js';
import {
  block,
  changeNetwork,
  crash,
  cutWay,
  leave,
  loseHost,
  partition,
  pause,
  restartMissing,
  stepDown,
  suspend,
} from '../faults.js';
import type { World } from '../world.js';

export const randomFaults: Scenario = {
  name: 'randomFaults',
  weight: 3,
  *run(world) {
    const strikes = 5 + Math.floor(world.random() * 20);
    for (let strike = 0; strike < strikes; strike++) {
      hit(world);
      yield between(world, 0, 3_000);
      if (world.random() < 0.3) restartMissing(world);
    }
  },
};

function hit(world: World): void {
  const [first, second] = shuffledProcesses(world);
  if (!first || !second) return restartMissing(world);
  const order = shuffledProcesses(world);
  const half = 1 + Math.floor(world.random() * (order.length - 1));
  const hits: (() => void)[] = [
    () => crash(world, first),
    () => loseHost(world, first),
    () => leave(world, first),
    () => pause(world, first, between(world, 10, 6_000)),
    () => suspend(world, first, between(world, 10, 6_000)),
    () => block(world, first, between(world, 100, 8_000)),
    () => stepDown(world, world.leader() ?? first),
    () => pause(world, world.leader() ?? first, between(world, 10, 6_000)),
    () => partition(world, [order.slice(0, half), order.slice(half)]),
    () => cutWay(world, first, second),
    () => world.conditions.clear(),
    () => changeNetwork(world, { loss: between(world, 0, 0.4), duplication: between(world, 0, 0.4) }),
    () =>
      changeNetwork(world, {
        tail: between(world, 0, 0.3),
        tailMs: between(world, 10, 4_000),
        reordering: 0.3,
      }),
    () => changeNetwork(world, world.settings.network),
  ];
  hits[Math.floor(world.random() * hits.length)]?.();
}
