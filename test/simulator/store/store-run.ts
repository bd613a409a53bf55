/** Adds stores to a simulation, with their clients, checkers and scenarios. */
import type { Scenario } from '../scenario.js';
import type { World } from '../world.js';
import { storeScenarios } from './scenarios/index.js';
import { installStoreCheckers, StoreConvergence } from './checkers/index.js';
import { Clients } from './clients.js';
import { StoreFleet } from './fleet.js';
import type { StoreImplementation } from './store-implementation.js';

/** Scenarios with duplicate names. Only runs without stores contain them. */
const OTHERS: ReadonlySet<string> = new Set(['sameName', 'sameNameDuringCut', 'replacedLeader']);

export interface StoreRun {
  readonly longestMs: number;
  readonly isReached: boolean;
  readonly scenarios: readonly Scenario[];
  applies(scenario: Scenario): boolean;
  /** Called before each scenario. */
  begin(): void;
}

/** `isClusterWhole`: all processes see each other. `isStrict`: adds scenarios that combine faults, and strict checkers. */
export function installStore(
  world: World,
  implementation: StoreImplementation,
  isClusterWhole: () => boolean,
  isStrict: boolean,
  hasDisks: boolean,
): StoreRun {
  const fleet = new StoreFleet(world, implementation, isStrict, hasDisks);
  const clients = new Clients(fleet);
  const convergence = new StoreConvergence(fleet, isClusterWhole);
  const checkers = installStoreCheckers(fleet, isStrict);
  world.checkers.all.push(fleet, {
    healed() {
      clients.stop();
      for (const node of fleet.living) node.links.drainAll();
      convergence.begin();
    },
  });
  return {
    scenarios: storeScenarios(fleet, clients, checkers, isStrict),
    applies: ({ name }) => !OTHERS.has(name),
    get longestMs() {
      return convergence.longestMs;
    },
    get isReached() {
      return convergence.isReached;
    },
    begin() {
      fleet.startPhase();
      clients.start();
    },
  };
}
