/** S6: a node that reports a value, and has not reported the one that it replaced, reports missed writes afterwards. */
import type { StoreFleet } from '../fleet.js';
import type { StoreChecker } from '../store-checker.js';
import type { StoreNode } from '../store-node.js';

interface Reports {
  readonly words: Set<string>;
  /** True time of the last report of missed writes. */
  missedAt: number;
  /** A word that was skipped and needs such a report. */
  skipped: string | undefined;
}

export function missed(fleet: StoreFleet): StoreChecker {
  // Otherwise a write that loses a conflict is never visible.
  if (!fleet.settings.union) return {};
  const reports = new Map<StoreNode, Reports>();

  return {
    started: (node) => void reports.set(node, { words: new Set(), missedAt: -Infinity, skipped: undefined }),
    ended: (node) => void reports.delete(node),
    phaseStarted() {
      for (const { words } of reports.values()) words.clear();
    },
    effect(node, { type }) {
      const known = reports.get(node);
      if (known === undefined || type !== 'missed') return;
      known.missedAt = fleet.world.scheduler.now;
      known.skipped = undefined;
    },
    changed(node, change) {
      const known = reports.get(node);
      if (known === undefined || change.type !== 'written') return;
      const since = Math.max(node.readyAt ?? Infinity, known.missedAt);
      for (const word of fleet.wordsOf(change.value)) {
        known.words.add(word);
        for (const replaced of fleet.operations.seenBy(word)) {
          const write = known.words.has(replaced) ? undefined : fleet.operations.writes.get(replaced);
          if (write?.expiresAt === 0 && write.at > since) known.skipped = `${replaced} of ${change.key}`;
        }
      }
    },
    converged() {
      for (const [{ name }, { skipped }] of reports)
        if (skipped !== undefined)
          fleet.violate('S6', `${name} skipped ${skipped} and reported no missed writes`);
    },
  };
}
