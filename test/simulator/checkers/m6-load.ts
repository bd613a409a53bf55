/** M6: the number of frames per node and second of true time is limited, whatever happens. */
import type { Checker } from '../checker.js';
import type { World } from '../world.js';

const FRAMES_PER_NODE_AND_SECOND = 500;

export function load(world: World): Checker {
  const look = (): void => {
    const most = FRAMES_PER_NODE_AND_SECOND * world.settings.nodes;
    // Reported immediately, because with a flood of frames the second never ends.
    world.network.limit = {
      frames: world.network.frames + most + 1,
      reached: () =>
        world.violate('M6', `more than ${most} frames in one second by ${world.running.size} nodes`),
    };
    world.scheduler.in(1_000, look);
  };
  world.scheduler.at(0, look);
  return {};
}
