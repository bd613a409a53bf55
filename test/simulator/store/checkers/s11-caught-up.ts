/**
 * S11: a node that has caught up holds each write that a quorum had acknowledged before. Locks and jobs rest on this (X6, C8). Like the
 * next holder of a lock, another node catches up at the instant of each acknowledgement, whatever happens to the writer afterwards.
 */
import { pick } from '../../settings.js';
import type { StoreFleet } from '../fleet.js';
import type { Losses } from '../losses.js';
import type { Operation } from '../operations.js';
import type { StoreChecker } from '../store-checker.js';

export function caughtUp(fleet: StoreFleet, losses: Losses): StoreChecker {
  /** The value of `losses.epoch` at each write. A write may be lost together with a majority (S2). */
  const epochs = new Map<Operation, number>();
  const expected = new Map<number, Operation>();
  /** These ids count down, away from those of the clients. */
  let lastId = Number.MAX_SAFE_INTEGER;

  return {
    phaseStarted() {
      epochs.clear();
      expected.clear();
    },
    asked(operation) {
      if (operation.kind === 'write' && operation.ack === 'quorum') epochs.set(operation, losses.epoch);
    },
    acked(operation) {
      if (!epochs.has(operation)) return;
      const reader = pick(
        fleet.living.filter((node) => node !== operation.node && node.isResponsive),
        fleet.random,
      );
      if (reader === undefined) return;
      expected.set(--lastId, operation);
      reader.feed({ type: 'catchUp', id: lastId });
    },
    effect(node, effect) {
      const write = effect.type === 'acked' ? expected.get(effect.id) : undefined;
      if (write === undefined || epochs.get(write) !== losses.epoch || !fleet.phase.isWhole(write.key))
        return;
      if (!fleet.memoryOf(node).held.has(write.word))
        fleet.violate('S11', `${node.name} has caught up, and lacks ${write.word} of ${write.key}`);
    },
  };
}
