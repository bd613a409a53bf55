/**
 * The leader restarts and forgets the last changes. Some voters missed them, and those that have them do not respond (K3).
 */
import { crash, partition, restartMissing } from '../faults.js';
import { between, leaderOf, otherProcesses, type Scenario } from '../scenario.js';

export const forgetfulLeader: Scenario = {
  name: 'forgetfulLeader',
  weight: 3,
  *run(world) {
    const leader = leaderOf(world);
    const others = otherProcesses(world, leader);
    const missing = others.splice(0, Math.floor(others.length / 2));
    partition(world, [[leader, ...others], missing]);
    yield between(world, 500, 3_000);
    world.conditions.clear();
    partition(world, [[leader, ...missing], others]);
    crash(world, leader);
    restartMissing(world);
    yield between(world, 2_000, 15_000);
  },
};
