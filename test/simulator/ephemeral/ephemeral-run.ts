/** Adds ephemeral entries to a run: nodes, clients, checkers and scenarios. */
import type { StoreRun } from '../store/store-run.js';
import type { World } from '../world.js';
import { ephemeralScenarios } from './scenarios.js';
import { DelayChecker, QuietChecker } from './checkers.js';
import type { EphemeralImplementation } from './ephemeral-implementation.js';
import { EphemeralFleet } from './ephemeral-fleet.js';

/** `isClusterWhole`: all processes see each other. */
export function installEphemeral(
  world: World,
  implementation: EphemeralImplementation,
  isClusterWhole: () => boolean,
): StoreRun {
  const fleet = new EphemeralFleet(world, implementation);
  const quiet = new QuietChecker(fleet, isClusterWhole);
  new DelayChecker(fleet);
  world.checkers.all.push(fleet, quiet);
  return {
    scenarios: ephemeralScenarios(fleet),
    applies: () => true,
    get longestMs() {
      return quiet.longestMs;
    },
    get isReached() {
      return quiet.isReached;
    },
    begin: () => fleet.startClients(),
  };
}
