/** The leader is cut off with changes that no quorum has. Half of the voters recover with restarted nodes, and then it returns (K1, V8). */
import { crash, partition, restartMissing } from '../faults.js';
import { leaderOf, otherProcesses, type Scenario } from '../scenario.js';

export const halfRecovers: Scenario = {
  name: 'halfRecovers',
  weight: 0,
  *run(world) {
    const leader = leaderOf(world);
    const others = otherProcesses(world, leader);
    partition(world, [[leader], others]);
    for (const process of others.slice(Math.ceil(world.settings.nodes / 2))) crash(world, process);
    yield 100;
    restartMissing(world);
    yield 10_000 + 4 * world.settings.leadership.leaseMs;
  },
};
