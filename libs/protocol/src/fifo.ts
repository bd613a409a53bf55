/** A queue with constant cost per item. `Array.shift` moves all items of a long array. */

/** Minimum number of removed items before the array is cut. */
const REMOVED_MIN = 1_024;

/** A first-in, first-out queue. */
export class Fifo<Item> {
  private items: (Item | undefined)[] = [];
  /** Number of removed items at the front of the array. */
  private removed = 0;

  /** Number of items. */
  get size(): number {
    return this.items.length - this.removed;
  }

  /** The next item; undefined if the queue is empty. */
  get first(): Item | undefined {
    return this.items[this.removed];
  }

  /** Adds an item at the end. */
  push(item: Item): void {
    this.items.push(item);
  }

  /** Removes and returns the next item; undefined if the queue is empty. */
  shift(): Item | undefined {
    if (this.size === 0) return undefined;
    const item = this.items[this.removed];
    // An item may be a large frame, and the array may not be cut for a long time.
    this.items[this.removed++] = undefined;
    if (this.size === 0) this.clear();
    else if (this.removed >= REMOVED_MIN && this.removed * 2 >= this.items.length) {
      this.items = this.items.slice(this.removed);
      this.removed = 0;
    }
    return item;
  }

  /** The items, next one first. */
  *[Symbol.iterator](): IterableIterator<Item> {
    yield* this.items.slice(this.removed) as Item[];
  }

  /** Removes all items. */
  clear(): void {
    this.items = [];
    this.removed = 0;
  }
}
