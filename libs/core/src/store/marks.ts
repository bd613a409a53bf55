/** Reserved entries that say something by their presence or their revision alone. */
import { isConditionFailure } from './conditional-store.js';
import type { ReservedStore } from '../backend/mirrored-store.js';

/** The store leaves out an entry with such a first line. */
const MARK_BYTES = Buffer.from('[null,"mark",1]\n');

export async function addMark(store: ReservedStore, key: string): Promise<void> {
  await store.writeReserved(key, MARK_BYTES, 'absent').catch(ignoreConflict);
}

/** Resolves when this node's copy has a revision of the mark from after the call. `known` is the revision in that copy now. */
export async function renewMark(store: ReservedStore, key: string, known: number | undefined): Promise<void> {
  const replaceMark = (revision: number | undefined): Promise<number | void> =>
    store.writeReserved(key, MARK_BYTES, revision ?? 'absent').catch(ignoreConflict);
  // The copy saves a read. A conflict with it proves nothing, because the other write may be older than this call.
  if (await replaceMark(known)) return;
  if (!(await replaceMark((await store.readReserved(key))?.revision))) await store.catchUp();
}

export async function removeMark(store: ReservedStore, key: string): Promise<void> {
  const mark = await store.readReserved(key);
  if (mark) await store.writeReserved(key, null, mark.revision).catch(ignoreConflict);
}

/** Another node has made the same change. */
function ignoreConflict(error: unknown): void {
  if (!isConditionFailure(error)) throw error;
}
