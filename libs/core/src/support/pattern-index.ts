/** Finds the patterns that match a key, without a test of all others (S18). A pattern is filed under its longer end without a `*`. */
import { keyMatcher, prefixOf } from './key-pattern.js';

interface Filed<Item> {
  readonly item: Item;
  readonly matches: (key: string) => boolean;
  readonly order: number;
}

/** The patterns by the length of an end, and by that end. */
type Shelves<Item> = Map<number, Map<string, Set<Filed<Item>>>>;

export class PatternIndex<Item> {
  private readonly heads: Shelves<Item> = new Map();
  private readonly tails: Shelves<Item> = new Map();
  private added = 0;

  /** Without a pattern, each key matches. Returns a function that removes the item. */
  add(pattern: string | undefined, item: Item): () => void {
    const [head, tail] = [prefixOf(pattern), pattern?.slice(pattern.lastIndexOf('*') + 1) ?? ''];
    const [shelves, end] = tail.length > head.length ? [this.tails, tail] : [this.heads, head];
    const filed = { item, matches: keyMatcher(pattern), order: this.added++ };
    const shelf = shelves.getOrInsert(end.length, new Map());
    const group = shelf.getOrInsert(end, new Set()).add(filed);
    return () => {
      if (!group.delete(filed) || group.size > 0) return;
      shelf.delete(end);
      if (shelf.size === 0) shelves.delete(end.length);
    };
  }

  /** The matching items, in the order in which they were added. */
  find(key: string): Item[] {
    const found: Filed<Item>[] = [];
    const take = (group: ReadonlySet<Filed<Item>> | undefined): void => {
      if (group !== undefined) for (const filed of group) if (filed.matches(key)) found.push(filed);
    };
    for (const [length, shelf] of this.heads) if (length <= key.length) take(shelf.get(key.slice(0, length)));
    for (const [length, shelf] of this.tails) if (length <= key.length) take(shelf.get(key.slice(-length)));
    if (found.length > 1) found.sort((one, other) => one.order - other.order);
    return found.map(({ item }) => item);
  }
}
