/** Compares a new list of the entries with the copy of this node, to find what the engine has lost (S13). */
import { inSlices } from '../../support/in-slices.js';
import type { Runtime } from '../../support/runtime.js';
import type { StoreEngine, StoreEngineEntry, StoreEngineHead } from '../../backend/store-engine.js';
import type { StoreLoss } from '../../backend/store-provider.js';
import { UnreadableValue, type MirroredEntry } from '../../codecs/entry-record.js';
import { isSame, mayHaveExpired, type Mirror } from './mirror.js';
import { isReserved, type ReservedEntries } from './reserved-entries.js';
import { isTicket } from './update-turns.js';
import { isWitness, type Witness } from './witness.js';
import { RESERVED_PREFIX } from '../../backend/mirrored-store.js';

export interface Listed {
  readonly entries: ReadonlyMap<string, MirroredEntry>;
  readonly reserved: ReadonlyMap<string, StoreEngineEntry>;
}

interface Copy {
  readonly mirror: Mirror;
  readonly reserved: ReservedEntries;
  readonly witness: Witness | undefined;
  /** The copy lacks no change up to here. */
  readonly complete: StoreEngineHead;
}

/**
 * An entry that is older than in the copy, or is back after its deletion, was lost. One that is missing may have been deleted. If the
 * engine has no trace of that any more, a later write that it still has shows that it has not lost the entry.
 */
export async function findLosses(
  engine: StoreEngine,
  { mirror, reserved, witness, complete }: Copy,
  listed: Listed,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<StoreLoss[]> {
  const now = runtime.wall();
  const lost = new Set<string>();
  /** The revisions that the missing entries have in the copy. */
  const missing = new Map<string, number>();
  let latest = mirror.revision;
  /** The engine has had all changes up to this revision. */
  let proven = 0;
  let lacksWitness = false;
  const isOlder = (known: number | undefined, found: number): boolean =>
    known === undefined ? found <= complete.revision : found < known;
  const compare = (key: string, known: number | undefined, found: number | undefined): void => {
    latest = Math.max(latest, known ?? 0);
    if (found === undefined) missing.set(key, known ?? 0);
    else if (isOlder(known, found)) lost.add(key);
  };
  await inSlices(mirror.all(), runtime, ([key, entry]) => {
    const found = listed.entries.get(key);
    if (found !== undefined || !mayHaveExpired(entry, now)) compare(key, entry.revision, found?.revision);
    if (found?.revision !== entry.revision || entry.value instanceof UnreadableValue) return;
    // A restored engine may use a revision again.
    if (isSame(entry.value, found.value)) proven = Math.max(proven, entry.revision);
    else lost.add(key);
  });
  await inSlices(listed.entries, runtime, ([key, entry]) => {
    const isNew = mirror.get(key) === undefined && !(entry.value instanceof UnreadableValue);
    if (isNew && !mayHaveExpired(entry, runtime.wall())) compare(key, undefined, entry.revision);
  });
  await inSlices(new Set([...reserved.revisions.keys(), ...listed.reserved.keys()]), runtime, (key) => {
    const [known, found] = [reserved.revisions.get(key), listed.reserved.get(key)];
    if (isTicket(key)) return;
    if (!isWitness(key)) compare(key, known, found?.revision);
    else if (found === undefined || isOlder(known, found.revision)) lacksWitness = true;
    else if (witness?.isOwn(found)) proven = Math.max(proven, known ?? 0);
  });
  const hasLost = lacksWitness || lost.size > 0;
  const known = { revision: latest, era: complete.era };
  if (missing.size > 0)
    for (const key of (await engine.findDeleted?.([...missing.keys()], known, signal)) ?? [])
      missing.delete(key);
  const unsure: string[] = [];
  if (missing.size > 0)
    for (const key of (await engine.findUntraced?.([...missing.keys()], known, signal)) ?? []) {
      if ((missing.get(key) ?? 0) > proven) {
        if (hasLost) continue;
        unsure.push(key);
      }
      missing.delete(key);
    }
  return [lossOf([...lost, ...missing.keys()], true), lossOf(unsure, false)].filter(
    ({ keys, records }) => keys + records.length > 0,
  );
}

function lossOf(keys: readonly string[], isCertain: boolean): StoreLoss {
  const records = keys.filter(isReserved).map((key) => key.slice(RESERVED_PREFIX.length));
  return { keys: keys.length - records.length, records, isCertain };
}
