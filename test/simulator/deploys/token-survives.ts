/** L3, R3: the token of each leader is above all earlier ones. After a lost majority, that depends on clocks that were not set back. */
import type { Checker } from '../checker.js';
import type { Platform } from './platform.js';

export function tokenSurvives(platform: Platform): Checker {
  const { world, ledger } = platform;
  let highest = 0;
  let furthestMs = 0;
  return {
    event({ info }, event) {
      if (event.type !== 'leadershipAcquired') return;
      furthestMs = Math.max(furthestMs, platform.clockErrorMs);
      // Two sides count their tokens separately. The act checks those after their merge.
      const mayFall =
        ledger.harm === 'split' || (ledger.harm === 'loss' && platform.clockErrorMs < furthestMs);
      if (event.token <= highest && !mayFall)
        world.violate('R3', `${info.name} leads with token ${event.token} after ${highest}`);
      highest = event.token;
    },
  };
}
