import type { Checker } from '../checker.js';
import { crash, restart } from '../faults.js';
import { between, shuffledProcesses, type Scenario } from '../scenario.js';

/** A process restarts while the refusals of its kernel are on their way to some nodes. They hear of it from another node first (M4). */
export const lateRefusals: Scenario = {
  name: 'lateRefusals',
  weight: 0,
  *run(world) {
    const [victim, , ...far] = shuffledProcesses(world);
    if (!victim) return;
    const delayMs = between(world, 5, 100);
    for (const { host } of far)
      world.conditions.setExtraDelay(victim.host.index, host.index, delayMs + between(world, 0, 3));
    crash(world, victim);
    yield between(world, 0, 2 * delayMs);
    restart(world, victim);
    // The checker of M4 excuses any added delay. These are too short for a timeout.
    const checker: Checker = {
      event({ info }, event) {
        if (event.type === 'nodeDown' && event.node.incarnation !== victim.info.incarnation)
          world.violate('M4', `${info.name} reports ${event.node.name} down, which lives`);
      },
    };
    const { all } = world.checkers;
    all.push(checker);
    yield 2_000;
    all.splice(all.indexOf(checker), 1);
  },
};
