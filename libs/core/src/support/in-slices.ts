/** Walks whole tables in short turns of the event loop. A leader loses its lease after a long one (L8). */
import type { Runtime } from './runtime.js';

const ITEMS_PER_TURN = 2_048;

/** Resolves after the event loop has read its sockets. */
export function yieldToLoop(runtime: Pick<Runtime, 'soon'>): Promise<void> {
  return new Promise((resolve) => runtime.soon(resolve));
}

/** Visits each item. The first ones are visited at once. */
export async function inSlices<Item>(
  items: Iterable<Item>,
  runtime: Pick<Runtime, 'soon'>,
  visit: (item: Item) => void,
): Promise<void> {
  let count = 0;
  for (const item of items) {
    visit(item);
    if (++count % ITEMS_PER_TURN === 0) await yieldToLoop(runtime);
  }
}

/** Calls `act` for `size` items at a time, each batch in a turn of its own. Stops at the first failure. */
export async function inBatches<Item>(
  items: readonly Item[],
  size: number,
  runtime: Pick<Runtime, 'soon'>,
  act: (item: Item) => Promise<unknown>,
): Promise<void> {
  for (let start = 0; start < items.length; start += size) {
    if (start > 0) await yieldToLoop(runtime);
    await Promise.all(items.slice(start, start + size).map((item) => act(item)));
  }
}
