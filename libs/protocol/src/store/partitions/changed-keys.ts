/**
 * The keys with changes that another store lacks. A dry run compares them, and a `keep` reports them as dropped (P4). Deleted keys are
 * included as far as the logs reach back.
 */
import { siblingsOf } from '../state/entry.js';
import { bucketOf } from '../state/key-map.js';
import type { StoreState } from '../state/store-state.js';
import type { VersionVector } from '../state/version-vector.js';

export interface ChangedKeys {
  /** May be cut. `total` is exact. */
  readonly keys: readonly string[];
  readonly total: number;
}

/** The dots that the other store knows, by the origin indexes of this one. */
export interface KnownDots {
  readonly clock: VersionVector;
  /** Whether a bucket knows a dot beyond the clock. */
  isAhead(bucket: number, origin: number, counter: number): boolean;
}

export function knows(other: KnownDots, key: string, origin: number, counter: number): boolean {
  return counter <= (other.clock[origin] ?? 0) || other.isAhead(bucketOf(key), origin, counter);
}

export function changedKeys(
  { origins, entries, knowledge }: StoreState,
  other: KnownDots,
  max: number,
): ChangedKeys {
  const keys = new Set<string>();
  // The logs end at the clock.
  let isLogged = !knowledge.isPartial;
  for (const { index, counter, log } of origins.list) {
    const from = (other.clock[index] ?? 0) + 1;
    isLogged &&= from > counter || from >= log.from;
    for (let at = Math.max(from, log.from); at <= counter; at++) {
      const key = log.get(at);
      if (key !== undefined && !knows(other, key, index, at)) keys.add(key);
    }
  }
  if (!isLogged) {
    for (const [key, entry] of entries.table)
      if (siblingsOf(entry).some(({ origin, counter }) => !knows(other, key, origin, counter))) keys.add(key);
  }
  return { keys: [...keys].slice(0, max), total: keys.size };
}
