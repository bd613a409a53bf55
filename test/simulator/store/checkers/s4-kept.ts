/**
 * S4: values finally disappear on all nodes if a quorum acknowledged the delete, even after partitions and restarts. Only as long
 * as no majority of voters is lost at the same time.
 */
import type { StoreFleet } from '../fleet.js';
import type { Losses } from '../losses.js';
import type { StoreChecker } from '../store-checker.js';
import type { Operation } from '../operations.js';

export function keptDeletes(fleet: StoreFleet, losses: Losses): StoreChecker {
  /** Value of `losses.epoch` at the call. A blocked node may learn of the acknowledgement long after the quorum had the delete. */
  const asked = new Map<Operation, number>();
  /** Acknowledged operations, with the same value. */
  const acknowledged = new Map<Operation, number>();

  return {
    phaseStarted() {
      asked.clear();
      acknowledged.clear();
    },
    asked(operation) {
      const isDelete = operation.kind !== 'write' && operation.seen.length > 0;
      if (isDelete && operation.ack === 'quorum') asked.set(operation, losses.epoch);
    },
    acked(operation) {
      const epoch = asked.get(operation);
      if (epoch !== undefined) acknowledged.set(operation, epoch);
    },
    converged() {
      // Deletes of a side that was not kept are void (P4).
      if (fleet.phase.wasChosen) return;
      const gone = new Set<string>();
      for (const [{ seen }, epoch] of acknowledged)
        if (epoch === losses.epoch) fleet.operations.extend(gone, seen);
      for (const node of fleet.living)
        for (const [key, text] of fleet.content(node)) {
          if (!fleet.phase.isCurrent(key) || fleet.isIgnored(key)) continue;
          const back = text.split(' ').find((word) => gone.has(word));
          if (back) fleet.violate('S4', `${node.name} shows ${back} of ${key}, which a quorum had deleted`);
        }
    },
  };
}
