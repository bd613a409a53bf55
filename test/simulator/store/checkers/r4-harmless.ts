/**
 * R4: no disk changes the entries of earlier phases, which no client touches, or brings back what a quorum saw deleted. R7: a node
 * reports no entry that expired while it was stopped.
 */
import type { StoreFleet } from '../fleet.js';
import type { StoreChecker } from '../store-checker.js';
import type { StoreNode } from '../store-node.js';

export function harmless(fleet: StoreFleet): StoreChecker {
  let before: ReadonlySet<string> = new Set();
  const deleted = new Set<string>();

  /** An expiry may uncover another value of a `brief` key. */
  const earlier = (node: StoreNode | undefined): ReadonlySet<string> =>
    new Set(
      [...(node ? fleet.content(node, 0) : [])]
        .filter(([key]) => Number.parseInt(key) < fleet.phase.number && !/\.brief\d/.test(key))
        .map(([key, text]) => `${key}=${text}`),
    );

  return {
    phaseStarted() {
      before = earlier(fleet.living[0]);
      deleted.clear();
    },
    acked({ kind, ack, seen }) {
      if (kind === 'delete' && ack === 'quorum') for (const word of seen) deleted.add(word);
    },
    changed(node, { type, key }) {
      const expiresAt = type === 'written' ? node.machine.lookup(key)?.expiresAt : 0;
      if (expiresAt && expiresAt <= Math.min(node.info.startedAt, node.wall()))
        fleet.violate('R7', `${node.name} reports ${key}, which expired before its start`);
    },
    converged() {
      for (const node of fleet.living) {
        const after = earlier(node);
        for (const entry of fleet.phase.wasCleared ? [] : before)
          if (!after.has(entry)) fleet.violate('R4', `${node.name} has lost ${entry}`);
        for (const entry of after)
          if (!before.has(entry)) fleet.violate('R4', `${entry} is back on ${node.name}`);
        for (const [key, text] of fleet.content(node))
          if (
            !fleet.isIgnored(key) &&
            text.split(' ').some((word) => deleted.has(word) && !fleet.phase.restored.has(word))
          )
            fleet.violate('R4', `${node.name} shows ${text} of ${key}, which a quorum saw deleted`);
      }
    },
  };
}
