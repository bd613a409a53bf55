/** The visible words of all nodes at one moment, and all words that they replaced. Cached per key. */
import type { StoreFleet } from './fleet.js';
import type { StoreNode } from './store-node.js';

export class Shown {
  private readonly closures = new Map<StoreNode, Map<string, ReadonlySet<string>>>();

  constructor(private readonly fleet: StoreFleet) {}

  /** Whether the node shows the word, or one that replaced it. */
  covers(node: StoreNode, key: string, word: string): boolean {
    let keys = this.closures.get(node);
    if (keys === undefined) this.closures.set(node, (keys = new Map()));
    let closure = keys.get(key);
    if (closure === undefined)
      keys.set(key, (closure = this.fleet.operations.closureOf(this.fleet.visible(node, key))));
    return closure.has(word);
  }
}
