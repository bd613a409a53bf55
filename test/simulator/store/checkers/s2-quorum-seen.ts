/**
 * S2: a node acknowledges an operation at level `quorum` only if it sees a quorum of voters. The other checkers ignore deletes of
 * missing keys, because they change no entry.
 */
import { quorumOf } from '../../settings.js';
import type { StoreFleet } from '../fleet.js';
import type { StoreChecker } from '../store-checker.js';

export function quorumSeen(fleet: StoreFleet): StoreChecker {
  const { settings } = fleet.world;
  return {
    acked({ node, ack, kind, key }) {
      if (ack !== 'quorum') return;
      const seen = [node.info, ...node.present()];
      const votes = seen.filter(({ name }) => settings.voters?.includes(name) ?? true).length;
      if (votes < quorumOf(settings))
        fleet.violate(
          'S2',
          `${node.name} acknowledged a ${kind} of ${key}, and sees ${votes} of ${quorumOf(settings)} voters`,
        );
    },
  };
}
