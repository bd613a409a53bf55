/** What happens to processes on one machine. A run has that setup if `--scenarios` names only these acts. */
import { crash, pause } from '../faults.js';
import { between } from '../scenario.js';
import { pick } from '../settings.js';
import { resize, type Act } from './acts.js';

export const SINGLE_HOST_ACTS: readonly Act[] = [
  {
    name: 'processesKilled',
    harm: 'loss',
    *run(platform) {
      const { world } = platform;
      yield* resize(platform, pick([2, 3, 5], world.random));
      const victims = platform.some(platform.nodes.length - pick([1, 1, 2], world.random));
      // Processes that have just started may be killed while they get their seats.
      const fresh = platform.start(pick([0, 0, 1, 2], world.random)).filter(() => world.random() < 0.5);
      for (const { process } of [...victims, ...fresh]) {
        yield between(world, 0, pick([1, 300, 3_000], world.random));
        crash(world, process);
      }
    },
  },
  {
    name: 'processesPaused',
    harm: 'none',
    *run(platform) {
      const { world } = platform;
      yield* resize(platform, 3);
      const pauseMs = between(world, 10_000, 40_000);
      for (const { process } of platform.some(2)) pause(world, process, pauseMs);
      yield pauseMs;
    },
  },
];

export function areOnSingleHost(scenarios: readonly string[] | undefined): boolean {
  return scenarios?.every((name) => SINGLE_HOST_ACTS.some((act) => act.name === name)) ?? false;
}
