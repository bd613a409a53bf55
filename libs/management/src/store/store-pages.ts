/**
 * Pages of the store's keys. A first page takes one walk over the store. For further pages, the keys are sorted once, and kept up to date
 * while clients go on.
 */
import type { ClusterStore } from '@nest-cluster/core';
import { runtimeOf, type Cancel, type KeyIndex } from '@nest-cluster/core/internal';
import { keyPage } from '../paging/key-page.js';
import { SortedKeys } from '../paging/sorted-keys.js';
import type { KeyPage } from '../openapi/response-types.js';

/** Time without a further page after which the sorted keys are dropped, in milliseconds. */
const IDLE_MS = 60_000;

export class StorePages {
  private current: { readonly index: KeyIndex; readonly sorted: Promise<SortedKeys> } | undefined;
  private cancel: Cancel | undefined;

  constructor(private readonly store: ClusterStore) {}

  async page(prefix: string, limit: number, after: string | undefined): Promise<KeyPage> {
    if (after === undefined) return keyPage(this.store.keys(), prefix, limit, after);
    const sorted = this.current?.sorted ?? this.sort();
    this.cancel?.();
    this.cancel = runtimeOf(this.store).background(IDLE_MS, () => this.drop());
    return (await sorted).page(prefix, limit, after);
  }

  private sort(): Promise<SortedKeys> {
    const keys = new SortedKeys();
    const index: KeyIndex = {
      set: (key) => keys.add(key),
      delete: (key) => keys.delete(key),
      ended: () => this.drop(),
    };
    this.current = { index, sorted: this.store.internals.indexes.add(index).then(() => keys) };
    return this.current.sorted;
  }

  private drop(): void {
    this.cancel?.();
    if (this.current !== undefined) this.store.internals.indexes.remove(this.current.index);
    this.current = undefined;
  }
}
