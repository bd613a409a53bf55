/** Entries that nest-cluster keeps in an engine for itself. They share the feed of the store, and never reach its copy. */
import type { StoreEngineChange, StoreEngineEntry } from '../../backend/store-engine.js';
import { RESERVED_PREFIX } from '../../backend/mirrored-store.js';

/** Gets keys without the prefix. */
export type ReservedListener = (key: string, entry: StoreEngineEntry | undefined) => void;

export function isReserved(key: string): boolean {
  return key.startsWith(RESERVED_PREFIX);
}

export class ReservedEntries {
  /** By the keys in the engine. */
  readonly revisions = new Map<string, number>();
  private readonly listeners: ReservedListener[] = [];

  subscribe(listener: ReservedListener): void {
    this.listeners.push(listener);
  }

  change({ key, bytes, revision }: StoreEngineChange): void {
    // The list of all entries may already have contained a later change.
    if ((this.revisions.get(key) ?? 0) <= revision)
      this.set(key, bytes ? { key, bytes, revision } : undefined);
  }

  /** Takes a complete list, one key in each step. */
  *replace(listed: ReadonlyMap<string, StoreEngineEntry>): IterableIterator<void> {
    for (const key of new Set([...this.revisions.keys(), ...listed.keys()]))
      yield this.set(key, listed.get(key));
  }

  private set(key: string, entry: StoreEngineEntry | undefined): void {
    if (entry) this.revisions.set(key, entry.revision);
    else this.revisions.delete(key);
    for (const listener of this.listeners) listener(key.slice(RESERVED_PREFIX.length), entry);
  }
}
