/**
 * Keyv 6 does not pass the clear of a namespace on. It lists the keys and deletes each, which would miss running loads and writes that are
 * on their way. So a listing begins with a mark. Keyv's iterator reads its value, and skips it because it has none. A clear reads only its
 * key, gets no further keys, and deletes the mark, which tells the adapter to clear.
 */
import { randomUUID } from 'node:crypto';

/**
 * Keyv 6 ends a namespace with two colons, and the adapter with one, so the first colon counts as a part of the namespace. The rest is
 * random, so that no key from a request can be a mark.
 */
export const CLEAR_MARK = `:${randomUUID()}`;

type Entries<Value> = AsyncGenerator<[key: string, value: Value]>;

export async function* listOrMarkClear<Value>(namespace: string, list: () => Entries<Value>): Entries<Value> {
  let isListing = false;
  const mark = Object.defineProperty([`${namespace}:${CLEAR_MARK}`], 1, {
    get: () => void (isListing = true),
  });
  yield mark as [string, Value];
  if (isListing) yield* list();
}
