/**
 * L5: a quorum that was raised by additional nodes shrinks within 30 s after their end, unless there is
 * another fault.
 */
import type { Checker } from '../checker.js';
import type { World } from '../world.js';

/** Time limit until a raised quorum shrinks again, in milliseconds. */
export const FALLS_MS = 30_000;

export function quorumFalls(world: World): Checker {
  const { size, network } = world.settings;

  function check(): void {
    if (size === undefined || !world.leader()) return;
    const expected = Math.max(size, world.running.size);
    for (const process of world.running) {
      const counted = process.view()?.expected ?? expected;
      if (counted <= expected) continue;
      world.violate(
        'L5',
        `${process.info.name} counts ${counted} nodes ${FALLS_MS} ms after all but ${expected} ended`,
      );
    }
  }

  return {
    ended() {
      if (size === undefined || network.loss > 0 || !world.isFair(0)) return;
      // The end itself counts as a disturbance right after this call.
      const stamp = world.disturbances + 1;
      world.scheduler.in(FALLS_MS, () => {
        if (world.disturbances === stamp) check();
      });
    },
  };
}
