/**
 * S5: an expired entry disappears soon, by the time of each node. The node reports this once, and the entry does not
 * return.
 */
import type { StoreFleet } from '../fleet.js';
import type { StoreChecker } from '../store-checker.js';
import type { Snapshot, StoreNode } from '../store-node.js';

/** Maximum delay of the removal. A node may be busy, or its clock may have changed. */
const LATE_MS = 5_000;

export function expiry(fleet: StoreFleet): StoreChecker {
  const expired = new Map<StoreNode, Set<string>>();
  /** Time since which an expired entry is still present. */
  const overdue = new Map<StoreNode, number>();

  function hasRunOut(node: StoreNode, word: string): boolean {
    const until = fleet.operations.writes.get(word)?.expiresAt ?? 0;
    return until !== 0 && until <= node.wall();
  }

  function isOverdue({ node, entries }: Snapshot): boolean {
    const wall = node.wall();
    return entries.some(
      ([, { value, expiresAt }]) => expiresAt !== 0 && expiresAt <= wall && value !== undefined,
    );
  }

  return {
    phaseStarted: () => expired.clear(),
    changed(node, change) {
      if (!node.ready || !fleet.phase.isCurrent(change.key)) return;
      const gone = expired.get(node) ?? new Set();
      expired.set(node, gone);
      if (change.type === 'deleted') {
        if (change.expired && change.previous !== undefined)
          for (const word of fleet.wordsOf(change.previous))
            if (hasRunOut(node, word)) gone.add(`${node.drops} ${word}`);
        return;
      }
      const words = fleet.wordsOf(change.value);
      const back = words.find((word) => gone.has(`${node.drops} ${word}`));
      if (back !== undefined)
        fleet.violate('S5', `${node.name} shows ${back} of ${change.key} again, which had run out there`);
      const late = words.find((word) => hasRunOut(node, word));
      if (late !== undefined)
        fleet.violate('S5', `${node.name} shows ${late} of ${change.key}, which has run out`);
    },
    observed(looks) {
      const { now } = fleet.world.scheduler;
      for (const look of looks) {
        const { node } = look;
        if (node.halted || !isOverdue(look)) {
          overdue.delete(node);
          continue;
        }
        const since = overdue.get(node) ?? now;
        overdue.set(node, since);
        if (now - since > LATE_MS)
          fleet.violate('S5', `${node.name} has held what has run out for ${Math.round(now - since)} ms`);
      }
    },
  };
}
