/**
 * R1: a write is on its writer's disk when it is acknowledged, and at level `quorum` on the disks of a quorum. All nodes finally have it,
 * however many have stopped. R2: after a stop of all nodes, each has it when it reports a complete store.
 */
import type { Disks } from '../disks.js';
import type { StoreFleet } from '../fleet.js';
import type { Operation } from '../operations.js';
import { quorumOf } from '../../settings.js';
import { Shown } from '../shown.js';
import type { StoreChecker } from '../store-checker.js';
import type { StoreNode } from '../store-node.js';

export function durable(fleet: StoreFleet, disks: Disks): StoreChecker {
  const { settings } = fleet.world;
  let acknowledged: Operation[] = [];
  let beforeStop: readonly Operation[] = [];

  function expect(rule: string, node: StoreNode, writes: readonly Operation[]): void {
    const shown = new Shown(fleet);
    for (const { key, word } of writes)
      if (fleet.phase.isWhole(key) && !shown.covers(node, key, word))
        fleet.violate(rule, `${node.name} lacks ${word} of ${key}, which a quorum had acknowledged`);
  }

  return {
    phaseStarted() {
      acknowledged = [];
      beforeStop = [];
    },
    acked(operation) {
      const { kind, key, word, ack, node } = operation;
      if (kind !== 'write' || !fleet.phase.isWhole(key)) return;
      const has = (name: string): boolean => {
        const words = disks.values(name, key).flatMap((value) => fleet.wordsOf(value));
        return words.some((stored) => stored === word || fleet.operations.follows(stored, word));
      };
      if (!has(node.info.name))
        fleet.violate('R1', `${node.name} acknowledged ${word}, which its disk lacks`);
      if (ack !== 'quorum') return;
      // A disk may have been harmed while its acknowledgement was on the way.
      const { length } = (settings.voters ?? [...disks.byName.keys()]).filter(
        (name) => operation.at <= (disks.harmed.get(name)?.at ?? -1) || has(name),
      );
      if (length < quorumOf(settings))
        fleet.violate('R1', `${node.name} acknowledged ${word}, which ${length} disks have`);
      acknowledged.push(operation);
    },
    ended() {
      if (fleet.living.length === 0) beforeStop = [...acknowledged];
    },
    effect(node, news) {
      if (
        news.type === 'ready' &&
        news.isComplete &&
        ![...disks.harmed.values()].some(({ harm }) => harm === 'misleading')
      )
        expect('R2', node, beforeStop);
    },
    converged() {
      for (const node of fleet.living) expect('R1', node, acknowledged);
    },
  };
}
