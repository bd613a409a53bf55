/** Options of earlier releases. They and their variables are accepted with a warning. */
import type { OptionReader } from './option-reader.js';

const REMOVED = [
  ['store.evictAfterMs', 'CLUSTER_STORE_EVICT_AFTER_MS', 'an absent node catches up after any time'],
  ['store.deletesMax', 'CLUSTER_STORE_DELETES_MAX', 'the store keeps no record of each delete'],
  [
    'membership.syncIntervalMs',
    'CLUSTER_MEMBERSHIP_SYNC_INTERVAL_MS',
    'views are exchanged when they differ',
  ],
] as const;

export function noteRemovedOptions(reader: OptionReader): void {
  for (const [option, variable, why] of REMOVED)
    if (reader.given(reader.at(option, variable)) !== undefined)
      reader.note(`${option} (${variable}) has no effect any more, because ${why}; remove it`);
}
