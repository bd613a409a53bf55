/**
 * S7: a ready node has all writes that a quorum acknowledged a second before its start, if there were no faults meanwhile. It
 * accepts no writes before it is ready.
 */
import { quorumOf } from '../../settings.js';
import type { StoreFleet } from '../fleet.js';
import type { StoreChecker } from '../store-checker.js';
import type { StoreNode } from '../store-node.js';
import type { Operation } from '../operations.js';

const GRACE_MS = 1_000;

interface Acknowledged {
  readonly at: number;
  readonly holders: ReadonlyMap<StoreNode, number>;
}

export function readiness(fleet: StoreFleet): StoreChecker {
  const acknowledged = new Map<Operation, Acknowledged>();
  const begun = new Map<
    StoreNode,
    { readonly at: number; readonly disturbances: number; readonly isCalm: boolean }
  >();

  return {
    phaseStarted: () => acknowledged.clear(),
    started: (node) =>
      void begun.set(node, {
        at: fleet.world.scheduler.now,
        disturbances: fleet.world.disturbances,
        isCalm: fleet.world.isCalm(0),
      }),
    ended: (node) => void begun.delete(node),
    acked(operation) {
      if (!operation.node.ready)
        fleet.violate('S7', `${operation.node.name} took a ${operation.kind} before it was ready`);
      if (operation.kind !== 'write' || operation.ack === 'local' || !fleet.phase.isWhole(operation.key))
        return;
      const holders = fleet.living.filter((node) => fleet.memoryOf(node).held.has(operation.word));
      // A node without peers acknowledges writes with `ack: 'all'` that no other node has.
      if (holders.length < quorumOf(fleet.world.settings)) return;
      acknowledged.set(operation, {
        at: fleet.world.scheduler.now,
        holders: new Map(holders.map((node) => [node, node.drops])),
      });
    },
    effect(node, effect) {
      if (effect.type !== 'ready') return;
      const start = begun.get(node);
      const { world } = fleet;
      if (start === undefined || world.disturbances !== start.disturbances || node.drops > 0) return;
      if (world.settings.network.loss > 0 || !world.isCalm(0) || !start.isCalm) return;
      const { held } = fleet.memoryOf(node);
      for (const [{ word, key }, { at, holders }] of acknowledged) {
        if (at > start.at - GRACE_MS || held.has(word) || !fleet.phase.isWhole(key)) continue;
        const holder = [...holders].find(
          ([each, drops]) => !each.ended && each.drops === drops && each.ready,
        );
        if (holder !== undefined)
          fleet.violate('S7', `${node.name} is ready without ${word} of ${key}, which ${holder[0].name} has`);
      }
    },
  };
}
