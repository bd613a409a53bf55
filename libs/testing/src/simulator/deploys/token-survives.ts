/** R3: with disks, the token of each leader is above all earlier ones, whatever the clocks show, unless a majority was lost. */
import type { Checker } from '../checker.js';
import type { World } from '../world.js';
import type { Ledger } from './ledger.js';

export function tokenSurvives(world: World, ledger: Ledger): Checker {
  let highest = 0;
  return {
    event({ info }, event) {
      if (event.type !== 'leadershipAcquired') return;
      if (event.token <= highest && (ledger.harm === 'none' || ledger.harm === 'cut'))
        world.violate('R3', `${info.name} leads with token ${event.token} after ${highest}`);
      highest = event.token;
    },
  };
}
