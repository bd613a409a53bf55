/** The records of web sessions in exports and imports. A file has them as entries, so it opens on each backend. */
import { Inject, Injectable } from '@nestjs/common';
import type { Runtime } from '../../support/runtime.js';
import { STORE_RUNTIME } from '../../node/tokens.js';
import type { Existing, Forecast, Outcome } from '../backup/backup-options.js';
import type { EntryItem, Item } from '../backup/export-file.js';
import { KeySpace } from '../key-space.js';
import { TTL_MS_MAX } from '../store-input.js';
import { isRecordKey } from './record-table.js';
import { SessionRecords } from './session-records.js';

@Injectable()
export class SessionBackup {
  constructor(
    @Inject(SessionRecords) private readonly records: SessionRecords,
    @Inject(KeySpace) private readonly keySpace: KeySpace,
    @Inject(STORE_RUNTIME) private readonly runtime: Runtime,
  ) {}

  /** `exported`: the keys that the file has from the store. */
  async *readItems(prefix: string, exported: ReadonlySet<string>): AsyncGenerator<EntryItem> {
    for await (const records of this.records.listRecords())
      for (const [key, { value, expiresAt }] of records)
        if (key.startsWith(prefix) && !exported.has(key))
          yield {
            type: 'entry',
            key,
            value: value.copy(),
            expiresAt: Math.round(expiresAt),
            conditional: true,
          };
  }

  /** Says what an import would do with each item that belongs into a record. The other items belong into the store. */
  async checkItems(items: readonly Item[], existing: Existing): Promise<ReadonlyMap<Item, Forecast>> {
    const forecasts = new Map<Item, Forecast>();
    const candidates = items.filter((item) => this.isCandidate(item));
    if (candidates.length === 0 || !(await this.records.isUsable())) return forecasts;
    const check = async (item: EntryItem): Promise<void> => {
      const exists = (await this.records.read(item.key)).value !== undefined;
      if (!exists && !this.records.takesNew) return;
      if (this.ttlOf(item) <= 0) forecasts.set(item, 'expired');
      else forecasts.set(item, !exists ? 'added' : existing === 'keep' ? 'kept' : 'replaced');
    };
    await Promise.all(candidates.map(check));
    return forecasts;
  }

  /** For an item to which `checkItems` has given a forecast. */
  async writeItem(item: EntryItem, existing: Existing): Promise<Outcome> {
    const ttlMs = this.ttlOf(item);
    if (ttlMs <= 0) return 'expired';
    const put = (value: unknown): unknown =>
      value === undefined || existing !== 'keep' ? item.value : undefined;
    return (await this.records.changeEntry(item.key, put, () => ttlMs)) ? 'written' : 'kept';
  }

  private isCandidate(item: Item): item is EntryItem {
    return (
      item.type === 'entry' &&
      item.expiresAt !== undefined &&
      isRecordKey(item.key) &&
      this.keySpace.read(item.key) === undefined
    );
  }

  private ttlOf({ expiresAt = 0 }: EntryItem): number {
    return Math.min(TTL_MS_MAX, Math.ceil(expiresAt - this.runtime.wall()));
  }
}
