/**
 * S3: the resolver gets only concurrent writes, in the same order on all nodes. For keys without deletes, exactly the writes
 * that no other write has replaced are visible.
 */
import type { StoreFleet } from '../fleet.js';
import type { StoreChecker } from '../store-checker.js';

export function concurrent(fleet: StoreFleet): StoreChecker {
  const orders = new Map<string, string>();

  /** A word that replaced another one in the list. */
  function follower(words: readonly string[]): string | undefined {
    const replaceable = words.filter((word) => !fleet.phase.restored.has(word));
    return words.find((word) => replaceable.some((other) => fleet.operations.follows(word, other)));
  }

  return {
    phaseStarted: () => orders.clear(),
    resolved(node, key, candidates) {
      if (!fleet.phase.isCurrent(key)) return;
      const words = candidates.flat();
      const late = follower(words);
      if (late !== undefined)
        fleet.violate(
          'S3',
          `the resolver of ${node.name} got [${words.join(' ')}] of ${key}; ${late} followed another`,
        );
      const order = candidates.map((each) => each.join('+')).join(' ');
      const group = `${key} ${[...words].sort().join(' ')} ${candidates.length}`;
      const known = orders.get(group) ?? order;
      orders.set(group, known);
      if (known !== order)
        fleet.violate('S3', `the resolver of ${node.name} got ${order} of ${key}, another one ${known}`);
    },
    converged() {
      for (const node of fleet.living)
        for (const [key, text] of fleet.content(node)) {
          if (!fleet.phase.isCurrent(key)) continue;
          const late = follower(text.split(' '));
          if (late !== undefined)
            fleet.violate('S3', `${node.name} shows [${text}] of ${key}, although ${late} followed another`);
        }
    },
  };
}
