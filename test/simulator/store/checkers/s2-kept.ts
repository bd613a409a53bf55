/**
 * S2: every quorum contains a node with an acknowledged write, and finally all nodes have it. Only as long as no majority of
 * voters is lost at the same time.
 */
import type { StoreFleet } from '../fleet.js';
import type { Losses } from '../losses.js';
import { Shown } from '../shown.js';
import type { StoreChecker } from '../store-checker.js';
import type { StoreNode } from '../store-node.js';
import type { Operation } from '../operations.js';

export function kept(fleet: StoreFleet, losses: Losses): StoreChecker {
  /** Value of `losses.epoch` at the call. A blocked node may learn of the acknowledgement long after the quorum had the write. */
  const asked = new Map<Operation, number>();
  /** Acknowledged operations, with the same value. */
  const acknowledged = new Map<Operation, number>();

  /** The ready nodes that are connected to this one. */
  function groupOf(node: StoreNode): StoreNode[] {
    return fleet.living.filter(
      (other) => other === node || (other.ready && isConnected(node, other) && isConnected(other, node)),
    );
  }

  function* current(): Generator<Operation> {
    for (const [operation, epoch] of acknowledged) {
      if (epoch === losses.epoch && fleet.phase.isWhole(operation.key)) yield operation;
      else acknowledged.delete(operation);
    }
  }

  return {
    phaseStarted() {
      asked.clear();
      acknowledged.clear();
    },
    asked(operation) {
      if (operation.kind === 'write' && operation.ack === 'quorum') asked.set(operation, losses.epoch);
    },
    acked(operation) {
      const epoch = asked.get(operation);
      if (epoch !== undefined) acknowledged.set(operation, epoch);
    },
    observed() {
      const groups = fleet.living
        .filter(({ ready }) => ready)
        .map(groupOf)
        .filter((group) => losses.isQuorum(group));
      for (const { word, key } of current())
        for (const group of groups)
          if (!group.some((node) => fleet.memoryOf(node).held.has(word)))
            fleet.violate(
              'S2',
              `${group.map(({ name }) => name).join(' ')} are a quorum, and none of them holds ${word} of ${key}`,
            );
    },
    converged() {
      const shown = new Shown(fleet);
      for (const { word, key } of current())
        for (const node of fleet.living)
          if (!shown.covers(node, key, word))
            fleet.violate('S2', `${node.name} lost ${word} of ${key}, which a quorum had acknowledged`);
    },
  };
}

function isConnected(node: StoreNode, { info }: StoreNode): boolean {
  return node.connected.has(info.incarnation);
}
