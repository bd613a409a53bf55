/** A minority is cut off while it leads elections, and all other nodes restart without the registers (L21). */
import { crash, partition, restartMissing } from '../faults.js';
import { between, leaderOf, otherProcesses, type Scenario } from '../scenario.js';

export const lostOwners: Scenario = {
  name: 'lostOwners',
  weight: 4,
  *run(world) {
    const leader = leaderOf(world);
    const others = otherProcesses(world, leader);
    const cutOff = world.random() < 0.5 ? leader : (others[0] ?? leader);
    const restarting = [leader, ...others].filter((process) => process !== cutOff);
    partition(world, [[cutOff], restarting]);
    for (const process of restarting) crash(world, process);
    restartMissing(world);
    yield between(world, 3, 6) * world.settings.leadership.leaseMs;
  },
};
