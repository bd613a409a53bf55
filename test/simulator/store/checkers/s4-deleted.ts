/**
 * S4: deleted values do not return. This applies immediately on the node of the delete, and on all nodes after convergence.
 */
import { quorumOf } from '../../settings.js';
import type { StoreFleet } from '../fleet.js';
import type { StoreChecker } from '../store-checker.js';
import type { StoreNode } from '../store-node.js';
import type { Operation } from '../operations.js';

const REFUSED: ReadonlySet<string> = new Set([
  'CLUSTER_STORE_NOT_READY',
  'CLUSTER_STORE_BUSY',
  'CLUSTER_MINORITY',
  'CLUSTER_DISK_FAILED',
]);

export function deleted(fleet: StoreFleet): StoreChecker {
  /** The deletes of each word. */
  const deletes = new Map<string, Operation[]>();
  /** The live nodes when a quorum acknowledged the delete. */
  const acknowledged = new Map<Operation, ReadonlyMap<StoreNode, number>>();

  function survives(operation: Operation): boolean {
    if (REFUSED.has(operation.state)) return false;
    if (!operation.node.ended && operation.node.drops === operation.drops) return true;
    const there = acknowledged.get(operation);
    if (there === undefined) return false;
    const left = [...there].filter(([node, drops]) => !node.ended && node.drops === drops).length;
    return left > there.size - quorumOf(fleet.world.settings);
  }

  return {
    phaseStarted() {
      deletes.clear();
      acknowledged.clear();
    },
    asked(operation) {
      if (operation.kind === 'write' || operation.seen.length === 0) return;
      for (const word of fleet.operations.closureOf(operation.seen)) {
        const known = deletes.get(word);
        if (known === undefined) deletes.set(word, [operation]);
        else known.push(operation);
      }
    },
    effect(node, news) {
      if (news.type !== 'dropped' || news.isOwn) return;
      // The kept side writes these words again. That undoes only earlier deletes, and none of its own.
      for (const { key } of news.dropped.entries)
        for (const word of fleet.visible(node, key))
          deletes.set(word, deletes.get(word)?.filter((each) => each.node === node) ?? []);
    },
    acked(operation) {
      if (operation.kind === 'write' || operation.seen.length === 0 || operation.ack !== 'quorum') return;
      acknowledged.set(operation, new Map(fleet.living.map((node) => [node, node.drops])));
    },
    changed(node, change) {
      if (change.type !== 'written' || !fleet.phase.isCurrent(change.key)) return;
      for (const word of fleet.wordsOf(change.value)) {
        const isGone = deletes
          .get(word)
          ?.some((each) => each.node === node && each.drops === node.drops && !REFUSED.has(each.state));
        if (isGone)
          fleet.violate('S4', `${node.name} shows ${word} of ${change.key} again, which it had deleted`);
      }
    },
    converged() {
      for (const node of fleet.living)
        for (const [key, text] of fleet.content(node)) {
          if (!fleet.phase.isCurrent(key) || fleet.isIgnored(key)) continue;
          for (const word of text.split(' ')) {
            const operation = deletes.get(word)?.find(survives);
            if (operation !== undefined)
              fleet.violate(
                'S4',
                `${node.name} shows ${word} of ${key}, which ${operation.node.name} deleted`,
              );
          }
        }
    },
  };
}
