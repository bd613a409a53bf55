/** A minority is cut off while it leads elections, and all other nodes restart without the registers (L21). */
import { crash, partition, restartMissing } from '../faults.js';
import { between, leaderOf, otherProcesses, shuffledProcesses, type Scenario } from '../scenario.js';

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

/**
 * The only node with the old registers returns, and the owners of the new ones are cut off at that moment. No candidate on the side of
 * the merge can tell from its own past that a register has gone back (L1, L21).
 */
export const returningOwner: Scenario = {
  name: 'returningOwner',
  weight: 0,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    const [returning = leaderOf(world), ...restarting] = shuffledProcesses(world);
    partition(world, [[returning], restarting]);
    for (const process of restarting) crash(world, process);
    restartMissing(world);
    yield between(world, 12, 20) * leaseMs;
    const leader = leaderOf(world);
    const [owner] = otherProcesses(world, leader, returning);
    if (owner === undefined) return;
    world.conditions.clear();
    yield between(world, 0, leaseMs);
    partition(world, [[owner], otherProcesses(world, owner)]);
    yield between(world, 3, 6) * leaseMs;
  },
};
