/** Reserved entries that say something by their presence or their revision alone. */
import { isConditionFailure } from '../conditional-store.js';
import type { ReservedStore } from '../../../ports/mirrored-store.js';

/** The store leaves out an entry with such a first line. */
const MARK_BYTES = Buffer.from('[null,"mark",1]\n');

export async function addMark(store: ReservedStore, key: string): Promise<void> {
  await store.writeReserved(key, MARK_BYTES, 'absent').catch(ignoreConflict);
}

/** Resolves when this node's copy has a revision of the mark from after the call. */
export async function renewMark(store: ReservedStore, key: string): Promise<void> {
  const mark = await store.readReserved(key);
  await store.writeReserved(key, MARK_BYTES, mark?.revision ?? 'absent').catch((error: unknown) => {
    ignoreConflict(error);
    return store.catchUp();
  });
}

export async function removeMark(store: ReservedStore, key: string): Promise<void> {
  const mark = await store.readReserved(key);
  if (mark) await store.writeReserved(key, null, mark.revision).catch(ignoreConflict);
}

/** Another node has made the same change. */
function ignoreConflict(error: unknown): void {
  if (!isConditionFailure(error)) throw error;
}
