/** All scenarios of the store. */
import type { Scenario } from '../../scenario.js';
import type { Clients } from '../clients.js';
import type { StoreCheckers } from '../checkers/index.js';
import type { StoreFleet } from '../fleet.js';
import { contradiction, keepSteps, rollingRestart, successor, threeSides } from './choices.js';
import { lateLeader, restartsOnBothSides } from './interruptions.js';
import { keepScenarios } from './keeps.js';
import { interruptedCopy } from './copies.js';
import { manualRecovery, automaticMerge } from './partitions.js';
import { secondChoice } from './second-choice.js';
import { keepAfterShortCut, shortCut } from './short-cut.js';
import { manyRestarts, lateStarters, rollingCut, sides } from './sides.js';
import { stopScenarios } from './stops.js';
import { thirdSideLater } from './third-side.js';
import {
  congestion,
  restartDuringCut,
  oneByOne,
  writesOnChange,
  concurrentWrites,
  longCut,
} from './traffic.js';
import { manyWriters } from './writers.js';
import { wrongClock } from './wrong-clock.js';

/** `isStrict`: also draw scenarios that combine faults. Without it, they must be requested by name. */
export function storeScenarios(
  fleet: StoreFleet,
  clients: Clients,
  { reports, manualRecovery: apart, outcomes }: StoreCheckers,
  isStrict: boolean,
): readonly Scenario[] {
  const weight = isStrict ? 6 : 0;
  return [
    concurrentWrites(fleet),
    congestion(fleet),
    oneByOne(fleet),
    longCut(fleet),
    restartDuringCut(fleet),
    writesOnChange(fleet),
    automaticMerge(fleet, clients, reports),
    manualRecovery(fleet, clients, apart),
    sides(fleet, weight),
    rollingCut(fleet, weight),
    lateStarters(fleet, weight),
    manyRestarts(fleet, weight / 2),
    manyWriters(fleet, weight / 2),
    interruptedCopy(fleet, weight),
    contradiction(fleet, clients, outcomes, weight),
    keepSteps(fleet, clients, outcomes, weight),
    threeSides(fleet, clients, outcomes, weight),
    thirdSideLater(fleet, clients, outcomes, weight / 2),
    successor(fleet, clients, outcomes, weight),
    rollingRestart(fleet, clients, outcomes, weight),
    lateLeader(fleet, clients, outcomes, apart, weight / 2),
    restartsOnBothSides(fleet, clients, outcomes, weight / 2),
    secondChoice(fleet, clients, outcomes, weight / 2),
    ...keepScenarios(fleet, clients, outcomes, weight / 2),
    keepAfterShortCut(fleet, clients, weight / 2),
    shortCut(fleet, clients, weight / 2),
    wrongClock(fleet),
    ...(fleet.disks ? stopScenarios(fleet, fleet.disks, clients, outcomes) : []),
  ];
}
