/** The leader gets calls at once, and its answers arrive after another node has taken over (K1, X5). */
import { slow } from '../faults.js';
import { between, leaderOf, otherProcesses, type Scenario } from '../scenario.js';

export const lateAnswers: Scenario = {
  name: 'lateAnswers',
  weight: 0,
  *run(world) {
    const { leaseMs } = world.settings.leadership;
    const leader = leaderOf(world);
    const delayMs = between(world, 1.1 * leaseMs, 1.6 * leaseMs);
    for (const other of otherProcesses(world, leader)) slow(world, leader, other, delayMs);
    yield between(world, 2 * leaseMs, 4 * leaseMs);
  },
};
