/**
 * S6: the reported changes match the visible entries. No change is missing or repeated, and the changes of a key are in causal
 * order.
 */
import type { StoreFleet } from '../fleet.js';
import type { StoreChecker } from '../store-checker.js';
import type { Snapshot, StoreNode } from '../store-node.js';

export function changes(fleet: StoreFleet): StoreChecker {
  const report = new Map<StoreNode, Map<string, string>>();
  /** Words that a reported word has replaced. */
  const past = new Map<StoreNode, Set<string>>();
  /** A restored word returns only on the dropped side. A node reports its changes before it reports the drop. */
  const returned = new Map<StoreNode, string>();
  /** Nodes whose side was kept in their last partition. One that the choice has left out reports nothing. */
  const kept = new WeakSet<StoreNode>();
  const compared = new WeakSet<Snapshot>();

  return {
    started: (node) => void report.set(node, new Map()),
    ended(node) {
      report.delete(node);
      past.delete(node);
      returned.delete(node);
    },
    effect(node, news) {
      if (news.type === 'partitionDetected') kept.delete(node);
      if (news.type !== 'dropped') return;
      if (!news.isOwn) return void kept.add(node);
      kept.delete(node);
      returned.delete(node);
      for (const word of fleet.phase.restored) past.get(node)?.delete(word);
    },
    converged() {
      for (const [node, what] of returned)
        if (kept.has(node)) fleet.violate('S6', `${what}, although its side was kept`);
      returned.clear();
    },
    phaseStarted: () => past.clear(),
    changed(node, change) {
      const { key } = change;
      const known = report.get(node);
      if (known === undefined) return;
      const text = (words: readonly string[] | undefined): string => words?.join(' ') ?? 'nothing';
      const before = known.get(key);
      const previous = change.previous && text(fleet.wordsOf(change.previous));
      const after = change.type === 'written' ? text(fleet.wordsOf(change.value)) : undefined;
      if (previous !== before)
        fleet.violate(
          'S6',
          `${node.name} reports that ${key} changes from ${previous}; it reported ${before} before`,
        );
      if (after === before) fleet.violate('S6', `${node.name} reports twice that ${key} is ${after}`);
      if (after === undefined) known.delete(key);
      else known.set(key, after);
      // A joining node may start its copy again, from a source with fewer entries.
      if (after === undefined || !node.ready || !fleet.phase.isCurrent(key)) return;
      const words = past.get(node) ?? new Set<string>();
      past.set(node, words);
      for (const word of after.split(' ')) {
        if (words.has(word)) {
          const what = `${node.name} reports ${word} of ${key} after a later write`;
          if (fleet.phase.restored.has(word)) returned.set(node, what);
          else fleet.violate('S6', what);
        }
        fleet.operations.extend(words, fleet.operations.seenBy(word));
      }
    },
    observed(looks) {
      for (const look of looks) {
        const { node, entries } = look;
        const known = report.get(node);
        if (known === undefined || !node.ready || compared.has(look)) continue;
        compared.add(look);
        let shown = 0;
        for (const [key, { value }] of entries) {
          if (value === undefined) continue;
          shown++;
          const text = fleet.textOf(value);
          if (known.get(key) !== text)
            fleet.violate('S6', `${node.name} shows ${text} of ${key} and reported ${known.get(key)}`);
        }
        // All visible entries were reported, so a difference in size means additional keys.
        if (known.size === shown) continue;
        const missing = [...known.keys()].find((key) => node.machine.lookup(key)?.value === undefined);
        fleet.violate('S6', `${node.name} reported ${missing} and does not show it`);
      }
    },
  };
}
