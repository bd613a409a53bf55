/** All checkers of the store. */
import type { StoreFleet } from '../fleet.js';
import { Losses } from '../losses.js';
import { invariants } from './invariants.js';
import { nothingLost } from './p3-nothing-lost.js';
import { Reports } from './p3-report.js';
import { ManualRecovery } from './p4-manual.js';
import { Outcomes } from './p4-outcome.js';
import { durable } from './r1-durable.js';
import { harmless } from './r4-harmless.js';
import { caughtUp } from './s11-caught-up.js';
import { acknowledged } from './s2-acknowledged.js';
import { kept } from './s2-kept.js';
import { quorumSeen } from './s2-quorum-seen.js';
import { concurrent } from './s3-concurrent.js';
import { deleted } from './s4-deleted.js';
import { keptDeletes } from './s4-kept.js';
import { expiry } from './s5-expiry.js';
import { changes } from './s6-changes.js';
import { missed } from './s6-missed.js';
import { readiness } from './s7-ready.js';
import { whole } from './s7-whole.js';

export { StoreConvergence } from './store-convergence.js';

export interface StoreCheckers {
  readonly reports: Reports;
  readonly manualRecovery: ManualRecovery;
  readonly outcomes: Outcomes;
}

export function installStoreCheckers(fleet: StoreFleet, isStrict: boolean): StoreCheckers {
  const reports = new Reports(fleet);
  const manualRecovery = new ManualRecovery(fleet);
  fleet.checkers.push(
    acknowledged(fleet),
    quorumSeen(fleet),
    concurrent(fleet),
    deleted(fleet),
    expiry(fleet),
    changes(fleet),
    missed(fleet),
    readiness(fleet),
    reports,
    manualRecovery,
    invariants(fleet),
  );
  if (fleet.disks) fleet.checkers.push(durable(fleet, fleet.disks), harmless(fleet));
  const outcomes = new Outcomes(fleet);
  const losses = new Losses(fleet);
  if (isStrict)
    fleet.checkers.push(
      losses,
      kept(fleet, losses),
      keptDeletes(fleet, losses),
      nothingLost(fleet),
      whole(fleet, losses),
      outcomes,
    );
  // Catching up fetches writes, which could hide a fault of the ordinary repair. Half of the runs therefore go without it.
  if (isStrict && fleet.world.settings.seed % 2 === 0) fleet.checkers.push(caughtUp(fleet, losses));
  return { reports, manualRecovery, outcomes };
}
