/** The records of jobs and schedules in an export (R8). The data of a schedule is a value there, and not its bytes. */
import { Inject, Injectable } from '@nestjs/common';
import {
  ClusterError,
  STORE_DEFAULTS,
  withoutOwner,
  type CronRecord,
  type JobRegister,
} from '@nest-cluster/protocol';
import { checkKey } from '../../codecs/store-key.js';
import { StoreValue } from '../../codecs/store-value.js';
import { isRecord, messageOf } from '../../support/unknown-value.js';
import { ClusterClock } from '../../coordination/cluster-clock.js';
import type { Existing, Forecast, Outcome } from '../../store/backup/backup-options.js';
import { invalidFile, type Item } from '../../store/backup/export-file.js';
import { StoreBackup, type RecordBackup } from '../../store/backup/store-backup.js';
import { NOTICE_KEY } from './indexed/switched-records.js';
import { RecordCache } from './record-cache.js';
import {
  countLargeBytes,
  dataOf,
  decoded,
  type StoredRecord,
  encoded,
  idOf,
  isCronRecord,
  isScheduleKey,
  LARGE_DATA_BYTES_MAX,
  methodKeyOf,
} from './keys-and-encoding.js';
import { isInUse, restoreRecord } from './restored-record.js';

@Injectable()
export class JobBackup implements RecordBackup {
  /** What the index had for the items of an import. */
  private readonly fetched = new WeakMap<Item, StoredRecord | undefined>();

  constructor(
    @Inject(RecordCache) private readonly records: RecordCache,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(StoreBackup) backup: StoreBackup,
  ) {
    backup.registerJobs(this);
  }

  get isUnlimited(): boolean {
    return this.records.index.isActive;
  }

  keys(): readonly string[] {
    const methods = [...this.records.methods()].filter((method) => !this.isIndexed(method));
    return methods.flatMap((method) => [...this.records.keysOf(method)]);
  }

  read(key: string): Item | undefined {
    return itemOf(key, this.known(key));
  }

  readIndexed(isOwnCopy: boolean): { readonly count: number; readonly items: AsyncIterable<Item> } {
    const { index } = this.records;
    const counts = index.isActive ? [...index.counts.read().values()] : [];
    const count = counts.reduce((sum, each) => sum + (each?.schedules ?? 0), 0);
    return { count, items: this.indexedItems(index.isActive, isOwnCopy) };
  }

  async prepare(items: readonly Item[]): Promise<void> {
    const { index } = this.records;
    const schedules = items.filter(({ type, key }) => type === 'job' && isScheduleKey(key));
    for (const item of schedules.filter(hasLargeData))
      await index.checkLargeData(idOf(methodKeyOf(item.key)));
    if (schedules.length === 0 || !index.isChosen || !(await index.awaitSwitch())) return;
    await Promise.all(schedules.map(async (item) => this.fetched.set(item, await index.read(item.key))));
  }

  checker(existing: Existing): (item: Item) => Forecast {
    const checkRoom = this.records.roomChecker();
    return (item) => {
      const { key } = item;
      const current = this.findCurrent(item);
      const record = restoreRecord(current, recordOf(item), existing, this.clock.now());
      if (record === undefined || key === NOTICE_KEY) return 'kept';
      encoded(record);
      checkRoom(key, record);
      return existing === 'replace' && current && isInUse(current) ? 'replaced' : 'added';
    };
  }

  /** A paused schedule that the cluster lacks cannot run early, and there may be millions. A requested run must wait for the entries. */
  isUrgentPause(item: Item): boolean {
    if (item.type !== 'job' || !isRecord(item.value) || item.value['isPaused'] !== true) return false;
    const { askedAt, run } = recordOf(item);
    const mayRun = !isScheduleKey(item.key) || this.findCurrent(item)?.isPaused === false;
    return mayRun && askedAt === null && !run?.isManual;
  }

  async write(item: Item, existing: Existing): Promise<Outcome> {
    // An export of 0.2 has the notice among its schedules.
    if (item.key === NOTICE_KEY) return 'kept';
    const saved = recordOf(item);
    const record = await this.records.change(
      item.key,
      (current) => restoreRecord(current, saved, existing, this.clock.now()),
      this.isIndexed(item.key),
    );
    return record ? 'written' : 'kept';
  }

  private findCurrent(item: Item): CronRecord | undefined {
    const { key } = item;
    return this.isIndexed(key) ? orUnreadable(key, () => decoded(this.fetched.get(item))) : this.known(key);
  }

  private isIndexed(key: string): boolean {
    return isScheduleKey(key) && this.records.index.isActive;
  }

  private async *indexedItems(wasIndexed: boolean, isOwnCopy: boolean): AsyncGenerator<Item> {
    const { index } = this.records;
    if (!wasIndexed && (isOwnCopy ? index.isActive : await index.readMarker()))
      throw new ClusterError(
        'CLUSTER_STOPPED',
        'the export is incomplete, because the schedules have moved to the index meanwhile; repeat it',
      );
    if (!wasIndexed) return;
    for await (const [key, stored] of index.list(undefined, false, '', Infinity)) {
      const item = itemOf(
        key,
        orUnreadable(key, () => decoded(stored)),
      );
      if (item) yield item;
    }
  }

  private known(key: string): CronRecord | undefined {
    return orUnreadable(key, () => this.records.peek(key));
  }
}

function itemOf(key: string, record: CronRecord | undefined): Item | undefined {
  if (record === undefined || record.isCancelled) return undefined;
  const definition = record.definition && { ...record.definition, data: dataOf(record) };
  return { type: 'job', key, value: { ...record, ...(definition && { definition }) } };
}

function orUnreadable(key: string, read: () => JobRegister | undefined): CronRecord | undefined {
  try {
    return read()?.record;
  } catch (cause) {
    throw new ClusterError(
      'CLUSTER_ENTRY_UNREADABLE',
      `the record of ${idOf(key)} cannot be read: ${messageOf(cause)}`,
    );
  }
}

/** No node will report the end of a saved run, so it counts as interrupted. */
function recordOf({ key, value }: Item): CronRecord {
  const record =
    isRecord(value) && isScheduleKey(key)
      ? { ...value, definition: definitionOf(value['definition']) }
      : value;
  if (!/^(cron:|schedule:[^/]+\/)./s.test(key) || !isCronRecord(record))
    throw invalidFile('has a damaged record of a job; export or copy it again');
  checkKey(idOf(key), STORE_DEFAULTS.keyBytesMax);
  return { ...record, run: record.run && withoutOwner(record.run) };
}

/** The checker reports a damaged item, with its key. */
function hasLargeData(item: Item): boolean {
  try {
    return countLargeBytes(recordOf(item)) > 0;
  } catch {
    return false;
  }
}

function definitionOf(saved: unknown): object | null {
  if (!isRecord(saved)) return null;
  return {
    ...saved,
    data:
      saved['data'] === undefined
        ? ''
        : StoreValue.of(saved['data'], LARGE_DATA_BYTES_MAX, 'no schedule takes more').text,
  };
}
