/**
 * Bounds a full queue. It keeps the latest event of each key, and the store bounds the keys that exist. So the queue only has to shed the
 * events of keys that are gone.
 */

/** So many events wait in their order. Beyond that, only the latest event of each key waits. */
export const WAITING_MAX = 10_000;
/** So many deletes stay in a full queue. */
const ENDS_MAX = 200_000;

/** `end`: the event says that its subject is gone. `outdated`: its subject has gone since. */
export type Standing = 'current' | 'end' | 'outdated';

export class Overflow {
  private sweepAt = 2 * WAITING_MAX;

  /** Returns the items to drop. It looks at them only after the queue has grown by a quarter, so the cost of each event is constant. */
  findSurplus<Item>(size: number, list: () => Iterable<Item>, judge: (item: Item) => Standing): Item[] {
    if (size < WAITING_MAX) this.sweepAt = 2 * WAITING_MAX;
    if (size < this.sweepAt) return [];
    const items = { current: [] as Item[], end: [] as Item[], outdated: [] as Item[] };
    for (const item of list()) items[judge(item)].push(item);
    const surplus = items.outdated.concat(items.end.slice(0, -ENDS_MAX));
    this.sweepAt = 1.25 * (size - surplus.length) + WAITING_MAX;
    return surplus;
  }
}
