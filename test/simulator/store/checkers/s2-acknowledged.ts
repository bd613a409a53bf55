/**
 * S1, S2: enough nodes have a write when it is acknowledged. If at least one of them keeps its store, all nodes finally have the
 * write or a later one.
 */
import { quorumOf } from '../../settings.js';
import type { StoreFleet } from '../fleet.js';
import { Shown } from '../shown.js';
import type { StoreChecker } from '../store-checker.js';
import type { StoreNode } from '../store-node.js';
import type { Operation } from '../operations.js';

export function acknowledged(fleet: StoreFleet): StoreChecker {
  const holders = new Map<Operation, ReadonlyMap<StoreNode, number>>();

  return {
    phaseStarted: () => holders.clear(),
    acked(operation) {
      const { ack, key, word, node, kind } = operation;
      if (kind !== 'write' || !fleet.phase.isWhole(key)) return;
      const needed = ack === 'local' ? 1 : quorumOf(fleet.world.settings);
      const ever = [...fleet.allNodes].filter((each) => fleet.memoryOf(each).ever.has(word));
      if (ack !== 'all' && ever.length < needed)
        fleet.violate(
          'S2',
          `${node.name} acknowledged ${word}, which ${ever.length} of ${needed} nodes hold`,
        );
      if (ack === 'local') return;
      const now = fleet.living.filter((each) => each.ready && fleet.memoryOf(each).held.has(word));
      holders.set(operation, new Map(now.map((each) => [each, each.drops])));
    },
    converged() {
      const shown = new Shown(fleet);
      for (const [{ word, key, ack }, kept] of holders) {
        if (!fleet.phase.isWhole(key)) continue;
        const holder = [...kept].find(([node, drops]) => !node.ended && node.drops === drops)?.[0];
        if (holder === undefined) continue;
        for (const node of fleet.living)
          if (!shown.covers(node, key, word))
            fleet.violate(
              'S2',
              `${node.name} lost ${word} of ${key}, acknowledged at level ${ack} and held by ${holder.name}; ` +
                `it shows [${fleet.visible(node, key).join(' ')}]`,
            );
      }
    },
  };
}
