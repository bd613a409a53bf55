/**
 * L3: every term has a unique token that is greater than all earlier ones. After voters have forgotten them,
 * tokens depend on the clocks. The rule then holds if the clocks differ by less than the silence of a
 * restarted voter.
 */
import type { Checker } from '../checker.js';
import type { Process } from '../process.js';
import type { World } from '../world.js';

export function tokenGrows(world: World): Checker {
  let highest = 0;
  let holder: Process | undefined;
  let hasForgotten = false;
  /** Maximum offset of a wall clock at the start of a process, in milliseconds. */
  let furthestMs = Number.NEGATIVE_INFINITY;
  /** Minimum since the latest term. */
  let lowestMs = Infinity;

  const mayFall = (): boolean =>
    hasForgotten && furthestMs - lowestMs > world.settings.leadership.leaseMs / 2;

  return {
    started({ host }) {
      furthestMs = Math.max(furthestMs, host.wallOffset);
      lowestMs = Math.min(lowestMs, host.wallOffset);
    },
    ended() {
      hasForgotten = true;
    },
    mayLead(process) {
      const { token } = process.lease;
      if (!process.isLeader() || (token === highest && process === holder)) return;
      if (token <= highest && !mayFall())
        world.violate(
          'L3',
          `${process.info.name} leads with token ${token}; ${highest} was given out before`,
        );
      highest = token;
      holder = process;
      hasForgotten = false;
      lowestMs = Infinity;
    },
    event(process, event) {
      if (event.type === 'leadershipAcquired' && event.token !== process.lease.token)
        world.violate(
          'L3',
          `${process.info.name} got token ${event.token}, but its lease has ${process.lease.token}`,
        );
    },
  };
}
