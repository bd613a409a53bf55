/** A set of some thousand keys in sorted order, so that a page costs only its own length. */

/** Each change moves half of the sorted keys. After so many without a read, it is cheaper to sort again at the next one. */
const UNREAD_CHANGES_MAX = 256;

export class SortedKeys {
  private readonly keys = new Set<string>();
  private sorted: string[] | undefined;
  private unreadChanges = 0;

  set(key: string, isPresent: boolean): void {
    const { keys, sorted } = this;
    if (keys.has(key) === isPresent) return;
    if (isPresent) keys.add(key);
    else keys.delete(key);
    if (sorted === undefined || ++this.unreadChanges > UNREAD_CHANGES_MAX) this.sorted = undefined;
    else if (isPresent) sorted.splice(indexAfter(sorted, key), 0, key);
    else sorted.splice(indexAfter(sorted, key) - 1, 1);
  }

  *after(key: string): IterableIterator<string> {
    const sorted = (this.sorted ??= [...this.keys].sort());
    this.unreadChanges = 0;
    for (let index = indexAfter(sorted, key); index < sorted.length; index++) yield sorted[index] ?? '';
  }
}

function indexAfter(sorted: readonly string[], key: string): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((sorted[middle] ?? '') <= key) low = middle + 1;
    else high = middle;
  }
  return low;
}
