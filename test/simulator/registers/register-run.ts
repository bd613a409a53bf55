/** Adds registers to a run: nodes, clients and checkers. */
import type { StoreRun } from '../store/store-run.js';
import type { World } from '../world.js';
import { forgetfulLeader } from './forgetful-leader.js';
import { forgottenToken } from './forgotten-token.js';
import { halfRecovers } from './half-recovers.js';
import { lateAnswers } from './late-answers.js';
import { lockBursts } from './lock-bursts.js';
import { lostOwners, returningOwner } from './lost-owners.js';
import { RegisterFleet } from './register-fleet.js';
import type { RegisterImplementation } from './register-implementation.js';

export function installRegisters(world: World, implementation: RegisterImplementation): StoreRun {
  const fleet = new RegisterFleet(world, implementation);
  world.checkers.all.push(fleet);
  return {
    scenarios: [
      forgetfulLeader,
      forgottenToken,
      lateAnswers,
      halfRecovers,
      lockBursts(fleet),
      ...(world.settings.owners ? [lostOwners, returningOwner] : []),
    ],
    applies: () => true,
    longestMs: 0,
    get isReached() {
      return fleet.isReached;
    },
    begin: () => fleet.startClients(),
  };
}
