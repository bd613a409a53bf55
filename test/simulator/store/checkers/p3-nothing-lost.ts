/**
 * P3: every write that a live node has received is finally visible on all nodes, unless it expired, or a later operation replaced
 * or deleted it. The order and the duration of partitions make no difference.
 */
import type { StoreFleet } from '../fleet.js';
import type { StoreChecker } from '../store-checker.js';
import type { Operation } from '../operations.js';

export function nothingLost(fleet: StoreFleet): StoreChecker {
  /** Keys with expiring writes. */
  const passing = new Set<string>();

  /** Words of this phase that were replaced or deleted. */
  function followed(): ReadonlySet<string> {
    const words = new Set<string>();
    for (const { seen, state } of fleet.operations.byId.values())
      if (!isRefused(state)) for (const word of fleet.operations.closureOf(seen)) words.add(word);
    return words;
  }

  return {
    phaseStarted: () => passing.clear(),
    asked({ key, expiresAt }) {
      if (expiresAt !== 0) passing.add(key);
    },
    converged() {
      if (fleet.phase.wasCleared) return;
      const gone = followed();
      const held = new Set(fleet.living.flatMap((node) => [...fleet.memoryOf(node).ever]));
      for (const { word, key } of fleet.operations.writes.values()) {
        const isShown = fleet.settings.union || key.includes('.fresh');
        if (!held.has(word) || gone.has(word) || passing.has(key) || !isShown) continue;
        // The writes of a side that was not kept may be lost (P4).
        if (fleet.phase.wasChosen && fleet.phase.isCounted(key)) continue;
        for (const node of fleet.living)
          if (!fleet.visible(node, key).includes(word))
            fleet.violate(
              'P3',
              `${node.name} does not show ${word} of ${key}, which no later write replaced`,
            );
      }
    },
  };
}

function isRefused(state: Operation['state']): boolean {
  return state !== 'waiting' && state !== 'acked' && state !== 'CLUSTER_QUORUM_UNAVAILABLE';
}
