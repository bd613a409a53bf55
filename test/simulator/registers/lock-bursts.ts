/**
 * A follower makes one lock call after the other, so the leader holds their changes back from the other followers (K9). Those ask for
 * the same lock meanwhile. In the middle of some bursts, a node fails or hands over (X1, X2, X5).
 */
import { block, breakLinks, crash, leave, partition, stepDown } from '../faults.js';
import type { Process } from '../process.js';
import { between, leaderOf, otherProcesses, type Scenario } from '../scenario.js';
import { pick } from '../settings.js';
import type { World } from '../world.js';
import type { RegisterFleet } from './register-fleet.js';

const BURSTS = 8;
const BURST_MS = 100;

export function lockBursts(fleet: RegisterFleet): Scenario {
  return {
    name: 'lockBursts',
    weight: 0,
    *run(world) {
      const leader = leaderOf(world);
      for (let left = BURSTS; left > 0; left--) {
        const [caller, ...others] = otherProcesses(world, leader);
        if (caller === undefined) return;
        fleet.takeLocksInBurst(caller, BURST_MS);
        yield between(world, 10, BURST_MS / 2);
        fleet.takeLocksInBurst(pick([leader, ...others], world.random) ?? leader, between(world, 0, 5));
        yield between(world, 0, BURST_MS / 2);
        if (left === 1) disturb(world, leader, caller, others);
        else yield BURST_MS;
      }
      yield between(world, 1, 3) * world.settings.leadership.leaseMs;
    },
  };
}

function disturb(world: World, leader: Process, caller: Process, others: readonly Process[]): void {
  const faults = [
    () => crash(world, leader),
    () => crash(world, caller),
    () => stepDown(world, leader),
    () => leave(world, leader),
    () => block(world, leader, between(world, 10, 2 * world.settings.leadership.leaseMs)),
    () => breakLinks(world, leader, others),
    () => partition(world, [[leader], [caller, ...others]]),
    () => partition(world, [[leader, caller], others]),
  ];
  pick(faults, world.random)?.();
}
