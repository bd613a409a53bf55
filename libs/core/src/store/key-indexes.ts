/** Keeps indexes of the store's keys up to date, for the cache and for sorted lists. Unlike a subscription, an index misses nothing. */
import { inSlices } from '../support/in-slices.js';
import type { Runtime } from '../support/runtime.js';
import type { ApplicationValue } from '../backend/store-provider.js';

/** Gets all keys of the store, and then each change. */
export interface KeyIndex {
  /** The key exists, with a value of this encoded size. */
  set(key: string, valueBytes: number): void;
  /** The key does not exist. */
  delete(key: string): void;
  /** The index gets no further changes, because this node has lost or replaced its store. */
  ended(): void;
}

/** The indexes of one store. */
export class KeyIndexes {
  private readonly indexes = new Set<KeyIndex>();

  constructor(
    private readonly entries: () => Iterable<readonly [string, ApplicationValue]>,
    private readonly runtime: Runtime,
  ) {}

  /** Number of indexes. */
  get size(): number {
    return this.indexes.size;
  }

  /** Resolves when the index has all keys. Throws `CLUSTER_STORE_NOT_READY`. */
  add(index: KeyIndex): Promise<void> {
    const entries = this.entries();
    this.indexes.add(index);
    return inSlices(entries, this.runtime, ([key, value]) => index.set(key, value.byteLength));
  }

  /** Stops the changes for this index. */
  remove(index: KeyIndex): void {
    this.indexes.delete(index);
  }

  /** Without a value, the key was deleted. */
  changed(key: string, value: ApplicationValue | undefined): void {
    if (this.indexes.size === 0) return;
    for (const index of this.indexes)
      if (value === undefined) index.delete(key);
      else index.set(key, value.byteLength);
  }

  /** Ends all indexes. */
  end(): void {
    for (const index of this.indexes) index.ended();
    this.indexes.clear();
  }
}
