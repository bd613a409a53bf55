/**
 * The voters that know the last token restart, except one that is cut off. The next leader gets a lower token, or the same one. Then
 * the last voter returns, with the last state (K1, K3).
 */
import { crash, partition, restartMissing } from '../faults.js';
import { between, leaderOf, otherProcesses, type Scenario } from '../scenario.js';

/** How far the clocks of the restarted nodes are set back, in milliseconds. Otherwise they would provide a higher token. */
const BACK_MS = 120_000;

export const forgottenToken: Scenario = {
  name: 'forgottenToken',
  weight: 0,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    const leader = leaderOf(world);
    const others = otherProcesses(world, leader);
    const minority = [leader, ...others.splice(0, Math.ceil(world.running.size / 2) - 2)];
    partition(world, [minority, others]);
    yield between(world, 3 * leaseMs, 5 * leaseMs);
    const [last, ...restarting] = others;
    if (last === undefined) return;
    world.conditions.clear();
    partition(world, [[...minority, ...restarting], [last]]);
    for (const process of restarting) {
      process.host.wallOffset -= BACK_MS;
      crash(world, process);
    }
    restartMissing(world);
    yield between(world, 3 * leaseMs, 5 * leaseMs);
  },
};
